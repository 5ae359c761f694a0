/**
 * The RPCs between a node and the leader. A request is `u8 version | u8 kind | u8 type | u32 group | u64 node | u53 run | u53
 * term | u53 number | call? | tail? | since? | uses?`. The number is the sequence of an attempt, the id of a client for
 * `unwatch`, the id of an image, or the run that a `rollCall` is for. Only `rollCall` goes from the leader to a node.
 *
 * - call: `u8 flags | u8 database | varint slotEnd | varint watchCount | u53 accessCount | u53 client | sized remote | sized
 *   name | user | list of (u8 isTransaction | list of lists of sized arguments)`. The flags are 1 for RESP3, 2 for an internal
 *   call, 4 for structured replies, 8 for NOLOOP, 16 if the reads of scripts are tracked, 32 if database 0 is consistent, 64
 *   if it is resumed, 128 for NO-TOUCH. A reader ignores flags that it does not know.
 * - A message of the type `calls` has a `list of (varint sequence | call)` in place of the call. Its response is a list of sized
 *   responses, one for each.
 * - A message of the type `lateCall` has `varint age` before the call: the milliseconds since its client has sent it.
 * - tail, for `tail` and `catchUp`: `varint (after + 1, or 0) | list of varint open`
 * - since, for `changes`: `u8 0` for the start, `u8 1` for now, or `u8 2 | u53 index | u53 term | varint sequence`. They travel
 *   like an image.
 * - uses, for `report`: `u8 database | sized key` for each, to the end. The response is `u53 time` of the leader.
 * - user: a list of code units of UTF-16, each a varint; empty for none
 *
 * A response is `u8 status`, and for status 0 a list of packed replies. Tails and images have their own. The response to a roll
 * call is a `list of varint sequence`: the blocked attempts whose clients are still connected.
 */

import {
  afterFirstStep,
  ByteReader,
  ByteWriter,
  finish,
  type NodeId,
  QuorateError,
  Slab,
  type Steps,
} from '../../base/util/index.ts'
import { requestOf, rpcHeaderBytes, rpcKinds } from '../../cluster/rpc/index.ts'
import {
  isShortReply,
  packReply,
  type Reply,
  readList,
  sizeOfReply,
  unpackReply,
  writeInSteps,
  writeList,
  writeReply,
} from '../../redis/codec/index.ts'
import { type Batch, batchOf, isError, Request, replyBytesMax } from '../../redis/server/index.ts'
import type { Call } from './call.ts'
import type { Since } from './read-changes.ts'
import type { TailRequest } from './recent-events.ts'
import { argumentsAtOnceMax, RequestDecoder, writeRequest } from './request-codec.ts'

const types = [
  'call',
  'poll',
  'cancel',
  'unwatch',
  'open',
  'tail',
  'catchUp',
  'image',
  'moreImage',
  'rollCall',
  'calls',
  'changes',
  'report',
  'lateCall',
] as const

/** A call as it arrives at the leader, with the state of its client that its commands depend on. */
export interface ReceivedCall extends Omit<Call, 'client'> {
  readonly clientId: number
  readonly remote: string
  readonly name: string
  readonly version: 2 | 3
  /** See `Login.accessCount`. */
  readonly accessCount: number
  /** True if the client's node knows that database 0 is consistent. */
  readonly hasDatabaseZero: boolean
  readonly isInternal: boolean
  readonly isNoLoop: boolean
  readonly isNoTouch: boolean
  readonly tracksScripts: boolean
}

export interface NumberedCall<OneCall = Call> {
  readonly sequence: number
  readonly call: OneCall
}

export interface Message<OneCall = Call, BundledCall = Call> {
  readonly type: (typeof types)[number]
  readonly group: number
  readonly node: NodeId
  /** A random id of the sender's process. */
  readonly run: number
  readonly term: number
  readonly number: number
  /** How long ago the client sent the request. Only a `lateCall` has it. */
  readonly ageMs?: number
  readonly call?: OneCall
  readonly calls?: readonly NumberedCall<BundledCall>[]
  readonly tail?: Pick<TailRequest, 'after' | 'open'>
  readonly since?: Since
  /** The keys that a follower has read, as `writeUse` encodes them. Only a `report` has them. */
  readonly uses?: Uint8Array
}

/** A decoded message. A call with many arguments is decoded in steps, which can throw `frame-malformed`. */
export type ReceivedMessage = Message<ReceivedCall | Steps<ReceivedCall>, ReceivedCall>

/** A read of a key at a follower. */
interface Use {
  readonly database: number
  readonly key: string
}

/**
 * - `retry`: the attempt has had no effect, and never will.
 * - `pending`: it is blocked, or waits for a commit. Poll again.
 * - `fenced`: it will not run any more, and its effects are committed if it had any.
 * - `elsewhere`: this node does not know.
 */
const statuses = ['retry', 'pending', 'fenced', 'elsewhere'] as const
type Status = (typeof statuses)[number]
export type CallResponse = readonly Reply[] | Status

/** A leader and its term. */
export interface Target {
  readonly leader: NodeId
  readonly term: number
}

const namedMoments = ['start', 'now'] as const
const replyTooLarge: Reply = { error: 'ERR The request has run, but its reply is too large to be sent.' }
/** A client's name is cut to this length. The leader needs it only for its slow log. */
const nameSizeMax = 1_024
/** Decoding this many arguments takes less than a millisecond. */
const argumentsPerStep = 1_024
/** The memory of short responses. None is kept longer than its call. */
const slab = new Slab()
const header = requestOf(rpcKinds.redisCall, new Uint8Array(0))

export function writeMessage({
  type,
  group,
  node,
  run,
  term,
  number,
  ageMs,
  call,
  calls,
  tail,
  since,
  uses,
}: Message): Uint8Array {
  const bytes =
    call === undefined ? (calls ?? []).reduce((sum, one) => sum + bytesOf(one.call), 0) : bytesOf(call)
  const writer = new ByteWriter(128 + bytes + (uses?.length ?? 0))
  writer.raw(header)
  writer.u8(types.indexOf(type))
  writer.u32(group)
  writer.u64(node)
  writer.u53(run)
  writer.u53(term)
  writer.u53(number)
  if (ageMs !== undefined) writer.varint(ageMs)
  if (call !== undefined) writeCall(writer, call)
  if (calls !== undefined)
    writeList(writer, calls, (one) => {
      writer.varint(one.sequence)
      writeCall(writer, one.call)
    })
  if (tail !== undefined) {
    writer.varint((tail.after ?? -1) + 1)
    writeList(writer, [...tail.open], (sequence) => writer.varint(sequence))
  }
  if (since !== undefined) writeSince(writer, since)
  if (uses !== undefined) writer.raw(uses)
  return writer.view()
}

export function writeUse(writer: ByteWriter, { database, key }: Use): void {
  writer.u8(database)
  writer.sizedLatin1(key)
}

/** Reads the next uses of a report, at most `countMax`. Errors: `frame-malformed`. */
export function readUses(reader: ByteReader, countMax: number): readonly Use[] {
  const uses: Use[] = []
  while (reader.remaining > 0 && uses.length < countMax)
    uses.push({ database: reader.u8(), key: reader.sizedLatin1() })
  return uses
}

function writeSince(writer: ByteWriter, since: Since): void {
  writer.u8(typeof since === 'string' ? namedMoments.indexOf(since) : namedMoments.length)
  if (typeof since === 'string') return
  writer.u53(since.index)
  writer.u53(since.term)
  writer.varint(since.sequence)
}

function readSince(reader: ByteReader): Since {
  return namedMoments[reader.u8()] ?? { index: reader.u53(), term: reader.u53(), sequence: reader.varint() }
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readMessage(bytes: Uint8Array): ReceivedMessage {
  const reader = new ByteReader(bytes, rpcHeaderBytes)
  const type = types[reader.u8()]
  if (type === undefined) throw new QuorateError('format-unsupported', 'a later build knows this Redis call')
  const [group, node, run, term, number] = [
    reader.u32(),
    reader.u64(),
    reader.u53(),
    reader.u53(),
    reader.u53(),
  ]
  if (type === 'call') return { type, group, node, run, term, number, call: afterFirstStep(readCall(reader)) }
  if (type === 'lateCall')
    return {
      type,
      group,
      node,
      run,
      term,
      number,
      ageMs: reader.varint(),
      call: afterFirstStep(readCall(reader)),
    }
  if (type === 'calls') {
    const calls = readList(reader, () => ({ sequence: reader.varint(), call: finish(readCall(reader)) }))
    return { type, group, node, run, term, number, calls }
  }
  if (type === 'changes') return { type, group, node, run, term, number, since: readSince(reader) }
  if (type === 'report') return { type, group, node, run, term, number, uses: reader.raw(reader.remaining) }
  if (type !== 'tail' && type !== 'catchUp') return { type, group, node, run, term, number }
  const after = reader.varint() - 1
  const tail = {
    after: after < 0 ? undefined : after,
    open: new Set(readList(reader, () => reader.varint())),
  }
  return { type, group, node, run, term, number, tail }
}

/** Returns the estimated size of a call in a message. It sizes the writer, which allocates and copies each time it grows. */
export function bytesOf({ batches }: Call): number {
  let bytes = 96
  for (const { requests } of batches)
    for (const { texts } of requests) for (const text of texts) bytes += text.length + 3
  return bytes
}

function writeCall(writer: ByteWriter, call: Call): void {
  const { client } = call
  const flags = [
    client.version === 3,
    client.isInternal,
    call.form === 'structured',
    client.isNoLoop,
    client.tracksScripts,
    client.server.firstConsistent === 0,
    call.isResumed,
    client.status.isNoTouch,
  ]
  writer.u8(flags.reduce((all, isSet, bit) => all | (Number(isSet) << bit), 0))
  writer.u8(call.databaseNumber)
  writer.varint(call.slotEnd)
  writer.varint(call.watchCount)
  writer.u53(client.login.accessCount)
  writer.u53(client.link.id)
  writer.sizedLatin1(client.link.remote)
  writer.sizedLatin1(client.name.slice(0, nameSizeMax))
  writeList(writer, (call.user ?? '').split(''), (unit) => writer.varint(unit.charCodeAt(0)))
  writeList(writer, call.batches, ({ isTransaction, requests }) => {
    writer.u8(Number(isTransaction))
    writeList(writer, requests, (request) => writeRequest(writer, request))
  })
}

function* readCall(reader: ByteReader): Steps<ReceivedCall> {
  const batches: Batch[] = []
  const call = readCallHead(reader, batches)
  const decoder = new RequestDecoder(reader)
  let argumentCount = 0
  for (let batchesLeft = reader.varint(); batchesLeft > 0; batchesLeft--) {
    const isTransaction = reader.u8() === 1
    const requests: Request[] = []
    for (let requestsLeft = reader.varint(); requestsLeft > 0; requestsLeft--) {
      const count = reader.varint()
      const isShort = count > 0 && count <= argumentsAtOnceMax
      requests.push(isShort ? decoder.read(count) : yield* readLongRequest(reader, count))
      argumentCount += count + 1
      if (argumentCount < argumentsPerStep) continue
      argumentCount = 0
      yield
    }
    if (!isTransaction && requests.length !== 1)
      throw new QuorateError('frame-malformed', 'a batch outside a transaction has one request')
    batches.push(batchOf(requests, isTransaction))
  }
  return call
}

function* readLongRequest(reader: ByteReader, count: number): Steps<Request> {
  const args: string[] = []
  while (args.length < count) if (args.push(reader.sizedLatin1()) % argumentsPerStep === 0) yield
  return new Request(args)
}

function readCallHead(reader: ByteReader, batches: readonly Batch[]): ReceivedCall {
  const flags = reader.u8()
  return {
    version: (flags & 1) === 0 ? 2 : 3,
    isInternal: (flags & 2) !== 0,
    form: (flags & 4) === 0 ? undefined : 'structured',
    isNoLoop: (flags & 8) !== 0,
    tracksScripts: (flags & 16) !== 0,
    hasDatabaseZero: (flags & 32) !== 0,
    isResumed: (flags & 64) !== 0,
    isNoTouch: (flags & 128) !== 0,
    databaseNumber: reader.u8(),
    slotEnd: reader.varint(),
    watchCount: reader.varint(),
    accessCount: reader.u53(),
    clientId: reader.u53(),
    remote: reader.sizedLatin1(),
    name: reader.sizedLatin1(),
    user: readList(reader, () => String.fromCharCode(reader.varint())).join('') || undefined,
    batches,
    lateSinceMs: undefined,
  }
}

/**
 * Returns the response with these replies. Except for errors and structured replies, they are encoded as RESP, which the
 * forwarding node passes on as it is.
 */
export function encodeReplies(replies: readonly Reply[], call: Call): Uint8Array | Steps<Uint8Array> {
  if (call.form === 'structured' || !isShortReply(replies)) return encodeInSteps(replies, call)
  const writer = new ByteWriter(slab.take(sizeOfReply(replies, replyBytesMax) + 16 * replies.length))
  writer.u8(0)
  writeList(writer, replies, (reply) =>
    packReply(writer, isError(reply) ? reply : { encoded: writeReply(reply, call.client.version) }),
  )
  return writer.view()
}

function* encodeInSteps(replies: readonly Reply[], { client: { version }, form }: Call): Steps<Uint8Array> {
  const writer = new ByteWriter(64)
  writer.u8(0)
  writer.varint(replies.length)
  for (const reply of replies) {
    if (form === 'structured' || isError(reply))
      packReply(writer, sizeOfReply(reply, replyBytesMax) > replyBytesMax ? replyTooLarge : reply)
    else if (isShortReply([reply])) packReply(writer, { encoded: writeReply(reply, version) })
    else {
      const chunks = yield* writeInSteps([reply], version, replyBytesMax)
      packReply(writer, chunks === undefined ? replyTooLarge : { encoded: chunks.join('') })
    }
  }
  return writer.view()
}

export function writeRoll(sequences: readonly number[]): Uint8Array {
  const writer = new ByteWriter(64)
  writeList(writer, sequences, (sequence) => writer.varint(sequence))
  return writer.view()
}

/** Errors: `frame-malformed`. */
export function readRoll(bytes: Uint8Array): ReadonlySet<number> {
  const reader = new ByteReader(bytes)
  return new Set(readList(reader, () => reader.varint()))
}

export function writeStatus(status: Status): Uint8Array {
  return Uint8Array.of(1 + statuses.indexOf(status))
}

/** Errors: `frame-malformed`. */
export function readResponse(bytes: Uint8Array): CallResponse {
  const reader = new ByteReader(bytes)
  const status = reader.u8()
  return status === 0 ? readList(reader, () => unpackReply(reader)) : (statuses[status - 1] ?? 'elsewhere')
}

/** Returns the response to a message of the type `calls`. */
export function writeResponses(responses: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter(responses.reduce((sum, { length }) => sum + length + 4, 4))
  writeList(writer, responses, (response) => writer.sized(response))
  return writer.view()
}

/** Errors: `frame-malformed`. */
export function readResponses(bytes: Uint8Array): readonly CallResponse[] {
  const reader = new ByteReader(bytes)
  return readList(reader, () => readResponse(reader.sized()))
}

/** The response of a node that does not lead in the term of the message. */
export function turnAway({ call, calls }: ReceivedMessage): Uint8Array {
  if (calls !== undefined) return writeResponses(calls.map(() => writeStatus('retry')))
  return writeStatus(call === undefined ? 'elsewhere' : 'retry')
}
