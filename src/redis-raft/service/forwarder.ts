import { sleep, type Time } from '../../base/io/index.ts'
import { assert, isQuorateError, type NodeId, noNode } from '../../base/util/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { readPendingInput } from '../../redis/server/index.ts'
import type { CallResult } from '../log/index.ts'
import { type Call, type Outcome, waitMsMax } from './call.ts'
import { pollMs } from './forwarded-calls.ts'
import { type Message, readResponse, type Status, type Target, writeMessage, writeRoll } from './messages.ts'

export interface ForwarderOptions {
  readonly self: NodeId
  readonly group: number
  /** A random id of this process. */
  readonly run: number
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly time: Time
  /** Undefined while this node does not hear the events of the log. */
  leader(): Target | undefined
  /** Resolves with true when it has heard those of all entries that are committed now. */
  catchUp(): Promise<boolean>
  isReachable(node: NodeId): boolean
}

interface Attempt extends Target {
  readonly sequence: number
  /** This node hears of every entry that can name it. */
  isTraced: boolean
  /** The log has named it, without its replies. */
  hasRun: boolean
  /** Only for a call that may block. */
  readonly gone: AbortSignal | undefined
  readonly resolve: (outcome: Outcome<readonly Reply[]>) => void
}

/** A response that takes longer counts as lost. */
const responseMsMax = 3 * pollMs
/** The slowest transfer of a large call that is waited for. */
const bytesPerMs = 5_000
const retryMs = 50

/** Sends calls to the leader, and finds out what became of them. */
export class Forwarder {
  /** Attempts since the start. */
  count = 0
  readonly #options: ForwarderOptions
  /** By sequence. */
  readonly #attempts = new Map<number, Attempt>()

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

  /** One attempt. `gone` cancels it if it is blocked. */
  send(call: Call, target: Target, gone?: AbortSignal): Promise<Outcome<readonly Reply[]>> {
    const { promise, resolve, reject } = Promise.withResolvers<Outcome<readonly Reply[]>>()
    const { leader, term } = target
    const attempt = { leader, term, sequence: ++this.count, isTraced: true, hasRun: false, gone, resolve }
    this.#attempts.set(attempt.sequence, attempt)
    this.#exchange(attempt, call).catch(reject)
    if (gone === undefined) return promise
    const cancel = (): void => void this.#ask(target, this.#message('cancel', term, attempt.sequence))
    gone.addEventListener('abort', cancel)
    return promise.finally(() => gone.removeEventListener('abort', cancel))
  }

  /** The response to a roll call of the leader for that run. An attempt that this node has given up is not in it either. */
  async roll(run: number): Promise<Uint8Array> {
    // After a stall, the roll call may be read before the connections that have closed meanwhile.
    await readPendingInput(this.#options.time)
    const attempts = run === this.#options.run ? [...this.#attempts.values()] : []
    return writeRoll(attempts.filter(({ gone }) => gone?.aborted === false).map(({ sequence }) => sequence))
  }

  /** Frees the watches of a client. If the message is lost, they go with the term. */
  unwatch(clientId: number): void {
    const target = this.target()
    if (target !== undefined) void this.#ask(target, this.#message('unwatch', target.term, clientId))
  }

  /** An applied entry names a call. */
  logged({ run, sequence, replies }: CallResult): void {
    const attempt = run === this.#options.run ? this.#attempts.get(sequence) : undefined
    if (attempt === undefined) return
    attempt.hasRun = true
    const response = replies.length === 0 ? 'pending' : readResponse(replies)
    if (typeof response !== 'string') this.#end(attempt, response)
  }

  /** The log has named all calls of earlier terms that have had effects. */
  termBegan(term: number): void {
    for (const attempt of this.#attempts.values()) if (attempt.term < term) this.#conclude(attempt)
  }

  /** A snapshot replaces entries that may name any attempt. */
  skipped(): void {
    for (const attempt of this.#attempts.values()) attempt.isTraced = false
  }

  stop(): void {
    for (const attempt of this.#attempts.values()) this.#end(attempt, 'unknown')
  }

  async #exchange(attempt: Attempt, call: Call): Promise<void> {
    const { time } = this.#options
    const { term, sequence, gone } = attempt
    const isOpen = (): boolean => this.#attempts.has(sequence)
    let response = await this.#ask(attempt, this.#message('call', term, sequence, call))
    let endMs = time.monotonicMs() + waitMsMax
    while (isOpen()) {
      if (typeof response !== 'string' || response === 'retry') return this.#end(attempt, response)
      if (response === 'fenced' && (await this.catchUp())) return this.#conclude(attempt)
      if (response === 'pending') endMs = time.monotonicMs() + waitMsMax
      else if (time.monotonicMs() >= endMs) return this.#end(attempt, 'unknown')
      else await sleep(time, retryMs)
      if (!isOpen()) return
      if (gone?.aborted === true) void this.#ask(attempt, this.#message('cancel', term, sequence))
      response = await this.#ask(attempt, this.#message('poll', term, sequence))
    }
  }

  catchUp(): Promise<boolean> {
    return this.#options.catchUp()
  }

  async #ask({ leader }: Target, message: Uint8Array): Promise<readonly Reply[] | Status> {
    const timeoutMs = responseMsMax + message.length / bytesPerMs
    try {
      return readResponse(await this.#options.rpc.call(leader, message, { timeoutMs, isSentOnce: true }))
    } catch (error) {
      if (isQuorateError(error)) return 'elsewhere'
      throw error
    }
  }

  #message(type: Message['type'], term: number, number: number, call?: Call): Uint8Array {
    const { self: node, group, run } = this.#options
    return writeMessage({ type, group, node, run, term, number, ...(call && { call }) })
  }

  /** No further entry will name the attempt. */
  #conclude(attempt: Attempt): void {
    this.#end(attempt, attempt.isTraced && !attempt.hasRun ? 'retry' : 'unknown')
  }

  #end(attempt: Attempt, outcome: Outcome<readonly Reply[]>): void {
    if (!this.#attempts.delete(attempt.sequence)) return
    assert(outcome !== 'retry' || !attempt.hasRun, 'a call that the log names is not retried')
    attempt.resolve(outcome)
  }
}
