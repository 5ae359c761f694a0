import { randomUnit, schedulerOf, type Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { GrpcMethod, GrpcStream, GrpcStreamHandlers } from '../../net/grpc/index.ts'
import {
  decodeWatchRequest,
  type Event,
  encodeWatchResponse,
  eventType,
  type WatchCreateRequest,
  type WatchResponse,
  watchFilter,
} from '../codec/index.ts'
import type { WatchCreate, WatchEvent, WatchOutput, WatchStream } from '../mvcc/index.ts'
import { awaitPermissions } from './access.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import { headerAt, readRules, streaming } from './methods.ts'
import type { EtcdNode } from './node.ts'
import { WatchAccess } from './watch-access.ts'

/** Responses that one stream sends before it yields to other streams. */
const responsesPerTurnMax = 64
/** Limit for the keys and range ends of all watchers together. A single key can be as large as a request. */
const watchedKeyBytesMax = 256 * 1024 * 1024
/** Limit for the refusals of watchers that are not sent yet. Beyond it, the stream ends. */
const rejectionsWaitingMax = 1000
const progressIntervalMinMs = 100
/** Each stream adds a random part of the interval up to this, so that streams do not all report at the same time. */
const progressJitterMax = 0.1

/** etcdserverpb.Watch. A stream can have many watchers. Each gets a `created` response before its first event. */
export function watchService(node: EtcdNode, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const open = (stream: GrpcStream, fail: (error: unknown) => void): GrpcStreamHandlers => {
    if (node.core.counts.watchStreams >= node.options.watchStreamsMax) {
      throw new QuorateError('overloaded', `${node.options.watchStreamsMax} watch streams are open`)
    }
    return new WatchConnection(node, stream, fail)
  }
  return [['/etcdserverpb.Watch/Watch', streaming(node, readRules, monitor, open)]]
}

/**
 * One watch stream. It takes events from the state machine only as fast as the client reads them. While the send buffer is
 * full, it takes no events and reads no requests, so its memory is bounded.
 */
class WatchConnection implements GrpcStreamHandlers {
  readonly #node: EtcdNode
  readonly #stream: GrpcStream
  readonly #fail: (error: unknown) => void
  readonly #watch: WatchStream
  readonly #access: WatchAccess | undefined
  #progressTimer: Timer | undefined
  /** Ends the stream as soon as its token expires, and not only when the next event is due. */
  #tokenWatch: Timer | undefined
  #isScheduled = false
  #isBlocked = false
  #isClosed = false
  /** Number of watchers whose end has not been sent yet. */
  #watchers = 0
  /** Number of create requests that went to the state machine, and of those that it has answered. */
  #creations = 0
  #settledCreations = 0
  /** Create requests that this service refuses itself. Each is answered after the first `after` creations, to keep the order. */
  readonly #rejections: { readonly after: number; readonly reason: string }[] = []
  /** Set while a creation waits for the latest permissions: the requests that have arrived since. */
  #deferred: Uint8Array[] | undefined

  constructor(node: EtcdNode, stream: GrpcStream, fail: (error: unknown) => void) {
    this.#node = node
    this.#stream = stream
    this.#fail = fail
    this.#watch = node.core.openWatchStream(() => this.#schedule())
    this.#access = node.access && new WatchAccess(node.access, stream, node.options.watchersPerStreamMax)
  }

  onMessage(message: Uint8Array): void {
    if (this.#deferred !== undefined) {
      this.#deferred.push(message)
      return
    }
    const request = decodeWatchRequest(message)
    if (request.kind === 'createRequest') this.#create(request.createRequest)
    else if (request.kind === 'cancelRequest') this.#watch.cancel(request.cancelRequest.watchId)
    else if (request.kind === 'progressRequest') this.#watch.requestProgress()
    this.#schedule()
  }

  /** Existing watchers continue after the client's last request. */
  onHalfClose(): void {}

  onDrain(): void {
    if (!this.#isBlocked) return
    this.#isBlocked = false
    if (this.#deferred === undefined) this.#stream.resumeReading()
    this.#schedule()
  }

  onClose(): void {
    this.#isClosed = true
    this.#progressTimer?.cancel()
    this.#tokenWatch?.cancel()
    this.#watch.close()
  }

  #create(request: WatchCreateRequest, isFinal = false): void {
    const { options, core } = this.#node
    const { watchers, watchedKeyBytes } = core.counts
    const isFull =
      this.#watchers >= options.watchersPerStreamMax ||
      watchers >= options.watchersMax ||
      watchedKeyBytes >= watchedKeyBytesMax
    const create = watchCreate(request)
    const refusal = isFull
      ? 'etcdserver: too many requests'
      : (refusalOfId(request.watchId) ?? this.#access?.refusalOf(create))
    if (refusal !== undefined) {
      // This member may lag behind the grant of the permission.
      const catchingUp = isFinal || isFull ? undefined : awaitPermissions(this.#node)
      if (catchingUp === undefined) this.#reject(refusal)
      else this.#createAfter(catchingUp, request).catch(this.#fail)
      return
    }
    this.#watchers++
    this.#creations++
    this.#watch.create(create)
    this.#tokenWatch ??= this.#access?.user.watchToken(this.#node.time, this.#fail)
    if (request.progressNotify) this.#progressTimer ??= this.#startProgressTimer()
  }

  /**
   * Tries a create request again once this member has caught up with the permissions, or has failed to for lack of a majority.
   * Later requests wait meanwhile, so that the responses keep their order.
   */
  async #createAfter(catchingUp: Promise<void>, request: WatchCreateRequest): Promise<void> {
    const deferred: Uint8Array[] = []
    this.#deferred = deferred
    this.#stream.pauseReading()
    await Promise.allSettled([catchingUp])
    this.#deferred = undefined
    if (this.#isClosed) return
    this.#create(request, true)
    this.#schedule()
    for (const message of deferred) this.onMessage(message)
    if (this.#deferred === undefined && !this.#isBlocked) this.#stream.resumeReading()
  }

  #reject(reason: string): void {
    if (this.#rejections.length === rejectionsWaitingMax)
      throw new QuorateError('overloaded', `${rejectionsWaitingMax} refused watchers wait for their answer`)
    this.#rejections.push({ after: this.#creations, reason })
  }

  #startProgressTimer(): Timer {
    const { options, entropy, time } = this.#node
    const interval = Math.max(options.progressNotifyIntervalMs, progressIntervalMinMs)
    const jitter = randomUnit(entropy) * progressJitterMax
    const tick = (): void => {
      this.#progressTimer = time.startTimer(interval * (1 + jitter), tick)
      this.#watch.notifyProgress()
      this.#schedule()
    }
    return time.startTimer(interval * (1 + jitter), tick)
  }

  /** Sends the responses in a later turn, so that the apply loop, which calls this, does not wait for the encoding. */
  #schedule(): void {
    if (this.#isScheduled || this.#isBlocked || this.#isClosed) return
    this.#isScheduled = true
    void this.#sendLater()
  }

  async #sendLater(): Promise<void> {
    await this.#node.time.yieldTurn()
    this.#isScheduled = false
    try {
      this.#sendResponses()
    } catch (error) {
      this.#fail(error)
    }
  }

  #sendResponses(): void {
    const { time } = this.#node
    // The turn has a time limit too, because a response can be large or need a search in the store.
    const endMs = time.monotonicMs() + schedulerOf(time).etcd.sliceMs
    for (let count = 0; count < responsesPerTurnMax && (count < 2 || time.monotonicMs() < endMs); count++) {
      if (this.#isBlocked || this.#isClosed) return
      const response = this.#nextResponse()
      if (response === undefined) return
      if (!this.#stream.send(encodeWatchResponse(response))) {
        this.#isBlocked = true
        this.#stream.pauseReading()
      }
    }
    this.#schedule()
  }

  #nextResponse(): WatchResponse | undefined {
    const [rejection] = this.#rejections
    if (rejection?.after === this.#settledCreations) {
      this.#rejections.shift()
      const { revision } = this.#node.core
      return responseOf(this.#node, {
        kind: 'createRefused',
        watchId: -1,
        reason: rejection.reason,
        revision,
      })
    }
    const output = this.#nextOutput()
    if (output === undefined) return undefined
    if (output.kind === 'created' || output.kind === 'createRefused') this.#settledCreations++
    if (output.kind === 'createRefused' || output.kind === 'canceled' || output.kind === 'compacted') {
      this.#watchers--
    }
    return responseOf(this.#node, output)
  }

  /** Returns the next output that the user may see. Cancels the watchers whose user has lost the permission. */
  #nextOutput(): WatchOutput | undefined {
    for (;;) {
      const output = this.#watch.next(this.#node.options.requestBytesMax)
      if (output === undefined || this.#access === undefined) return output
      const permitted = this.#access.filter(output)
      if (permitted !== undefined) return permitted
      this.#watch.cancel(output.watchId)
    }
  }
}

/** Refuses an id that the codec may have clamped: the responses would have another id, and the client would miss its events. */
function refusalOfId(watchId: number): string | undefined {
  if (Math.abs(watchId) < Number.MAX_SAFE_INTEGER) return undefined
  return 'quorate: a watch id must be between -(2^53 - 1) and 2^53 - 1; with 0, the server chooses one'
}

const zeroByte = new Uint8Array(1)

/** For a watch, an empty key means the smallest key. */
function watchCreate(request: WatchCreateRequest): WatchCreate {
  return {
    key: request.key.length === 0 ? zeroByte : request.key,
    rangeEnd: request.rangeEnd,
    startRevision: request.startRevision,
    watchId: request.watchId,
    previous: request.prevKv,
    noPut: request.filters.includes(watchFilter.noPut),
    noDelete: request.filters.includes(watchFilter.noDelete),
    progressNotify: request.progressNotify,
    fragment: request.fragment,
  }
}

function responseOf(node: EtcdNode, output: WatchOutput): WatchResponse {
  const { watchId } = output
  switch (output.kind) {
    case 'created':
      return { ...blank(node, watchId, output.revision), created: true }
    case 'createRefused': {
      const empty = blank(node, watchId, output.revision)
      return { ...empty, created: true, canceled: true, cancelReason: output.reason }
    }
    case 'events': {
      const empty = blank(node, watchId, output.revision)
      return { ...empty, fragment: output.fragment, events: output.events.map(eventOf) }
    }
    case 'progress':
      return blank(node, watchId, output.revision)
    case 'canceled':
      return { ...blank(node, watchId, output.revision), canceled: true, cancelReason: output.reason }
    case 'compacted':
      // As in etcd, this response has neither a revision in the header nor a reason.
      return { ...blank(node, watchId, 0), canceled: true, compactRevision: output.compactRevision }
  }
}

function blank(node: EtcdNode, watchId: number, revision: number): WatchResponse {
  return {
    header: headerAt(node, revision),
    watchId,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: '',
    fragment: false,
    events: [],
  }
}

function eventOf(event: WatchEvent): Event {
  const type = event.kind === 'put' ? eventType.put : eventType.delete
  return { type, kv: event.pair, prevKv: event.previous }
}
