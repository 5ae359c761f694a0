/**
 * Opaque 64-bit ids. The brands keep one kind of id from being passed as another. Counters (index, term, revision) are plain
 * numbers: they stay below 2^53, and arithmetic on bigints allocates.
 */
export type ClusterId = bigint & { readonly brand?: 'ClusterId' }
export type NodeId = bigint & { readonly brand?: 'NodeId' }
export type LeaseId = bigint & { readonly brand?: 'LeaseId' }

/** No node has id 0. It stands for "none": no vote cast, no leader known. */
export const noNode: NodeId = 0n

/** Sixteen hexadecimal digits, as etcd prints ids. */
export function formatId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0')
}

export function compareIds(left: bigint, right: bigint): number {
  return left < right ? -1 : left > right ? 1 : 0
}
