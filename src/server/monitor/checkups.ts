import { noNode, present } from '../../base/util/index.ts'
import { type ClusterNode, membersViewOf } from '../../cluster/nodes/index.ts'
import {
  type Advertised,
  type CheckedNode,
  type Checkup,
  factsOfProcesses,
  type NodeFacts,
} from '../checkup/index.ts'
import type { ServerConfig } from '../config/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import { shownName } from './health-metrics.ts'
import type { ServerMonitor } from './monitor.ts'
import { checkProcess, type ProcessCheck, serveProcessChecks } from './process-checks.ts'
import { replicasOf, serveReplicaChecks } from './replica-checks.ts'

/** Serves this node's facts, and returns a function that collects those of all nodes. Concurrent calls share one checkup. */
export function serveCheckups(
  config: ServerConfig,
  wired: WiredNode,
  monitor: ServerMonitor,
): () => Promise<Checkup> {
  serveProcessChecks(config, wired, monitor)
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
  const all = nodes.all()
  const members = all.filter(({ partOf }) => partOf === undefined)
  const [checks, replicas, { isActive, groups }] = await Promise.all([
    Promise.all(all.map(async (node) => ({ ...(await checkProcess(wired, node.id)), node }))),
    Promise.all(members.map(({ id }) => replicasOf(wired, id))),
    monitor.placement(),
  ])
  const running = new Set(checks.flatMap(({ node, facts }) => (facts === 'silent' ? [] : [shownName(node)])))
  const gossiped = new Map(membersViewOf(gossip, nodes).members.map(({ id, entries }) => [id, entries]))
  const checked = members.map((member, at): CheckedNode => {
    const main = present(
      checks.find(({ node }) => node === member),
      'each node was asked',
    )
    const parts = checks.filter(({ node }) => node.partOf === member.id)
    const told = (key: string): string =>
      gossiped.get(member.id)?.find(({ name }) => name === key)?.value ?? ''
    return {
      ...describe(member, told, [main, ...parts]),
      facts: typeof main.facts === 'string' ? main.facts : factsOf(main.facts, parts, running),
      ...(main.clock && { clock: main.clock }),
      // Replicas that this voter cannot ask do not count for a majority.
      replicas: replicas[at] ?? (main.isRelayed ? [] : undefined),
    }
  })
  return {
    hasLeader: wired.node.group.leader !== noNode,
    hasUsers: wired.access.control.isEnabled,
    nodes: checked.toSorted((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true })),
    placement: { isActive, groups },
  }
}

/** `told` returns the value of one of the node's gossip entries. */
function describe(
  { id, name, role, host, zone, peerUrls, clientUrls }: ClusterNode,
  told: (key: string) => string,
  processes: readonly ProcessCheck[],
): Omit<CheckedNode, 'facts'> {
  const advertised = [
    ...clientUrls.flatMap((url) => advertisedOf('etcd', url)),
    ...advertisedOf('Kafka', told('kafka')),
    ...advertisedOf('Redis', told('redis')),
    ...advertisedOf('Schema registry', told('schemas')),
    ...processes.flatMap(({ broker, redisCluster }) => [broker ?? [], redisCluster ?? []].flat()),
  ]
  return {
    name: shownName({ id, name }),
    role,
    host,
    zone: zone || told('zone'),
    version: told('version'),
    commit: told('commit') || undefined,
    peerUrls,
    advertised: [
      ...new Map(advertised.map((one) => [`${one.protocol} ${one.host} ${one.port}`, one])).values(),
    ],
    sentinel: processes.find(({ sentinel }) => sentinel !== undefined)?.sentinel,
  }
}

/** Merges the facts of a node's processes. Unreached peers that are down are left out, because other findings report them. */
function factsOf(main: NodeFacts, parts: readonly ProcessCheck[], running: ReadonlySet<string>): NodeFacts {
  const { unreached = [], ...facts } = factsOfProcesses(
    main,
    parts.flatMap((part) => (typeof part.facts === 'string' ? [] : [part.facts])),
  )
  return { ...facts, unreached: unreached.filter(({ name }) => running.has(name)) }
}

/** Parses an advertised URL. The result is empty for a Unix socket, and for a gossip entry without an address. */
function advertisedOf(protocol: Advertised['protocol'], url: string): Advertised[] {
  const [, scheme = '', host, port] = /^(?!unix)([a-z_]+):\/\/\[?(.+?)\]?:(\d+)\/?$/i.exec(url) ?? []
  if (host === undefined) return []
  return [{ protocol, host, port: Number(port), isSecure: /^https$|ssl$|^rediss$/i.test(scheme) }]
}
