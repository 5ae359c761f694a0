// Which increments were saved while the clock was wrong. A clock that steps one way and soon back was wrong in between.

/** What a commit says about the clock. */
export interface Stamp {
  /** The number of the piece with the commit. */
  readonly number: number
  /** Whether this is the first increment of the timeline. */
  readonly isFirst: boolean
  readonly endedMs: number
  /** How far the clock has stepped since the commit before. Undefined if the writer is new, or of an older release. */
  readonly stepMs: number | undefined
}

export interface ClockReading {
  /** By piece: what must be added to the times of its commit. */
  readonly shiftsMs: ReadonlyMap<number, number>
  /** A step back that has made the clock pass the wanted time twice. */
  readonly repeated?: { readonly fromMs: number; readonly toMs: number }
}

interface Step {
  /** The index of the first stamp after the step. */
  readonly at: number
  readonly endedMs: number
  readonly ms: number
  /** Whether the writer measured the step. If not, `ms` is the time between two stamps, which includes real time. */
  readonly isMeasured: boolean
}

/** The clock must be right again within so many pieces. */
export const wrongPiecesMax = 100
const toleranceMs = 1_000

/** Pairs the steps of the clock, and returns corrections for the times between them. `stamps` are in timeline order. */
export function readClock(stamps: readonly Stamp[], wantedMs: number): ClockReading {
  const steps = stamps.map((stamp, at) => stepOf(stamp, stamps[at - 1], at))
  const forward = new Set(steps.filter(({ ms }) => ms > toleranceMs))
  const backward = steps.filter(({ ms }) => ms < -toleranceMs)
  const shiftsMs = new Map<number, number>()
  for (const back of backward) {
    const partner = partnerOf(back, [...forward])
    if (partner === undefined) continue
    forward.delete(partner)
    const wasAhead = partner.at < back.at
    const wrong = wasAhead ? stamps.slice(partner.at, back.at) : stamps.slice(back.at, partner.at)
    const behindMs = partner.isMeasured ? partner.ms : -back.ms
    for (const { number } of wrong)
      shiftsMs.set(number, (shiftsMs.get(number) ?? 0) + (wasAhead ? back.ms : behindMs))
  }
  const twice = backward.find(({ endedMs, ms }) => endedMs <= wantedMs && wantedMs < endedMs - ms)
  return { shiftsMs, ...(twice && { repeated: { fromMs: twice.endedMs - twice.ms, toMs: twice.endedMs } }) }
}

function stepOf({ isFirst, endedMs, stepMs }: Stamp, before: Stamp | undefined, at: number): Step {
  const beforeMs = isFirst ? Number.NEGATIVE_INFINITY : (before?.endedMs ?? endedMs)
  return { at, endedMs, ms: stepMs ?? endedMs - beforeMs, isMeasured: stepMs !== undefined }
}

/** Returns the forward step that cancels `back`. A pause looks like such a step, so with pauses on both sides there is none. */
function partnerOf(back: Step, forward: readonly Step[]): Step | undefined {
  const near = forward.filter(({ at }) => Math.abs(at - back.at) <= wrongPiecesMax)
  const nearest = (fits: (step: Step) => boolean): readonly (Step | undefined)[] => [
    near.findLast((step) => step.at < back.at && fits(step)),
    near.find((step) => step.at > back.at && fits(step)),
  ]
  const isExact = (step: Step): boolean => step.isMeasured && back.isMeasured
  const [earlier, later] = nearest((step) => isExact(step) && Math.abs(step.ms + back.ms) <= toleranceMs)
  if (earlier ?? later) return earlier ?? later
  const [before, after] = nearest((step) => !isExact(step) && step.ms + back.ms >= -toleranceMs)
  return before && after ? undefined : (before ?? after)
}
