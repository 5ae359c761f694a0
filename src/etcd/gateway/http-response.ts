import { type ServerResponse, STATUS_CODES } from 'node:http'
import type { Time } from '../../base/io/index.ts'
import { JsonError } from '../../base/text/index.ts'
import { GrpcError, type GrpcStatus, grpcStatus, type Metadata } from '../../net/grpc/index.ts'

/** A client that reads nothing for this long, although a response waits, is disconnected. */
const stallMs = 300_000

/** The HTTP status of each gRPC status. Source: grpc-gateway, `HTTPStatusFromCode`. */
const httpStatuses: Readonly<Record<GrpcStatus, number>> = {
  [grpcStatus.ok]: 200,
  [grpcStatus.cancelled]: 499,
  [grpcStatus.unknown]: 500,
  [grpcStatus.invalidArgument]: 400,
  [grpcStatus.deadlineExceeded]: 504,
  [grpcStatus.notFound]: 404,
  [grpcStatus.alreadyExists]: 409,
  [grpcStatus.permissionDenied]: 403,
  [grpcStatus.resourceExhausted]: 429,
  [grpcStatus.failedPrecondition]: 400,
  [grpcStatus.aborted]: 409,
  [grpcStatus.outOfRange]: 400,
  [grpcStatus.unimplemented]: 501,
  [grpcStatus.internal]: 500,
  [grpcStatus.unavailable]: 503,
  [grpcStatus.dataLoss]: 500,
  [grpcStatus.unauthenticated]: 401,
}

/** Sets the headers of a response. Trailers of the call become headers, because few clients can read trailers of HTTP/1. */
export function setHeaders(response: ServerResponse, trailers: Metadata): void {
  response.setHeader('content-type', 'application/json')
  response.setHeader('x-content-type-options', 'nosniff')
  for (const [name, value] of trailers) response.setHeader(`grpc-trailer-${name}`, value)
}

export function setStatus(response: ServerResponse, status: GrpcStatus): void {
  response.statusCode = httpStatuses[status]
}

/**
 * Ends a response with an error. It has the fields of etcd 3.6, and those of 3.4 and 3.5, which many clients read. In a stream,
 * it follows the messages that were sent before.
 */
export function sendError(response: ServerResponse, error: GrpcError, isStream = false): void {
  if (response.destroyed || response.writableEnded) return
  const { status, message, trailers } = error
  const httpStatus = httpStatuses[status]
  if (!response.headersSent) {
    setStatus(response, status)
    setHeaders(response, trailers)
    if (status === grpcStatus.unauthenticated) response.setHeader('www-authenticate', message)
  }
  const inStream = {
    grpc_code: status,
    http_code: httpStatus,
    message,
    http_status: STATUS_CODES[httpStatus],
    code: status,
  }
  const body = isStream ? { error: inStream } : { error: message, message, code: status }
  response.end(`${JSON.stringify(body)}${isStream ? '\n' : ''}`)
}

/** Returns the error that the client gets, or undefined if `thrown` is a bug. */
export function grpcErrorOf(thrown: unknown): GrpcError | undefined {
  if (thrown instanceof JsonError) return new GrpcError(grpcStatus.invalidArgument, thrown.message)
  return thrown instanceof GrpcError ? thrown : undefined
}

/** Writes the pieces as fast as the client reads them, at most one in a turn, so that other clients need not wait. */
export async function sendPieces(
  response: ServerResponse,
  pieces: Iterable<string>,
  { time, isLast }: { readonly time: Time; readonly isLast: boolean },
): Promise<void> {
  let piece = ''
  for (const next of pieces) {
    if (piece !== '') {
      if (!response.write(piece)) await waitFor(response, 'drain', time)
      await time.yieldBulkTurn()
      if (response.destroyed) return
    }
    piece = next
  }
  // The last piece goes out with `end`, so that a response of one piece gets a content-length.
  if (isLast) {
    response.end(piece)
    await waitFor(response, 'finish', time)
  } else if (!response.write(piece)) await waitFor(response, 'drain', time)
}

function waitFor(response: ServerResponse, event: 'drain' | 'finish', time: Time): Promise<void> {
  if (response.destroyed || response.writableFinished) return Promise.resolve()
  return new Promise((resolve) => {
    const timer = time.startTimer(stallMs, () => response.destroy())
    const end = (): void => {
      timer.cancel()
      response.off(event, end)
      response.off('close', end)
      resolve()
    }
    response.on(event, end)
    response.on('close', end)
  })
}
