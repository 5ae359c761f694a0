import { assert, type NodeId, present } from '../../base/util/index.ts'
import { isJoint } from './configuration.ts'
import type { Configuration, EntryId, HardState, Message, RaftView, Role } from './contract.ts'

/**
 * Safety rules that must hold between the nodes of a group after every step. The random schedules, the explorer and the
 * cluster simulator all check these functions. They only need what is visible of a node from outside.
 * A violation throws an AssertionError that names the rule.
 */

/** State of a node at one observation, to compare with the next one before a restart. */
export interface NodeSummary {
  readonly role: Role
  readonly term: number
  readonly vote: NodeId
  readonly commitIndex: number
  readonly appliedIndex: number
}

export function summaryOf({ role, term, vote, commitIndex, appliedIndex }: RaftView): NodeSummary {
  return { role, term, vote, commitIndex, appliedIndex }
}

/** The entries known to be committed over the whole life of the group. */
export interface CommittedLog {
  /** Highest index that any leader has committed. */
  readonly lastIndex: number
  /** The chain checksum at `index`, or undefined when the committing leader did not have it in memory. */
  chainAt(index: number): number | undefined
  /** Highest index that a leader of a term before `term` has committed. */
  lastIndexBefore(term: number): number
  /** Whether the configuration at this index was forced, without agreement, because the majority was lost for good. */
  isForced?(index: number): boolean
}

/** Compares two observations of a node without a restart between them. */
export function checkStep(before: NodeSummary, now: RaftView): void {
  assert(now.term >= before.term, () => `the term of node ${now.id} never decreases`)
  const keepsVote = now.term > before.term || before.vote === 0n || now.vote === before.vote
  assert(keepsVote, () => `node ${now.id} votes once in term ${now.term}`)
  assert(now.commitIndex >= before.commitIndex, () => `the commit index of node ${now.id} never decreases`)
}

/**
 * Compares two observations of the same leadership.
 * - The newly committed entry is of the leader's own term (section 5.4.2 of the Raft paper), and a majority of every
 *   voter set has reported it as durable.
 * - The leader changes no members before it has committed an entry.
 *
 * One step can contain both a commit and a configuration change. So it is enough that one of the possible
 * configurations had a majority.
 */
export function checkLeadership(before: NodeSummary & { lastIndex: number }, leader: RaftView): void {
  const { id, term, commitIndex } = leader
  const committed = leader.endAt(commitIndex)
  const isOwn = committed === undefined || committed.term === term
  if (commitIndex > before.commitIndex) {
    assert(isOwn, () => `leader ${id} commits by counting only entries of its own term ${term}`)
    const isDecided = leader.configurations.some(({ configuration }) => hasMajorities(leader, configuration))
    assert(isDecided, () => `a quorum has the entry ${commitIndex} that leader ${id} committed`)
  }
  const newest = leader.configurations.at(-1)
  if (newest === undefined || newest.index <= before.lastIndex) return
  assert(isOwn, () => `leader ${id} changes members only after a commit in its term ${term}`)
}

function hasMajorities(leader: RaftView, { voters, outgoing }: Configuration): boolean {
  const progress = leader.progress()
  const has = (id: NodeId): boolean => {
    const known = id === leader.id ? leader.durableIndex : (progress.get(id)?.match ?? 0)
    return known >= leader.commitIndex
  }
  const isMajority = (set: readonly NodeId[]): boolean => 2 * set.filter(has).length > set.length
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing))
}

/** Checks a single node. `isForced` is the same as in `CommittedLog`. */
export function checkNode(
  node: RaftView,
  inflightMax: number,
  isForced: (index: number) => boolean = () => false,
): void {
  const { id, commitIndex, appliedIndex, durableIndex, lastIndex } = node
  assert(
    commitIndex <= lastIndex && durableIndex <= lastIndex,
    () => `commit index and durable index of node ${id} are in its log`,
  )
  assert(appliedIndex <= commitIndex, () => `node ${id} applies only committed entries`)
  assert(node.durableState.term <= node.term, () => `the term of node ${id} is at least the durable one`)
  const { configurations } = node
  const newest = configurations.at(-1)
  assert(
    newest === undefined || newest.index <= lastIndex,
    () => `the configuration of node ${id} is in its log`,
  )
  for (let i = 1; i < configurations.length; i++) {
    const older = present(configurations[i - 1], 'older')
    const newer = present(configurations[i], 'newer')
    const areSafe = isForced(newer.index) || overlap(older.configuration, newer.configuration)
    assert(areSafe, () => `consecutive configurations of node ${id} have overlapping quorums`)
  }
  if (node.role !== 'leader') return
  for (const peer of node.progress().values()) {
    assert(peer.inflight <= inflightMax, () => `unanswered appends of node ${id} are bounded`)
    assert(peer.match <= lastIndex, () => `a peer of leader ${id} matches only entries of its log`)
  }
}

/**
 * Compares two nodes at the same moment. A term has one leader, and entries with equal index and term are equal. Checks
 * entries from `first` on.
 */
export function checkPair(one: RaftView, other: RaftView, first: number): void {
  const areRivals = one.role === 'leader' && other.role === 'leader' && one.term === other.term
  assert(!areRivals, () => `term ${one.term} has one leader, not ${one.id} and ${other.id}`)
  const last = Math.min(one.lastIndex, other.lastIndex)
  for (let index = first; index <= last; index++) {
    const [own, others] = [one.endAt(index), other.endAt(index)]
    if (own === undefined || own.term !== others?.term) continue
    assert(
      own.chain === others.chain,
      () => `entry ${index}/${own.term} of ${one.id} and ${other.id} has one history`,
    )
  }
}

/**
 * Compares a node with the entries that leaders have committed.
 * - State machine safety: its committed entries are the committed ones.
 * - Leader completeness: a leader has all entries committed in earlier terms.
 * - At most one configuration in its log is uncommitted.
 */
export function checkCommitted(node: RaftView, committed: CommittedLog): void {
  const { id, commitIndex } = node
  assert(
    commitIndex <= committed.lastIndex,
    () => `a leader has committed all entries that node ${id} considers committed`,
  )
  checkHistory(node, committed, commitIndex)
  if (node.role === 'leader') {
    const needed = committed.lastIndexBefore(node.term)
    const isComplete = (): string =>
      `leader ${id} of term ${node.term} has all committed entries up to ${needed}`
    assert(needed <= node.lastIndex, isComplete)
    checkHistory(node, committed, needed)
  }
  let openCount = 0
  for (const { index } of node.configurations) {
    if (committed.isForced?.(index) === true) openCount = 0
    if (index > commitIndex && !hasCommittedEntry(node, committed, index)) openCount++
  }
  assert(openCount <= 1, () => `the log of node ${id} has at most one uncommitted configuration`)
}

/**
 * Whether the node has the committed entry at `index`. A chain checksum covers all earlier entries, so a later entry proves it if
 * that one has left memory.
 */
function hasCommittedEntry(node: RaftView, committed: CommittedLog, index: number): boolean {
  if (index > committed.lastIndex) return false
  if (node.endAt(index)?.chain === committed.chainAt(index)) return true
  for (let later = index + 1; later <= Math.min(node.lastIndex, committed.lastIndex); later++) {
    const known = committed.chainAt(later)
    if (known !== undefined && node.endAt(later)?.chain === known) return true
  }
  return false
}

/** Checks that the term, vote and entries in a message are durable on the sender's disk when it is sent. */
export function checkMessage(
  message: Message,
  disk: { hardState: HardState; end: Pick<EntryId, 'index'> },
): void {
  const { hardState, end } = disk
  const { from, term } = message
  const isVote = message.kind === 'voteRequest' || message.kind === 'voteResponse'
  assert(
    (isVote && message.pre) || term <= hardState.term,
    () => `the term of a message of node ${from} is durable`,
  )
  const candidate = candidateOf(message)
  if (candidate !== undefined && term === hardState.term) {
    assert(hardState.vote === candidate, () => `the vote of node ${from} in term ${term} is durable`)
  }
  if (message.kind === 'appendResponse' && message.accepted) {
    assert(message.index <= end.index, () => `node ${from} acknowledges only durable entries`)
  }
}

/**
 * Checks that a message is covered by the state that `node` knows to be durable.
 * Messages of an earlier term are exempt. Such an acknowledgement may be sent while its entries are about to be
 * truncated: a majority has left that term, so its leader cannot commit anything with it.
 */
export function checkSentMessage(message: Message, node: RaftView): void {
  const { term, durableState: hardState, durableIndex: index } = node
  if (message.term === term) checkMessage(message, { hardState, end: { index } })
}

/** The candidate that the sender votes for; undefined when the message is no vote. */
export function candidateOf(message: Message): NodeId | undefined {
  if (message.kind === 'voteResponse' && message.granted && !message.pre) return message.to
  if (message.kind === 'voteRequest' && !message.pre) return message.from
  return undefined
}

/** Whether every quorum of one configuration shares a voter with every quorum of the other. */
function overlap(one: Configuration, other: Configuration): boolean {
  const sets = (configuration: Configuration): (readonly NodeId[])[] =>
    isJoint(configuration) ? [configuration.voters, configuration.outgoing] : [configuration.voters]
  // A joint quorum needs a majority of both of its sets. So one overlapping pair of sets is enough.
  return sets(one).some((left) => sets(other).some((right) => majoritiesMeet(left, right)))
}

function majoritiesMeet(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  const common = left.filter((id) => right.includes(id)).length
  const least = (size: number): number => Math.floor(size / 2) + 1
  // Smallest number of common voters that each majority needs after it has taken all voters that only its own set has.
  const ofLeft = Math.max(0, least(left.length) - (left.length - common))
  const ofRight = Math.max(0, least(right.length) - (right.length - common))
  return ofLeft + ofRight > common
}

function checkHistory(node: RaftView, committed: CommittedLog, index: number): void {
  const own = node.endAt(index)?.chain
  const known = committed.chainAt(index)
  if (own === undefined || known === undefined) return
  assert(own === known, () => `entry ${index} of node ${node.id} equals the committed one`)
}

/** A leader can step down in the same step in which it commits. Its commit still counts. */
export function wasLeader(before: NodeSummary | undefined, now: RaftView): boolean {
  return now.role === 'leader' || before?.role === 'leader'
}

function isSameLeadership(before: NodeSummary, { term }: RaftView): boolean {
  return before.role === 'leader' && before.term === term
}

interface CommittedEntry {
  /** Undefined when no leader had the entry in memory. */
  readonly chain: number | undefined
  /** Lowest term whose leader is known to have committed the entry. */
  readonly term: number
}

interface Observation {
  readonly life: number
  readonly summary: NodeSummary
  readonly lastIndex: number
  readonly durableState: HardState
}

/** Observes all nodes of a run after each step and checks every rule. */
export class InvariantChecker implements CommittedLog {
  readonly #leaders = new Map<number, NodeId>()
  readonly #votes = new Map<string, NodeId>()
  /** The committed entries. The first has index 1. */
  readonly #committed: CommittedEntry[] = []
  readonly #observations = new Map<NodeId, Observation>()
  readonly #forced = new Set<number>()
  readonly #inflightMax: number

  constructor(inflightMax: number) {
    this.#inflightMax = inflightMax
  }

  get lastIndex(): number {
    return this.#committed.length
  }

  chainAt(index: number): number | undefined {
    return this.#committed[index - 1]?.chain
  }

  lastIndexBefore(term: number): number {
    // The committing terms never decrease along the log.
    let low = 0
    let high = this.#committed.length
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (present(this.#committed[middle - 1], 'within the log').term < term) low = middle
      else high = middle - 1
    }
    return low
  }

  isForced(index: number): boolean {
    return this.#forced.has(index)
  }

  /** The majority is lost for good. One node that has all committed entries continues alone from this index on. */
  forced(index: number): void {
    this.#forced.add(index)
  }

  /** Whether all known committed entries are durable on this node. */
  isComplete(node: RaftView): boolean {
    const { lastIndex } = this
    if (node.durableIndex < lastIndex) return false
    return lastIndex === 0 || node.endAt(lastIndex)?.chain === this.chainAt(lastIndex)
  }

  /**
   * Checks `node` after one of its steps, against the `others` that run. `life` changes when the node restarts from its
   * disk.
   */
  observe(node: RaftView, life: number, others: Iterable<RaftView>): void {
    const known = this.#observations.get(node.id)
    const before = known?.life === life ? known : undefined
    const { summary } = before ?? {}
    if (summary !== undefined) checkStep(summary, node)
    if (before !== undefined && node.role === 'leader' && isSameLeadership(before.summary, node)) {
      checkLeadership({ ...before.summary, lastIndex: before.lastIndex }, node)
    }
    checkNode(node, this.#inflightMax, (index) => this.#forced.has(index))
    if (node.role === 'leader') this.#noteLeader(node.term, node.id)
    const { durableState } = node
    const isNewVote = durableState !== known?.durableState && durableState.vote !== 0n
    if (isNewVote) this.voted(node.id, durableState.term, durableState.vote)
    if (wasLeader(summary, node) && node.commitIndex > 0) this.#noteCommit(node, summary)
    checkCommitted(node, this)
    // Entries up to the last observation were compared then. Only uncommitted ones can have changed.
    const first = before === undefined ? 1 : Math.min(before.lastIndex, before.summary.commitIndex) + 1
    for (const other of others) if (other.id !== node.id) checkPair(node, other, first)
    this.#observations.set(node.id, {
      life,
      summary: summaryOf(node),
      lastIndex: node.lastIndex,
      durableState,
    })
  }

  /** Node `id` sent or saved a vote for `candidate`. */
  voted(id: NodeId, term: number, candidate: NodeId): void {
    const before = this.#votes.get(`${id}/${term}`) ?? candidate
    assert(before === candidate, () => `node ${id} votes once in term ${term}`)
    this.#votes.set(`${id}/${term}`, candidate)
  }

  #noteLeader(term: number, id: NodeId): void {
    const before = this.#leaders.get(term) ?? id
    assert(before === id, () => `term ${term} has one leader, not ${before} and ${id}`)
    this.#leaders.set(term, id)
  }

  #noteCommit(node: RaftView, before: NodeSummary | undefined): void {
    const term = before?.role === 'leader' ? before.term : node.term
    for (let index = this.#committed.length + 1; index <= node.commitIndex; index++) {
      this.#committed.push({ chain: node.endAt(index)?.chain, term })
    }
    // A leader of an earlier term may commit the same entry later. From then on every leader after that earlier term
    // must have it.
    for (let index = node.commitIndex; index > 0; index--) {
      const place = present(this.#committed[index - 1], 'it was noted')
      if (place.term <= term) break
      this.#committed[index - 1] = { chain: place.chain, term }
    }
  }
}
