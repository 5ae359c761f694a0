// A gRPC server without HTTP/2: the test plays the client on each stream.
import assert from 'node:assert/strict'
import type { Logger } from '../../src/base/io/index.ts'
import { CallCounts, type CallStream } from '../../src/net/grpc/call.ts'
import { Calls } from '../../src/net/grpc/calls.ts'
import type { GrpcServices } from '../../src/net/grpc/service.ts'
import {
  fieldOf,
  type HeaderList,
  type Http2ErrorCode,
  headerList,
  type StreamListener,
} from '../../src/net/http2/index.ts'

export const messageBytesMax = 100_000
export const unreadResponseBytesMax = 1_000_000

export class ScriptedStream implements CallStream {
  #listener: StreamListener | undefined
  readonly isRemoteEnded = false
  /** Response bytes that the client has not read. Set by the test. */
  pendingBytes = 0
  hasHeaders = false
  status: string | undefined

  set listener(listener: StreamListener) {
    this.#listener = listener
  }

  sendHeaders(headers: HeaderList): void {
    this.hasHeaders = true
    this.status = fieldOf(headers, 'grpc-status')
  }

  write(): void {}

  end(trailers: HeaderList): void {
    this.status = fieldOf(trailers, 'grpc-status')
  }

  reset(code: Http2ErrorCode): void {
    this.#listener?.onClose(code)
  }

  pause(): void {}

  resume(): void {}

  send(bytes: Uint8Array): void {
    this.#listener?.onData(bytes)
  }
}

export interface ScriptedServer {
  /** Opens a connection. The returned function starts a call. */
  connect(): (path: string) => ScriptedStream
  /** Runs what the server deferred to the end of the turn. */
  runLater(): void
}

/** Starts a server with the limits above, which apply per connection. By default, no event may be logged. */
export function startServer(
  services: GrpcServices,
  logger: Logger = strictLogger,
  counts: CallCounts = new CallCounts(),
): ScriptedServer {
  const deferred: (() => void)[] = []
  const calls = new Calls({
    services,
    counts,
    time: {
      monotonicMs: () => 0,
      wallMs: () => 0,
      startTimer: neverCalled,
      yieldTurn: neverCalled,
      yieldBulkTurn: neverCalled,
    },
    logger,
    defer: (run) => void deferred.push(run),
    gunzip: neverCalled,
    messageBytesMax,
    headerBytesMax: 1_000,
    bufferedRequestBytesMax: messageBytesMax,
    sendBufferBytesMax: 1_000_000,
    unreadResponseBytesMax,
  })
  return {
    connect() {
      const context = calls.context('peer')
      return (path) => {
        const stream = new ScriptedStream()
        const headers = [':method', 'POST', ':path', path, 'content-type', 'application/grpc']
        calls.start(stream, headerList(headers), context)
        return stream
      }
    },
    runLater() {
      for (const run of deferred.splice(0)) run()
    },
  }
}

const strictLogger: Logger = { log: (_level, event) => assert.fail(event) }

function neverCalled(): never {
  return assert.fail('unexpected call')
}
