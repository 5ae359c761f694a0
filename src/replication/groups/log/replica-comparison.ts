import type { Logger, Time } from '../../../base/io/index.ts'
import { formatId, type NodeId } from '../../../base/util/index.ts'
import type { Corruption, RaftNode } from '../../raft/index.ts'
import { corruptError, type GroupLimits, type StateMachine } from '../contract/index.ts'
import type { NodeMessage } from '../wire/index.ts'
import type { StateCondition } from './state-condition.ts'

/** Digests are compared at every index that is a multiple of this. */
export const comparedEvery = 1_024
const indicesKept = 16

export interface ReplicaComparisonOptions {
  readonly nodeId: NodeId
  readonly raft: RaftNode
  readonly time: Time
  readonly logger: Logger
  readonly limits: GroupLimits
  readonly machine: Pick<StateMachine<unknown>, 'digest'>
  readonly condition: StateCondition
  send(to: NodeId, message: NodeMessage): boolean
  /** Runs `action` in the next turn of the group. An exception in it ends the group. */
  event(action: () => void): void
}

/**
 * Compares this replica with the others.
 *
 * - A state that differs from that of a majority of the voters is wrong, and the group discards it.
 * - The node stops if no majority agrees, or if a state that was already replaced is wrong again.
 * - Logs that differ are only reported. This node cannot know which of the two is damaged, and has not taken over any entry.
 *
 * All methods run in the group's turn, except for `foundDamage` and `stateReplaced`.
 */
export class ReplicaComparison {
  /** A digest was added, or damage was found, since the last call of `judge`. */
  hasNewDigest = false
  readonly #options: ReplicaComparisonOptions
  readonly #digests = new DigestComparison()
  /** Whether the comparison has found no majority of the voters with the same state. This node is then about to stop. */
  #isUndecided = false
  #problem: string | undefined
  /** Why the state is known to be wrong without a comparison. */
  #damage: string | undefined
  /** The last digest of this replica. It is sent repeatedly, because a peer may have missed it. */
  #latest: { readonly index: number; readonly digest: number } | undefined
  #ticksSinceSent = 0

  constructor(options: ReplicaComparisonOptions) {
    this.#options = options
  }

  /** A difference between the logs, for the operator. */
  get problem(): string | undefined {
    return this.#problem
  }

  /** The state is known to be wrong, and is about to be discarded. */
  get isDamaged(): boolean {
    return this.#damage !== undefined
  }

  /** The entry at `index`, a multiple of `comparedEvery`, was applied here. */
  applied(index: number): void {
    const { digest } = this.#options.machine
    this.#digests.own(index, digest)
    this.hasNewDigest = true
    this.#latest = { index, digest }
    this.#sendLatest()
  }

  /** Resends the last digest. Without it, a lost message would leave the states uncompared for a thousand entries. */
  tick(): void {
    this.#ticksSinceSent++
    if (this.#ticksSinceSent >= this.#options.limits.electionTicks) this.#sendLatest()
  }

  reported(from: NodeId, report: { index: number; digest: number }): void {
    this.#digests.reported(from, report)
    this.hasNewDigest = true
  }

  foundDamage(cause: string): void {
    this.#damage = cause
    this.hasNewDigest = true
  }

  /** A snapshot has replaced the state, so its earlier digests no longer count. */
  stateReplaced(): void {
    this.#damage = undefined
    this.#digests.forgetOwn()
    this.#latest = undefined
  }

  /**
   * Evaluates the digests. Returns the reason if the state of this replica is wrong. Throws
   * `replica-corrupt` if it is wrong again after a repair.
   */
  judge(): string | undefined {
    this.hasNewDigest = false
    if (this.#damage !== undefined) return this.#damage
    const { raft, nodeId, condition } = this.#options
    const verdict = this.#digests.judge(raft.configuration.voters, nodeId)
    switch (verdict?.kind) {
      case undefined:
        return undefined
      case 'agrees':
        condition.confirmed()
        return undefined
      case 'undecided':
        this.#stopUndecided(verdict.index)
        return undefined
      case 'differs':
        if (condition.isOnProbation) throw corruptError(differsAgainText(verdict.index))
        return `the state at index ${verdict.index} differs from that of a majority of the voters`
    }
  }

  logsDiffer({ peer, index, term, chain, peerChain }: Corruption): void {
    const problem = `CORRUPT: the log differs from that of member ${formatId(peer)} at index ${index}`
    if (this.#problem === problem) return
    this.#problem = problem
    this.#options.logger.log('error', 'logs-differ', { peer, index, term, chain, peerChain })
  }

  #sendLatest(): void {
    this.#ticksSinceSent = 0
    if (this.#latest === undefined) return
    const { raft, nodeId } = this.#options
    const { voters, learners } = raft.configuration
    for (const peer of [...voters, ...learners]) {
      if (peer !== nodeId) this.#options.send(peer, { kind: 'digest', ...this.#latest })
    }
  }

  /** Stops the node after an election timeout: the others need its digest, which may still be in flight. */
  #stopUndecided(index: number): void {
    if (this.#isUndecided) return
    this.#isUndecided = true
    const { time, limits, logger } = this.#options
    logger.log('error', 'states-differ', { index })
    time.startTimer(limits.tickMs * limits.electionTicks, () =>
      this.#options.event(() => {
        throw corruptError(undecidedText(index))
      }),
    )
  }
}

/**
 * The result for this node at one index.
 * `agrees`: a majority of the voters has the digest of this node.
 * `differs`: a majority has another digest.
 * `undecided`: every voter has reported its digest, and no majority has the same.
 */
export interface Verdict {
  readonly kind: 'agrees' | 'differs' | 'undecided'
  readonly index: number
}

/**
 * Compares the digests of the replicas' states at fixed indices. A replica that differs from a majority of the voters is wrong,
 * because of a bug or a damaged store, and must not serve clients.
 */
export class DigestComparison {
  readonly #byIndex = new Map<number, Map<NodeId | 'own', number>>()

  own(index: number, digest: number): void {
    this.#add('own', index, digest)
  }

  reported(from: NodeId, report: { index: number; digest: number }): void {
    this.#add(from, report.index, report.digest)
  }

  /** The state was replaced, so the digests of the previous one do not count. */
  forgetOwn(): void {
    for (const digests of this.#byIndex.values()) digests.delete('own')
  }

  /** Returns the worst verdict over all indices. Undefined if there is none. */
  judge(voters: readonly NodeId[], self: NodeId): Verdict | undefined {
    const verdicts = [...this.#byIndex].flatMap(([index, digests]) => verdictAt(index, digests, voters, self))
    return (
      verdicts.find(({ kind }) => kind === 'differs') ??
      verdicts.find(({ kind }) => kind === 'undecided') ??
      verdicts[0]
    )
  }

  #add(replica: NodeId | 'own', index: number, digest: number): void {
    const digests = this.#byIndex.get(index) ?? new Map<NodeId | 'own', number>()
    digests.set(replica, digest)
    this.#byIndex.set(index, digests)
    if (this.#byIndex.size <= indicesKept) return
    this.#byIndex.delete(Math.min(...this.#byIndex.keys()))
  }
}

function verdictAt(
  index: number,
  digests: ReadonlyMap<NodeId | 'own', number>,
  voters: readonly NodeId[],
  self: NodeId,
): Verdict[] {
  const own = digests.get('own')
  if (own === undefined) return []
  const votes = new Map<number, number>()
  let reports = 0
  for (const voter of voters) {
    const digest = voter === self ? own : digests.get(voter)
    if (digest === undefined) continue
    reports++
    votes.set(digest, (votes.get(digest) ?? 0) + 1)
  }
  const majority = Math.floor(voters.length / 2) + 1
  for (const [digest, count] of votes) {
    if (count >= majority) return [{ kind: digest === own ? 'agrees' : 'differs', index }]
  }
  return reports === voters.length && voters.includes(self) ? [{ kind: 'undecided', index }] : []
}

function undecidedText(index: number): string {
  return (
    `the states of the voters differ at index ${index}, and no majority has the same one. So it is unknown which is right. ` +
    'Start the members again and move the leadership to the one whose state you want to keep. Then replace each of the others: ' +
    'remove it and add it again with an empty data directory.'
  )
}

function differsAgainText(index: number): string {
  return (
    `the state at index ${index} differs again from that of a majority, although it was replaced by a snapshot of the leader. ` +
    'This member computes other results than the others. Check for a different version of the program, or faulty memory.'
  )
}
