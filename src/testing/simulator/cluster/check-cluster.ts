/**
 * Invariants between the nodes of one group, checked while the run continues:
 * - A term has at most one leader.
 * - The term and the commit index of a node never decrease within one life.
 * - Equal commit index means equal chain. Equal applied index means equal state digest and equal members.
 * - The log is not released before the state store holds its effect durably.
 * - No queue exceeds its bound.
 * The invariants of raft are checked after every event, for the nodes that it changed.
 */
import { AssertionError, formatId, type NodeId } from '../../../base/util/index.ts'
import { InvariantChecker, type RaftView } from '../../../replication/raft/index.ts'
import type { Violation } from '../checkers/index.ts'
import type { ListedMember, NodeStatus } from './server-interface.ts'

type RaftState = { -readonly [Field in RaftField]: RaftView[Field] } & { life: number }
type RaftField =
  'role' | 'term' | 'vote' | 'commitIndex' | 'durableIndex' | 'lastIndex' | 'appliedIndex' | 'durableState'

export class ClusterChecker {
  readonly violations: Violation[] = []
  readonly #leaders = new Map<number, string>()
  readonly #commits = new Map<string, { life: number; index: number; term: number }>()
  readonly #chains = new Map<number, { chain: number; node: string }>()
  readonly #digests = new Map<number, { digest: number; node: string }>()
  readonly #members = new Map<number, { members: string; node: string }>()
  readonly #memberTexts = new WeakMap<readonly ListedMember[], string>()
  readonly #checker: InvariantChecker
  readonly #states = new Map<NodeId, RaftState>()

  /** `inflightMax`: upper limit of unanswered appends from a leader to one peer. */
  constructor(inflightMax: number) {
    this.#checker = new InvariantChecker(inflightMax)
  }

  /** Whether the raft state of a node changed since the last call. */
  hasMoved(raft: RaftView, life: number): boolean {
    const state = this.#states.get(raft.id)
    if (state === undefined || state.life !== life) {
      this.#states.set(raft.id, stateOf(raft, life))
      return true
    }
    const { commitIndex, durableIndex, lastIndex, appliedIndex, durableState } = raft
    const isSame =
      state.commitIndex === commitIndex &&
      state.durableIndex === durableIndex &&
      state.lastIndex === lastIndex &&
      state.appliedIndex === appliedIndex &&
      state.durableState === durableState &&
      state.role === raft.role &&
      state.term === raft.term &&
      state.vote === raft.vote
    if (isSame) return false
    Object.assign(state, { commitIndex, durableIndex, lastIndex, appliedIndex, durableState })
    Object.assign(state, { role: raft.role, term: raft.term, vote: raft.vote })
    return true
  }

  /** Checks the invariants of raft after `raft` changed. `all`: the nodes that run. */
  checkRaft(raft: RaftView, life: number, all: readonly RaftView[]): void {
    try {
      this.#checker.observe(raft, life, all)
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error
      this.#report('the invariants of raft hold after every event', error.message)
    }
  }

  /** Whether this node's disk has all committed entries. */
  isComplete(raft: RaftView): boolean {
    return this.#checker.isComplete(raft)
  }

  /** Accepts a forced configuration at this index. The node had all committed entries. */
  forced(index: number): void {
    this.#checker.forced(index)
  }

  /** Checks the status of a node. `life` changes at every start. */
  observe(node: string, life: number, status: NodeStatus): void {
    if (status.isLeader) this.#leader(node, status.term)
    this.#commit(node, life, status)
    if (status.appliedIndex > status.commitIndex) {
      this.#report(
        'only what is committed is applied',
        `${node} applied ${status.appliedIndex} of ${status.commitIndex}`,
      )
    }
    if (status.marks !== undefined) this.#marks(node, status.commitIndex, status.marks)
    for (const [name, { size, bound }] of Object.entries(status.queues ?? {})) {
      if (size > bound) this.#report('queues are bounded', `${name} of ${node} holds ${size} of ${bound}`)
    }
    if (status.commitChain !== undefined) {
      const first = this.#chains.get(status.commitIndex)
      if (first === undefined) this.#chains.set(status.commitIndex, { chain: status.commitChain, node })
      else if (first.chain !== status.commitChain) {
        this.#report(
          'equal chain at equal index',
          `${node} and ${first.node} differ at ${status.commitIndex}`,
        )
      }
    }
    const first = this.#digests.get(status.appliedIndex)
    if (first === undefined) this.#digests.set(status.appliedIndex, { digest: status.digest, node })
    else if (first.digest !== status.digest) {
      this.#report(
        'equal digest at equal index',
        `${node} and ${first.node} differ at ${status.appliedIndex}`,
      )
    }
    if (status.members !== undefined) {
      this.#compareMembers(node, status.appliedIndex, this.#textOf(status.members))
    }
  }

  /** Describes a member list. Nodes mostly return the same object again, so the strings are cached. */
  #textOf(members: readonly ListedMember[]): string {
    let text = this.#memberTexts.get(members)
    if (text === undefined) {
      text = describeMembers(members)
      this.#memberTexts.set(members, text)
    }
    return text
  }

  #compareMembers(node: string, index: number, members: string): void {
    const first = this.#members.get(index)
    if (first === undefined) this.#members.set(index, { members, node })
    else if (first.members !== members) {
      const facts = `${node} has ${members}, ${first.node} had ${first.members} at ${index}`
      this.#report('equal members at equal index', facts)
    }
  }

  #leader(node: string, term: number): void {
    const first = this.#leaders.get(term)
    if (first === undefined) this.#leaders.set(term, node)
    else if (first !== node) this.#report('a term has one leader', `${first} and ${node} in term ${term}`)
  }

  #commit(node: string, life: number, status: NodeStatus): void {
    const before = this.#commits.get(node)
    if (before?.life === life) {
      if (status.commitIndex < before.index) {
        this.#report('commit never falls', `${node} from ${before.index} to ${status.commitIndex}`)
      }
      if (status.term < before.term) {
        this.#report('terms never fall', `${node} from ${before.term} to ${status.term}`)
      }
    }
    this.#commits.set(node, { life, index: status.commitIndex, term: status.term })
  }

  /** Checks that log and state store together are complete: entries whose effect is not durable are still in the log. */
  #marks(node: string, commitIndex: number, marks: NonNullable<NodeStatus['marks']>): void {
    const { logBegin, durablyApplied } = marks
    if (logBegin <= durablyApplied && durablyApplied <= commitIndex) return
    const facts = `${node} has the log after ${logBegin}, the store up to ${durablyApplied}, and committed ${commitIndex}`
    this.#report('log and store together are complete', facts)
  }

  #report(promise: string, facts: string): void {
    // The same broken state is found again at every check.
    const isKnown = this.violations.some((known) => known.promise === promise && known.facts === facts)
    if (!isKnown) this.violations.push({ promise, facts })
  }
}

function stateOf(raft: RaftView, life: number): RaftState {
  const { role, term, vote, commitIndex, durableIndex, lastIndex, appliedIndex, durableState } = raft
  return { role, term, vote, commitIndex, durableIndex, lastIndex, appliedIndex, durableState, life }
}

function describeMembers(members: readonly ListedMember[]): string {
  const describe = ({ id, host, port, isLearner, isBecomingVoter, isPublished }: ListedMember): string => {
    const role = isLearner ? (isBecomingVoter ? 'is to vote' : 'learns') : 'votes'
    return `${formatId(id)} at ${host}:${port} ${role}${isPublished ? '' : ' unpublished'}`
  }
  return members.map(describe).join(', ')
}
