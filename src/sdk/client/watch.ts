import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'
import { type ErrorCode, isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  decodeWatchResponse,
  encodeWatchRequest,
  type WatchCreateRequest,
  type WatchResponse,
} from '../../etcd/codec/index.ts'
import type { KeyInterval, WatchEvent } from '../../etcd/mvcc/index.ts'
import { codeOfText } from '../../etcd/server/index.ts'
import type { Calls } from '../embedded/index.ts'
import type { CallEnd } from './call-end.ts'
import type { Call, CallHandlers } from './connection.ts'
import type { Credentials } from './credentials.ts'
import type { Lane, Link, Members } from './members.ts'
import { eventOf } from './messages.ts'
import { errorOf, needsLogin, nextStep } from './refusals.ts'

const path = '/etcdserverpb.Watch/Watch'
/** Above this many bytes of unread events, flow control pauses the server. It continues from its history later. */
const queueBytesMax = 1024 * 1024
/** A watch is reopened at once, and from its second failure in a row after a backoff. */
const retries: BackoffPolicy = { firstMs: 50, maxMs: 1_000, jitter: { min: 0, max: 1 } }
const waitForLogin = { signal: undefined, timeoutMs: 7_000 }

export interface WatchRequest extends KeyInterval {
  /** The first revision to watch, or 0 for only new changes. */
  readonly fromRevision: number
  readonly previous: boolean
}

export interface WatchContext {
  readonly members: Members
  readonly credentials: Credentials
  readonly calls: Calls
  /** Called once, when the watch has ended. */
  ended(): void
}

/**
 * A watch that survives its connections. It tracks the next revision that it needs, from its events and from progress
 * notifications, and resumes there after each loss. So its reader sees each event once, in order and without gaps.
 */
export class Watch implements AsyncIterableIterator<WatchEvent>, CallHandlers {
  /** Resolves when the server has begun the watch, or when it has ended. */
  readonly begun: Promise<void>
  readonly #begun = Promise.withResolvers<void>()
  readonly #request: WatchRequest
  readonly #context: WatchContext
  readonly #lane: Lane
  readonly #events: AsyncGenerator<WatchEvent, undefined>
  /** The first revision that has not arrived completely. It is 0 until the server has said where the watch begins. */
  #nextRevision: number
  /** How many events of `#nextRevision` have already arrived: the server sends a large revision in fragments. */
  #partCount = 0
  /** The start revision of the current call, the revision of its last event, and its number of events of that revision. */
  #firstRevision = 0
  #lastRevision = 0
  #lastCount = 0
  #queue: WatchResponse['events'][number][] = []
  #queueBytes = 0
  #link: Link | undefined
  #call: Call | undefined
  #token: string | undefined
  #failures = 0
  /** The error that ended the watch. It is thrown once the reader has taken all events. */
  #error: unknown
  #isOver = false
  #wake = (): void => undefined

  constructor(request: WatchRequest, context: WatchContext) {
    this.#request = request
    this.#context = context
    this.#nextRevision = request.fromRevision
    this.begun = this.#begun.promise
    this.#lane = context.members.laneForWatch()
    this.#lane.watchCount++
    this.#events = this.#read()
    this.#open()
  }

  next(): Promise<IteratorResult<WatchEvent, undefined>> {
    return this.#events.next()
  }

  // End the watch first: a generator that waits for an event would return only after that event.
  return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.end()
    return this.#events.return(undefined)
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /** Ends the loop of the reader. No further event is returned, not even an earlier one. */
  end(): void {
    if (this.#isOver) return
    this.#queue = []
    this.#stop()
  }

  async *#read(): AsyncGenerator<WatchEvent, undefined> {
    try {
      for (;;) {
        const queue = this.#queue
        this.#queue = []
        this.#queueBytes = 0
        this.#call?.setPaused(false)
        for (const event of queue) {
          yield eventOf(event)
          // A watch that was ended delivers nothing more. A watch that has failed delivers its remaining events first.
          if (this.#isOver && this.#error === undefined) return undefined
        }
        if (this.#queue.length > 0) continue
        if (this.#error !== undefined) throw this.#error
        if (this.#isOver) return undefined
        const ready = new Promise<void>((resolve) => {
          this.#wake = resolve
        })
        await this.#context.calls.track(ready)
      }
    } finally {
      this.end()
    }
  }

  #stop(): void {
    this.#isOver = true
    this.#call?.cancel()
    this.#call = undefined
    this.#lane.watchCount--
    this.#begun.resolve()
    this.#wake()
    this.#context.ended()
  }

  #fail(error: unknown): void {
    if (this.#isOver) return
    this.#error = error
    this.#stop()
  }

  // ---- the call at the server ------------------------------------------------------------------------------------

  #open(): void {
    if (this.#isOver) return
    const { credentials } = this.#context
    const { link } = this.#lane
    if (link === undefined || credentials.token === undefined) {
      void this.#prepare()
      return
    }
    this.#link = link
    this.#token = credentials.token
    this.#firstRevision = this.#nextRevision
    this.#lastRevision = 0
    const headers = credentials.headers(path, link.endpoint, true, 0)
    const message = encodeWatchRequest({ kind: 'createRequest', createRequest: this.#createRequest() })
    this.#call = link.connection.open({ headers, message, isEndless: true }, this)
  }

  #createRequest(): WatchCreateRequest {
    const { key, rangeEnd, previous } = this.#request
    return {
      key,
      rangeEnd,
      startRevision: this.#nextRevision,
      // Progress notifications advance the next revision, so that a later compaction does no harm.
      progressNotify: true,
      filters: [],
      prevKv: previous,
      watchId: 0,
      // Without fragments, one message could hold a thousand revisions of any size.
      fragment: true,
    }
  }

  async #prepare(): Promise<void> {
    const { members, credentials } = this.#context
    try {
      await this.#lane.connect()
      if (credentials.token === undefined) await credentials.renew(waitForLogin)
      this.#open()
    } catch (error) {
      const mayPass = isQuorateError(error) && error.retriable && members.hasConnected
      if (mayPass) this.#openLater()
      else this.#fail(error)
    }
  }

  onMessage(message: Uint8Array): void {
    let response: WatchResponse
    try {
      response = decodeWatchResponse(message)
    } catch (error) {
      this.#fail(error)
      return
    }
    if (response.canceled) this.#refused(response)
    else if (response.created) this.#created(response)
    else if (response.events.length > 0) this.#take(response, message.length)
    else this.#moveOn((response.header?.revision ?? 0) + 1)
  }

  onEnd(end: CallEnd): void {
    this.#call = undefined
    if (this.#isOver) return
    const step = nextStep(end, false)
    // The server ends a stream without an error when it shuts down.
    const isRefused = end.kind === 'status' && end.status !== 0 && step === 'fail'
    if (isRefused || (step === 'login' && !this.#mayLogIn())) {
      this.#fail(errorOf(end, false, this.#link?.endpoint.text ?? ''))
      return
    }
    if (end.kind === 'status' && this.#link !== undefined) {
      this.#context.members.avoid(this.#link, `a watch has ended: ${end.text}`)
    }
    this.#openLater()
  }

  #created({ header }: WatchResponse): void {
    this.#failures = 0
    if (this.#nextRevision === 0) this.#nextRevision = (header?.revision ?? 0) + 1
    this.#begun.resolve()
  }

  #take({ events, fragment }: WatchResponse, size: number): void {
    for (const event of events) {
      const revision = event.kv?.modRevision ?? 0
      // A lagging member may send events that the reader already has.
      if (revision < this.#firstRevision) continue
      this.#lastCount = revision === this.#lastRevision ? this.#lastCount + 1 : 1
      this.#lastRevision = revision
      this.#moveOn(revision)
      if (revision === this.#nextRevision) {
        if (this.#lastCount <= this.#partCount) continue
        this.#partCount = this.#lastCount
      }
      this.#queue.push(event)
    }
    // The last revision of a response is complete, unless more fragments follow.
    if (!fragment) this.#moveOn(this.#lastRevision + 1)
    this.#queueBytes += size
    if (this.#queueBytes > queueBytesMax) this.#call?.setPaused(true)
    this.#wake()
  }

  #moveOn(revision: number): void {
    if (revision <= this.#nextRevision) return
    this.#nextRevision = revision
    this.#partCount = 0
  }

  #refused({ compactRevision, cancelReason }: WatchResponse): void {
    if (compactRevision > 0) {
      const text = `the history before revision ${compactRevision} was compacted; list again and watch from there`
      this.#fail(new QuorateError('revision-compacted', text))
      return
    }
    // etcd puts a gRPC error into the text.
    const text = cancelReason.replace(/^rpc error: code = \w+ desc = /, '')
    const code: ErrorCode = codeOfText(text, undefined) ?? 'invalid-argument'
    // etcd also says "permission denied" if there was no token.
    const isLogin = needsLogin.has(code) || (code === 'permission-denied' && this.#token === '')
    if (text !== '' && !(isLogin && this.#mayLogIn())) {
      this.#fail(new QuorateError(code, `watch: ${text.replace('etcdserver: ', '')}`))
      return
    }
    this.#call?.cancel()
    this.#openLater()
  }

  #mayLogIn(): boolean {
    return this.#failures < 3 && this.#context.credentials.drop(this.#token)
  }

  #openLater(): void {
    const earlierFailures = this.#failures++
    if (earlierFailures === 0) this.#open()
    else setTimeout(() => this.#open(), backoffMs(retries, earlierFailures - 1, Math.random())).unref()
  }
}
