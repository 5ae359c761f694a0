/** A unique, ordered id of a round. */
export interface Ballot {
  readonly counter: number
  /** The id of the proposer. It is unique to a process, also among earlier processes of the same node. */
  readonly proposer: number
}

/** The ballot that is lower than all others. */
export const noBallot: Ballot = { counter: 0, proposer: 0 }

export function compareBallots(one: Ballot, other: Ballot): number {
  return one.counter - other.counter || one.proposer - other.proposer
}
