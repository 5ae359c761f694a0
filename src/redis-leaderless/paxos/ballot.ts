/** A unique, ordered id of a round. */
export interface Ballot {
  readonly counter: number
  /** Unique to a process, also among earlier processes of the same node. */
  readonly proposer: number
}

/** Lower than all others. */
export const noBallot: Ballot = { counter: 0, proposer: 0 }

export function compareBallots(one: Ballot, other: Ballot): number {
  return one.counter - other.counter || one.proposer - other.proposer
}
