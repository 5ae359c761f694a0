// One broker for Java's load tools: topics of one partition, and groups of one member.
import { read } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import * as codec from '../../src/kafka/codec/index.ts'
import { setUpCalls, type Topic } from './kafka-setup.ts'
import { Log, LogFile } from './log.ts'
import { readInto } from './sockets.ts'

/** More than the requests that a producer has in flight, whose bytes stay here until they are written. */
const receivedBytesMax = 8 * 1024 * 1024
const requestBytesMax = 2 * 1024 * 1024
const fetchedBytesMax = 2 * 1024 * 1024

type Respond = (write: (writer: codec.KafkaWriter) => void) => void

export class KafkaServer {
  readonly #topics = new Map<string, Topic>()
  readonly #writer = new codec.KafkaWriter()
  readonly #setUp: ReturnType<typeof setUpCalls>

  /** Topics that nobody will read share the ring of `log`. */
  constructor(log: Log, directory: string, port: number) {
    const logOf = (name: string, isKept: boolean): Log =>
      isKept ? new Log(new LogFile(join(directory, `${name}.log`), 'growing')) : log
    this.#setUp = setUpCalls(this.#topics, logOf, port)
  }

  serve(accepted: Socket): void {
    const fetched = Buffer.allocUnsafeSlow(fetchedBytesMax)
    const socket = receiveFrames(accepted, (frame) => {
      const reader = new codec.KafkaReader(frame)
      const header = codec.readRequestHeader(reader)
      const { apiKey, apiVersion } = header
      const respond: Respond = (write) => {
        this.#writer.begin()
        codec.writeResponseHeader(this.#writer, header)
        write(this.#writer)
        socket.cork()
        for (const part of this.#writer.finish().parts) socket.write(part)
        process.nextTick(() => socket.uncork())
      }
      if (apiKey === codec.apiKeys.produce) this.#produce(reader, apiVersion, respond)
      else if (apiKey === codec.apiKeys.fetch) this.#fetch(reader, apiVersion, fetched, respond)
      else {
        // A producer also asks for metadata on this connection, and responses must keep their order.
        const answer = (): void => respond((writer) => this.#setUp.get(apiKey)?.(reader, writer, apiVersion))
        const busy = [...this.#topics.values()].find((topic) => topic.waitingCount > 0)
        if (busy === undefined) answer()
        else busy.log.add(Buffer.alloc(0), 1, answer)
      }
    })
  }

  #produce(reader: codec.KafkaReader, version: number, respond: Respond): void {
    const [request] = codec.readProduceRequest(reader, version).topicData
    const name = request?.name ?? ''
    const batch = request?.partitionData[0]?.records?.[0] as Buffer
    const topic = this.#topics.get(name) as Topic
    const baseOffset = topic.offsets.at(-1) as number
    new DataView(batch.buffer, batch.byteOffset).setBigInt64(0, BigInt(baseOffset))
    topic.offsets.push(codec.lastOffsetOf(batch) + 1)
    topic.positions.push((topic.positions.at(-1) as number) + batch.length)
    topic.waitingCount++
    topic.log.add(batch, 1, () => {
      topic.waitingCount--
      const partition = {
        index: 0,
        errorCode: 0,
        baseOffset,
        logAppendTimeMs: -1,
        logStartOffset: 0,
        recordErrors: [],
        errorMessage: undefined,
        currentLeader: undefined,
      }
      const responses = [{ name, partitionResponses: [partition] }]
      respond((writer) =>
        codec.writeProduceResponse(writer, { responses, throttleTimeMs: 0, nodeEndpoints: [] }, version),
      )
    })
  }

  /** A consumer has one fetch in flight, so `buffer` is free. It drops the cut batch at the end, and asks for it again. */
  #fetch(reader: codec.KafkaReader, version: number, buffer: Buffer, respond: Respond): void {
    const [request] = codec.readFetchRequest(reader, version).topics
    const answer = (responses: codec.FetchResponse['responses']): void => {
      const response = { throttleTimeMs: 0, errorCode: 0, sessionId: 0, responses, nodeEndpoints: [] }
      respond((writer) => codec.writeFetchResponse(writer, response, version))
    }
    // The last fetch of a consumer only closes its session.
    if (request === undefined) {
      answer([])
      return
    }
    const { fetchOffset = 0, partitionMaxBytes = 0 } = request.partitions[0] ?? {}
    const { log, offsets, positions } = this.#topics.get(request.topic) as Topic
    const position = positions[lastAtMost(offsets, fetchOffset)] as number
    const end = offsets.at(-1) as number
    const sizeMax = Math.min(partitionMaxBytes, buffer.length)
    read(log.file.descriptor, buffer, 0, sizeMax, position, (error, size) => {
      if (error !== null) throw error
      const partition = {
        partitionIndex: 0,
        errorCode: 0,
        highWatermark: end,
        lastStableOffset: end,
        logStartOffset: 0,
        divergingEpoch: undefined,
        currentLeader: undefined,
        snapshotId: undefined,
        abortedTransactions: undefined,
        preferredReadReplica: -1,
        records: [buffer.subarray(0, size)],
      }
      answer([{ topic: request.topic, topicId: codec.zeroUuid, partitions: [partition] }])
    })
  }
}

/** Returns the socket to write to. The kernel puts the frames side by side into one buffer, so they are never copied. */
function receiveFrames(accepted: Socket, onFrame: (frame: Buffer) => void): Socket {
  const bytes = Buffer.allocUnsafeSlow(receivedBytesMax)
  let [start, end] = [0, 0]
  const buffer = (): Buffer => {
    if (start > receivedBytesMax - requestBytesMax) [start, end] = [0, bytes.copy(bytes, 0, start, end)]
    return bytes.subarray(end)
  }
  const callback = (size: number): boolean => {
    end += size
    while (end - start >= 4 && end - start >= 4 + bytes.readInt32BE(start)) {
      const frameStart = start + 4
      start = frameStart + bytes.readInt32BE(start)
      onFrame(bytes.subarray(frameStart, start))
    }
    return true
  }
  return readInto(accepted, { buffer, callback })
}

/** The index of the last of the ascending values that is at most `wanted`. */
function lastAtMost(values: readonly number[], wanted: number): number {
  let [low, high] = [0, values.length - 1]
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if ((values[middle] as number) <= wanted) low = middle
    else high = middle - 1
  }
  return low
}
