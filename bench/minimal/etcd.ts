import type { Socket } from 'node:net'
import { flushSoon } from '../../src/base/platform/index.ts'
import {
  clientPreface,
  FrameReader,
  FrameWriter,
  fieldOf,
  frameFlag,
  frameType,
  HpackDecoder,
  HpackEncoder,
  headerList,
  initialWindowBytes,
  settingsAck,
  windowBytesMax,
} from '../../src/net/http2/index.ts'
import { methods } from '../../test/support/etcd-messages.ts'
import { encode } from '../../test/support/protobuf.ts'
import { grpcFrame } from '../h2load.ts'
import { operations } from '../parts.ts'
import type { Log } from './log.ts'
import { readBorrowed } from './sockets.ts'

const headers = headerList([':status', '200', 'content-type', 'application/grpc'])
const trailers = headerList(['grpc-status', '0'])
const header = { cluster_id: 2 ** 52, member_id: 2 ** 52, revision: 1_000_000, raft_term: 2 }
const putResponse = grpcFrame(encode({ header }, methods.put.response))
const rangeResponse = grpcFrame(encode({ header, kvs: [operations.put], count: 1 }, methods.range.response))

/**
 * Serves a connection of h2load, which repeats its first request: a range gets a fixed response at once, and a put when it is
 * in the log. The windows of both sides are larger than all that a load sends.
 */
export function serveEtcd(accepted: Socket, log: Log): void {
  const [reader, writer, encoder] = [new FrameReader(), new FrameWriter(), new HpackEncoder()]
  let prefaceLeft = clientPreface.length
  let isReader: boolean | undefined
  const reply = (streams: readonly number[]): void => {
    for (const stream of streams) {
      writer.headers(stream, encoder.encodeConstant(headers), false)
      writer.data(stream, isReader ? rangeResponse : putResponse, false)
      writer.headers(stream, encoder.encodeConstant(trailers), true)
    }
    const pieces = writer.take()
    if (pieces.length > 0)
      socket.write(pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces))
  }
  writer.settings([])
  writer.windowUpdate(0, windowBytesMax - initialWindowBytes)
  const socket = readBorrowed(accepted, (bytes) => {
    reader.push(prefaceLeft > 0 ? bytes.subarray(prefaceLeft) : bytes)
    prefaceLeft -= Math.min(prefaceLeft, bytes.length)
    const streams: number[] = []
    while (reader.next()) {
      const { type, flags } = reader
      if (type === frameType.data && (flags & frameFlag.endStream) !== 0) streams.push(reader.streamId)
      else if (type === frameType.headers) isReader ??= pathOf(reader.payload) === methods.range.path
      else if (type === frameType.settings && (flags & frameFlag.ack) === 0) writer.constant(settingsAck)
    }
    if (isReader || streams.length === 0) flushSoon({ flush: () => reply(streams) })
    else log.add(Buffer.from(bytes), streams.length, () => reply(streams))
  })
}

function pathOf(block: Uint8Array): string | undefined {
  return fieldOf(new HpackDecoder({ tableBytesMax: 4096, listBytesMax: 65_536 }).decode(block), ':path')
}
