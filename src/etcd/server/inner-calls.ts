import { assert, emptyBytes, QuorateError } from '../../base/util/index.ts'
import {
  type CallMetadata,
  type GrpcCall,
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStream,
  type GrpcStreamHandlers,
  type GrpcUnaryCall,
  grpcStatus,
  type UnaryResponse,
  wholeResponse,
} from '../../net/grpc/index.ts'
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  decodeDeleteRangeResponse,
  decodeLeaseGrantResponse,
  decodeRangeResponse,
  decodeTxnResponse,
  decodeWatchResponse,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  encodeWatchRequest,
  type RangeRequest,
  type RangeResponse,
  type TxnRequest,
  type TxnResponse,
  type WatchCreateRequest,
  type WatchResponse,
} from '../codec/index.ts'
import { awaitPermissions, StreamUser } from './access.ts'
import { toGrpcError } from './error-map.ts'
import { kvService } from './kv.ts'
import { leaseId, unary, writeRules } from './methods.ts'
import type { EtcdNode } from './node.ts'

/** The parts of a call that identify its client. */
type Client = Pick<GrpcCall, 'path' | 'metadata' | 'peer' | 'clientName'>
type Handle = (calls: InnerCalls, request: Uint8Array) => Promise<Uint8Array>

/** The methods that a service calls on behalf of its clients. */
export interface InnerMethods {
  readonly node: EtcdNode
  /** The public methods, which check the client's permissions. */
  readonly checked: GrpcServices
  /** The KV methods without permission checks. They undo what was done for a client, even if it has lost its permission. */
  readonly unchecked: GrpcServices
}

/** Adds unchecked KV methods to `checked`, the methods that all clients call. */
export function innerMethods(node: EtcdNode, checked: GrpcServices): InnerMethods {
  const { access: _, ...withoutAccess } = node
  return { node, checked, unchecked: new Map(kvService(withoutAccess)) }
}

/** Returns a unary method that consists of calls to `methods`. It is marked as endless, because it may wait for other clients. */
export function withInnerCalls(methods: InnerMethods, handle: Handle): GrpcMethod {
  const method = unary(methods.node, writeRules, (request, call) => {
    const calls = new InnerCalls(methods, call)
    call.onCancel(() => calls.cancel())
    return handle(calls, request)
  })
  return { ...method, isEndless: true }
}

/**
 * The calls that a service makes on behalf of its client. They go through the public methods with the user of the client, so they
 * are checked like its own calls. As for a stream, a token that a member has issued needs to be valid only at the beginning,
 * because the wait may outlast it.
 *
 * A deadline of the client cancels them through `cancel`, but does not shorten their timeouts: a service must learn whether its
 * write was applied in order to undo it.
 */
export class InnerCalls {
  readonly #methods: InnerMethods
  readonly #client: Client
  readonly #user: StreamUser | undefined
  /** True for the calls of `forUndo`. */
  readonly #isUndo: boolean
  #isCancelled = false
  #watch: InnerWatch | undefined

  constructor(methods: InnerMethods, client: Client, isUndo = false) {
    this.#methods = methods
    this.#client = client
    this.#user = methods.node.access && new StreamUser(methods.node.access, client)
    this.#isUndo = isUndo
  }

  /** Called when the client stops waiting. An open watch fails, but writes that are under way complete. */
  cancel(): void {
    this.#isCancelled = true
    this.#watch?.fail(cancelledError())
  }

  throwIfCancelled(): void {
    if (this.#isCancelled) throw cancelledError()
  }

  /** Throws unless the client may write this key now. */
  checkWrite(key: Uint8Array): void {
    this.#methods.node.access?.control.checkInterval(this.#userName, 'write', { key, rangeEnd: emptyBytes })
  }

  /** Whether the lease exists in this member's state. */
  hasLease(id: bigint): boolean {
    const { core, time } = this.#methods.node
    return core.leaseTimes(leaseId(id), time.monotonicMs()) !== undefined
  }

  /**
   * Returns calls for undoing a write. They need no permission, go on when the client has cancelled its own, and wait for a
   * leader if there is none.
   */
  forUndo(): InnerCalls {
    const { path, peer, clientName } = this.#client
    const metadata = without(this.#client.metadata, (name) => name === 'hasleader')
    return new InnerCalls(this.#methods, { path, peer, clientName, metadata }, true)
  }

  async range(request: RangeRequest): Promise<RangeResponse> {
    return decodeRangeResponse(await this.#call('/etcdserverpb.KV/Range', encodeRangeRequest(request)))
  }

  async deleteRange(request: DeleteRangeRequest): Promise<DeleteRangeResponse> {
    const path = '/etcdserverpb.KV/DeleteRange'
    return decodeDeleteRangeResponse(await this.#call(path, encodeDeleteRangeRequest(request)))
  }

  async transact(request: TxnRequest): Promise<TxnResponse> {
    return decodeTxnResponse(await this.#call('/etcdserverpb.KV/Txn', encodeTxnRequest(request)))
  }

  /** Returns the id of a new lease. */
  async grantLease(ttl: number): Promise<bigint> {
    const request = encodeLeaseGrantRequest({ ttl, id: 0n })
    return decodeLeaseGrantResponse(await this.#call('/etcdserverpb.Lease/LeaseGrant', request)).id
  }

  /** Opens a watch stream with one watcher for each request. Close it before the next one. */
  watch(requests: readonly WatchCreateRequest[]): InnerWatch {
    this.throwIfCancelled()
    const method = this.#methods.checked.get('/etcdserverpb.Watch/Watch')
    assert(method?.kind === 'stream', 'Watch is a streaming method')
    const watch = new InnerWatch(this.#callTo('/etcdserverpb.Watch/Watch'))
    this.#watch = watch
    method.handle(watch)
    for (const createRequest of requests) {
      watch.write(encodeWatchRequest({ kind: 'createRequest', createRequest }))
    }
    return watch
  }

  async #call(path: string, request: Uint8Array): Promise<Uint8Array> {
    const method = (this.#isUndo ? this.#methods.unchecked : this.#methods.checked).get(path)
    assert(method?.kind === 'unary', () => `${path} is a unary method`)
    const catchingUp = this.#isUndo ? undefined : awaitPermissions(this.#methods.node)
    if (catchingUp !== undefined) await catchingUp
    return wholeResponse(await method.handle(request, this.#callTo(path)))
  }

  /** The client's user, or undefined while access control is off. Errors: those of `StreamUser`. */
  get #userName(): string | undefined {
    return this.#methods.node.access?.control.isEnabled ? this.#user?.name : undefined
  }

  #callTo(path: string): GrpcUnaryCall {
    const client = this.#client
    const isCancelled = (): boolean => this.#isCancelled
    const userName = (): string | undefined => this.#userName
    return {
      path,
      // The session metadata is dropped, because a request number belongs to the client's call and not to its inner calls.
      metadata: without(client.metadata, (name) => name.startsWith('quorate-') || isCredential(name)),
      peer: client.peer,
      /** The user is passed like the name in a certificate, because the token may expire during the wait. */
      get clientName() {
        return userName()
      },
      timeoutMs: undefined,
      get isCancelled() {
        return isCancelled()
      },
      onCancel: () => undefined,
      setTrailer: () => undefined,
      hasSendCapacity: true,
      onSendCapacity: (callback) => callback(),
    }
  }
}

function isCredential(name: string): boolean {
  return name === 'token' || name === 'authorization'
}

function cancelledError(): GrpcError {
  return toGrpcError(new QuorateError('cancelled', ''), 'write')
}

function without(metadata: CallMetadata, isDropped: (name: string) => boolean): CallMetadata {
  return { get: (name) => (isDropped(name) ? undefined : metadata.get(name)) }
}

/** The client's side of a watch stream in this process. While a response waits to be taken, the server sends no more. */
export class InnerWatch implements GrpcStream {
  readonly #call: GrpcCall
  #handlers: GrpcStreamHandlers | undefined
  readonly #received: Uint8Array[] = []
  #error: GrpcError | undefined
  #wake: (() => void) | undefined

  constructor(call: GrpcCall) {
    this.#call = call
  }

  /**
   * Resolves with the next response that has events. Undefined: some events are lost because of a compaction, so read the keys
   * again. Rejects when the watch fails.
   */
  async next(): Promise<WatchResponse | undefined> {
    for (;;) {
      const message = this.#received.shift()
      if (message === undefined) {
        if (this.#error !== undefined) throw this.#error
        this.#handlers?.onDrain()
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
        continue
      }
      const response = decodeWatchResponse(message)
      if (response.compactRevision > 0) return undefined
      if (response.canceled) throw new GrpcError(grpcStatus.failedPrecondition, response.cancelReason)
      if (response.events.length > 0) return response
    }
  }

  close(): void {
    this.fail(cancelledError())
  }

  write(message: Uint8Array): void {
    this.#handlers?.onMessage(message)
  }

  // ---- for the Watch service ----------------------------------------------------------------------------------

  setHandlers(handlers: GrpcStreamHandlers): void {
    this.#handlers = handlers
    // The service may have refused the call before it sets its handlers.
    if (this.#error !== undefined) this.fail(this.#error)
  }

  send(message: UnaryResponse): boolean {
    this.#received.push(wholeResponse(message))
    this.#awake()
    return false
  }

  end(): void {
    this.fail(new GrpcError(grpcStatus.unavailable, 'etcdserver: watch canceled'))
  }

  fail(error: GrpcError): void {
    this.#error ??= error
    const handlers = this.#handlers
    this.#handlers = undefined
    handlers?.onClose()
    this.#awake()
  }

  get path(): string {
    return this.#call.path
  }
  get metadata(): CallMetadata {
    return this.#call.metadata
  }
  get peer(): string {
    return this.#call.peer
  }
  get clientName(): string | undefined {
    return this.#call.clientName
  }
  get timeoutMs(): undefined {
    return undefined
  }
  get isCancelled(): boolean {
    return this.#error !== undefined
  }
  get bufferedBytes(): number {
    return this.#received.length
  }
  onCancel(): void {}
  setTrailer(): void {}
  /** Does nothing, because this client sends only a few requests. */
  pauseReading(): void {}
  resumeReading(): void {}

  #awake(): void {
    this.#wake?.()
    this.#wake = undefined
  }
}
