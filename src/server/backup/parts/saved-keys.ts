// The keys of a backup under one prefix. Their names are in memory, and their values are read again when they are written.
import { bytesFromLatin1, type LeaseId, latin1FromBytes } from '../../../base/util/index.ts'
import type { LeaseRecord, StateItem } from '../../../etcd/mvcc/index.ts'
import type { KeyFacts } from '../part-plans/index.ts'
import { isMarkerKey } from './key-progress.ts'

/** Hashes a value. Two values with the same hash are taken for equal. */
export type Digest = (value: Uint8Array) => string

export interface SavedKey extends KeyFacts {
  /** The revision of the key's last change. */
  readonly revision: number
  readonly valueBytes: number
}

export interface SavedKeys {
  /** The keys by their names after the prefix, with a character for each byte, in the order of their last changes. */
  readonly keys: ReadonlyMap<string, SavedKey>
  readonly leases: ReadonlyMap<LeaseId, LeaseRecord>
  /** The first deletion after the last put, if the history has it. */
  readonly deletionRevision: number | undefined
}

/** `items` has the changes in the order of their revisions. The ids of leases are signed, as in the API. */
export function savedKeysIn(items: Iterable<StateItem>, prefix: string, digest: Digest): SavedKeys {
  const keys = new Map<string, SavedKey>()
  const leases = new Map<LeaseId, LeaseRecord>()
  let deletionRevision: number | undefined
  for (const item of items) {
    if (item.kind === 'lease') leases.set(BigInt.asIntN(64, item.lease.id), item.lease)
    const name = nameUnder(prefix, item)
    if (item.kind !== 'change' || name === undefined) continue
    const { revision, record } = item
    if (record.isPut) {
      const lease = BigInt.asIntN(64, record.lease)
      keys.delete(name)
      keys.set(name, { revision, lease, digest: digest(record.value), valueBytes: record.value.length })
      deletionRevision = undefined
    } else if (keys.delete(name)) deletionRevision ??= revision
  }
  return { keys, leases, deletionRevision }
}

/** Returns a hash of the keys in their order. A later backup gives the same hash if nothing under the prefix has changed. */
export function sourceOf({ keys }: SavedKeys, digest: Digest): string {
  let source = ''
  for (const [name, key] of keys)
    source = digest(bytesFromLatin1(`${source} ${key.digest} ${key.lease} ${name}`))
  return source
}

/** The name of the changed key after the prefix. Undefined for all other items, and for the marker of a restore. */
export function nameUnder(prefix: string, item: StateItem): string | undefined {
  const name = item.kind === 'change' ? latin1FromBytes(item.record.key) : undefined
  return name?.startsWith(prefix) && !isMarkerKey(name) ? name.slice(prefix.length) : undefined
}
