/**
 * The configuration of each process of a node, derived from that of the whole node.
 *
 * One rule gives all ports. The peer port belongs to the main process, and the ports for clients of a role to its first process.
 * Any other process that needs such a port adds its number times the step. The main process borrows the number of the first
 * Kafka process, which has the configured port.
 */
import { join } from 'node:path'
import type { Address } from '../../base/io/index.ts'
import { type NodeId, QuorateError } from '../../base/util/index.ts'
import { parseAddress, urlOf } from '../../replication/groups/index.ts'
import { choosingFlagOf } from '../redis-mode/index.ts'
import { isWildcard } from '../wiring/index.ts'
import type { ServerConfig } from './config.ts'
import type { FlagName } from './flags.ts'
import type { ProcessRole } from './process-flags.ts'
import type { PlannedProcess, ProcessPlan } from './process-plan.ts'

export const mainProcessName = 'main'
/** The folder in the data directory that has a directory for each role process. */
export const processesFolder = 'processes'

/** What all processes of a node get from their supervisor. */
export interface NodeProcesses {
  readonly config: ServerConfig
  readonly plan: ProcessPlan
  /** The join token of a node that has none. Only its processes know it. */
  readonly secret: string
  /** What the supervisor knows of the mode of Redis database 0. Default: nothing, so the flags decide. */
  readonly isRedisConsistent?: boolean | undefined
}

export interface ProcessListener {
  readonly process: string
  readonly flag: FlagName
  readonly address: Address
  /** Whether the start fails if the address is in use. */
  readonly isRequired: boolean
}

const portMax = 65_535
const sharedThreadNote =
  'the Redis port stays in the process of the etcd keys, until a start finds Redis database 0 consistent'

export function mainConfigOf(node: NodeProcesses): ServerConfig {
  const { config, plan } = node
  const [kafka, redis] = [firstOf(plan, 'kafka'), firstOf(plan, 'redis')]
  const isRedisShared = redis !== undefined && config.redisAddresses.length > 0 && !givesRedisPort(node)
  const [listening] = config.kafkaAddresses
  return {
    ...commonOf(node, mainProcessName),
    processes: plan.processes.flatMap(({ name, isRetired }) => (isRetired ? [] : [name])),
    ...(kafka && { ...kafkaOf(node, kafka.number), isKafkaTemporary: true }),
    ...(kafka && listening && { siblingKafka: { listening, advertised: config.advertisedKafka } }),
    ...(redis && { redisCluster: undefined }),
    ...(givesRedisPort(node) && withoutRedisPort),
    notes: [...config.notes, ...(isRedisShared ? [sharedThreadNote] : [])],
  }
}

/** `member` is the id of the main process. */
export function roleConfigOf(node: NodeProcesses, process: PlannedProcess, member: NodeId): ServerConfig {
  const { config, plan } = node
  const { role, number } = process
  const isFirst = firstOf(plan, role)?.name === process.name
  const name = `${config.name}/${process.name}`
  const peerUrls = config.peerUrls.map((url) => urlOf(shifted(plan, number, parseAddress(url))))
  return {
    ...commonOf(node, process.name),
    roleProcess: { name: process.name, member },
    name,
    dataDirectory: processDirectory(config, process.name),
    roles: [role],
    peerAddresses: config.peerAddresses.map((address) => shifted(plan, number, address)),
    peerUrls,
    joinAddresses: [...config.peerUrls.map(parseAddress), ...config.joinAddresses],
    initialCluster: [{ name, peerUrls }],
    ...ofMainProcess,
    ...(role !== 'kafka' ? { kafkaAddresses: [] } : isFirst ? {} : kafkaOf(node, number)),
    ...(role !== 'redis' ? { redisCluster: undefined } : isFirst ? {} : redisClusterOf(node, number)),
    ...(role === 'redis' && isFirst && givesRedisPort(node) ? {} : withoutRedisPort),
  }
}

export function processDirectory(
  { dataDirectory }: Pick<ServerConfig, 'dataDirectory'>,
  name: string,
): string {
  return join(dataDirectory, processesFolder, name)
}

/** The TCP ports of all processes. Error `flag-invalid`: two of them collide, or one does not exist. */
export function processListenersOf(node: NodeProcesses): readonly ProcessListener[] {
  const configs = [
    mainConfigOf(node),
    ...node.plan.processes.map((process) => roleConfigOf(node, process, 0n)),
  ]
  const listeners = configs.flatMap(listenersOf)
  for (const [at, one] of listeners.entries()) {
    const other = listeners.slice(0, at).find((earlier) => collide(earlier, one))
    if (other === undefined && one.address.port <= portMax) continue
    const problem =
      other === undefined ? 'which does not exist' : `which is also that of ${describeListener(other)}`
    const text = `${describeListener(one)} would have port ${one.address.port}, ${problem}: choose another step`
    throw new QuorateError('flag-invalid', `--process-port-step: ${text}`)
  }
  return listeners
}

export function describeListener({ process, flag }: ProcessListener): string {
  return `--${flag} in the process ${process}`
}

/** Overrides that switch off, in a role process, what only the main process does. */
const ofMainProcess = {
  clientAddresses: [],
  advertisedClientUrls: [],
  metricsAddresses: [],
  httpAddresses: [],
  webAddresses: [],
  schemaRegistry: undefined,
  initialState: 'new',
  forceNewCluster: false,
  lostNodes: [],
  placement: {},
  compaction: { kind: 'off' },
  quotaBytes: 0,
  notes: [],
} as const satisfies Partial<ServerConfig>

const withoutRedisPort = {
  redisAddresses: [],
  advertisedRedis: undefined,
  redisSentinel: undefined,
} as const satisfies Partial<ServerConfig>

function commonOf({ config, plan, secret }: NodeProcesses, name: string): ServerConfig {
  const directories = [
    config.dataDirectory,
    ...plan.processes.map((one) => processDirectory(config, one.name)),
  ]
  const { scrub } = config
  return {
    ...config,
    supervised: { name, directories },
    joinToken: config.joinToken ?? secret,
    ...(scrub && {
      scrub: { ...scrub, bytesPerSecond: Math.ceil(scrub.bytesPerSecond / directories.length) },
    }),
  }
}

/** Returns the first process of a role that is not retired, or undefined if the role stays in the main process. */
function firstOf({ processes }: ProcessPlan, role: ProcessRole): PlannedProcess | undefined {
  return processes.find((process) => process.role === role && !process.isRetired)
}

/** Whether a Redis process gets the Redis port. Always-writable data is in the log of the main process, which then keeps it. */
export function givesRedisPort({ config, plan, isRedisConsistent }: NodeProcesses): boolean {
  if (firstOf(plan, 'redis') === undefined) return false
  return config.redisMode === 'consistent' || (isRedisConsistent ?? choosingFlagOf(config) === undefined)
}

function kafkaOf({ config, plan }: NodeProcesses, number: number): Partial<ServerConfig> {
  const { kafkaAddresses, advertisedKafka } = config
  return {
    kafkaAddresses: kafkaAddresses.map((address) => shifted(plan, number, address)),
    advertisedKafka: advertisedKafka && shifted(plan, number, advertisedKafka),
  }
}

function redisClusterOf(
  { config: { redisCluster }, plan }: NodeProcesses,
  number: number,
): Partial<ServerConfig> {
  if (redisCluster === undefined) return {}
  const addresses = redisCluster.addresses.map((address) => shifted(plan, number, address))
  return {
    redisCluster: { ...redisCluster, addresses, advertised: shifted(plan, number, redisCluster.advertised) },
  }
}

/** Returns the address with the port of the process `number`. Port 0 stands for a free one, and stays. */
function shifted<Place extends Address>({ portStep }: ProcessPlan, number: number, address: Place): Place {
  return address.port === 0 ? address : { ...address, port: address.port + portStep * number }
}

function listenersOf(config: ServerConfig): ProcessListener[] {
  const { redisCluster, redisSentinel, schemaRegistry } = config
  const process = config.supervised?.name ?? mainProcessName
  const of = (flag: FlagName, addresses: readonly Address[] = [], isRequired = true): ProcessListener[] =>
    addresses.flatMap((address) => (address.port === 0 ? [] : [{ process, flag, address, isRequired }]))
  return [
    ...of('listen-peer-urls', config.peerAddresses),
    ...of('listen-client-urls', config.clientAddresses),
    ...of('listen-metrics-urls', config.metricsAddresses),
    ...of('listen-client-http-urls', config.httpAddresses),
    ...of('listen-web-urls', config.webAddresses),
    ...of('listen-schema-registry-urls', schemaRegistry?.addresses, schemaRegistry?.isRequired),
    ...of('listen-kafka-urls', config.kafkaAddresses, config.isKafkaRequired),
    ...of('listen-redis-urls', config.redisAddresses, config.isRedisRequired),
    ...of('listen-redis-cluster-urls', redisCluster?.addresses, redisCluster?.isRequired),
    ...of('listen-redis-sentinel-urls', redisSentinel?.port?.addresses, redisSentinel?.port?.isRequired),
  ]
}

/** Whether two listeners need the same port. The URLs of one flag do not collide: they share it, with and without TLS. */
function collide(one: ProcessListener, other: ProcessListener): boolean {
  if (one.address.port !== other.address.port || (one.process === other.process && one.flag === other.flag))
    return false
  return one.address.host === other.address.host || isWildcard(one.address) || isWildcard(other.address)
}
