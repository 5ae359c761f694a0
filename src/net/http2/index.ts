/**
 * net/http2: the server side of an HTTP/2 connection. It turns received bytes into requests, and responses into bytes. It does no
 * I/O and knows nothing about gRPC.
 *
 * Terms
 * - A *frame* is the unit on the wire. A *stream* carries one request and its response.
 * - A *window* is the number of bytes that one side may still send, per stream and per connection. The receiver enlarges it
 *   with WINDOW_UPDATE.
 * - RST_STREAM *resets* a stream: it ends early. GOAWAY announces the end of the connection, orderly or after an error.
 *
 * Invariants
 * 1. Header blocks are decoded and encoded in the order of the connection. Otherwise the HPACK tables of both sides differ.
 * 2. Neither side exceeds a window. DATA for a closed stream still counts for the connection's window.
 * 3. Everything that a client can make the server store has a limit, which is checked first: header blocks, streams, frames
 *    that need a reply. Responses that the socket does not accept wait in their streams, and then new streams are refused.
 * 4. An error of one stream resets that stream. An error in shared state ends the connection, with a text in GOAWAY.
 * 5. Streams that wait to send alternate, one frame each.
 * 6. A closed stream changes nothing any more, and its listener receives exactly one `onClose`.
 *
 * Files in reading order: connection (frames received), stream (also frames sent), limits; request-headers (from frames to
 * checked headers), frame (the format), hpack.
 *
 * Source: RFC 9113; section numbers in the code refer to it. CVE-2023-44487 (rapid reset), CVE-2024-27983 (CONTINUATION).
 *
 * Not implemented: server push (gRPC clients refuse it), priorities (deprecated by RFC 9113, section 5.3). The client
 * side is in sdk/client, which shares the frames and HPACK.
 */

export { type ConnectionListener, ServerConnection } from './connection.ts'
export {
  ConnectionError,
  clientPreface,
  FrameReader,
  FrameWriter,
  frameBytesMax,
  frameFlag,
  frameType,
  type Http2ErrorCode,
  http2Error,
  initialWindowBytes,
  opensStream,
  readU16,
  readU31,
  readU32,
  settingId,
  settingsAck,
  windowBytesMax,
} from './frame.ts'
export {
  fieldOf,
  type HeaderList,
  HpackDecoder,
  HpackEncoder,
  HpackError,
  headerList,
  nameIndex,
  noHeaders,
} from './hpack.ts'
export type { Http2Limits } from './limits.ts'
export { sentFieldProblem } from './request-headers.ts'
export type { ServerStream, StreamListener } from './stream.ts'
