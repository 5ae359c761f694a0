// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
import { emptyBytes } from '../../base/util/index.ts'
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './kv.ts'
import { MessageReader, type MessageWriter, writer } from './wire.ts'

/** LockRequest { name bytes=1, lease id=2 } */
export interface LockRequest {
  readonly name: Uint8Array
  readonly lease: bigint
}

export function decodeLockRequest(bytes: Uint8Array): LockRequest {
  return readLockRequest(new MessageReader(bytes))
}
const fieldsOfLockRequest: readonly number[] = [1, 2]
export function readLockRequest(reader: MessageReader): LockRequest {
  let name: Uint8Array = emptyBytes
  let lease: bigint = 0n
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        name = reader.byteString()
        break
      case 0x10:
        lease = reader.id()
        break
      default:
        reader.skip(tag, fieldsOfLockRequest)
    }
  }
  return { name, lease }
}

export function encodeLockRequest(message: LockRequest): Uint8Array {
  writer.begin()
  writeLockRequest(writer, message)
  return writer.finish()
}
export function writeLockRequest(to: MessageWriter, message: LockRequest): void {
  to.id(0x10, message.lease)
  to.byteString(0xa, message.name)
}

/** LockResponse { header ResponseHeader=1, key bytes=2 } */
export interface LockResponse {
  readonly header: ResponseHeader | undefined
  readonly key: Uint8Array
}

export function decodeLockResponse(bytes: Uint8Array): LockResponse {
  return readLockResponse(new MessageReader(bytes))
}
const fieldsOfLockResponse: readonly number[] = [1, 2]
export function readLockResponse(reader: MessageReader): LockResponse {
  let header: ResponseHeader | undefined
  let key: Uint8Array = emptyBytes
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
        key = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfLockResponse)
    }
  }
  return { header, key }
}

export function encodeLockResponse(message: LockResponse): Uint8Array {
  writer.begin()
  writeLockResponse(writer, message)
  return writer.finish()
}
export function writeLockResponse(to: MessageWriter, message: LockResponse): void {
  to.byteString(0x12, message.key)
  if (message.header !== undefined) {
    const mark = to.mark()
    writeResponseHeader(to, message.header)
    to.embedded(0xa, mark)
  }
}

/** UnlockRequest { key bytes=1 } */
export interface UnlockRequest {
  readonly key: Uint8Array
}

export function decodeUnlockRequest(bytes: Uint8Array): UnlockRequest {
  return readUnlockRequest(new MessageReader(bytes))
}
const fieldsOfUnlockRequest: readonly number[] = [1]
export function readUnlockRequest(reader: MessageReader): UnlockRequest {
  let key: Uint8Array = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    switch (tag) {
      case 0xa:
        key = reader.byteString()
        break
      default:
        reader.skip(tag, fieldsOfUnlockRequest)
    }
  }
  return { key }
}

export function encodeUnlockRequest(message: UnlockRequest): Uint8Array {
  writer.begin()
  writeUnlockRequest(writer, message)
  return writer.finish()
}
export function writeUnlockRequest(to: MessageWriter, message: UnlockRequest): void {
  to.byteString(0xa, message.key)
}
