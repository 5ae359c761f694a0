import type { Maybe, Time } from '../../../base/io/index.ts'
import { abandonedError, type WriteGuard } from '../../../base/outages/index.ts'
import {
  assert,
  ByteReader,
  ByteWriter,
  type ErrorCode,
  type NodeId,
  noNode,
  PendingMap,
  QuorateError,
  RingQueue,
  Slab,
} from '../../../base/util/index.ts'
import type { RaftNode } from '../../raft/index.ts'
import {
  clusterVersionMin,
  type GroupLimits,
  leaderWaitError,
  notLeaderError,
  type Proposed,
  type ProposeOptions,
  refusalText,
  type StateMachine,
  stateLostText,
  stoppedError,
} from '../contract/index.ts'
import type { DiskCondition } from '../host/index.ts'
import type { ForwardedCommand, NodeMessage } from '../wire/index.ts'
import type { StateCondition } from './state-condition.ts'

export interface ProposalsOptions {
  readonly raft: RaftNode
  readonly time: Time
  readonly limits: GroupLimits
  readonly maybe?: Maybe | undefined
  readonly disk: Pick<DiskCondition, 'isFull'>
  readonly condition: Pick<StateCondition, 'phase'>
  /** Identifies this run of the process. The caller of a command whose envelope has this value is on this node. */
  readonly incarnation: Incarnation
  readonly machine: Pick<StateMachine<unknown>, 'clusterVersionFor'>
  clusterVersion(): number
  /** Requests another turn. */
  schedule(): void
  send(to: NodeId, message: NodeMessage): boolean
}

interface Proposal<Result> {
  /** Its number in the envelope. It gets a new one each time it is proposed. */
  sequence: number
  readonly command: Uint8Array
  /** See `ProposeOptions`. It becomes false once an entry was made in that space, because an entry must never change. */
  hasHeadSpace: boolean
  readonly leaderTerm: number | undefined
  readonly timeMs: number | undefined
  readonly guard: WriteGuard | undefined
  readonly deadlineMs: number
  resolve(response: Proposed<Result>): void
  reject(error: QuorateError): void
  /** The term in which it was proposed, or `inQueue`. */
  term: number
  /**
   * Whether this node will see the command's fate: if it is ever committed, it is committed in `term` and applied here. So once a
   * later term is applied here, the command is lost. False after a snapshot has replaced entries.
   */
  isTraced: boolean
}

type Forward = Extract<NodeMessage, { kind: 'forwardInTerm' }>

const inQueue = 0

/**
 * The commands of this node from the call to the result. A command waits until there is a leader. Then all waiting commands go
 * into the log of this node, or to the leader in one message. The caller gets the result when the command is applied here.
 *
 * 1. Each call ends once: with its result, with a refusal if nothing was done, or with `outcome-unknown`.
 * 2. A command is proposed again only if its first proposal can never be committed. That is so if the leader refused it, or if an
 *    entry of a later term is applied here. Everything that the earlier term committed precedes that entry and was applied here.
 *    A leader accepts a forwarded command only in the term in which it was sent, so the command cannot arrive later.
 * 3. The caller gets `outcome-unknown` if this is not certain: a snapshot replaced entries, or the deadline has passed.
 * 4. The write of a client is proposed or forwarded only in a turn in which its `WriteGuard` lets it start.
 *
 * `propose` only queues and may be called at any time until `end`. The other methods run in the group's turn.
 */
export class Proposals<Result> {
  readonly #options: ProposalsOptions
  readonly #queue: RingQueue<Proposal<Result>>
  #queuedBytes = 0
  /** The pending commands, queued or proposed, by `sequence`. */
  readonly #open = new PendingMap<number, Proposal<Result>>()
  /** Starts at another number in each run of the process, so that a late refusal to an earlier run matches no command. */
  #lastSequence: number
  /** The leader accepts no commands at the moment. The next tick or the next leader ends this. */
  #isHeldBack = false
  /** The term of the last applied entry. */
  #appliedTerm = 0

  constructor(options: ProposalsOptions) {
    this.#options = options
    this.#queue = new RingQueue(options.limits.updateQueueMax)
    this.#lastSequence = options.incarnation.low >>> 2
  }

  /** Commands that wait for the next turn, or for a leader. */
  get queueSize(): number {
    return this.#queue.size
  }

  /** Pending commands, queued or proposed. */
  get waitingSize(): number {
    return this.#open.size
  }

  // ---- the steps of a command -----------------------------------------------------------------------------------

  propose(command: Uint8Array, options: ProposeOptions): Promise<Proposed<Result>> {
    const refusal = this.#refusal(command)
    if (refusal !== undefined) return Promise.reject(refusal)
    const deadlineMs = this.#options.time.monotonicMs() + options.timeoutMs
    return new Promise((resolve, reject) => {
      this.#enqueue({
        sequence: 0,
        term: inQueue,
        isTraced: false,
        hasHeadSpace: options.hasHeadSpace === true,
        leaderTerm: options.leaderTerm,
        timeMs: options.timeMs,
        guard: options.guard,
        command,
        deadlineMs,
        resolve,
        reject,
      })
    })
  }

  /** Proposes all waiting commands here, or sends them to the leader. Without a leader they continue to wait. */
  proposeWaiting(): void {
    if (this.#queue.size === 0) return
    const { raft, incarnation, condition } = this.#options
    if (condition.phase !== 'lost' && (this.#isHeldBack || raft.leader === noNode)) return
    const batch = this.#startable(this.#takeQueue())
    if (batch.length === 0) return
    if (condition.phase === 'lost') this.#refuseAll(batch, 'no-leader')
    else if (raft.role === 'leader') {
      const code = this.#append(batch, incarnation)
      if (code === undefined) this.#proposed(batch)
      else this.#handleRefusal(batch, code)
    } else this.#forward(raft.leader, batch)
  }

  /** On the leader: proposes the commands that another node forwarded. */
  proposeForwarded(from: NodeId, message: Forward): void {
    const code = this.#appendForwarded(message)
    if (code === undefined) return
    const sequences = message.commands.map((command) => command.sequence)
    this.#options.send(from, { kind: 'forwardRefused', code, sequences })
  }

  /** On the leader: proposes a command that has no caller. Returns the error code if it was not accepted. */
  proposeOwn(command: Uint8Array): ErrorCode | undefined {
    if (this.#isTooNew(command)) return 'cluster-version-too-low'
    return this.#append([{ sequence: 0, command }], this.#options.incarnation)
  }

  /** The leader accepted none of these commands. */
  refused(sequences: readonly number[], code: ErrorCode): void {
    const batch = sequences.flatMap((sequence) => this.#open.get(sequence) ?? [])
    this.#handleRefusal(batch, code)
  }

  /** A command was applied here. Resolves its call if that belongs to this process and still waits. */
  applied(
    origin: { incarnation: Incarnation; sequence: number },
    result: Result,
    at: { index: number; term: number },
  ): void {
    const { incarnation } = this.#options
    if (origin.incarnation.high !== incarnation.high || origin.incarnation.low !== incarnation.low) return
    const proposal = this.#open.get(origin.sequence)
    if (proposal === undefined) return
    assert(proposal.term !== inQueue, 'a command that waits to be proposed is in no log')
    assert(
      !proposal.isTraced || proposal.term === at.term,
      'a command is logged in the term in which it was proposed',
    )
    this.#open.take(origin.sequence)
    proposal.resolve({ result, index: at.index, term: at.term })
  }

  // ---- a change of the leader -----------------------------------------------------------------------------------

  leaderChanged(): void {
    this.#isHeldBack = false
  }

  /**
   * Records that an entry of `term` is applied here. Pending commands of earlier terms can then never be committed, so they are
   * queued again. Returns true if there are any.
   */
  appliedUpTo(term: number): boolean {
    if (term === this.#appliedTerm) return false
    this.#appliedTerm = term
    const isLost = (proposal: Proposal<Result>): boolean => proposal.term !== inQueue && proposal.term < term
    this.#abandon((proposal) => isLost(proposal) && !proposal.isTraced, unknownText('the leader changed'))
    const lost = [...this.#open.values()].filter(isLost)
    for (const proposal of lost) this.#proposeAgain(proposal)
    return lost.length > 0
  }

  /** A snapshot replaced entries that were not applied here yet. They may have contained any proposed command. */
  entriesSkipped(): void {
    for (const proposal of this.#open.values()) proposal.isTraced = false
  }

  // ---- other endings --------------------------------------------------------------------------------------------

  /** Rejects the commands whose deadline has passed. */
  tick(nowMs: number): void {
    this.#isHeldBack = false
    const isLate = ({ deadlineMs }: Proposal<Result>): boolean => deadlineMs <= nowMs
    this.#abandon(isLate, unknownText('no answer came in time'))
    // Removes the rejected commands from the queue. Without a leader, they would otherwise use up its space.
    for (const proposal of this.#takeQueue()) this.#putIntoQueue(proposal)
  }

  /**
   * Rejects the proposed commands with `outcome-unknown`, because their results cannot be seen here. Queued commands continue to
   * wait.
   */
  failProposed(cause: string): void {
    this.#abandon(({ term }) => term !== inQueue, unknownText(cause))
  }

  /** Rejects all pending commands, because the group has ended. */
  end(cause: string): void {
    this.#abandon(() => true, unknownText(cause), stoppedError)
  }

  // ---- helpers --------------------------------------------------------------------------------------------------

  #refusal(command: Uint8Array): QuorateError | undefined {
    const { commandBytesMax, waitingMax, updateQueueBytesMax } = this.#options.limits
    if (command.length > commandBytesMax) {
      return new QuorateError(
        'request-too-large',
        `a command of ${command.length} bytes is over ${commandBytesMax}`,
      )
    }
    if (this.#isTooNew(command)) {
      const { machine, clusterVersion } = this.#options
      const text = `this needs cluster version ${machine.clusterVersionFor?.(command)}, and not all members have it`
      return new QuorateError('cluster-version-too-low', `${text}: the version is ${clusterVersion()}`)
    }
    if (this.#options.disk.isFull) return new QuorateError('disk-full', 'the disk of this node is full')
    // The caller gets the result when the command is applied here. Without a state that may never happen, because the snapshot
    // with the new state may already contain the command.
    if (this.#options.condition.phase === 'lost') return new QuorateError('no-leader', stateLostText)
    const isFull =
      this.#queue.isFull || this.#open.size >= waitingMax || this.#queuedBytes >= updateQueueBytesMax
    if (isFull || this.#options.maybe?.('commands-full')) {
      return new QuorateError('overloaded', `${this.#open.size} commands are waiting already`)
    }
    return undefined
  }

  /**
   * Whether a member may not understand the command. It would have to stop. The version never falls, so a command that has passed
   * once may be proposed at any later time.
   */
  #isTooNew(command: Uint8Array): boolean {
    const { machine, clusterVersion } = this.#options
    const needed = machine.clusterVersionFor?.(command) ?? clusterVersionMin
    return needed > clusterVersionMin && needed > clusterVersion()
  }

  /** Returns false if the queue is full. The command gets a new number, so that late refusals to the old one are ignored. */
  #enqueue(proposal: Proposal<Result>): boolean {
    this.#lastSequence++
    proposal.sequence = this.#lastSequence
    proposal.term = inQueue
    if (!this.#putIntoQueue(proposal)) return false
    this.#open.set(proposal.sequence, proposal)
    return true
  }

  #putIntoQueue(proposal: Proposal<Result>): boolean {
    const isQueued = this.#queue.push(proposal)
    if (isQueued) this.#queuedBytes += proposal.command.length
    return isQueued
  }

  /** Empties the queue. Returns the commands whose callers still wait, and refuses those of a leadership that has ended. */
  #takeQueue(): Proposal<Result>[] {
    const { raft } = this.#options
    const batch: Proposal<Result>[] = []
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      if (!this.#open.has(next.sequence)) continue
      const { leaderTerm } = next
      if (leaderTerm === undefined || (leaderTerm === raft.term && raft.role === 'leader')) batch.push(next)
      else this.#reject(next, notLeaderError(raft.leader))
    }
    this.#queuedBytes = 0
    return batch
  }

  /**
   * Returns the commands that may start now, and refuses those whose clients have given up. A command whose guard says `wait`
   * goes back into the queue, with all that follow it.
   */
  #startable(batch: readonly Proposal<Result>[]): Proposal<Result>[] {
    const nowMs = this.#options.time.monotonicMs()
    const startable: Proposal<Result>[] = []
    const errors: { left?: QuorateError; unseen?: QuorateError } = {}
    for (const proposal of batch) {
      const verdict = proposal.guard?.check(nowMs) ?? 'start'
      if (verdict === 'left' || verdict === 'unseen') {
        errors[verdict] ??= abandonedError(verdict)
        this.#reject(proposal, errors[verdict])
      } else if (verdict === 'start' && this.#queue.size === 0) startable.push(proposal)
      else {
        if (this.#queue.size === 0) void proposal.guard?.inputRead().then(this.#options.schedule)
        this.#putIntoQueue(proposal)
      }
    }
    return startable
  }

  #append(
    batch: readonly (ForwardedCommand & { hasHeadSpace?: boolean; timeMs?: number | undefined })[],
    incarnation: Incarnation,
  ): ErrorCode | undefined {
    const wallMs = Math.max(0, Math.floor(this.#options.time.wallMs()))
    const payloads = batch.map((proposal) => {
      const { sequence, command, hasHeadSpace = false, timeMs = wallMs } = proposal
      if (hasHeadSpace) proposal.hasHeadSpace = false
      return encodeEnvelope({ timeMs, incarnation, sequence, command }, hasHeadSpace)
    })
    const result = this.#options.raft.propose(payloads)
    if (result.ok) return undefined
    switch (result.reason) {
      case 'not-leader':
      case 'transferring':
      case 'not-a-voter':
        return 'no-leader'
      case 'overloaded':
      case 'change-in-progress':
        return 'overloaded'
    }
  }

  /**
   * Sends the commands to the leader, once. If the message is lost, they are proposed again when an entry of a later term is
   * applied.
   */
  #forward(leader: NodeId, batch: readonly Proposal<Result>[]): void {
    const { raft, limits, incarnation } = this.#options
    const { high, low } = incarnation
    let part: Proposal<Result>[] = []
    let bytes = 0
    const flush = (): void => {
      if (part.length === 0) return
      const message: Forward = { kind: 'forwardInTerm', term: raft.term, high, low, commands: part }
      if (this.#options.send(leader, message)) this.#proposed(part)
      else this.#handleRefusal(part, 'no-leader')
      part = []
      bytes = 0
    }
    for (const proposal of batch) {
      if (bytes + proposal.command.length > limits.appendBytesMax) flush()
      part.push(proposal)
      bytes += proposal.command.length
    }
    flush()
  }

  #appendForwarded(message: Forward): ErrorCode | undefined {
    const { raft, limits, condition } = this.#options
    if (raft.role !== 'leader' || condition.phase === 'lost') return 'no-leader'
    if (message.term !== raft.term) return 'no-leader'
    const { commandBytesMax } = limits
    // The other node may have a larger limit.
    if (message.commands.some(({ command }) => command.length > commandBytesMax)) return 'request-too-large'
    return this.#append(message.commands, { high: message.high, low: message.low })
  }

  #proposed(batch: readonly Proposal<Result>[]): void {
    const { term } = this.#options.raft
    for (const proposal of batch) {
      proposal.term = term
      proposal.isTraced = true
    }
  }

  /** Handles commands that were refused, and so are in no log. If the leader is gone or hands over, the next leader gets them. */
  #handleRefusal(batch: readonly Proposal<Result>[], code: ErrorCode): void {
    if (code === 'no-leader') {
      this.#isHeldBack = true
      for (const proposal of batch) this.#proposeAgain(proposal)
    } else this.#refuseAll(batch, code)
  }

  #proposeAgain(proposal: Proposal<Result>): void {
    this.#open.take(proposal.sequence)
    proposal.guard?.delay()
    if (!this.#enqueue(proposal)) proposal.reject(new QuorateError('overloaded', refusalText('overloaded')))
  }

  /** All callers share one error, because thousands of errors with their stacks would block the event loop. */
  #refuseAll(batch: readonly Proposal<Result>[], code: ErrorCode): void {
    const error = new QuorateError(code, refusalText(code))
    for (const proposal of batch) this.#reject(proposal, error)
  }

  /** Rejects the selected commands: proposed ones with an unknown outcome, queued ones with `notProposed`. */
  #abandon(
    isSelected: (proposal: Proposal<Result>) => boolean,
    unknown: string,
    notProposed: () => QuorateError = leaderWaitError,
  ): void {
    let errors: readonly [QuorateError, QuorateError] | undefined
    for (const proposal of this.#open.values()) {
      if (!isSelected(proposal)) continue
      errors ??= [notProposed(), new QuorateError('outcome-unknown', unknown)]
      this.#reject(proposal, errors[proposal.term === inQueue ? 0 : 1])
    }
  }

  #reject(proposal: Proposal<Result>, error: QuorateError): void {
    this.#open.take(proposal.sequence)
    proposal.reject(error)
  }
}

function unknownText(cause: string): string {
  return `${cause}: the command may or may not have happened`
}

/**
 * The payload of a log entry: a command with its time and origin.
 *
 * Shape: u8 version (1) | u53 leader time in ms | u32 u32 incarnation | u53 sequence | command. The format is frozen:
 * docs/internals/formats/keys.md.
 *
 * The origin is the incarnation of a process and a sequence number in it. When the entry is applied, the node that accepted the
 * command uses it to find the waiting caller, whichever node led when the entry was committed.
 */
const envelopeVersion = 1
/** Size of the envelope before the command in an entry. */
export const entryHeadBytes = 25

/** A random number for one run of a process. It keeps a response to an earlier run from matching a later request. */
export interface Incarnation {
  readonly high: number
  readonly low: number
}

export interface Envelope {
  readonly timeMs: number
  readonly incarnation: Incarnation
  readonly sequence: number
  readonly command: Uint8Array
}

// A slab suits entries, because they leave memory in the order in which they were created.
const slab = new Slab()

/** With `hasHeadSpace`, the result is in the buffer of the command, see `ProposeOptions`. */
export function encodeEnvelope(envelope: Envelope, hasHeadSpace = false): Uint8Array {
  const { command } = envelope
  const size = entryHeadBytes + command.length
  const memory = hasHeadSpace
    ? new Uint8Array(command.buffer, command.byteOffset - entryHeadBytes, size)
    : slab.take(size)
  const writer = new ByteWriter(memory)
  writer.u8(envelopeVersion)
  writer.u53(envelope.timeMs)
  writer.u32(envelope.incarnation.high)
  writer.u32(envelope.incarnation.low)
  writer.u53(envelope.sequence)
  if (hasHeadSpace) return memory
  writer.raw(command)
  return writer.view()
}

/**
 * The `command` of the result is a view of `payload`. Error: `format-unsupported` for a version that this build does not know.
 */
export function decodeEnvelope(payload: Uint8Array): Envelope {
  const reader = new ByteReader(payload)
  const version = reader.u8()
  if (version !== envelopeVersion) {
    throw new QuorateError(
      'format-unsupported',
      `an entry has envelope version ${version}; this build knows ${envelopeVersion}`,
    )
  }
  const timeMs = reader.u53()
  const incarnation = { high: reader.u32(), low: reader.u32() }
  const sequence = reader.u53()
  return { timeMs, incarnation, sequence, command: reader.raw(reader.remaining) }
}
