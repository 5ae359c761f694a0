import type { Violation } from './history.ts'

/** A time in which a client relied on the lock. Its lease lived throughout. */
export interface Ownership {
  readonly client: string
  readonly key: string
  /** When the response to Lock or Campaign arrived. */
  readonly fromAt: number
  /** When the client began to release it. Infinite if it never did. */
  untilAt: number
}

/** Checks that no two clients relied on one lock at the same time. */
export function checkOwners(ownerships: readonly Ownership[]): Violation[] {
  const describe = ({ client, key, fromAt, untilAt }: Ownership): string =>
    `${client} had ${key} from ${fromAt.toFixed(2)} until ${untilAt.toFixed(2)}`
  const violations: Violation[] = []
  let latest: Ownership | undefined
  for (const next of ownerships.toSorted((left, right) => left.fromAt - right.fromAt)) {
    if (latest !== undefined && next.fromAt < latest.untilAt)
      violations.push({
        promise: 'a lock has one owner',
        facts: `${describe(latest)}, and ${describe(next)}`,
      })
    if (latest === undefined || next.untilAt > latest.untilAt) latest = next
  }
  return violations
}
