import {
  emptyBytes,
  formatId,
  isQuorateError,
  type NodeId,
  noNode,
  parseShaped,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { membersViewOf } from '../../cluster/nodes/index.ts'
import { requestOf, rpcKinds } from '../../cluster/rpc/index.ts'
import type { Advertised, CheckedNode, Checkup, NodeFacts } from '../checkup/index.ts'
import type { ServerConfig } from '../config/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import type { ServerMonitor } from './monitor.ts'
import { nodeFactsOf } from './node-facts.ts'
import { replicasOf, serveReplicaChecks } from './replica-checks.ts'

/** The response to the RPC, as JSON. Its request is empty. */
interface Response {
  readonly facts: NodeFacts
  /** Gossip has the other addresses. */
  readonly redisCluster?: Advertised
}

type Answer = Pick<CheckedNode, 'facts' | 'clock'> & Pick<Response, 'redisCluster'>

const responseMsMax = 5_000

/** Lets this node tell its facts. The result collects those of all nodes, for `quorate doctor`; concurrent calls share one. */
export function serveCheckups(
  config: ServerConfig,
  wired: WiredNode,
  monitor: ServerMonitor,
): () => Promise<Checkup> {
  wired.cluster.rpc.handle(rpcKinds.checkup, async () => {
    const { host = '', port = 0, isSecure = false } = config.redisCluster?.advertised ?? {}
    const listening = config.redisCluster?.addresses[0]?.port ?? 0
    const redisCluster = { protocol: 'Redis Cluster', host, port: port || listening, isSecure } as const
    const response: Response = {
      facts: await nodeFactsOf(config, wired, monitor.status(), monitor.keyCount()),
      ...(listening > 0 && { redisCluster }),
    }
    return utf8Encode(JSON.stringify(response))
  })
  serveReplicaChecks(wired)
  let running: Promise<Checkup> | undefined
  return () => {
    running ??= collect(wired, monitor).finally(() => {
      running = undefined
    })
    return running
  }
}

async function collect(wired: WiredNode, monitor: ServerMonitor): Promise<Checkup> {
  const { gossip, nodes } = wired.cluster
  const gossiped = new Map(membersViewOf(gossip, nodes).members.map(({ id, entries }) => [id, entries]))
  const checked = nodes
    .all()
    .filter(({ partOf }) => partOf === undefined)
    .map(async ({ id, name, role, host, zone, clientUrls }): Promise<CheckedNode> => {
      const told = (key: string): string => gossiped.get(id)?.find((entry) => entry.name === key)?.value ?? ''
      const [{ redisCluster, ...answer }, replicas] = await Promise.all([
        askMember(wired, id),
        replicasOf(wired, id),
      ])
      const advertised = [
        ...clientUrls.flatMap((url) => advertisedOf('etcd', url)),
        ...advertisedOf('Kafka', told('kafka')),
        ...advertisedOf('Redis', told('redis')),
        ...advertisedOf('Schema registry', told('schemas')),
        ...(redisCluster === undefined ? [] : [redisCluster]),
      ]
      return {
        name: name || formatId(id),
        role,
        host,
        zone: zone || told('zone'),
        version: told('version'),
        advertised,
        replicas,
        ...answer,
      }
    })
  const [all, { isActive, groups }] = await Promise.all([Promise.all(checked), monitor.placement()])
  return {
    hasLeader: wired.node.group.leader !== noNode,
    hasUsers: wired.access.control.isEnabled,
    nodes: all.toSorted((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true })),
    placement: { isActive, groups },
  }
}

/** With the listeners and problems of its role processes. The main process itself reports one that is down. */
async function askMember(wired: WiredNode, id: NodeId): Promise<Answer> {
  const [, ...others] = wired.cluster.nodes.processesOf(id)
  const [main, ...parts] = await Promise.all([ask(wired, id), ...others.map((other) => ask(wired, other))])
  if (typeof main.facts === 'string') return main
  const all = [main, ...parts].flatMap(({ facts }) => (typeof facts === 'string' ? [] : [facts]))
  const redisCluster = [main, ...parts].find((answer) => answer.redisCluster !== undefined)?.redisCluster
  const facts = {
    ...main.facts,
    listeners: all.flatMap(({ listeners }) => listeners),
    problems: [...new Set(all.flatMap(({ problems }) => problems))],
    alarms: [...new Set(all.flatMap(({ alarms }) => alarms))],
  }
  return { ...main, facts, ...(redisCluster && { redisCluster }) }
}

async function ask({ cluster, platform: { time } }: WiredNode, id: NodeId): Promise<Answer> {
  const sentMs = time.wallMs()
  try {
    const bytes = await cluster.rpc.call(id, requestOf(rpcKinds.checkup, emptyBytes), {
      timeoutMs: responseMsMax,
    })
    const response = parseShaped<Response>(utf8Decode(bytes), { facts: { wallMs: 'number' } }, 'checkup')
    const { wallMs } = response.facts
    return { ...response, clock: { aheadMsMin: wallMs - time.wallMs(), aheadMsMax: wallMs - sentMs } }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    const isSilent = isQuorateError(error, 'no-leader', 'timeout', 'overloaded', 'stopped')
    return { facts: isSilent ? 'silent' : 'old' }
  }
}

/** None for a Unix socket, and for a gossip entry without an address. */
function advertisedOf(protocol: Advertised['protocol'], url: string): Advertised[] {
  const [, scheme = '', host, port] = /^(?!unix)([a-z_]+):\/\/\[?(.+?)\]?:(\d+)\/?$/i.exec(url) ?? []
  if (host === undefined) return []
  return [{ protocol, host, port: Number(port), isSecure: /^https$|ssl$|^rediss$/i.test(scheme) }]
}
