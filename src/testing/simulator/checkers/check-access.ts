import type { Violation } from './history.ts'

export const forbiddenWritePromise = 'no write succeeds that an acknowledged change of permissions forbids'

export type Protocol = 'etcd' | 'kafka' | 'redis'

/** An acknowledged change that forbids a user's writes for the rest of the run. */
export interface Prohibition {
  /** The user, or undefined for clients without a login. */
  readonly user: string | undefined
  readonly protocols: readonly Protocol[]
  readonly change: string
  readonly acknowledgedAt: number
}

/** A write that a node has accepted. */
export interface AcceptedWrite {
  readonly user: string | undefined
  readonly protocol: Protocol
  readonly node: string
  /** When the client began to send it. */
  readonly sentAt: number
}

export interface AccessHistory {
  readonly prohibitions: Prohibition[]
  readonly writes: AcceptedWrite[]
}

/** Reports accepted writes that were sent after their prohibition was acknowledged. Earlier ones may succeed. */
export function checkAccess({ prohibitions, writes }: AccessHistory): Violation[] {
  return writes.flatMap(({ user, protocol, node, sentAt }) =>
    prohibitions
      .filter((one) => one.user === user && one.protocols.includes(protocol) && one.acknowledgedAt <= sentAt)
      .map(({ change, acknowledgedAt }) => ({
        promise: forbiddenWritePromise,
        facts: `${node} took a ${protocol} write of ${user ?? 'nobody'} from ${sentAt}, after ${change} at ${acknowledgedAt}`,
      })),
  )
}
