/**
 * The RPC with which a voter gets the facts of one process. It asks through other nodes if it gets no response itself, so a
 * closed port or a cut in one direction is not taken for a node that is down.
 */

import { formatId, isQuorateError, type NodeId } from '../../base/util/index.ts'
import { callNode, jsonCodec, type Method, rpcKinds, serve, textCodec } from '../../cluster/rpc/index.ts'
import type { Advertised, CheckedNode, NodeFacts } from '../checkup/index.ts'
import type { ServerConfig } from '../config/index.ts'
import type { AdvertisedPort } from '../redis/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import { shownName, unreachedMsMin } from './health-metrics.ts'
import type { ServerMonitor } from './monitor.ts'
import { nodeFactsOf } from './node-facts.ts'

/** Gossip has one address of a member for etcd, Kafka and Redis. These are the others that clients can be sent to. */
interface Addresses {
  readonly broker?: Advertised | undefined
  readonly redisCluster?: Advertised | undefined
  readonly sentinel?: Advertised | undefined
}

interface Response extends Addresses {
  /** Whose facts these are. A node that does not know the wanted one tells its own. */
  readonly id?: string
  readonly facts: NodeFacts
}

export interface ProcessCheck extends Pick<CheckedNode, 'facts' | 'clock'>, Addresses {
  readonly isRelayed?: boolean
}

/** The request is empty, or the id of another process to ask, as 16 hex digits. */
const readFacts: Method<'node', string, Response> = {
  kind: rpcKinds.checkup,
  target: 'node',
  idempotency: 'safe',
  request: textCodec,
  response: jsonCodec('checkup', { facts: { wallMs: 'number' } }),
}

const responseMsMax = 5_000
const relayMsMax = 1_000

export function serveProcessChecks(config: ServerConfig, wired: WiredNode, monitor: ServerMonitor): void {
  const { rpc, nodes } = wired.cluster
  serve(rpc, readFacts, async (wanted) => {
    const other = nodes.all().find(({ id }) => formatId(id) === wanted)
    if (other !== undefined) return await callNode(rpc, other.id, readFacts, '', responseMsMax)
    const facts = await nodeFactsOf(config, wired, monitor)
    const unreached = wired.node.peers.unreached(unreachedMsMin).flatMap(({ id, urls, cause }) => {
      const peer = nodes.get(id)
      return peer === undefined ? [] : [{ name: shownName(peer), urls, cause }]
    })
    const id = formatId(wired.node.group.nodeId)
    return { id, facts: { ...facts, unreached }, ...addressesOf(config, wired) }
  })
}

export async function checkProcess(wired: WiredNode, id: NodeId): Promise<ProcessCheck> {
  const direct = await ask(wired, id, id)
  if (direct.facts !== 'silent') return direct
  const { nodes } = wired.cluster
  const relays = nodes
    .all()
    .filter((node) => node.role === 'voter' || node.id === nodes.memberOf(id))
    .filter((node) => node.id !== id && node.id !== wired.node.group.nodeId)
  const relayed = await Promise.all(relays.map((relay) => ask(wired, id, relay.id)))
  return relayed.find(({ facts }) => typeof facts !== 'string') ?? direct
}

async function ask(
  { cluster, platform: { time } }: WiredNode,
  id: NodeId,
  via: NodeId,
): Promise<ProcessCheck> {
  const isDirect = via === id
  const wanted = isDirect ? '' : formatId(id)
  const timeoutMs = responseMsMax + (isDirect ? 0 : relayMsMax)
  const sentMs = time.wallMs()
  try {
    const { id: from, ...response } = await callNode(cluster.rpc, via, readFacts, wanted, timeoutMs)
    if (!isDirect && from !== formatId(id)) return { facts: 'silent' }
    const { wallMs } = response.facts
    return {
      ...response,
      isRelayed: !isDirect,
      clock: { aheadMsMin: wallMs - time.wallMs(), aheadMsMax: wallMs - sentMs },
    }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    const isSilent = isQuorateError(error, 'no-leader', 'timeout', 'overloaded', 'stopped')
    return { facts: isSilent ? 'silent' : 'old' }
  }
}

function addressesOf(config: ServerConfig, { broker, served }: WiredNode): Addresses {
  const process = config.supervised?.name
  const of = (protocol: Advertised['protocol'], wanted: AdvertisedPort | undefined, listening = 0) => {
    if (wanted === undefined || listening === 0) return undefined
    const { host, port, isSecure = false } = wanted.advertised
    return { protocol, host, port: port || listening, isSecure, process }
  }
  // Without a listener, an embedded node registers an address that only its own program uses.
  const isBroker = config.isKafkaTemporary === true || (served?.kafka.addresses.length ?? 0) > 0
  const registered = isBroker ? broker.address : undefined
  const isSecure = config.kafkaAddresses.some((address) => address.isSecure)
  return {
    broker: registered && {
      protocol: 'Kafka',
      host: registered.host,
      port: registered.port,
      isSecure,
      process,
    },
    redisCluster: of('Redis Cluster', config.redisCluster, config.redisCluster?.addresses[0]?.port),
    sentinel: of('Redis Sentinel', config.redisSentinel?.port, served?.redis.sentinelAddresses[0]?.port),
  }
}
