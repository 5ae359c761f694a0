// The servers that several rows need.
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  eventually,
  nodeOfCommand,
  ProcessCluster,
  type ProcessNode,
  planServers,
} from '../../test/processes/harness.ts'
import { freePorts, freeStep } from '../../test/support/ports.ts'
import { parentOf, processorMs, processTree } from '../../test/support/processes.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import { syncAlways, untilPong } from '../redis-parts.ts'
import { untilIdle } from '../rounds.ts'
import type { Servers } from './suite.ts'

const host = '127.0.0.1'
const settleStepMs = 100
/** `auto` gives at most four Kafka processes. */
const processNumberMax = 7

export interface MeasuredServers extends Servers {
  /** The CPU time of all their processes so far. */
  processorMs(): number
}

export function serversOf(
  nodes: readonly ProcessNode[],
  stop: () => Promise<void>,
  pids: readonly number[] = nodes.map((node) => node.servingPid()),
): MeasuredServers {
  const usedMs = (): number => pids.reduce((sum, pid) => sum + processorMs(pid), 0)
  return { processorMs: usedMs, settle: () => untilIdle(usedMs, pids.length, settleStepMs), stop }
}

export interface WholeNode {
  readonly cluster: ProcessCluster
  /** host:port for Kafka clients. */
  readonly bootstrap: string
  readonly redis: RedisPlace
}

/** One node of Quorate with all three protocols, and Redis in the consistent mode. */
export async function startWholeNode(
  command: string,
  hasProcesses = false,
  flags: readonly string[] = [],
): Promise<WholeNode> {
  const [kafkaPort = 0, redisPort = 0] = await freePorts(2)
  const bootstrap = `${host}:${kafkaPort}`
  const extraFlags = [
    `--listen-kafka-urls=kafka://${bootstrap}`,
    `--listen-redis-urls=redis://${host}:${redisPort}`,
    ...flags,
  ]
  const cluster = await planServers(command, { label: 'bench-whole', size: 1, extraFlags })
  const node = cluster.node(0)
  if (hasProcesses) {
    const step = await freeStep([node.peerPort, kafkaPort], processNumberMax)
    node.flags = [...node.flags, '--processes=auto', `--process-port-step=${step}`]
  }
  const redis = { host, redisPort }
  await orStop(cluster, async () => {
    await cluster.start()
    await eventually('write to Redis', () => withRedis(redis, (client) => client.must('DEL none')))
    if (hasProcesses) await eventually('Redis data in its process', () => hasRedisMoved(node))
  })
  return { cluster, bootstrap, redis }
}

/** Three nodes of Quorate with keys and topics. */
export async function startJobNodes(command: string): Promise<ProcessCluster> {
  const cluster = await planServers(command, {
    label: 'bench-jobs',
    size: 3,
    extraFlags: ['--listen-redis-urls='],
  })
  const ports = await freePorts(cluster.nodes.length)
  for (const [i, node] of cluster.nodes.entries())
    node.flags = [...node.flags, `--listen-kafka-urls=kafka://${host}:${ports[i]}`]
  await orStop(cluster, () => cluster.start())
  return cluster
}

/** All processes of a node with `--processes`: the supervisor and its children. */
export function supervisedPids(node: ProcessNode): number[] {
  return processTree(parentOf(node.servingPid()) ?? node.pid)
}

async function hasRedisMoved(node: ProcessNode): Promise<true | undefined> {
  const { text } = await node.http('/metrics', node.clientPort)
  return (
    (/^quorate_node_replicas 0$/m.test(text) && /^quorate_redis_is_leader\{.*\} 1$/m.test(text)) || undefined
  )
}

/** The first node is the primary. All sync each write, but the primary does not wait for its replicas. */
export async function startRedis(size: number, extraFlags: readonly string[] = []): Promise<ProcessCluster> {
  const ports = await freePorts(size)
  const root = mkdtempSync(join(tmpdir(), 'bench-redis-'))
  const nodes = ports.map((port, i) => {
    const directory = mkdtempSync(join(root, 'node-'))
    const flags = ['--bind', host, '--port', `${port}`, '--dir', directory, '--save', '', ...syncAlways]
    const role = i === 0 ? ['--repl-diskless-sync-delay', '0'] : ['--replicaof', host, `${ports[0]}`]
    return nodeOfCommand(`redis ${i + 1}`, `${host}:${port}`, directory, [
      'redis-server',
      ...flags,
      ...role,
      ...extraFlags,
    ])
  })
  const cluster = new ProcessCluster(nodes, root)
  await orStop(cluster, async () => {
    for (const node of nodes) {
      node.start()
      await untilPong(node)
    }
    const primary = redisPlaceOf(cluster)
    const replicaCount = async (): Promise<number> =>
      (await infoAt(primary, 'replication')).split('state=online').length - 1
    await eventually('replicas', async () => (await replicaCount()) === size - 1 || undefined)
  })
  return cluster
}

export function redisPlaceOf(cluster: ProcessCluster): RedisPlace {
  return { host, redisPort: cluster.node(0).clientPort }
}

export async function infoAt(place: RedisPlace, section: string): Promise<string> {
  return String(await withRedis(place, (redis) => redis.must(['INFO', section])))
}

/** Stops the servers if the rest of their start fails. */
export async function orStop<Result>(
  servers: Pick<Servers, 'stop'>,
  rest: () => Promise<Result>,
): Promise<Result> {
  try {
    return await rest()
  } catch (error) {
    await servers.stop()
    throw error
  }
}
