import type { Cluster } from '../../cluster/nodes/index.ts'

type Holdings = Pick<Cluster, 'replicas' | 'placements'>

/**
 * Whether this node has partitions. A main process that has left the Kafka port to a role process is a broker only until they
 * have moved there: it may be their only replica.
 */
export function holdsPartitions({ replicas }: Holdings): boolean {
  return [...replicas.named].some(({ kind, named }) => kind.role === 'kafka' && replicas.holds(named.number))
}

/** Calls `listener` once, when the last partition has moved away. Returns a function that ends the wait. */
export function afterLastPartition(holdings: Holdings, listener: () => void): () => void {
  const stop = holdings.placements.onChange(() => {
    if (holdsPartitions(holdings)) return
    stop()
    listener()
  })
  return stop
}
