import type { Writer } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { Shortages } from './budget-rules.ts'

/** A shortage at its level comes and goes with each write. A node that has just handed over must not get its groups back. */
const avoidedMs = 30_000

/** Remembers which nodes have refused writes that another leader could accept. */
export class ShortNodes {
  readonly #seenMs: Readonly<Record<Writer, Map<NodeId, number>>> = { redis: new Map(), kafka: new Map() }

  /** `nodes` has the shortages of this node's own resources, and those that its peers have announced. */
  update(
    nodes: readonly { readonly id: NodeId; readonly shortages: Shortages }[],
    nowMs: number,
  ): Readonly<Record<Writer, ReadonlySet<NodeId>>> {
    const { redis, kafka } = this.#seenMs
    for (const { id, shortages } of nodes) {
      if (shortages.kafka?.isRefused === true) kafka.set(id, nowMs)
      // One node without memory stops Redis writes under every leader.
      if (shortages.redis?.resource === 'disk') redis.set(id, nowMs)
    }
    for (const seen of [redis, kafka])
      for (const [id, ms] of seen) if (nowMs - ms >= avoidedMs) seen.delete(id)
    return { redis: new Set(redis.keys()), kafka: new Set(kafka.keys()) }
  }
}
