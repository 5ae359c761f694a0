import { assert, ByteReader, type LeaseId } from '../../base/util/index.ts'

/** The replicated part of a lease. The keys attached to it are in the store. */
export interface LeaseRecord {
  readonly id: LeaseId
  readonly ttlSeconds: number
  /** Seconds left at the last checkpoint. 0 when there was none since the grant or the last renewal. */
  readonly remainingSeconds: number
  /** Wall-clock time at which the lease ends, under any leader. A renewal removes the deadline. */
  readonly deadlineMs?: number
}

/**
 * The leases that exist, equal on all replicas. Only commands from the log change the table, and it knows no clock. The
 * leader alone decides when a lease has expired (lease-deadlines.ts).
 */
export class LeaseTable {
  readonly #leases = new Map<LeaseId, LeaseRecord>()

  get size(): number {
    return this.#leases.size
  }

  get(id: LeaseId): LeaseRecord | undefined {
    return this.#leases.get(id)
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id)
  }

  /** Returns the leases in the order in which they were added. */
  values(): IterableIterator<LeaseRecord> {
    return this.#leases.values()
  }

  add(lease: LeaseRecord): void {
    assert(!this.#leases.has(lease.id), 'a lease is granted once')
    this.#leases.set(lease.id, lease)
  }

  replace(lease: LeaseRecord): void {
    assert(this.#leases.has(lease.id), 'a changed lease exists')
    this.#leases.set(lease.id, lease)
  }

  remove(id: LeaseId): void {
    const existed = this.#leases.delete(id)
    assert(existed, 'a removed lease existed')
  }

  clear(): void {
    this.#leases.clear()
  }
}

// ---- rows -------------------------------------------------------------------------------------------------

/**
 * Rows of the table `leases`. The keys attached to a lease are in the store and not in memory, so a million of them
 * take no heap.
 *   1 | u64 id -> the lease
 *   2 | u64 id | row key -> the attached client key
 */
export const leaseRowsPrefix = 1
const attachmentRowsPrefix = 2
const idSize = 8
export const leaseRowKeySize: number = 1 + idSize

function leaseTableKey(prefix: number, id: LeaseId, rowKey: Uint8Array | undefined): Uint8Array {
  const key = new Uint8Array(1 + idSize + (rowKey?.length ?? 0))
  key[0] = prefix
  new DataView(key.buffer).setBigUint64(1, id)
  if (rowKey !== undefined) key.set(rowKey, 1 + idSize)
  return key
}

export function leaseKey(id: LeaseId): Uint8Array {
  return leaseTableKey(leaseRowsPrefix, id, undefined)
}

export function attachmentPrefix(id: LeaseId): Uint8Array {
  return leaseTableKey(attachmentRowsPrefix, id, undefined)
}

export function attachmentKey(id: LeaseId, rowKey: Uint8Array): Uint8Array {
  return leaseTableKey(attachmentRowsPrefix, id, rowKey)
}

/** u53 granted seconds | u53 seconds left at the last checkpoint (0: none) | [u53 deadline], little-endian. */
export function encodeLease(lease: LeaseRecord): Uint8Array {
  const bytes = new Uint8Array(lease.deadlineMs === undefined ? 16 : 24)
  const data = new DataView(bytes.buffer)
  data.setBigUint64(0, BigInt(lease.ttlSeconds), true)
  data.setBigUint64(8, BigInt(lease.remainingSeconds), true)
  if (lease.deadlineMs !== undefined) data.setBigUint64(16, BigInt(lease.deadlineMs), true)
  return bytes
}

export function decodeLease(key: Uint8Array, value: Uint8Array): LeaseRecord {
  const id = new DataView(key.buffer, key.byteOffset, key.byteLength).getBigUint64(1)
  const reader = new ByteReader(value)
  const lease = { id, ttlSeconds: reader.u53(), remainingSeconds: reader.u53() }
  const deadline = reader.remaining > 0 && { deadlineMs: reader.u53() }
  reader.finish('a lease row')
  return { ...lease, ...deadline }
}
