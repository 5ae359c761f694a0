// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { emptyBytes } from '../../base/util/index.ts'
import {
  type KeyValue,
  type ResponseHeader,
  readKeyValue,
  readResponseHeader,
  writeKeyValue,
  writeResponseHeader,
} from './kv.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/** LeaderKey { name bytes=1, key bytes=2, rev count=3, lease id=4 } */
export interface LeaderKey {
  readonly name: Uint8Array
  readonly key: Uint8Array
  readonly rev: number
  readonly lease: bigint
}

const fieldsOfLeaderKey: readonly number[] = [1, 2, 3, 4]
export function readLeaderKey(reader: MessageReader): LeaderKey {
  let name: Uint8Array = emptyBytes
  let key: Uint8Array = emptyBytes
  let rev: number = 0
  let lease: bigint = 0n
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.byteString()
        break
      case 0x12:
        key = reader.byteString()
        break
      case 0x18:
        rev = reader.count()
        break
      case 0x20:
        lease = reader.id()
        break
      default:
        reader.skip(tag, fieldsOfLeaderKey)
    }
  }
  return { name, key, rev, lease }
}

export function writeLeaderKey(to: MessageWriter, message: LeaderKey): void {
  to.id(0x20, message.lease)
  to.count(0x18, message.rev)
  to.byteString(0x12, message.key)
  to.byteString(0xa, message.name)
}

/** CampaignRequest { name bytes=1, lease id=2, value bytes=3 } */
export interface CampaignRequest {
  readonly name: Uint8Array
  readonly lease: bigint
  readonly value: Uint8Array
}

export function decodeCampaignRequest(bytes: Uint8Array): CampaignRequest {
  return readCampaignRequest(new MessageReader(bytes))
}
const fieldsOfCampaignRequest: readonly number[] = [1, 2, 3]
export function readCampaignRequest(reader: MessageReader): CampaignRequest {
  let name: Uint8Array = emptyBytes
  let lease: bigint = 0n
  let value: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.byteString()
        break
      case 0x10:
        lease = reader.id()
        break
      case 0x1a:
        value = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfCampaignRequest)
    }
  }
  return { name, lease, value }
}

export function encodeCampaignRequest(message: CampaignRequest): Uint8Array {
  writer.begin()
  writeCampaignRequest(writer, message)
  return writer.finish()
}
export function writeCampaignRequest(to: MessageWriter, message: CampaignRequest): void {
  to.byteString(0x1a, message.value)
  to.id(0x10, message.lease)
  to.byteString(0xa, message.name)
}

/** CampaignResponse { header ResponseHeader=1, leader LeaderKey=2 } */
export interface CampaignResponse {
  readonly header: ResponseHeader | undefined
  readonly leader: LeaderKey | undefined
}

export function decodeCampaignResponse(bytes: Uint8Array): CampaignResponse {
  return readCampaignResponse(new MessageReader(bytes))
}
const fieldsOfCampaignResponse: readonly number[] = [1, 2]
export function readCampaignResponse(reader: MessageReader): CampaignResponse {
  let header: ResponseHeader | undefined
  let leader: LeaderKey | undefined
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
        leader = readLeaderKey(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfCampaignResponse)
    }
  }
  return { header, leader }
}

export function encodeCampaignResponse(message: CampaignResponse): Uint8Array {
  writer.begin()
  writeCampaignResponse(writer, message)
  return writer.finish()
}
export function writeCampaignResponse(to: MessageWriter, message: CampaignResponse): void {
  if (message.leader !== undefined) {
    const mark = to.mark()
    writeLeaderKey(to, message.leader)
    to.embedded(0x12, mark)
  }
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** LeaderRequest { name bytes=1 } */
export interface LeaderRequest {
  readonly name: Uint8Array
}

export function decodeLeaderRequest(bytes: Uint8Array): LeaderRequest {
  return readLeaderRequest(new MessageReader(bytes))
}
const fieldsOfLeaderRequest: readonly number[] = [1]
export function readLeaderRequest(reader: MessageReader): LeaderRequest {
  let name: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfLeaderRequest)
    }
  }
  return { name }
}

export function encodeLeaderRequest(message: LeaderRequest): Uint8Array {
  writer.begin()
  writeLeaderRequest(writer, message)
  return writer.finish()
}
export function writeLeaderRequest(to: MessageWriter, message: LeaderRequest): void {
  to.byteString(0xa, message.name)
}

/** LeaderResponse { header ResponseHeader=1, kv KeyValue=2 } */
export interface LeaderResponse {
  readonly header: ResponseHeader | undefined
  readonly kv: KeyValue | undefined
}

export function decodeLeaderResponse(bytes: Uint8Array): LeaderResponse {
  return readLeaderResponse(new MessageReader(bytes))
}
const fieldsOfLeaderResponse: readonly number[] = [1, 2]
export function readLeaderResponse(reader: MessageReader): LeaderResponse {
  let header: ResponseHeader | undefined
  let kv: KeyValue | undefined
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
        kv = readKeyValue(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfLeaderResponse)
    }
  }
  return { header, kv }
}

export function encodeLeaderResponse(message: LeaderResponse): Uint8Array {
  writer.begin()
  writeLeaderResponse(writer, message)
  return writer.finish()
}
export function writeLeaderResponse(to: MessageWriter, message: LeaderResponse): void {
  if (message.kv !== undefined) {
    const mark = to.mark()
    writeKeyValue(to, message.kv)
    to.embedded(0x12, mark)
  }
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** ProclaimRequest { leader LeaderKey=1, value bytes=2 } */
export interface ProclaimRequest {
  readonly leader: LeaderKey | undefined
  readonly value: Uint8Array
}

export function decodeProclaimRequest(bytes: Uint8Array): ProclaimRequest {
  return readProclaimRequest(new MessageReader(bytes))
}
const fieldsOfProclaimRequest: readonly number[] = [1, 2]
export function readProclaimRequest(reader: MessageReader): ProclaimRequest {
  let leader: LeaderKey | undefined
  let value: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        leader = readLeaderKey(reader)
        reader.close(outer)
        break
      }
      case 0x12:
        value = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfProclaimRequest)
    }
  }
  return { leader, value }
}

export function encodeProclaimRequest(message: ProclaimRequest): Uint8Array {
  writer.begin()
  writeProclaimRequest(writer, message)
  return writer.finish()
}
export function writeProclaimRequest(to: MessageWriter, message: ProclaimRequest): void {
  to.byteString(0x12, message.value)
  if (message.leader !== undefined) {
    const mark = to.mark()
    writeLeaderKey(to, message.leader)
    to.embedded(0xa, mark)
  }
}

/** ResignRequest { leader LeaderKey=1 } */
export interface ResignRequest {
  readonly leader: LeaderKey | undefined
}

export function decodeResignRequest(bytes: Uint8Array): ResignRequest {
  return readResignRequest(new MessageReader(bytes))
}
const fieldsOfResignRequest: readonly number[] = [1]
export function readResignRequest(reader: MessageReader): ResignRequest {
  let leader: LeaderKey | undefined
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa: {
        const outer = reader.open()
        leader = readLeaderKey(reader)
        reader.close(outer)
        break
      }
      default:
        reader.skip(tag, fieldsOfResignRequest)
    }
  }
  return { leader }
}

export function encodeResignRequest(message: ResignRequest): Uint8Array {
  writer.begin()
  writeResignRequest(writer, message)
  return writer.finish()
}
export function writeResignRequest(to: MessageWriter, message: ResignRequest): void {
  if (message.leader !== undefined) {
    const mark = to.mark()
    writeLeaderKey(to, message.leader)
    to.embedded(0xa, mark)
  }
}
