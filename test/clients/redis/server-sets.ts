// Servers for Redis clients on three hosts: Quorate, Redis with Sentinel, and Redis Cluster.
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually, nodeOfCommand, type ProcessNode, planServers } from '../../processes/harness.ts'
import type { Laboratory } from '../../support/laboratory.ts'
import { freePorts } from '../../support/ports.ts'
import { command } from '../../support/program.ts'

export const systems = ['quorate', 'quorate-sentinel', 'sentinel', 'cluster'] as const
export type System = (typeof systems)[number]

export interface ServerSet {
  /** The processes of each host. */
  readonly hosts: readonly (readonly ProcessNode[])[]
  /** Where a client begins on each host. With Sentinel, these are the sentinels. */
  readonly urls: readonly string[]
  /** The host that executes the writes of this key, once all hosts are in order again. */
  leaderOf(key: string): Promise<number>
  stop(): Promise<void>
}

const hostNumbers = [0, 1, 2]
const settledMsMax = 60_000
/** As long as Quorate's election timeout. */
const failureMs = 1_000
/** The most that the settings of Redis do for its writes: each is synced, and a primary that hears no replica refuses them. */
const careful = ['appendonly yes', 'appendfsync always', 'min-replicas-to-write 1', 'min-replicas-max-lag 1']

/** Only Quorate can do without a laboratory, on ports of 127.0.0.1. */
export async function startServerSet(
  system: System,
  laboratory?: Laboratory,
  program: string = command,
): Promise<ServerSet> {
  if (isQuorate(system)) return await startQuorate(system, laboratory, program)
  if (laboratory === undefined) throw new Error(`${system} needs a laboratory`)
  return await (system === 'sentinel' ? startSentinel(laboratory) : startRedisCluster(laboratory))
}

export function isQuorate(system: System): boolean {
  return system.startsWith('quorate')
}

async function startQuorate(
  system: System,
  laboratory: Laboratory | undefined,
  program: string,
): Promise<ServerSet> {
  const cluster = await planServers(program, {
    label: 'redis-clients',
    size: hostNumbers.length,
    extraFlags: ['--redis-mode=consistent', '--listen-kafka-urls='],
    ...(laboratory && { places: laboratory.places }),
  })
  const ports = await freePorts(3 * hostNumbers.length)
  const urls = cluster.nodes.map((node, i) => `redis://${node.host}:${ports[3 * i]}`)
  const monitors = cluster.nodes.map((node, i) => `http://${node.host}:${ports[3 * i + 1]}`)
  const sentinels = cluster.nodes.map((node, i) => `redis://${node.host}:${ports[3 * i + 2]}`)
  const hasSentinel = system === 'quorate-sentinel'
  for (const [i, node] of cluster.nodes.entries())
    node.flags = [
      ...node.flags,
      `--listen-redis-urls=${urls[i]}`,
      `--listen-metrics-urls=${monitors[i]}`,
      ...(hasSentinel
        ? [`--listen-redis-sentinel-urls=${sentinels[i]}`, '--redis-sentinel-name=primary']
        : []),
    ]
  await cluster.start().catch(async (error) => {
    await cluster.stop()
    throw error
  })
  const findLeader = async (): Promise<number | undefined> => {
    // Each node serves, and the group exists.
    for (const url of urls) if ((await ask(url, 'SET', 'probe', '1')) !== 'OK') return undefined
    const statuses = await Promise.all(monitors.map(statusAt))
    return onlyPlaceOf(statuses.map((status) => status.redisDatabases?.group?.role === 'leader'))
  }
  return {
    hosts: cluster.nodes.map((node) => [node]),
    urls: hasSentinel ? sentinels : urls,
    leaderOf: () => eventually('leader', findLeader, settledMsMax),
    stop: () => cluster.stop(),
  }
}

async function statusAt(url: string): Promise<{ redisDatabases?: { group?: { role: string } } }> {
  const response = await fetch(`${url}/status`, { signal: AbortSignal.timeout(settledMsMax) })
  return JSON.parse(await response.text())
}

async function startSentinel(laboratory: Laboratory): Promise<ServerSet> {
  const primary = `${laboratory.addressOf(0)} 6379`
  const watching = [
    `sentinel monitor primary ${primary} 2`,
    `sentinel down-after-milliseconds primary ${failureMs}`,
    `sentinel failover-timeout primary ${5 * failureMs}`,
  ]
  const { hosts, stop } = startRedis(laboratory, (host) => [
    { port: 6379, settings: [...careful, ...(host === 0 ? [] : [`replicaof ${primary}`])] },
    { port: 26379, settings: watching, flags: ['--sentinel'] },
  ])
  const urlsAt = (port: number): string[] =>
    hostNumbers.map((host) => `redis://${laboratory.addressOf(host)}:${port}`)
  const findLeader = async (): Promise<number | undefined> => {
    const views = await Promise.all(urlsAt(26379).map((url) => ask(url, 'INFO', 'sentinel')))
    if (!views.every((view) => /status=ok.*slaves=2,sentinels=3/.test(view))) return undefined
    const infos = await Promise.all(urlsAt(6379).map((url) => ask(url, 'INFO', 'replication')))
    return onlyPlaceOf(infos.map((info) => /role:master.*state=online.*state=online/s.test(info)))
  }
  return { hosts, urls: urlsAt(26379), leaderOf: () => eventually('primary', findLeader, settledMsMax), stop }
}

/** Three primaries, each with replicas on the other hosts. */
async function startRedisCluster(laboratory: Laboratory): Promise<ServerSet> {
  const ports = [6379, 6380, 6381]
  const settings = [...careful, 'cluster-enabled yes', `cluster-node-timeout ${failureMs}`]
  const { hosts, stop } = startRedis(laboratory, () => ports.map((port) => ({ port, settings })))
  const endpoints = hosts.flat().map(({ endpoint }) => endpoint)
  const urls = endpoints.map((endpoint) => `redis://${endpoint}`)
  for (const url of urls) await eventually('Redis', () => ask(url, 'PING'))
  await redisCli('--cluster', 'create', ...endpoints, '--cluster-replicas', '2', '--cluster-yes')
  const findLeader = async (key: string): Promise<number | undefined> => {
    const infos = await Promise.all(urls.map((url) => ask(url, 'INFO', 'replication')))
    if (!infos.every((info) => /state=online.*state=online|master_link_status:up/s.test(info)))
      return undefined
    const replies = await Promise.all(urls.map((url) => ask(url, 'SET', `${key}:probe`, '1')))
    const server = onlyPlaceOf(replies.map((reply) => reply === 'OK'))
    return server === undefined ? undefined : Math.floor(server / ports.length)
  }
  return {
    hosts,
    urls: urls.filter((_, i) => i % ports.length === 0),
    leaderOf: (key) => eventually('primary', () => findLeader(key), settledMsMax),
    stop,
  }
}

interface RedisPlan {
  readonly port: number
  readonly settings: readonly string[]
  readonly flags?: readonly string[]
}

function startRedis(
  laboratory: Laboratory,
  plansAt: (host: number) => RedisPlan[],
): Pick<ServerSet, 'hosts' | 'stop'> {
  const root = mkdtempSync(join(tmpdir(), 'redis-servers-'))
  const hosts = hostNumbers.map((host) =>
    plansAt(host).map(({ port, settings, flags = [] }) => {
      const [name, address] = [`${host + 1}-${port}`, laboratory.addressOf(host)]
      const directory = join(root, name)
      const file = join(directory, 'redis.conf')
      const common = [`bind ${address}`, `port ${port}`, `dir ${directory}`, 'protected-mode no']
      mkdirSync(directory)
      writeFileSync(file, [...common, ...settings].join('\n'))
      const line = [...laboratory.launcherAt(host), 'redis-server', file, ...flags]
      return nodeOfCommand(name, `${address}:${port}`, directory, line)
    }),
  )
  for (const node of hosts.flat()) node.start()
  const stop = async (): Promise<void> => {
    await Promise.all(hosts.flat().map((node) => node.end('SIGKILL')))
    rmSync(root, { recursive: true, force: true })
  }
  return { hosts, stop }
}

function onlyPlaceOf(facts: readonly boolean[]): number | undefined {
  return facts.filter(Boolean).length === 1 ? facts.indexOf(true) : undefined
}

function ask(url: string, ...args: readonly string[]): Promise<string> {
  return redisCli('-u', url, ...args)
}

async function redisCli(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('redis-cli', args, { timeout: settledMsMax })).stdout.trim()
}
