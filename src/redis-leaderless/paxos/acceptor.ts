import { type Ballot, compareBallots, noBallot } from './ballot.ts'

export interface Proposal<V> {
  readonly ballot: Ballot
  readonly value: V
  /** The ballots of the last `earlierCountMax` proposals that this one follows, oldest first. */
  readonly earlier: readonly Ballot[]
}

/** The durable state of an acceptor for one register. */
export interface Acceptor<V> {
  readonly promised: Ballot
  /** The highest proposal that this node has accepted or committed. */
  readonly last: Proposal<V> | undefined
  /** True if the value of `last` is in the data of this node. */
  readonly isCommitted: boolean
}

export type Request<V> =
  | { readonly kind: 'prepare'; readonly ballot: Ballot }
  /** `adopt`: a bootstrapping node copies a proposal that another acceptor has accepted. No proposer is involved. */
  | { readonly kind: 'accept' | 'commit' | 'adopt'; readonly proposal: Proposal<V> }

export type Reply<V> =
  | ({ readonly kind: 'promised' } & Pick<Acceptor<V>, 'last' | 'isCommitted'>)
  | { readonly kind: 'accepted' | 'committed' }
  /** The node has promised this higher ballot. */
  | { readonly kind: 'refused'; readonly promised: Ballot }

export const newAcceptor: Acceptor<never> = { promised: noBallot, last: undefined, isCommitted: false }

/**
 * Returns the acceptor's reply and its next state. The caller makes the state durable before it replies. It merges the value of a
 * commit into its data, even if a later commit arrived first.
 */
export function handle<V>(
  acceptor: Acceptor<V>,
  request: Request<V>,
): { readonly acceptor: Acceptor<V>; readonly reply: Reply<V> } {
  const { promised, last, isCommitted } = acceptor
  if (request.kind === 'commit') return { acceptor: commit(acceptor, request.proposal), reply: committed }
  if (request.kind === 'adopt') return { acceptor: adopt(acceptor, request.proposal), reply: accepted }
  const ballot = request.kind === 'prepare' ? request.ballot : request.proposal.ballot
  if (compareBallots(ballot, promised) < 0) return { acceptor, reply: { kind: 'refused', promised } }
  if (request.kind === 'prepare') {
    return { acceptor: { ...acceptor, promised: ballot }, reply: { kind: 'promised', last, isCommitted } }
  }
  const isKnown = last !== undefined && compareBallots(last.ballot, ballot) === 0
  return {
    acceptor: isKnown ? acceptor : { promised: ballot, last: request.proposal, isCommitted: false },
    reply: accepted,
  }
}

const accepted = { kind: 'accepted' } as const
const committed = { kind: 'committed' } as const

/**
 * Takes over a proposal even if a higher ballot was promised: that round may never finish, and the next one must then find the
 * proposal.
 */
function adopt<V>(acceptor: Acceptor<V>, proposal: Proposal<V>): Acceptor<V> {
  const isKnown = acceptor.last !== undefined && compareBallots(acceptor.last.ballot, proposal.ballot) >= 0
  return isKnown ? acceptor : { ...commit(acceptor, proposal), isCommitted: false }
}

function commit<V>(acceptor: Acceptor<V>, proposal: Proposal<V>): Acceptor<V> {
  const { promised, last } = acceptor
  if (last !== undefined && compareBallots(last.ballot, proposal.ballot) > 0) return acceptor
  const isHigher = compareBallots(proposal.ballot, promised) > 0
  return { promised: isHigher ? proposal.ballot : promised, last: proposal, isCommitted: true }
}
