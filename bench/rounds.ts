// Alternates between servers, so that changes of the machine's speed affect all of them.
import { setTimeout as sleep } from 'node:timers/promises'
import { median } from './median.ts'

export type Sample = { [metric: string]: number }
export type TakenSample = { work: string; side: string; round: number; sample: Sample }

const idleWaitMsMax = 15_000
/** Below this share of a core, a process only does what it does when idle. */
const idleShareMax = 0.1

export class Rounds {
  readonly samples: TakenSample[] = []

  /** Returns the medians of each side's metrics. The order of the sides changes with each round. Prints every sample. */
  async measure<Side extends string>(
    work: string,
    sides: readonly Side[],
    rounds: number,
    take: (side: Side) => Promise<Sample>,
  ): Promise<Map<Side, Sample>> {
    const taken = new Map(sides.map((side): [Side, Sample[]] => [side, []]))
    for (let round = 1; round <= rounds; round++) {
      for (const side of round % 2 === 1 ? sides : sides.toReversed()) {
        const sample = await take(side)
        taken.get(side)?.push(sample)
        this.samples.push({ work, side, round, sample })
        console.error(`${work}, ${side}, round ${round}: ${JSON.stringify(sample)}`)
      }
    }
    return new Map([...taken].map(([side, samples]) => [side, mediansOf(samples)]))
  }
}

/** Resolves when `count` processes have done what follows a load, which would otherwise slow the next side. */
export async function untilIdle(processorMs: () => number, count: number, stepMs: number): Promise<void> {
  const untilMs = performance.now() + idleWaitMsMax
  for (let before = processorMs(); performance.now() < untilMs;) {
    await sleep(stepMs)
    const now = processorMs()
    if (now - before <= idleShareMax * stepMs * count) return
    before = now
  }
}

function mediansOf(samples: readonly Sample[]): Sample {
  const medianOf = (metric: string): number => median(samples.map((sample) => sample[metric] ?? Number.NaN))
  return Object.fromEntries(Object.keys(samples[0] ?? {}).map((metric) => [metric, medianOf(metric)]))
}
