// Runs many seeds, for a given time or number, and shows the progress.
import { existsSync } from 'node:fs'
import { type Plan, seedAfter } from './plan.ts'
import { SeedPool } from './pool.ts'
import type { SeedReport } from './run-seed.ts'
import type { Tally } from './tally.ts'

export interface Campaign {
  /** Adds up all reports. Earlier reports in it count in the progress too. */
  readonly tally: Tally
  /** Start time of the campaign, from `performance.now()`. */
  readonly startedAt: number
  /** Interval of progress lines, if the output is not a terminal. */
  readonly progressEveryMs: number
  /** After an abort no new seed starts. Running seeds finish normally. */
  readonly stop?: AbortSignal
  readonly onReport?: (report: SeedReport) => void
}

/** Resolves when all seeds have finished. Returns the number of seeds that were started. */
export async function runCampaign(plan: Plan, campaign: Campaign): Promise<number> {
  const { tally, startedAt, stop } = campaign
  const end = performance.now() + plan.amount * 60_000
  let taken = 0
  const hasEnough = (): boolean =>
    taken >= plan.amount && (plan.endFile === undefined || existsSync(plan.endFile))
  const isOver = (): boolean =>
    stop?.aborted === true ||
    taken === plan.seedsMax ||
    (plan.kind === 'minutes' ? performance.now() >= end : hasEnough())
  const progress = new Progress(campaign.progressEveryMs, () => tally.progress(performance.now() - startedAt))
  const onReport = (report: SeedReport): void => {
    tally.add(report)
    campaign.onReport?.(report)
    if (plan.kind === 'count' || report.violations.length > 0) progress.print(report.line)
    if (report.story !== undefined) progress.print(`\n${report.story}`)
  }
  const nextSeed = (): number | undefined => (isOver() ? undefined : seedAfter(plan.firstSeed, taken++))
  await new SeedPool(plan.run, plan.jobs).run(nextSeed, onReport)
  progress.end()
  return taken
}

/** Shows the progress: in one line that is overwritten on a terminal, otherwise in a new line from time to time. */
class Progress {
  readonly #text: () => string
  readonly #isTerminal = process.stdout.isTTY === true
  readonly #timer: NodeJS.Timeout

  constructor(everyMs: number, text: () => string) {
    this.#text = text
    this.#timer = setInterval(() => this.#show(), this.#isTerminal ? 500 : everyMs)
  }

  print(line: string): void {
    if (this.#isTerminal) process.stdout.write('\r\x1b[K')
    console.log(line)
  }

  end(): void {
    clearInterval(this.#timer)
    if (this.#isTerminal) process.stdout.write('\r\x1b[K')
  }

  #show(): void {
    if (this.#isTerminal) process.stdout.write(`\r\x1b[K${this.#text()}`)
    else console.log(this.#text())
  }
}
