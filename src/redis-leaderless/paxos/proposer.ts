import { assert, type NodeId } from '../../base/util/index.ts'
import type { Acceptor, Proposal, Reply, Request } from './acceptor.ts'
import { type Ballot, compareBallots } from './ballot.ts'

/** The most earlier ballots that a proposal lists. The outcome of a round that more proposals have followed is unknown. */
const earlierCountMax = 32

export type Step<V, D> =
  /** More replies are needed. */
  | { readonly kind: 'wait' }
  | ({ readonly kind: 'prepared' } & Prepared<V, D>)
  /** The proposal is chosen. Send the commit to all replicas. */
  | { readonly kind: 'chosen' }
  /** Another proposer has preempted this one. Retry with a ballot higher than `above`, after a random pause. */
  | { readonly kind: 'beaten'; readonly above: Ballot }

/** The content of a promise. `found` is the acceptor's data. */
export interface Known<V, D> extends Pick<Acceptor<V>, 'last' | 'isCommitted'> {
  readonly found: D
}

/** The result of the prepare phase. */
export interface Prepared<V, D> {
  /** The data of each acceptor that has promised. */
  readonly found: readonly D[]
  readonly last: Proposal<V> | undefined
  /**
   * The value of `last`, unless the whole majority has committed it. It may be chosen already, so the next change must see it and
   * the next proposal must contain it.
   */
  readonly open: V | undefined
}

/** A decision needs a majority of each set. A rebalance has two sets, as in joint consensus. */
export type Voters = readonly (readonly NodeId[])[]

const wait = { kind: 'wait' } as const

/**
 * One Paxos round. `D` is the data that comes with a promise. The caller sends each request to all acceptors, passes their
 * replies to `receive`, and enforces the deadline.
 */
export class Proposer<V, D> {
  readonly prepare: Request<V>
  readonly #ballot: Ballot
  readonly #voters: Voters
  #phase: 'prepare' | 'prepared' | 'accept' | 'chosen' = 'prepare'
  readonly #promises = new Map<NodeId, Known<V, D>>()
  readonly #accepted = new Set<NodeId>()
  #refused = new Set<NodeId>()
  #above: Ballot
  #last: Proposal<V> | undefined

  constructor(ballot: Ballot, voters: Voters) {
    this.#ballot = ballot
    this.#above = ballot
    this.#voters = voters
    this.prepare = { kind: 'prepare', ballot }
  }

  /** Takes an acceptor's reply, and returns the next step. `found` is the acceptor's data, which comes with a promise. */
  receive(member: NodeId, reply: Reply<V>, found?: D): Step<V, D> {
    if (reply.kind === 'refused') return this.#refuse(member, reply.promised)
    if (reply.kind === 'promised' && this.#phase === 'prepare') {
      assert(found !== undefined, 'a promise comes with the data of its member')
      // A duplicate may be older than the promise that is here, and adds nothing.
      if (this.#promises.has(member)) return wait
      this.#promises.set(member, { last: reply.last, isCommitted: reply.isCommitted, found })
      if (!isMajority(this.#voters, this.#promises)) return wait
      this.#phase = 'prepared'
      const prepared = survey([...this.#promises.values()])
      this.#last = prepared.last
      return { kind: 'prepared', ...prepared }
    }
    if (reply.kind === 'accepted' && this.#phase === 'accept') {
      if (!isMajority(this.#voters, this.#accepted.add(member))) return wait
      this.#phase = 'chosen'
      return { kind: 'chosen' }
    }
    return wait
  }

  /** The accept request, once a majority has promised. `value` must contain `Prepared.open`. */
  propose(value: V): Extract<Request<V>, { proposal: unknown }> {
    assert(this.#phase === 'prepared', 'a majority is prepared')
    this.#phase = 'accept'
    this.#refused = new Set()
    const last = this.#last
    const earlier = last === undefined ? [] : [...last.earlier, last.ballot].slice(-earlierCountMax)
    return { kind: 'accept', proposal: { ballot: this.#ballot, value, earlier } }
  }

  #refuse(member: NodeId, promised: Ballot): Step<V, D> {
    const wasBeaten = this.#isBeaten
    this.#refused.add(member)
    if (compareBallots(promised, this.#above) > 0) this.#above = promised
    return this.#isBeaten && !wasBeaten ? { kind: 'beaten', above: this.#above } : wait
  }

  get #isBeaten(): boolean {
    return !isMajority(this.#voters, { has: (member) => !this.#refused.has(member) })
  }
}

/** Whether `members` are a majority of each set. */
export function isMajority(voters: Voters, members: Pick<ReadonlySet<NodeId>, 'has'>): boolean {
  return voters.every((set) => set.filter((member) => members.has(member)).length > set.length / 2)
}

/** Combines the promises of a majority. */
export function survey<V, D>(promises: readonly Known<V, D>[]): Prepared<V, D> {
  const last = promises
    .map((one) => one.last)
    .reduce((one, other) => (one === undefined || isLower(one, other) ? other : one))
  const isSettled = promises.every((one) => one.isCommitted && !isLower(one.last, last))
  return { found: promises.map(({ found }) => found), last, open: isSettled ? undefined : last?.value }
}

function isLower(one: Proposal<unknown> | undefined, other: Proposal<unknown> | undefined): boolean {
  return other !== undefined && (one === undefined || compareBallots(one.ballot, other.ballot) < 0)
}

/**
 * The outcome of an earlier round for the same change, as a later round finds it in its prepare phase. `lost`: the change was not
 * made, and never will be if the later round is chosen.
 */
export function outcomeOf(ballot: Ballot, last: Proposal<unknown> | undefined): 'made' | 'lost' | 'unknown' {
  if (last === undefined || compareBallots(last.ballot, ballot) < 0) return 'lost'
  const chain = [...last.earlier, last.ballot]
  if (chain.some((one) => compareBallots(one, ballot) === 0)) return 'made'
  const first = chain[0] as Ballot
  return chain.length > earlierCountMax && compareBallots(ballot, first) < 0 ? 'unknown' : 'lost'
}
