import { assert, QuorateError } from '../../base/util/index.ts'
import { type CallContext, decodeEnvelope, keyIn, keyOf, type MethodKey } from './envelope.ts'
import type { Method, Target } from './method.ts'

/** Runs a call. Its QuorateErrors are sent to the caller; `retry-rules.ts` says which of them promise that nothing was done. */
export type Handler<Request, Response> = (
  request: Request,
  context: CallContext,
) => Response | Promise<Response>

/** A handler that gets the whole request, with its envelope, and returns the bytes of the response. */
export type BytesHandler = (request: Uint8Array) => Uint8Array | Promise<Uint8Array>

/** The handlers of all methods that a node serves. */
export class Registry {
  readonly #handlers = new Map<MethodKey, BytesHandler>()
  /** The keys that have a provisional handler, each with the callback that waits for the final one. */
  readonly #awaited = new Map<MethodKey, (handler: BytesHandler) => void>()

  /** Registers a handler of bytes. A declared method uses `serve` instead. */
  handle(key: MethodKey, handler: BytesHandler): void {
    this.#awaited.get(key)?.(handler)
    const wasProvisional = this.#awaited.delete(key)
    assert(wasProvisional || !this.#handlers.has(key), 'a method has one handler')
    this.#handlers.set(key, handler)
  }

  /** Serves a key while the node starts. Resolves with the handler by which `handle` replaces this one. */
  handleProvisionally(key: MethodKey, handler: BytesHandler): Promise<BytesHandler> {
    this.handle(key, handler)
    return new Promise((resolve) => this.#awaited.set(key, resolve))
  }

  /** Runs the handler of a request. Error `unimplemented`: this node is starting, or lacks that method. */
  async dispatch(request: Uint8Array): Promise<Uint8Array> {
    const [key, kind] = [keyIn(request), request[1] ?? 0]
    const handler = this.#handlers.get(key) ?? this.#handlers.get(kind)
    if (handler !== undefined) return handler(request)
    const method = typeof key === 'string' ? `"${key}"` : `of kind ${kind}`
    throw new QuorateError('unimplemented', `no handler for RPCs ${method}`)
  }
}

/** Registers the handler of a method. */
export function serve<Request, Response>(
  registry: Pick<Registry, 'handle'>,
  method: Method<Target, Request, Response>,
  handler: Handler<Request, NoInfer<Response>>,
): void {
  registry.handle(keyOf(method.kind, method.tag, method.name), async (bytes) => {
    const { body, ...context } = decodeEnvelope(method, bytes)
    return method.response.encode(await handler(method.request.decode(body), context))
  })
}
