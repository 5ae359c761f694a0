import type { NodeId } from '../../base/util/index.ts'
import type { SlotRange } from './slot-table.ts'

/** A node that serves the sharded database, with its advertised address. */
export interface Endpoint {
  readonly id: NodeId
  readonly host: string
  readonly port: number
  readonly isSecure: boolean
  readonly isUp: boolean
}

export interface ShardState extends SlotRange {
  /** The shard's leader. Undefined if none is known, or if it is down. */
  readonly leader: NodeId | undefined
  readonly term: number
  /** The voters that keep up with the leader. */
  readonly replicas: readonly NodeId[]
}

/** A node that clients see as a primary, with its slots and replicas: what Redis calls a shard. */
export interface Primary {
  readonly node: Endpoint
  /** The node's slots, ascending and with adjacent ranges joined. Empty if the node leads nothing and is no replica either. */
  readonly ranges: readonly SlotRange[]
  readonly replicas: readonly Endpoint[]
}

export interface Topology {
  readonly self: NodeId
  readonly primaries: readonly Primary[]
  /** The number of slots whose shards have no leader. */
  readonly failedSlotCount: number
  /** The sum of the shards' terms, so it rises with each election and split. */
  readonly epoch: number
}

/**
 * Returns the topology that clients are shown. The primary of a shard is its leader. If the leader has no address or is down,
 * another node is shown in its place and forwards the commands, because clients fail on a slot without a primary. `shards` must
 * be ascending, and `nodes` must include this node, as up.
 */
export function topologyOf(
  self: NodeId,
  nodes: readonly Endpoint[],
  shards: readonly ShardState[],
): Topology {
  const sorted = nodes.toSorted((one, other) => Number(one.id - other.id))
  const up = new Map(sorted.filter(({ isUp }) => isUp).map((node) => [node.id, node]))
  const led = Map.groupBy(shards, ({ leader, replicas }) =>
    [leader, ...replicas, ...up.keys()].find((id) => id !== undefined && up.has(id)),
  )
  const primaries = sorted.flatMap((node) => {
    const own = led.get(node.id)
    return own === undefined ? [] : { node, own, ranges: joined(own), replicas: [] as Endpoint[] }
  })
  const idle: Primary[] = []
  for (const node of sorted.filter(({ id }) => !led.has(id))) {
    const [primary] = primaries
      .filter(({ own }) => node.isUp && own.every(({ replicas }) => replicas.includes(node.id)))
      .sort((one, other) => one.replicas.length - other.replicas.length)
    if (primary === undefined) idle.push({ node, ranges: [], replicas: [] })
    else primary.replicas.push(node)
  }
  const failed = shards.filter(({ leader }) => leader === undefined)
  return {
    self,
    primaries: [...primaries.map(({ own: _, ...primary }) => primary), ...idle],
    failedSlotCount: failed.reduce((sum, { first, end }) => sum + end - first, 0),
    epoch: shards.reduce((sum, { term }) => sum + term, 0),
  }
}

function joined(ranges: readonly SlotRange[]): SlotRange[] {
  const all: SlotRange[] = []
  for (const { first, end } of ranges) {
    const last = all.at(-1)?.end === first ? all.pop() : undefined
    all.push({ first: last?.first ?? first, end })
  }
  return all
}
