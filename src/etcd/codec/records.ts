// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { emptyBytes } from '../../base/util/index.ts'
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './kv.ts'
import {
  readTxnRequest,
  readTxnResponse,
  type TxnRequest,
  type TxnResponse,
  writeTxnRequest,
  writeTxnResponse,
} from './txn.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/** TransactRequest { txn TxnRequest=1, records repeated TopicRecord=2 } */
export interface TransactRequest {
  readonly txn: TxnRequest | undefined
  readonly records: readonly TopicRecord[]
}

export function decodeTransactRequest(bytes: Uint8Array): TransactRequest {
  return readTransactRequest(new MessageReader(bytes))
}
const fieldsOfTransactRequest: readonly number[] = [1, 2]
export function readTransactRequest(reader: MessageReader): TransactRequest {
  let txn: TxnRequest | undefined
  const records: TopicRecord[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        txn = readTxnRequest(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        records.push(readTopicRecord(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfTransactRequest)
    }
  }
  return { txn, records }
}

export function encodeTransactRequest(message: TransactRequest): Uint8Array {
  writer.begin()
  writeTransactRequest(writer, message)
  return writer.finish()
}
export function writeTransactRequest(to: MessageWriter, message: TransactRequest): void {
  for (let i = message.records.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeTopicRecord(to, message.records[i] as TopicRecord)
    to.embedded(0x12, mark)
  }
  if (message.txn !== undefined) {
    const mark = to.mark()
    writeTxnRequest(to, message.txn)
    to.embedded(0xa, mark)
  }
}

/**
 * TopicRecord { topic string=1, partition optional u32=2, key optional bytes=3, value optional
 * bytes=4, headers repeated RecordHeader=5, timestamp optional count=6 }
 */
export interface TopicRecord {
  readonly topic: string
  readonly partition: number | undefined
  readonly key: Uint8Array | undefined
  readonly value: Uint8Array | undefined
  readonly headers: readonly RecordHeader[]
  readonly timestamp: number | undefined
}

const fieldsOfTopicRecord: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readTopicRecord(reader: MessageReader): TopicRecord {
  let topic: string = ''
  let partition: number | undefined
  let key: Uint8Array | undefined
  let value: Uint8Array | undefined
  const headers: RecordHeader[] = []
  let timestamp: number | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        topic = reader.text()
        break
      case 0x10:
        partition = reader.u32()
        break
      case 0x1a:
        key = reader.byteString()
        break
      case 0x22:
        value = reader.byteString()
        break
      case 0x2a: {
        const outer = reader.open()
        headers.push(readRecordHeader(reader))
        reader.close(outer)
        break
      }
      case 0x30:
        timestamp = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfTopicRecord)
    }
  }
  return { topic, partition, key, value, headers, timestamp }
}

export function writeTopicRecord(to: MessageWriter, message: TopicRecord): void {
  if (message.timestamp !== undefined) to.countAlways(0x30, message.timestamp)
  for (let i = message.headers.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeRecordHeader(to, message.headers[i] as RecordHeader)
    to.embedded(0x2a, mark)
  }
  if (message.value !== undefined) to.byteStringAlways(0x22, message.value)
  if (message.key !== undefined) to.byteStringAlways(0x1a, message.key)
  if (message.partition !== undefined) to.u32Always(0x10, message.partition)
  to.text(0xa, message.topic)
}

/** RecordHeader { name string=1, value bytes=2 } */
export interface RecordHeader {
  readonly name: string
  readonly value: Uint8Array
}

const fieldsOfRecordHeader: readonly number[] = [1, 2]
export function readRecordHeader(reader: MessageReader): RecordHeader {
  let name: string = ''
  let value: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        value = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfRecordHeader)
    }
  }
  return { name, value }
}

export function writeRecordHeader(to: MessageWriter, message: RecordHeader): void {
  to.byteString(0x12, message.value)
  to.text(0xa, message.name)
}

/** TransactResponse { txn TxnResponse=1, records repeated StoredRecord=2 } */
export interface TransactResponse {
  readonly txn: TxnResponse | undefined
  readonly records: readonly StoredRecord[]
}

export function decodeTransactResponse(bytes: Uint8Array): TransactResponse {
  return readTransactResponse(new MessageReader(bytes))
}
const fieldsOfTransactResponse: readonly number[] = [1, 2]
export function readTransactResponse(reader: MessageReader): TransactResponse {
  let txn: TxnResponse | undefined
  const records: StoredRecord[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        txn = readTxnResponse(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        records.push(readStoredRecord(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfTransactResponse)
    }
  }
  return { txn, records }
}

export function encodeTransactResponse(message: TransactResponse): Uint8Array {
  writer.begin()
  writeTransactResponse(writer, message)
  return writer.finish()
}
export function writeTransactResponse(to: MessageWriter, message: TransactResponse): void {
  for (let i = message.records.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeStoredRecord(to, message.records[i] as StoredRecord)
    to.embedded(0x12, mark)
  }
  if (message.txn !== undefined) {
    const mark = to.mark()
    writeTxnResponse(to, message.txn)
    to.embedded(0xa, mark)
  }
}

/** StoredRecord { partition u32=1, offset count=2 } */
export interface StoredRecord {
  readonly partition: number
  readonly offset: number
}

const fieldsOfStoredRecord: readonly number[] = [1, 2]
export function readStoredRecord(reader: MessageReader): StoredRecord {
  let partition: number = 0
  let offset: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        partition = reader.u32()
        break
      case 0x10:
        offset = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfStoredRecord)
    }
  }
  return { partition, offset }
}

export function writeStoredRecord(to: MessageWriter, message: StoredRecord): void {
  to.count(0x10, message.offset)
  to.u32(0x8, message.partition)
}

/** OpenBackupRequest { cutsKeys bool=1 } */
export interface OpenBackupRequest {
  readonly cutsKeys: boolean
}

export function decodeOpenBackupRequest(bytes: Uint8Array): OpenBackupRequest {
  return readOpenBackupRequest(new MessageReader(bytes))
}
const fieldsOfOpenBackupRequest: readonly number[] = [1]
export function readOpenBackupRequest(reader: MessageReader): OpenBackupRequest {
  let cutsKeys: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        cutsKeys = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfOpenBackupRequest)
    }
  }
  return { cutsKeys }
}

export function encodeOpenBackupRequest(message: OpenBackupRequest): Uint8Array {
  writer.begin()
  writeOpenBackupRequest(writer, message)
  return writer.finish()
}
export function writeOpenBackupRequest(to: MessageWriter, message: OpenBackupRequest): void {
  to.bool(0x8, message.cutsKeys)
}

/** OpenBackupResponse { rows bytes=1, keys bytes=2, revision count=3 } */
export interface OpenBackupResponse {
  readonly rows: Uint8Array
  readonly keys: Uint8Array
  readonly revision: number
}

export function decodeOpenBackupResponse(bytes: Uint8Array): OpenBackupResponse {
  return readOpenBackupResponse(new MessageReader(bytes))
}
const fieldsOfOpenBackupResponse: readonly number[] = [1, 2, 3]
export function readOpenBackupResponse(reader: MessageReader): OpenBackupResponse {
  let rows: Uint8Array = emptyBytes
  let keys: Uint8Array = emptyBytes
  let revision: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        rows = reader.byteString()
        break
      case 0x12:
        keys = reader.byteString()
        break
      case 0x18:
        revision = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfOpenBackupResponse)
    }
  }
  return { rows, keys, revision }
}

export function encodeOpenBackupResponse(message: OpenBackupResponse): Uint8Array {
  writer.begin()
  writeOpenBackupResponse(writer, message)
  return writer.finish()
}
export function writeOpenBackupResponse(to: MessageWriter, message: OpenBackupResponse): void {
  to.count(0x18, message.revision)
  to.byteString(0x12, message.keys)
  to.byteString(0xa, message.rows)
}

/** ReadBackupRequest { partition string=1, offset count=2, end count=3 } */
export interface ReadBackupRequest {
  readonly partition: string
  readonly offset: number
  readonly end: number
}

export function decodeReadBackupRequest(bytes: Uint8Array): ReadBackupRequest {
  return readReadBackupRequest(new MessageReader(bytes))
}
const fieldsOfReadBackupRequest: readonly number[] = [1, 2, 3]
export function readReadBackupRequest(reader: MessageReader): ReadBackupRequest {
  let partition: string = ''
  let offset: number = 0
  let end: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        partition = reader.text()
        break
      case 0x10:
        offset = reader.count()
        break
      case 0x18:
        end = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfReadBackupRequest)
    }
  }
  return { partition, offset, end }
}

export function encodeReadBackupRequest(message: ReadBackupRequest): Uint8Array {
  writer.begin()
  writeReadBackupRequest(writer, message)
  return writer.finish()
}
export function writeReadBackupRequest(to: MessageWriter, message: ReadBackupRequest): void {
  to.count(0x18, message.end)
  to.count(0x10, message.offset)
  to.text(0xa, message.partition)
}

/** ReadBackupResponse { batches bytes=1, start count=2, complete bool=3 } */
export interface ReadBackupResponse {
  readonly batches: Uint8Array
  readonly start: number
  readonly complete: boolean
}

export function decodeReadBackupResponse(bytes: Uint8Array): ReadBackupResponse {
  return readReadBackupResponse(new MessageReader(bytes))
}
const fieldsOfReadBackupResponse: readonly number[] = [1, 2, 3]
export function readReadBackupResponse(reader: MessageReader): ReadBackupResponse {
  let batches: Uint8Array = emptyBytes
  let start: number = 0
  let complete: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        batches = reader.byteString()
        break
      case 0x10:
        start = reader.count()
        break
      case 0x18:
        complete = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfReadBackupResponse)
    }
  }
  return { batches, start, complete }
}

export function encodeReadBackupResponse(message: ReadBackupResponse): Uint8Array {
  writer.begin()
  writeReadBackupResponse(writer, message)
  return writer.finish()
}
export function writeReadBackupResponse(to: MessageWriter, message: ReadBackupResponse): void {
  to.bool(0x18, message.complete)
  to.count(0x10, message.start)
  to.byteString(0xa, message.batches)
}

/** RedisBackupRequest { acceptsImage bool=1 } */
export interface RedisBackupRequest {
  readonly acceptsImage: boolean
}

export function decodeRedisBackupRequest(bytes: Uint8Array): RedisBackupRequest {
  return readRedisBackupRequest(new MessageReader(bytes))
}
const fieldsOfRedisBackupRequest: readonly number[] = [1]
export function readRedisBackupRequest(reader: MessageReader): RedisBackupRequest {
  let acceptsImage: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        acceptsImage = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfRedisBackupRequest)
    }
  }
  return { acceptsImage }
}

export function encodeRedisBackupRequest(message: RedisBackupRequest): Uint8Array {
  writer.begin()
  writeRedisBackupRequest(writer, message)
  return writer.finish()
}
export function writeRedisBackupRequest(to: MessageWriter, message: RedisBackupRequest): void {
  to.bool(0x8, message.acceptsImage)
}

/** RedisBackupResponse { updates bytes=1, summary string=2, image bytes=3 } */
export interface RedisBackupResponse {
  readonly updates: Uint8Array
  readonly summary: string
  readonly image: Uint8Array
}

export function decodeRedisBackupResponse(bytes: Uint8Array): RedisBackupResponse {
  return readRedisBackupResponse(new MessageReader(bytes))
}
const fieldsOfRedisBackupResponse: readonly number[] = [1, 2, 3]
export function readRedisBackupResponse(reader: MessageReader): RedisBackupResponse {
  let updates: Uint8Array = emptyBytes
  let summary: string = ''
  let image: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        updates = reader.byteString()
        break
      case 0x12:
        summary = reader.text()
        break
      case 0x1a:
        image = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfRedisBackupResponse)
    }
  }
  return { updates, summary, image }
}

export function encodeRedisBackupResponse(message: RedisBackupResponse): Uint8Array {
  writer.begin()
  writeRedisBackupResponse(writer, message)
  return writer.finish()
}
export function writeRedisBackupResponse(to: MessageWriter, message: RedisBackupResponse): void {
  to.byteString(0x1a, message.image)
  to.text(0x12, message.summary)
  to.byteString(0xa, message.updates)
}

/** RestoreTopicRequest { step string=1, batches bytes=2 } */
export interface RestoreTopicRequest {
  readonly step: string
  readonly batches: Uint8Array
}

export function decodeRestoreTopicRequest(bytes: Uint8Array): RestoreTopicRequest {
  return readRestoreTopicRequest(new MessageReader(bytes))
}
const fieldsOfRestoreTopicRequest: readonly number[] = [1, 2]
export function readRestoreTopicRequest(reader: MessageReader): RestoreTopicRequest {
  let step: string = ''
  let batches: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        step = reader.text()
        break
      case 0x12:
        batches = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfRestoreTopicRequest)
    }
  }
  return { step, batches }
}

export function encodeRestoreTopicRequest(message: RestoreTopicRequest): Uint8Array {
  writer.begin()
  writeRestoreTopicRequest(writer, message)
  return writer.finish()
}
export function writeRestoreTopicRequest(to: MessageWriter, message: RestoreTopicRequest): void {
  to.byteString(0x12, message.batches)
  to.text(0xa, message.step)
}

/** RestoreTopicResponse { json string=1 } */
export interface RestoreTopicResponse {
  readonly json: string
}

export function decodeRestoreTopicResponse(bytes: Uint8Array): RestoreTopicResponse {
  return readRestoreTopicResponse(new MessageReader(bytes))
}
const fieldsOfRestoreTopicResponse: readonly number[] = [1]
export function readRestoreTopicResponse(reader: MessageReader): RestoreTopicResponse {
  let json: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        json = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfRestoreTopicResponse)
    }
  }
  return { json }
}

export function encodeRestoreTopicResponse(message: RestoreTopicResponse): Uint8Array {
  writer.begin()
  writeRestoreTopicResponse(writer, message)
  return writer.finish()
}
export function writeRestoreTopicResponse(to: MessageWriter, message: RestoreTopicResponse): void {
  to.text(0xa, message.json)
}

/** RestoreQueueRequest { step bytes=1 } */
export interface RestoreQueueRequest {
  readonly step: Uint8Array
}

export function decodeRestoreQueueRequest(bytes: Uint8Array): RestoreQueueRequest {
  return readRestoreQueueRequest(new MessageReader(bytes))
}
const fieldsOfRestoreQueueRequest: readonly number[] = [1]
export function readRestoreQueueRequest(reader: MessageReader): RestoreQueueRequest {
  let step: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        step = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfRestoreQueueRequest)
    }
  }
  return { step }
}

export function encodeRestoreQueueRequest(message: RestoreQueueRequest): Uint8Array {
  writer.begin()
  writeRestoreQueueRequest(writer, message)
  return writer.finish()
}
export function writeRestoreQueueRequest(to: MessageWriter, message: RestoreQueueRequest): void {
  to.byteString(0xa, message.step)
}

/**
 * RestoreQueueResponse { number count=1, source string=2, position count=3, isRestoring bool=4,
 * workers count=5, usedBytes count=6, quotaBytes count=7 }
 */
export interface RestoreQueueResponse {
  readonly number: number
  readonly source: string
  readonly position: number
  readonly isRestoring: boolean
  readonly workers: number
  readonly usedBytes: number
  readonly quotaBytes: number
}

export function decodeRestoreQueueResponse(bytes: Uint8Array): RestoreQueueResponse {
  return readRestoreQueueResponse(new MessageReader(bytes))
}
const fieldsOfRestoreQueueResponse: readonly number[] = [1, 2, 3, 4, 5, 6, 7]
export function readRestoreQueueResponse(reader: MessageReader): RestoreQueueResponse {
  let number: number = 0
  let source: string = ''
  let position: number = 0
  let isRestoring: boolean = false
  let workers: number = 0
  let usedBytes: number = 0
  let quotaBytes: number = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        number = reader.count()
        break
      case 0x12:
        source = reader.text()
        break
      case 0x18:
        position = reader.count()
        break
      case 0x20:
        isRestoring = reader.bool()
        break
      case 0x28:
        workers = reader.count()
        break
      case 0x30:
        usedBytes = reader.count()
        break
      case 0x38:
        quotaBytes = reader.count()
        break
      default:
        reader.skip(tag, fieldsOfRestoreQueueResponse)
    }
  }
  return { number, source, position, isRestoring, workers, usedBytes, quotaBytes }
}

export function encodeRestoreQueueResponse(message: RestoreQueueResponse): Uint8Array {
  writer.begin()
  writeRestoreQueueResponse(writer, message)
  return writer.finish()
}
export function writeRestoreQueueResponse(to: MessageWriter, message: RestoreQueueResponse): void {
  to.count(0x38, message.quotaBytes)
  to.count(0x30, message.usedBytes)
  to.count(0x28, message.workers)
  to.bool(0x20, message.isRestoring)
  to.count(0x18, message.position)
  to.text(0x12, message.source)
  to.count(0x8, message.number)
}

/** MembersViewRequest {  } */
export type MembersViewRequest = object

export function decodeMembersViewRequest(bytes: Uint8Array): MembersViewRequest {
  return readMembersViewRequest(new MessageReader(bytes))
}
const fieldsOfMembersViewRequest: readonly number[] = []
export function readMembersViewRequest(reader: MessageReader): MembersViewRequest {
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      default:
        reader.skip(tag, fieldsOfMembersViewRequest)
    }
  }
  return {}
}

export function encodeMembersViewRequest(message: MembersViewRequest): Uint8Array {
  writer.begin()
  writeMembersViewRequest(writer, message)
  return writer.finish()
}
export function writeMembersViewRequest(_to: MessageWriter, _message: MembersViewRequest): void {}

/** MembersViewResponse { header ResponseHeader=1, coordinator uid=2, members repeated MemberView=3 } */
export interface MembersViewResponse {
  readonly header: ResponseHeader | undefined
  readonly coordinator: bigint
  readonly members: readonly MemberView[]
}

export function decodeMembersViewResponse(bytes: Uint8Array): MembersViewResponse {
  return readMembersViewResponse(new MessageReader(bytes))
}
const fieldsOfMembersViewResponse: readonly number[] = [1, 2, 3]
export function readMembersViewResponse(reader: MessageReader): MembersViewResponse {
  let header: ResponseHeader | undefined
  let coordinator: bigint = 0n
  const members: MemberView[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x10:
        coordinator = reader.uid()
        break
      case 0x1a: {
        const outer = reader.open()
        members.push(readMemberView(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfMembersViewResponse)
    }
  }
  return { header, coordinator, members }
}

export function encodeMembersViewResponse(message: MembersViewResponse): Uint8Array {
  writer.begin()
  writeMembersViewResponse(writer, message)
  return writer.finish()
}
export function writeMembersViewResponse(to: MessageWriter, message: MembersViewResponse): void {
  for (let i = message.members.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeMemberView(to, message.members[i] as MemberView)
    to.embedded(0x1a, mark)
  }
  to.id(0x10, message.coordinator)
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/**
 * MemberView { id uid=1, state string=2, stateSeconds count=3, suspicionHundredths count=4, startedMs
 * count=5, entries repeated MemberEntry=6 }
 */
export interface MemberView {
  readonly id: bigint
  readonly state: string
  readonly stateSeconds: number
  readonly suspicionHundredths: number
  readonly startedMs: number
  readonly entries: readonly MemberEntry[]
}

const fieldsOfMemberView: readonly number[] = [1, 2, 3, 4, 5, 6]
export function readMemberView(reader: MessageReader): MemberView {
  let id: bigint = 0n
  let state: string = ''
  let stateSeconds: number = 0
  let suspicionHundredths: number = 0
  let startedMs: number = 0
  const entries: MemberEntry[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        id = reader.uid()
        break
      case 0x12:
        state = reader.text()
        break
      case 0x18:
        stateSeconds = reader.count()
        break
      case 0x20:
        suspicionHundredths = reader.count()
        break
      case 0x28:
        startedMs = reader.count()
        break
      case 0x32: {
        const outer = reader.open()
        entries.push(readMemberEntry(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfMemberView)
    }
  }
  return { id, state, stateSeconds, suspicionHundredths, startedMs, entries }
}

export function writeMemberView(to: MessageWriter, message: MemberView): void {
  for (let i = message.entries.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeMemberEntry(to, message.entries[i] as MemberEntry)
    to.embedded(0x32, mark)
  }
  to.count(0x28, message.startedMs)
  to.count(0x20, message.suspicionHundredths)
  to.count(0x18, message.stateSeconds)
  to.text(0x12, message.state)
  to.id(0x8, message.id)
}

/** MemberEntry { name string=1, value string=2 } */
export interface MemberEntry {
  readonly name: string
  readonly value: string
}

const fieldsOfMemberEntry: readonly number[] = [1, 2]
export function readMemberEntry(reader: MessageReader): MemberEntry {
  let name: string = ''
  let value: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.text()
        break
      case 0x12:
        value = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfMemberEntry)
    }
  }
  return { name, value }
}

export function writeMemberEntry(to: MessageWriter, message: MemberEntry): void {
  to.text(0x12, message.value)
  to.text(0xa, message.name)
}

/** ExpectMemberRequest { peerUrl string=1 } */
export interface ExpectMemberRequest {
  readonly peerUrl: string
}

export function decodeExpectMemberRequest(bytes: Uint8Array): ExpectMemberRequest {
  return readExpectMemberRequest(new MessageReader(bytes))
}
const fieldsOfExpectMemberRequest: readonly number[] = [1]
export function readExpectMemberRequest(reader: MessageReader): ExpectMemberRequest {
  let peerUrl: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        peerUrl = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfExpectMemberRequest)
    }
  }
  return { peerUrl }
}

export function encodeExpectMemberRequest(message: ExpectMemberRequest): Uint8Array {
  writer.begin()
  writeExpectMemberRequest(writer, message)
  return writer.finish()
}
export function writeExpectMemberRequest(to: MessageWriter, message: ExpectMemberRequest): void {
  to.text(0xa, message.peerUrl)
}

/** ExpectMemberResponse { header ResponseHeader=1 } */
export interface ExpectMemberResponse {
  readonly header: ResponseHeader | undefined
}

export function decodeExpectMemberResponse(bytes: Uint8Array): ExpectMemberResponse {
  return readExpectMemberResponse(new MessageReader(bytes))
}
const fieldsOfExpectMemberResponse: readonly number[] = [1]
export function readExpectMemberResponse(reader: MessageReader): ExpectMemberResponse {
  let header: ResponseHeader | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfExpectMemberResponse)
    }
  }
  return { header }
}

export function encodeExpectMemberResponse(message: ExpectMemberResponse): Uint8Array {
  writer.begin()
  writeExpectMemberResponse(writer, message)
  return writer.finish()
}
export function writeExpectMemberResponse(to: MessageWriter, message: ExpectMemberResponse): void {
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** CheckRequest {  } */
export type CheckRequest = object

export function decodeCheckRequest(bytes: Uint8Array): CheckRequest {
  return readCheckRequest(new MessageReader(bytes))
}
const fieldsOfCheckRequest: readonly number[] = []
export function readCheckRequest(reader: MessageReader): CheckRequest {
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      default:
        reader.skip(tag, fieldsOfCheckRequest)
    }
  }
  return {}
}

export function encodeCheckRequest(message: CheckRequest): Uint8Array {
  writer.begin()
  writeCheckRequest(writer, message)
  return writer.finish()
}
export function writeCheckRequest(_to: MessageWriter, _message: CheckRequest): void {}

/** CheckResponse { header ResponseHeader=1, json string=2 } */
export interface CheckResponse {
  readonly header: ResponseHeader | undefined
  readonly json: string
}

export function decodeCheckResponse(bytes: Uint8Array): CheckResponse {
  return readCheckResponse(new MessageReader(bytes))
}
const fieldsOfCheckResponse: readonly number[] = [1, 2]
export function readCheckResponse(reader: MessageReader): CheckResponse {
  let header: ResponseHeader | undefined
  let json: string = ''
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        json = reader.text()
        break
      default:
        reader.skip(tag, fieldsOfCheckResponse)
    }
  }
  return { header, json }
}

export function encodeCheckResponse(message: CheckResponse): Uint8Array {
  writer.begin()
  writeCheckResponse(writer, message)
  return writer.finish()
}
export function writeCheckResponse(to: MessageWriter, message: CheckResponse): void {
  to.text(0x12, message.json)
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** LogRequest { first count=1, limit count=2, values bool=3, wait bool=4, redis bool=5 } */
export interface LogRequest {
  readonly first: number
  readonly limit: number
  readonly values: boolean
  readonly wait: boolean
  readonly redis: boolean
}

export function decodeLogRequest(bytes: Uint8Array): LogRequest {
  return readLogRequest(new MessageReader(bytes))
}
const fieldsOfLogRequest: readonly number[] = [1, 2, 3, 4, 5]
export function readLogRequest(reader: MessageReader): LogRequest {
  let first: number = 0
  let limit: number = 0
  let values: boolean = false
  let wait: boolean = false
  let redis: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        first = reader.count()
        break
      case 0x10:
        limit = reader.count()
        break
      case 0x18:
        values = reader.bool()
        break
      case 0x20:
        wait = reader.bool()
        break
      case 0x28:
        redis = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfLogRequest)
    }
  }
  return { first, limit, values, wait, redis }
}

export function encodeLogRequest(message: LogRequest): Uint8Array {
  writer.begin()
  writeLogRequest(writer, message)
  return writer.finish()
}
export function writeLogRequest(to: MessageWriter, message: LogRequest): void {
  to.bool(0x28, message.redis)
  to.bool(0x20, message.wait)
  to.bool(0x18, message.values)
  to.count(0x10, message.limit)
  to.count(0x8, message.first)
}

/**
 * LogResponse { header ResponseHeader=1, entries repeated LogEntry=2, firstIndex count=3, lastIndex
 * count=4, commitIndex count=5, appliedIndex count=6, leader uid=7, leaderName string=8, redis bool=9
 * }
 */
export interface LogResponse {
  readonly header: ResponseHeader | undefined
  readonly entries: readonly LogEntry[]
  readonly firstIndex: number
  readonly lastIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly leader: bigint
  readonly leaderName: string
  readonly redis: boolean
}

export function decodeLogResponse(bytes: Uint8Array): LogResponse {
  return readLogResponse(new MessageReader(bytes))
}
const fieldsOfLogResponse: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9]
export function readLogResponse(reader: MessageReader): LogResponse {
  let header: ResponseHeader | undefined
  const entries: LogEntry[] = []
  let firstIndex: number = 0
  let lastIndex: number = 0
  let commitIndex: number = 0
  let appliedIndex: number = 0
  let leader: bigint = 0n
  let leaderName: string = ''
  let redis: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        header = readResponseHeader(reader)
        reader.close(outer)
        break
      }
      case 0x12: {
        const outer = reader.open()
        entries.push(readLogEntry(reader))
        reader.close(outer)
        break
      }
      case 0x18:
        firstIndex = reader.count()
        break
      case 0x20:
        lastIndex = reader.count()
        break
      case 0x28:
        commitIndex = reader.count()
        break
      case 0x30:
        appliedIndex = reader.count()
        break
      case 0x38:
        leader = reader.uid()
        break
      case 0x42:
        leaderName = reader.text()
        break
      case 0x48:
        redis = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfLogResponse)
    }
  }
  return { header, entries, firstIndex, lastIndex, commitIndex, appliedIndex, leader, leaderName, redis }
}

export function encodeLogResponse(message: LogResponse): Uint8Array {
  writer.begin()
  writeLogResponse(writer, message)
  return writer.finish()
}
export function writeLogResponse(to: MessageWriter, message: LogResponse): void {
  to.bool(0x48, message.redis)
  to.text(0x42, message.leaderName)
  to.id(0x38, message.leader)
  to.count(0x30, message.appliedIndex)
  to.count(0x28, message.commitIndex)
  to.count(0x20, message.lastIndex)
  to.count(0x18, message.firstIndex)
  for (let i = message.entries.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeLogEntry(to, message.entries[i] as LogEntry)
    to.embedded(0x12, mark)
  }
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/**
 * LogEntry { index count=1, term count=2, kind string=3, timeMs count=4, size count=5, text string=6,
 * changes repeated LogChange=7 }
 */
export interface LogEntry {
  readonly index: number
  readonly term: number
  readonly kind: string
  readonly timeMs: number
  readonly size: number
  readonly text: string
  readonly changes: readonly LogChange[]
}

const fieldsOfLogEntry: readonly number[] = [1, 2, 3, 4, 5, 6, 7]
export function readLogEntry(reader: MessageReader): LogEntry {
  let index: number = 0
  let term: number = 0
  let kind: string = ''
  let timeMs: number = 0
  let size: number = 0
  let text: string = ''
  const changes: LogChange[] = []
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0x8:
        index = reader.count()
        break
      case 0x10:
        term = reader.count()
        break
      case 0x1a:
        kind = reader.text()
        break
      case 0x20:
        timeMs = reader.count()
        break
      case 0x28:
        size = reader.count()
        break
      case 0x32:
        text = reader.text()
        break
      case 0x3a: {
        const outer = reader.open()
        changes.push(readLogChange(reader))
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfLogEntry)
    }
  }
  return { index, term, kind, timeMs, size, text, changes }
}

export function writeLogEntry(to: MessageWriter, message: LogEntry): void {
  for (let i = message.changes.length - 1; i >= 0; i--) {
    const mark = to.mark()
    writeLogChange(to, message.changes[i] as LogChange)
    to.embedded(0x3a, mark)
  }
  to.text(0x32, message.text)
  to.count(0x28, message.size)
  to.count(0x20, message.timeMs)
  to.text(0x1a, message.kind)
  to.count(0x10, message.term)
  to.count(0x8, message.index)
}

/**
 * LogChange { key bytes=1, rangeEnd bytes=2, value optional bytes=3, isDelete bool=4, isOtherwise
 * bool=5 }
 */
export interface LogChange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
  readonly value: Uint8Array | undefined
  readonly isDelete: boolean
  readonly isOtherwise: boolean
}

const fieldsOfLogChange: readonly number[] = [1, 2, 3, 4, 5]
export function readLogChange(reader: MessageReader): LogChange {
  let key: Uint8Array = emptyBytes
  let rangeEnd: Uint8Array = emptyBytes
  let value: Uint8Array | undefined
  let isDelete: boolean = false
  let isOtherwise: boolean = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        key = reader.byteString()
        break
      case 0x12:
        rangeEnd = reader.byteString()
        break
      case 0x1a:
        value = reader.byteString()
        break
      case 0x20:
        isDelete = reader.bool()
        break
      case 0x28:
        isOtherwise = reader.bool()
        break
      default:
        reader.skip(tag, fieldsOfLogChange)
    }
  }
  return { key, rangeEnd, value, isDelete, isOtherwise }
}

export function writeLogChange(to: MessageWriter, message: LogChange): void {
  to.bool(0x28, message.isOtherwise)
  to.bool(0x20, message.isDelete)
  if (message.value !== undefined) to.byteStringAlways(0x1a, message.value)
  to.byteString(0x12, message.rangeEnd)
  to.byteString(0xa, message.key)
}
