import { type Steps, stepsOf } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { listOf, parseIndex } from '../../commands/index.ts'
import {
  describeCluster,
  describeNodes,
  describeShards,
  describeSlots,
  nameOf,
  type Topology,
} from '../../slots/index.ts'
import { slotCount, slotOf } from '../../structures/index.ts'
import type { Client, Engine } from '../clients/index.ts'
import { executeOn, inList, Request, type Sharding, type SlotKeys, type Work } from '../requests/index.ts'
import { runSubcommand, type Subcommands } from './subcommands.ts'

const notInteger: Reply = { error: 'ERR value is not an integer or out of range' }
/** The subcommands by which an operator arranges a Redis Cluster. */
const arranging =
  /^(addslots.*|bumpepoch|delslots.*|failover|flushslots|forget|meet|replicate|reset|saveconfig|set-config-epoch|setslot)$/i

const subcommands: Subcommands = {
  SLOTS: (client) => describe(client, describeSlots),
  SHARDS: (client) => describe(client, describeShards),
  INFO: (client) => describe(client, (topology) => ({ verbatim: describeCluster(topology) })),
  MYID: (client) => describe(client, ({ self }) => nameOf(self)),
  MYSHARDID: (client) => describe(client, shardNameOf),
  NODES: (client) =>
    describe(client, (topology) => ({
      verbatim: `${topology.primaries.flatMap((primary) => describeNodes(topology, primary)).join('\n')}\n`,
    })),
  REPLICAS: (client, [name = '']) => describe(client, (topology) => replicasOf(topology, name)),
  SLAVES: (client, [name = '']) => describe(client, (topology) => replicasOf(topology, name)),
  KEYSLOT: (_, [key = '']) => [slotOf(key)],
  COUNTKEYSINSLOT: (client, args, { slotKeys }) => {
    const slot = parseIndex(args[0] ?? '')
    if (slot === undefined) return [notInteger]
    if (slot < 0 || slot >= slotCount) return [{ error: 'ERR Invalid slot' }]
    const request = new Request(['CLUSTER', 'COUNTKEYSINSLOT', ...args])
    return onSlot(client, { request, slot, slotKeys, needs: ['DBSIZE'], none: 0 }, (keys) =>
      keys.countIn(slot),
    )
  },
  GETKEYSINSLOT: (client, args, { slotKeys }) => {
    const [slot, countMax] = args.map(parseIndex)
    if (slot === undefined || countMax === undefined) return [notInteger]
    if (slot < 0 || slot >= slotCount || countMax < 0)
      return [{ error: 'ERR Invalid slot or number of keys' }]
    const request = new Request(['CLUSTER', 'GETKEYSINSLOT', ...args])
    return onSlot(client, { request, slot, slotKeys, needs: ['KEYS', '*'], none: [] }, function* (keys) {
      return yield* listOf(yield* keys.keysIn(slot, countMax), String)
    })
  },
}

export function clusterCommand(client: Client, request: Request, engine: Engine): Work {
  if (client.sharding === undefined) return [{ error: 'ERR This instance has cluster support disabled' }]
  if (arranging.test(request.args[1] ?? ''))
    return [{ error: 'ERR Quorate places its shards itself. To see where they are, run "quorate members"' }]
  return runSubcommand(subcommands, client, request, engine)
}

async function describe(
  client: Client,
  replyOf: (topology: Topology) => Reply | Promise<Reply>,
): Promise<readonly Reply[]> {
  const topology = await (client.sharding as Sharding).topology()
  return ['error' in topology ? topology : await replyOf(topology)]
}

/**
 * Returns the reply to CLUSTER MYSHARDID. To Redis, a shard is one primary with its replicas, so it is named after the primary.
 */
function shardNameOf({ primaries, self }: Topology): Reply {
  const followed = primaries.find(({ replicas }) => replicas.some(({ id }) => id === self))
  return nameOf(followed?.node.id ?? self)
}

function replicasOf(topology: Topology, name: string): Reply {
  const { primaries } = topology
  const primary = primaries.find(({ node }) => nameOf(node.id) === name)
  if (primary !== undefined) return describeNodes(topology, primary).slice(1)
  return primaries.some(({ replicas }) => replicas.some(({ id }) => nameOf(id) === name))
    ? { error: 'ERR The specified node is not a master' }
    : { error: `ERR Unknown node ${name.slice(0, 128)}` }
}

interface SlotRead {
  readonly request: Request
  readonly slot: number
  /** The keys of the shard. Undefined unless the request runs at the leader of the slot. */
  readonly slotKeys: SlotKeys | undefined
  /** A request that reveals as much as this one. The client needs the permission for it. */
  readonly needs: readonly string[]
  /** The reply of a node that clients do not know as the slot's primary or as its replica, as in Redis. */
  readonly none: Reply
}

/** Sends the request to the leader of the slot, where `answer` computes the reply. */
function onSlot(client: Client, read: SlotRead, answer: (keys: SlotKeys) => Reply | Steps<Reply>): Work {
  const { request, slot, slotKeys, needs, none } = read
  const { consistent } = client.server
  const refusal = client.login.refusalOf(Request.derived(needs))
  if (refusal !== undefined) return [refusal]
  if (slotKeys !== undefined) return inList(stepsOf(answer(slotKeys)))
  return describe(client, async ({ primaries, self }) => {
    const primary = primaries.find(({ ranges }) =>
      ranges.some(({ first, end }) => first <= slot && slot < end),
    )
    if (primary?.node.id !== self && primary?.replicas.some(({ id }) => id === self) !== true) return none
    const [reply = null] =
      consistent === undefined ? [] : await executeOn(consistent.storeFor(client), [request], 'structured')
    return reply
  })
}
