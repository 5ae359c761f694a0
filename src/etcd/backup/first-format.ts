import { ByteReader, latin1FromBytes } from '../../base/util/index.ts'
import type { BoltSource } from '../bbolt/index.ts'
import { type StateItem, StateItemReader } from '../mvcc/index.ts'
import { unreadable } from './etcd-schema.ts'

/** `"QRTSAVE1" | (u32 size | chunk)* | zeros`. The chunks are those of docs/internals/formats/keys.md. */
const magic = 'QRTSAVE1'
const chunkSizeMax = 16 * 1024 * 1024

export function isFirstFormat(source: BoltSource): boolean {
  return source.size >= magic.length && latin1FromBytes(source.read(0, magic.length)) === magic
}

/** As `itemsOfDatabase`. */
export function* itemsOfFirstFormat(
  source: BoltSource,
): Generator<StateItem, { revision: number; compactRevision: number }, void> {
  const reader = new StateItemReader()
  let ending = { revision: 1, compactRevision: -1 }
  for (let at = magic.length; at + 4 <= source.size;) {
    const size = new ByteReader(source.read(at, 4)).u32()
    if (size === 0) break
    at += 4
    if (size > chunkSizeMax || at + size > source.size) throw unreadable('a part of it is cut short')
    for (const item of reader.write(source.read(at, size))) {
      if (item.kind === 'head') ending = item.head
      else yield item
    }
    at += size
  }
  reader.finish()
  return ending
}
