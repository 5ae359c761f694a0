import { ByteReader, crc32c, emptyBytes } from '../../base/util/index.ts'
import { MessageReader } from '../codec/index.ts'

/**
 * One file of etcd's write-ahead log:
 *   file   = (u64 size of record and padding, little-endian | record | padding)* | zeros
 *   size   = u1 has padding | 4 bits | u3 bytes of padding | u56 bytes of record
 *   record = Record { type=1, crc=2, data=3 }
 * The checksum covers the data of all records since the last one of type `checksum`, which has the value to begin with.
 * Source: server/storage/wal of etcd 3.6; raftpb.Entry; etcdserverpb.InternalRaftRequest.
 */
const recordType = { entry: 2, checksum: 4 } as const
const normalEntry = 0

/** The fields of InternalRaftRequest that change keys, leases, users or roles. */
const changingFields = new Set([
  4, 5, 6, 8, 9, 1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204,
])
/** Only requests in the format of etcd before 3.5 have this tag. They concern only members. */
const oldMethodTag = 0x12

/**
 * Returns how many changes etcd's log has after the entry `appliedIndex`. `files` are in log order. A record that cannot be read
 * counts as one change, and ends its file.
 */
export function changesAfter(files: Iterable<Uint8Array>, appliedIndex: number): number {
  /** Whether each entry after `appliedIndex` is a change. A new leader can replace the last ones. */
  const changes: boolean[] = []
  let damaged = 0
  for (const file of files) {
    try {
      for (const { index, isChange } of entriesOf(file)) {
        if (index <= appliedIndex) continue
        changes.length = Math.min(changes.length, index - appliedIndex - 1)
        changes.push(isChange)
      }
    } catch {
      damaged++
    }
  }
  return changes.filter(Boolean).length + damaged
}

function* entriesOf(file: Uint8Array): Generator<{ index: number; isChange: boolean }, void, void> {
  let checksum = 0
  for (let at = 0; at + 8 <= file.length;) {
    const head = new ByteReader(file, at).u64()
    if (head === 0n) return
    const start = at + 8
    const end = start + Number(head & 0xff_ffff_ffff_ffffn)
    const { type, expected, data } = readRecord(file.subarray(start, Math.min(end, file.length)))
    checksum = type === recordType.checksum ? expected : crc32c(data, checksum)
    if (checksum !== expected) throw new Error('a record does not match its checksum')
    if (type === recordType.entry) yield readEntry(data)
    at = end + Number((head >> 56n) & 7n)
  }
}

function readRecord(bytes: Uint8Array): { type: number; expected: number; data: Uint8Array } {
  const reader = new MessageReader(bytes)
  let [type, expected] = [0, 0]
  let data = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag === 0x8) type = reader.count()
    else if (tag === 0x10) expected = reader.u32()
    else if (tag === 0x1a) data = reader.byteString()
    else reader.skip(tag, [1, 2, 3])
  }
  return { type, expected, data }
}

/** Entry { type=1, term=2, index=3, data=4 } */
function readEntry(bytes: Uint8Array): { index: number; isChange: boolean } {
  const reader = new MessageReader(bytes)
  let [type, index]: [number, number] = [normalEntry, 0]
  let data = emptyBytes
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag === 0x8) type = reader.count()
    else if (tag === 0x18) index = reader.count()
    else if (tag === 0x22) data = reader.byteString()
    else reader.skip(tag, [1, 3, 4])
  }
  return { index, isChange: type === normalEntry && isChangeRequest(data) }
}

function isChangeRequest(bytes: Uint8Array): boolean {
  const reader = new MessageReader(bytes)
  let isChange = false
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag === oldMethodTag) return false
    isChange ||= changingFields.has(tag >>> 3)
    reader.skip(tag, [])
  }
  return isChange
}
