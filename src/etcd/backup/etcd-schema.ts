import { emptyBytes, type LeaseId, QuorateError } from '../../base/util/index.ts'
import { MessageReader, MessageWriter, readKeyValue, writeKeyValue } from '../codec/index.ts'
import type { StateItem } from '../mvcc/index.ts'

/** A change of a key, and a lease, as the state machine has them. */
export type Change = Extract<StateItem, { kind: 'change' }>
export type Lease = Extract<StateItem, { kind: 'lease' }>['lease']

const messages = new MessageWriter()

/** All buckets of etcd 3.6. Older versions have some of them. */
export const bucketNames = {
  alarm: 'alarm',
  auth: 'auth',
  roles: 'authRoles',
  users: 'authUsers',
  cluster: 'cluster',
  keys: 'key',
  leases: 'lease',
  members: 'members',
  removedMembers: 'members_removed',
  meta: 'meta',
  /** These two buckets are Quorate's own. etcd leaves them unchanged. */
  quorate: 'quorate',
  jobs: 'quorateJobs',
} as const

/** The keys in `meta`. */
export const metaNames = {
  configuration: 'confState',
  appliedIndex: 'consistent_index',
  finishedCompaction: 'finishedCompactRev',
  compaction: 'scheduledCompactRev',
  version: 'storageVersion',
  appliedTerm: 'term',
} as const

// ---- key: revision -> change ------------------------------------------------------------------------------

/**
 * The key of a change and the value of a compaction: u64 revision | "_" | u64 sub-revision | "t" after a tombstone. The numbers
 * are big-endian.
 */
const revisionSize = 17
const underscore = 0x5f
const tombstoneMark = 0x74

export function encodeRevision(revision: number, sub: number, isTombstone = false): Uint8Array {
  const bytes = new Uint8Array(isTombstone ? revisionSize + 1 : revisionSize)
  const view = new DataView(bytes.buffer)
  setU64(view, 0, revision)
  bytes[8] = underscore
  setU64(view, 9, sub)
  if (isTombstone) bytes[revisionSize] = tombstoneMark
  return bytes
}

export function decodeRevision(bytes: Uint8Array): { revision: number; sub: number; isTombstone: boolean } {
  const isTombstone = bytes.length === revisionSize + 1 && bytes[revisionSize] === tombstoneMark
  if ((bytes.length !== revisionSize && !isTombstone) || bytes[8] !== underscore) {
    throw unreadable('a revision has another form')
  }
  const [revision, sub] = [numberAt(bytes, 0), numberAt(bytes, 9)]
  if (sub > 0xffff_ffff) throw unreadable(`revision ${revision} has the sub-revision ${sub}`)
  return { revision, sub, isTombstone }
}

/** mvccpb.KeyValue. A tombstone has only its key. */
export function encodeChange({ revision, record }: Change): Uint8Array {
  const { key, value, createRevision, version, lease, isPut } = record
  messages.begin()
  writeKeyValue(messages, { key, value, createRevision, version, lease, modRevision: isPut ? revision : 0 })
  return messages.finish()
}

/** Returns undefined for a put without a key. etcd writes one to skip revisions. */
export function decodeChange(key: Uint8Array, value: Uint8Array): Change | undefined {
  const { revision, sub, isTombstone } = decodeRevision(key)
  const change = readKeyValue(new MessageReader(value))
  if (change.key.length === 0 && !isTombstone) return undefined
  const { createRevision, version, lease } = change
  if (!isTombstone && (version < 1 || createRevision < 1 || createRevision > revision)) {
    throw unreadable(
      `the change at revision ${revision} has version ${version} since revision ${createRevision}`,
    )
  }
  const record = isTombstone
    ? { isPut: false, key: change.key, value: emptyBytes, createRevision: 0, version: 0, lease: 0n }
    : {
        isPut: true,
        key: change.key,
        value: change.value,
        createRevision,
        version,
        lease: BigInt.asUintN(64, lease),
      }
  return { kind: 'change', revision, sub, record }
}

// ---- lease: id -> lease -----------------------------------------------------------------------------------

/** leasepb.Lease { id=1, ttl=2, remainingTtl=3 }, both in seconds. Quorate adds deadlineMs=15, which etcd ignores. */
export function encodeLeaseMessage({ id, ttlSeconds, remainingSeconds, deadlineMs = 0 }: Lease): Uint8Array {
  messages.begin()
  messages.count(0x78, deadlineMs)
  messages.count(0x18, remainingSeconds)
  messages.count(0x10, ttlSeconds)
  messages.id(0x8, id)
  return messages.finish()
}

export function decodeLeaseMessage(bytes: Uint8Array): Lease {
  const reader = new MessageReader(bytes)
  let id = 0n
  let ttlSeconds = 0
  let remainingSeconds = 0
  let deadlineMs = 0
  while (reader.position < reader.end) {
    const tag = reader.tag()
    if (tag === 0x8) id = reader.uid()
    else if (tag === 0x10) ttlSeconds = reader.count()
    else if (tag === 0x18) remainingSeconds = reader.count()
    else if (tag === 0x78) deadlineMs = reader.count()
    else reader.skip(tag, [1, 2, 3])
  }
  if (id === 0n || ttlSeconds < 0 || remainingSeconds < 0) throw unreadable(`lease ${id} has invalid fields`)
  return { id, ttlSeconds, remainingSeconds, ...(deadlineMs > 0 && { deadlineMs }) }
}

// ---- numbers ----------------------------------------------------------------------------------------------

/** Big-endian, as in all keys of etcd. */
export function encodeNumber(value: number): Uint8Array {
  const bytes = new Uint8Array(8)
  setU64(new DataView(bytes.buffer), 0, value)
  return bytes
}

export function encodeId(id: LeaseId): Uint8Array {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setBigUint64(0, id)
  return bytes
}

export function decodeNumber(bytes: Uint8Array): number {
  if (bytes.length !== 8) throw unreadable(`a number has ${bytes.length} bytes`)
  return numberAt(bytes, 0)
}

export function unreadable(cause: string): QuorateError {
  return new QuorateError('data-damaged', `this database is not readable: ${cause}`)
}

function setU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000))
  view.setUint32(at + 4, value >>> 0)
}

function numberAt(bytes: Uint8Array, at: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, 8)
  const high = view.getUint32(0)
  if (high >= 0x20_0000) throw unreadable('a number is larger than 2^53')
  return high * 0x1_0000_0000 + view.getUint32(4)
}
