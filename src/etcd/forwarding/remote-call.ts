import { type Entropy, randomU64, sleep, type Time } from '../../base/io/index.ts'
import { type ErrorCode, formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { CoreCalls } from '../../cluster/feed/index.ts'
import type { VoterLiveness } from '../../cluster/liveness/index.ts'
import { type GrpcCall, grpcStatus, guardOf } from '../../net/grpc/index.ts'
import {
  forwardStep,
  noMethodText,
  type Parcel,
  type Step,
  type StepResponse,
  stepWaitMs,
} from './messages.ts'

export interface RemoteCallOptions {
  readonly core: Pick<CoreCalls, 'current' | 'at' | 'skip'>
  readonly voters: Pick<VoterLiveness, 'onBehind'>
  readonly time: Time
  readonly entropy: Entropy
}

/** The gRPC metadata that is forwarded: all names that the services read. */
const metadataNames = [
  ...['token', 'authorization', 'hasleader', 'quorate-deadline'],
  ...['quorate-session', 'quorate-request', 'quorate-answered-below', 'quorate-min-revision'],
]
/**
 * Methods whose clients wait for changes in the cluster, so they would stay open and silent at a voter that is behind. While no
 * voter is current, they stay open, as in etcd.
 */
const waitingPaths = /\/(?:Watch|LeaseKeepAlive|Lock|Campaign|Observe)$/
const notRunCodes: readonly ErrorCode[] = ['no-leader', 'unimplemented']
const lostCodes: readonly ErrorCode[] = ['timeout', 'connection-lost']
const stepTimeoutMs = stepWaitMs + 3_000
/** A call without a deadline looks for a voter this long. */
const searchMsMax = 7_000
/** After this time, a voter without a leader is good enough: it serves serializable reads and watches. */
const leaderSearchMs = 300
const retryMs = 50

/** One call that this data node forwards to a voter. The owner must call `cancel` at the end, however the call ends. */
export class RemoteCall {
  /** Rejects with `outcome-unknown` when the voter of a waiting call has fallen behind. It never resolves. */
  readonly abandoned: Promise<never>
  readonly #abandon: (error: QuorateError) => void
  readonly #call: GrpcCall
  readonly #options: RemoteCallOptions
  readonly #isWaiting: boolean
  /** The voter and the call's id there, as long as the call may be open at that voter. */
  #at: { readonly voter: NodeId; readonly id: string } | undefined
  #stopWatching: (() => void) | undefined
  /** The buffer of a message that has arrived only in part. */
  #partial: Uint8Array | undefined
  #isCancelled = false

  constructor(call: GrpcCall, options: RemoteCallOptions) {
    const { promise, reject } = Promise.withResolvers<never>()
    this.abandoned = promise
    this.#abandon = reject
    this.#call = call
    this.#options = options
    this.#isWaiting = waitingPaths.test(call.path)
  }

  get isOpen(): boolean {
    return this.#at !== undefined
  }

  /**
   * Opens the call at the first voter that takes it. Errors if the call has not run: `no-leader`, `leader-wait-timeout`,
   * `unimplemented`, `overloaded`, `cancelled`. Otherwise `outcome-unknown`.
   */
  async open(messages: readonly Uint8Array[], mayRunTwice: boolean): Promise<Parcel<StepResponse>> {
    const { core, time } = this.#options
    const startMs = time.monotonicMs()
    const guard = mayRunTwice ? undefined : guardOf(time, this.#call)
    while (!this.#isCancelled) {
      if (guard !== undefined) await guard.admit()
      let voter: NodeId | undefined
      try {
        voter = core.current()
        return await this.#openAt(voter, messages, time.monotonicMs() - startMs)
      } catch (error) {
        if (!isQuorateError(error) || error.code === 'overloaded') throw error
        if (voter !== undefined) core.skip(voter)
        const hasNotRun = notRunCodes.includes(error.code)
        if (!hasNotRun && !(mayRunTwice && lostCodes.includes(error.code))) throw lostError(error.message)
        if (hasNotRun) this.#at = undefined
        this.#leaveVoter()
        this.#throwIfSearchIsOver(time.monotonicMs() - startMs, error)
      }
      guard?.delay()
      await sleep(time, retryMs)
    }
    throw new QuorateError('cancelled', '')
  }

  /** Sends one step, and resolves with the voter's response, whose messages are complete. Error: `outcome-unknown`. */
  async step(
    step: { readonly kind: 'read' } | { readonly kind: 'send'; readonly isLast: boolean },
    messages: readonly Uint8Array[] = [],
  ): Promise<Parcel<StepResponse>> {
    try {
      if (this.#at === undefined) throw new QuorateError('cancelled', 'the call has ended')
      return await this.#send(this.#at.voter, { ...step, id: this.#at.id }, messages)
    } catch (error) {
      throw isQuorateError(error) ? lostError(error.message) : error
    }
  }

  /** Ends the call at the voter, if it may still be open there. */
  cancel(): void {
    this.#isCancelled = true
    this.#leaveVoter()
  }

  #openAt(voter: NodeId, messages: readonly Uint8Array[], elapsedMs: number): Promise<Parcel<StepResponse>> {
    const { path, peer, clientName, timeoutMs } = this.#call
    const id = formatId(randomU64(this.#options.entropy))
    const metadata = metadataNames.flatMap((name) => {
      const value = this.#call.metadata.get(name)
      return value === undefined ? [] : [[name, value] as const]
    })
    this.#at = { voter, id }
    if (this.#isWaiting)
      this.#stopWatching = this.#options.voters.onBehind(voter, () =>
        this.#abandon(lostError('it is behind the others')),
      )
    const opening: Step = {
      kind: 'open',
      id,
      path,
      peer,
      clientName,
      metadata,
      timeoutMs: timeoutMs && Math.max(1, timeoutMs - elapsedMs),
      prefersLeader: elapsedMs < leaderSearchMs,
      acceptsParts: true,
      isDeferred: this.#isWaiting,
    }
    return this.#send(voter, opening, messages)
  }

  #throwIfSearchIsOver(elapsedMs: number, cause: QuorateError): void {
    const needsLeader = this.#call.metadata.get('hasleader') === 'true'
    if (elapsedMs < (needsLeader ? leaderSearchMs : searchMsMax)) return
    if (cause.message.startsWith(noMethodText)) throw cause
    if (lostCodes.includes(cause.code)) throw lostError(cause.message)
    // etcd's clients stop watching after "no leader". So, as in etcd, a waiting call gets that error only with `hasleader`.
    const code = this.#isWaiting && !needsLeader ? 'leader-wait-timeout' : 'no-leader'
    throw new QuorateError(code, `this data node reaches no voter: ${cause.message}`)
  }

  /** Cancels the call at its voter. If that step is lost, the voter ends the idle call after some seconds. */
  #leaveVoter(): void {
    const at = this.#at
    this.#at = undefined
    this.#stopWatching?.()
    if (at !== undefined) this.#send(at.voter, { kind: 'cancel', id: at.id }, []).catch(() => undefined)
  }

  async #send(voter: NodeId, step: Step, messages: readonly Uint8Array[]): Promise<Parcel<StepResponse>> {
    const { core } = this.#options
    const parcel = await core.at(voter, forwardStep, { head: step, messages }, stepTimeoutMs)
    // The response to a cancellation may come when the call is open at another voter.
    if (step.kind === 'cancel' || step.kind === 'send') return parcel
    const { ending } = parcel.head
    if (ending !== undefined) this.#at = undefined
    // The client will ask again, and another voter may be in a better state.
    if (ending?.status === grpcStatus.unavailable && !this.#isCancelled) core.skip(voter)
    return { head: parcel.head, messages: this.#wholeMessages(parcel) }
  }

  /** Completes the first message with its earlier parts, and keeps the last one if it is incomplete. */
  #wholeMessages({ head: { restBytes = 0 }, messages }: Parcel<StepResponse>): readonly Uint8Array[] {
    if (this.#partial === undefined && restBytes === 0) return messages
    const whole: Uint8Array[] = []
    for (const [index, part] of messages.entries()) {
      const missingBytes = index === messages.length - 1 ? restBytes : 0
      const message = this.#partial ?? new Uint8Array(part.length + missingBytes)
      message.set(part, message.length - missingBytes - part.length)
      this.#partial = missingBytes === 0 ? undefined : message
      if (missingBytes === 0) whole.push(message)
    }
    return whole
  }
}

function lostError(cause: string): QuorateError {
  return new QuorateError('outcome-unknown', `this data node lost the call to a voter: ${cause}`)
}
