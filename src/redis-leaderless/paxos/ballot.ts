/** The name of an attempt. Two attempts never have the same. */
export interface Ballot {
  readonly counter: number
  /** A number that no other process has, also none that ran before on the same member. */
  readonly proposer: number
}

/** Lower than all others. */
export const noBallot: Ballot = { counter: 0, proposer: 0 }

export function compareBallots(one: Ballot, other: Ballot): number {
  return one.counter - other.counter || one.proposer - other.proposer
}
