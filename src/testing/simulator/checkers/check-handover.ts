import type { Violation } from './history.ts'

export const handoverPromises = {
  handsOver: 'a sick node gives up its leaderships',
  rests: 'leaderships do not move back and forth',
  returns: 'a cured node leads again',
} as const

/** A period in which nodes were degraded, and nothing else was wrong. So every healthy voter could keep up. */
export interface DegradedPeriod {
  readonly cause: string
  /** The degraded node, or undefined if all nodes were degraded alike. */
  readonly node: string | undefined
  readonly fromAt: number
  readonly untilAt: number
  /** From `fromAt` on, the node may lead this long. */
  readonly handoverMsMax: number
  /** From `untilAt` on, it may take this long to get its groups back. */
  readonly returnMsMax: number
  /** The most new leaders that each group may have, during the period and after it. */
  readonly electionsMax: { readonly during: number; readonly after: number }
}

/** The leader of a group at one moment. */
export interface SeenLeader {
  readonly at: number
  readonly group: number
  readonly node: string
  readonly term: number
  /** True if the group has a preferred leader, to which it returns. */
  readonly isSpread: boolean
}

/** `seen` is in the order of time. It begins with the leaders before the period, and lasts until they could have returned. */
export function checkHandover(period: DegradedPeriod, seen: readonly SeenLeader[]): Violation[] {
  const { cause, node, fromAt, untilAt, handoverMsMax, returnMsMax, electionsMax } = period
  const about = `${cause} at ${node ?? 'all nodes'} from ${fromAt.toFixed(0)} until ${untilAt.toFixed(0)}`
  const violations: Violation[] = []
  for (const [group, leaders] of Map.groupBy(seen, (leader) => leader.group)) {
    const report = (promise: string, facts: string): void =>
      void violations.push({ promise, facts: `${about}: group ${group} ${facts}` })
    const own = leaders.filter((leader) => leader.node === node)
    const late = own.find(({ at }) => at > fromAt + handoverMsMax && at <= untilAt)
    if (late !== undefined) report(handoverPromises.handsOver, `is led there at ${late.at.toFixed(0)}`)
    const termsUntil = (moment: number): number =>
      new Set(leaders.flatMap(({ at, term }) => (at <= moment ? term : []))).size
    const during = termsUntil(untilAt) - 1
    const after = termsUntil(Number.POSITIVE_INFINITY) - termsUntil(untilAt)
    if (during > electionsMax.during || after > electionsMax.after)
      report(handoverPromises.rests, `has had ${during} new leaders, and ${after} afterwards`)
    const isDue = own.some(({ at, isSpread }) => at <= fromAt && isSpread)
    if (isDue && !own.some(({ at }) => at > untilAt && at <= untilAt + returnMsMax))
      report(handoverPromises.returns, `is not back after ${returnMsMax} ms`)
  }
  return violations
}
