/**
 * What the shortages of all nodes mean for the writes at one of them. The others store what it accepts, and it stores what they
 * accept. So a refusal helps only if all make it.
 */
import type { Protocol, Shortage } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import { noShortages, refused, type Shortages } from './budget-rules.ts'

/** For each running node, the shortages of its own resources. */
export type LiveNodes = ReadonlyMap<NodeId, Shortages>

/** The voters of a group that stores the writes of this node. */
export interface Quorum {
  readonly protocol: Protocol
  readonly voters: readonly NodeId[]
}

/**
 * Returns the writes that this node refuses for the sake of others. A node without memory would crash, so one such node is
 * enough. A node with a full disk only falls behind, so it counts only when a majority needs it.
 */
export function clusterShortages(live: LiveNodes, quorums: readonly Quorum[]): Shortages {
  const forDisk = (protocol: Protocol): Shortage | undefined =>
    quorums.some((quorum) => quorum.protocol === protocol && needsShortVoter(live, quorum))
      ? refused('disk')
      : undefined
  const lacksMemory = [...live.values()].some(({ redis }) => isRefusal(redis, 'memory'))
  return {
    redis: lacksMemory ? refused('memory') : forDisk('redis'),
    kafka: forDisk('kafka'),
    etcd: forDisk('etcd'),
  }
}

/**
 * The writes that this node refuses for its own disk, whatever `clusterShortages` says.
 *
 * - Keys: none, because locks and leases must go on.
 * - Producers: all. They follow the leaders of their partitions to other nodes.
 * - Redis clients stay where they are connected. So they are served while most of `redisMembers` have room even for producers.
 *   When all disks fill alike, the others have announced that level long before this node reaches the next one.
 */
export function ownDiskShortages(
  own: Shortages,
  live: LiveNodes,
  redisMembers: readonly NodeId[],
): Shortages {
  const withRoom = redisMembers.filter((id) => live.has(id) && live.get(id)?.kafka?.isRefused !== true)
  const isException = 2 * withRoom.length > redisMembers.length
  return { ...noShortages, kafka: own.kafka, redis: isException ? undefined : own.redis }
}

/** The refusals as the value of a gossip entry, such as `redis:memory,kafka:disk`. */
export function encodeRefusals(shortages: Shortages): string {
  return Object.entries(shortages)
    .flatMap(([protocol, shortage]) => (shortage?.isRefused ? `${protocol}:${shortage.resource}` : []))
    .join()
}

/** Ignores what it does not know, because a later version may announce more. */
export function decodeRefusals(text: string): Shortages {
  const parts = text.split(',')
  const of = (protocol: Protocol): Shortage | undefined => {
    const resource = (['memory', 'disk'] as const).find((name) => parts.includes(`${protocol}:${name}`))
    return resource && refused(resource)
  }
  return { redis: of('redis'), kafka: of('kafka'), etcd: of('etcd') }
}

/** Whether the group has a majority only with a voter whose disk is full. If all live voters have space, there is no shortage. */
function needsShortVoter(live: LiveNodes, { protocol, voters }: Quorum): boolean {
  const running = voters.flatMap((id) => live.get(id) ?? [])
  const withSpace = running.filter((shortages) => !isRefusal(shortages[protocol], 'disk')).length
  return withSpace < running.length && 2 * withSpace <= voters.length
}

function isRefusal(shortage: Shortage | undefined, resource: Shortage['resource']): boolean {
  return shortage?.isRefused === true && shortage.resource === resource
}
