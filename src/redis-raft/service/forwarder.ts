import { sleep, type Time } from '../../base/io/index.ts'
import { delayMsMin, outagesOf, readPendingInput } from '../../base/outages/index.ts'
import { assert, isQuorateError, type NodeId, noNode, PendingMap } from '../../base/util/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { CallResult } from '../log/index.ts'
import { type Call, mayRunLong, type Outcome, waitMsMax } from './call.ts'
import { pollMs } from './forwarded-calls.ts'
import {
  bytesOf,
  type CallResponse,
  type Message,
  type NumberedCall,
  readResponse,
  readResponses,
  type Target,
  writeMessage,
  writeRoll,
} from './messages.ts'

export interface ForwarderOptions {
  readonly self: NodeId
  readonly group: number
  /** A random id of this process. */
  readonly run: number
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly time: Time
  /** Returns the leader, or undefined while this node does not receive the events of the log. */
  leader(): Target | undefined
  /** Resolves with true when this node has received the events of all entries that are committed now. */
  catchUp(): Promise<boolean>
  isReachable(node: NodeId): boolean
}

interface Attempt extends Target, NumberedCall {
  /** True as long as this node receives every log entry that could name the attempt. */
  isTraced: boolean
  /** True once the log has named the attempt, which shows that it had effects. */
  hasRun: boolean
  /** Aborts when the client has left. It is set only for a call that is then abandoned. */
  readonly gone: AbortSignal | undefined
  readonly mayHaveLeft: (() => boolean) | undefined
  readonly resolve: (outcome: Outcome<readonly Reply[]>) => void
  readonly reject: (error: unknown) => void
}

/** The attempts of one turn, which travel in one message. */
interface Bundle extends Target {
  readonly attempts: Attempt[]
  readonly beganMs: number
  bytes: number
}

/** A response that takes longer counts as lost. */
const responseMsMax = 3 * pollMs
/** The slowest transfer rate that the timeout of a large call allows for. */
const bytesPerMs = 5_000
const retryMs = 50
/** A bundle is sent at once when it reaches either limit. A call that reaches `bundleBytesMax` by itself is sent alone. */
const bundleCountMax = 128
const bundleBytesMax = 64 * 1024

/** Sends calls to the leader, and finds out what became of them. */
export class Forwarder {
  /** The number of attempts so far, which is also the sequence of the last one. */
  count = 0
  readonly #options: ForwarderOptions
  /** The attempts without an outcome, by sequence. */
  readonly #attempts = new PendingMap<number, Attempt>()
  #bundle: Bundle | undefined
  #isStopped = false

  constructor(options: ForwarderOptions) {
    this.#options = options
  }

  /** The leader, if it is another node and within reach. */
  target(): Target | undefined {
    const { self, isReachable } = this.#options
    const { leader = noNode, term = 0 } = this.#options.leader() ?? {}
    return leader === noNode || leader === self || !isReachable(leader) ? undefined : { leader, term }
  }

  /** The sequences of the attempts without an outcome. */
  get open(): ReadonlySet<number> {
    return new Set(this.#attempts.keys())
  }

  /**
   * Sends one attempt, and resolves with its outcome. `gone` cancels the attempt. While `mayHaveLeft` returns true, roll
   * calls do not report the client as connected.
   */
  send(
    call: Call,
    target: Target,
    gone?: AbortSignal,
    mayHaveLeft?: () => boolean,
  ): Promise<Outcome<readonly Reply[]>> {
    const { promise, resolve, reject } = Promise.withResolvers<Outcome<readonly Reply[]>>()
    const { leader, term } = target
    const attempt = {
      leader,
      term,
      sequence: ++this.count,
      call,
      isTraced: true,
      hasRun: false,
      gone,
      mayHaveLeft,
      resolve,
      reject,
    }
    this.#attempts.set(attempt.sequence, attempt)
    this.#enqueue(attempt)
    if (gone === undefined) return promise
    const cancel = (): void => void this.#ask(target, this.#message('cancel', term, attempt.sequence))
    gone.addEventListener('abort', cancel)
    return promise.finally(() => gone.removeEventListener('abort', cancel))
  }

  /**
   * Returns the response to the leader's roll call for the process `run`: the blocked attempts whose clients are still connected.
   * An attempt that this node has given up is left out.
   */
  async roll(run: number): Promise<Uint8Array> {
    // After a stall, the roll call may be read before the connections that have closed meanwhile.
    await readPendingInput(this.#options.time)
    const attempts = run === this.#options.run ? [...this.#attempts.values()] : []
    const waiting = attempts.filter(({ gone, mayHaveLeft }) => gone?.aborted === false && !mayHaveLeft?.())
    return writeRoll(waiting.map(({ sequence }) => sequence))
  }

  /**
   * Frees the watches of a client. It tries again while the leader is out of reach, unless the client watches anew. A leader
   * drops all watches when its term ends, or when it loses this node.
   */
  async unwatch(clientId: number, watchesAnew: () => boolean): Promise<void> {
    const { time, self } = this.#options
    const endMs = time.monotonicMs() + waitMsMax
    while (!this.#isStopped && this.#options.leader()?.leader !== self && time.monotonicMs() < endMs) {
      this.#flush()
      const target = this.target()
      const response = target && (await this.#ask(target, this.#message('unwatch', target.term, clientId)))
      if (response === 'retry') return
      await sleep(time, retryMs)
      if (watchesAnew()) return
    }
  }

  /** Call it when an applied entry names a call. If the entry has the replies, the attempt ends with them. */
  logged({ run, sequence, replies }: CallResult): void {
    const attempt = run === this.#options.run ? this.#attempts.get(sequence) : undefined
    if (attempt === undefined) return
    attempt.hasRun = true
    const response = replies.length === 0 ? 'pending' : readResponse(replies)
    if (typeof response !== 'string') this.#end(attempt, response)
  }

  /** Ends the attempts of earlier terms. By now the log has named all of them that have had effects. */
  termBegan(term: number): void {
    for (const attempt of this.#attempts.values()) if (attempt.term < term) this.#conclude(attempt)
  }

  /**
   * Call it when a snapshot replaces entries. They may have named any open attempt, so the log cannot prove that one has not run.
   */
  skipped(): void {
    for (const attempt of this.#attempts.values()) attempt.isTraced = false
  }

  stop(): void {
    this.#isStopped = true
    for (const attempt of this.#attempts.values()) this.#end(attempt, 'unknown')
  }

  /** Attempts leave in the order of their sequences, because a fence refuses all lower ones. */
  #enqueue(attempt: Attempt): void {
    const { leader, term, call, gone } = attempt
    const bytes = bytesOf(call)
    // A call that waits would hold back the response to its whole bundle, and a bundle has no field for the age of a late write.
    const isAlone =
      gone !== undefined || mayRunLong(call) || call.lateSinceMs !== undefined || bytes >= bundleBytesMax
    if (isAlone || term !== this.#bundle?.term) this.#flush()
    if (isAlone) {
      this.#sendAlone(attempt)
      return
    }
    if (this.#bundle === undefined) void this.#options.time.yieldTurn().then(() => this.#flush())
    this.#bundle ??= { leader, term, attempts: [], beganMs: this.#options.time.monotonicMs(), bytes: 0 }
    this.#bundle.bytes += bytes
    if (this.#bundle.attempts.push(attempt) >= bundleCountMax || this.#bundle.bytes >= bundleBytesMax)
      this.#flush()
  }

  #flush(): void {
    const attempts = this.#bundle?.attempts.filter(({ sequence }) => this.#attempts.has(sequence)) ?? []
    const [first] = attempts
    const beganMs = this.#bundle?.beganMs ?? 0
    this.#bundle = undefined
    if (first === undefined) return
    // If a stall has held up the bundle, its clients may have given up. A retry checks that.
    if (this.#options.time.monotonicMs() - beganMs >= delayMsMin)
      for (const attempt of attempts) this.#end(attempt, 'retry')
    else if (attempts.length === 1) this.#sendAlone(first)
    else
      this.#sendTogether(first, attempts).catch((error: unknown) => {
        for (const { reject } of attempts) reject(error)
      })
  }

  #sendAlone(attempt: Attempt): void {
    const { term, sequence, call, reject } = attempt
    const ageMs = Math.ceil(this.#options.time.monotonicMs() - (call.lateSinceMs ?? 0))
    // A leader of 0.3.0 refuses the type `lateCall`, so the attempt is fenced.
    const message =
      call.lateSinceMs === undefined
        ? this.#message('call', term, sequence, { call })
        : this.#message('lateCall', term, sequence, { ageMs, call })
    this.#ask(attempt, message, true)
      .then((response) => this.#responded(attempt, response))
      .catch(reject)
  }

  async #sendTogether({ leader, term }: Target, calls: readonly Attempt[]): Promise<void> {
    let responses: readonly CallResponse[] = []
    try {
      responses = readResponses(await this.#call(leader, this.#message('calls', term, 0, { calls }), true))
    } catch (error) {
      // These attempts count as lost, so they are fenced and retried.
      if (!isQuorateError(error)) throw error
    }
    for (const [at, attempt] of calls.entries()) this.#responded(attempt, responses[at] ?? 'elsewhere')
  }

  #responded(attempt: Attempt, response: CallResponse): void {
    if (typeof response !== 'string') this.#end(attempt, response)
    else this.#pursue(attempt, response).catch(attempt.reject)
  }

  /** Polls until the attempt has an outcome. */
  async #pursue(attempt: Attempt, first: CallResponse): Promise<void> {
    const { time } = this.#options
    const { term, sequence, gone } = attempt
    const isOpen = (): boolean => this.#attempts.has(sequence)
    let response = first
    let endMs = time.monotonicMs() + waitMsMax
    while (isOpen()) {
      if (typeof response !== 'string' || response === 'retry') return this.#end(attempt, response)
      if (response === 'fenced' && (await this.catchUp())) return this.#conclude(attempt)
      if (response === 'pending') endMs = time.monotonicMs() + waitMsMax
      else if (time.monotonicMs() >= endMs) return this.#end(attempt, 'unknown')
      else await sleep(time, retryMs)
      // The leader may have closed its connection during a stall. A poll on that one would be lost until its timeout.
      if (outagesOf(time).hasJustStalled(time.monotonicMs())) await readPendingInput(time)
      if (!isOpen()) return
      if (gone?.aborted === true) void this.#ask(attempt, this.#message('cancel', term, sequence))
      response = await this.#ask(attempt, this.#message('poll', term, sequence))
    }
  }

  catchUp(): Promise<boolean> {
    return this.#options.catchUp()
  }

  async #ask({ leader }: Target, message: Uint8Array, isPerishable = false): Promise<CallResponse> {
    try {
      return readResponse(await this.#call(leader, message, isPerishable))
    } catch (error) {
      if (isQuorateError(error)) return 'elsewhere'
      throw error
    }
  }

  #call(leader: NodeId, message: Uint8Array, isPerishable: boolean): Promise<Uint8Array> {
    const timeoutMs = responseMsMax + message.length / bytesPerMs
    return this.#options.rpc.call(leader, message, { timeoutMs, isSentOnce: true, isPerishable })
  }

  #message(
    type: Message['type'],
    term: number,
    number: number,
    body?: Pick<Message, 'ageMs' | 'call' | 'calls'>,
  ): Uint8Array {
    const { self: node, group, run } = this.#options
    return writeMessage({ type, group, node, run, term, number, ...body })
  }

  /** Ends an attempt that no further entry will name: with `retry` if the log proves that it has not run, else with `unknown`. */
  #conclude(attempt: Attempt): void {
    this.#end(attempt, attempt.isTraced && !attempt.hasRun ? 'retry' : 'unknown')
  }

  #end(attempt: Attempt, outcome: Outcome<readonly Reply[]>): void {
    if (this.#attempts.take(attempt.sequence) === undefined) return
    assert(outcome !== 'retry' || !attempt.hasRun, 'a call that the log names is not retried')
    attempt.resolve(outcome)
  }
}
