import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { refuseForeignDirectory } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  configFromFlags,
  type FlagName,
  type FlagValues,
  parseFlags,
  restrictsClients,
  schemaRegistryPath,
} from '../../server/main/index.ts'
import { exitCode } from '../exit-codes.ts'
import { onStopRequest } from '../shared/stop-requests.ts'
import { ClusterLog } from './cluster-log.ts'
import { chooseDefaults, urlFlags } from './cluster-ports.ts'
import { type DataNodes, dataNodeUrl, readDataNodes } from './data-nodes.ts'
import { type NodePlan, SupervisedNode, say } from './supervised-node.ts'

const names: readonly string[] = ['n1', 'n2', 'n3']
/** Flags that `quorate cluster` sets for each node. Users cannot set them. */
const reservedFlags: readonly FlagName[] = [
  'name',
  'initial-cluster',
  'advertise-client-urls',
  'initial-advertise-peer-urls',
  'advertise-kafka-urls',
  'advertise-redis-urls',
  'advertise-redis-cluster-url',
  'advertise-redis-sentinel-url',
  'advertise-schema-registry-url',
  'force-new-cluster',
  'join',
]
/** Every node gets these arguments, to override environment variables that were meant for a single node. */
const overrides: readonly string[] = [
  ...[
    '--advertise-client-urls=',
    '--initial-advertise-peer-urls=',
    '--advertise-kafka-urls=',
    '--advertise-redis-urls=',
    '--advertise-redis-cluster-url=',
    '--advertise-redis-sentinel-url=',
    '--advertise-schema-registry-url=',
    '--peer-dial=',
    '--join=',
  ],
  ...['--initial-cluster-state=new', '--force-new-cluster=false'],
]

/**
 * Runs three voters and any data nodes on this machine, each in its own process (`quorate cluster`, `npm start`). Restarts a node
 * that dies, with back-off. A node that cannot start is not restarted, and its error is printed: damaged data, a wrong cluster, a
 * wrong flag, or an address in use.
 */
export async function runCluster(clusterArgs: readonly string[]): Promise<void> {
  const { args, dataNodes } = readDataNodes(clusterArgs, process.env)
  const values = parseFlags(args, process.env)
  const dataDirectory = values['data-dir']
  const given = parseFlags(args, {})
  const defaults = await chooseDefaults({ ...values, given: given.given })
  const plans = planNodes(given, dataDirectory, defaults, dataNodes)
  // The token goes into the environment, because every user of the machine can read arguments.
  if (dataNodes.length > 0) process.env.QUORATE_JOIN_TOKEN ||= randomUUID()
  // Check all flags before any node starts, so that an error appears once and not three times.
  const [{ logFormat = 'auto' } = {}] = plans.map((plan) =>
    configFromFlags(parseFlags(plan.args, process.env)),
  )
  const isLogShown = logFormat === 'console' || (logFormat === 'auto' && process.stdout.isTTY)
  const log = isLogShown ? new ClusterLog(process.stdout) : undefined
  mkdirSync(dataDirectory, { recursive: true, mode: 0o700 })
  await refuseForeignDirectory(dataDirectory, 'cluster')
  const nodes = plans.map((plan) => new SupervisedNode(plan, dataDirectory, log, exitIfAllFailed))
  let isStopping = false
  function exitIfAllFailed(): void {
    if (nodes.every((node) => node.hasFailed)) process.exit(nodes[0]?.exitCode ?? exitCode.failed)
  }
  onStopRequest(() => {
    if (isStopping) return
    isStopping = true
    // Hide warnings: as all nodes stop, each warns that no other takes over its leadership.
    if (log !== undefined) log.level = 'error'
    say('stopping ...')
    Promise.all(nodes.map((node) => node.stop())).then(
      () => process.exit(exitCode.ok),
      () => process.exit(exitCode.failed),
    )
  })
  const more =
    dataNodes.length === 0 ? '' : ` and the data nodes ${dataNodes.map(({ name }) => name).join(', ')}`
  say(`starting three nodes${more}, data in ${dataDirectory}, logs in ${join(dataDirectory, '*.log')}`)
  // The voters start first, because a new data node needs them to join.
  for (const step of [nodes.slice(0, names.length), nodes.slice(names.length)]) {
    for (const node of step) node.start()
    await Promise.all(step.map((node) => node.ready))
    if (isStopping) return
  }
  const serving = plans.filter((_, i) => !nodes[i]?.hasFailed)
  say(welcome(serving, plans, values['redis-sentinel-name']))
  if (log !== undefined) log.level = 'debug'
}

/** The arguments of each node of `quorate cluster` with these arguments. Error `flag-invalid`. */
export function nodeArguments(args: readonly string[]): readonly (readonly string[])[] {
  const dataDirectory = parseFlags(args, process.env)['data-dir']
  return planNodes(parseFlags(args, {}), dataDirectory, urlFlags, []).map((plan) => plan.args)
}

/** Derives the arguments of each node from the arguments of `quorate cluster`. Error `flag-invalid`. */
function planNodes(
  values: FlagValues,
  dataDirectory: string,
  defaults: ReadonlyMap<FlagName, readonly string[]>,
  dataNodes: DataNodes,
): readonly NodePlan[] {
  for (const flag of reservedFlags) {
    if (!values.given.has(flag)) continue
    throw new QuorateError('flag-invalid', `--${flag} is not allowed: quorate cluster sets it for each node`)
  }
  const count = names.length + dataNodes.length
  const roles = values.roles.toLowerCase()
  const urlOf = (flag: FlagName, i: number): string => {
    const given = values.given.has(flag) ? urlsOf(values, flag, count)[i] : undefined
    const [, role] = /^listen-(kafka|redis)-/.exec(flag) ?? []
    const fallbacks = defaults.get(flag) ?? []
    const dataNode = dataNodes[i - names.length]
    if (given !== undefined) return given
    if (dataNode === undefined)
      return role === undefined || roles === '' || roles.includes(role) ? (fallbacks[i] ?? '') : ''
    const isClosed =
      (role === 'redis' && restrictsClients(values)) ||
      (flag === 'listen-redis-cluster-urls' && values.given.has('listen-redis-urls'))
    if (role === 'kafka' && restrictsClients(values))
      throw new QuorateError('flag-invalid', `--${flag}: data nodes need it, because clients are restricted`)
    return isClosed ? '' : dataNodeUrl(dataNode, flag)
  }
  const common = [...values.given.keys()]
    .filter((flag) => !urlFlags.has(flag) && flag !== 'data-dir')
    .map((flag) => `--${flag}=${values[flag]}`)
  // The nodes share this machine.
  if (!values.given.has('memory-budget') && !process.env.QUORATE_MEMORY_BUDGET)
    common.push(`--memory-budget=${Math.floor(75 / count)}%`)
  const peerUrls = names.map((_, i) => urlOf('listen-peer-urls', i))
  const initialCluster = names.map((name, i) => `${name}=${peerUrls[i]}`).join()
  const joining = ['--initial-cluster=', `--join=${peerUrls.join()}`, '--roles=kafka,redis']
  return [...names, ...dataNodes.map(({ name }) => name)].map((name, i) => {
    const isVoter = i < names.length
    const own: [FlagName, string][] = [
      ['name', name],
      ['data-dir', join(dataDirectory, name)],
      ...[...urlFlags.keys()].map((flag): [FlagName, string] => [flag, urlOf(flag, i)]),
      ['initial-cluster', initialCluster],
    ]
    const args = [
      ...own.flatMap(([flag, value]) => [`--${flag}`, value]),
      ...overrides,
      ...common,
      ...(isVoter ? [] : joining),
    ]
    const [kafkaUrl, redisUrl] = [urlOf('listen-kafka-urls', i), urlOf('listen-redis-urls', i)]
    const redisClusterUrl = urlOf('listen-redis-cluster-urls', i)
    return {
      name,
      clientUrl: urlOf('listen-client-urls', i),
      kafkaUrl,
      redisUrl,
      redisClusterUrl,
      sentinelUrl: urlOf('listen-redis-sentinel-urls', i),
      registryUrl: urlOf('listen-schema-registry-urls', i),
      args,
      isVoter,
    }
  })
}

/** Returns the URLs in a flag, which has one for each voter, or one for each of all `count` nodes. */
function urlsOf(values: FlagValues, flag: FlagName, count: number): readonly string[] {
  if (values[flag] === '') return Array(count).fill('')
  const urls = values[flag].split(',').map((url) => url.trim())
  if (urls.length === names.length || urls.length === count) return urls
  const orAll = count === names.length ? '' : ` with a vote, or ${count}`
  throw new QuorateError(
    'flag-invalid',
    `--${flag}: quorate cluster needs three URLs, one for each node${orAll}`,
  )
}

/** "host:port" of each URL. */
function placesOf(urls: readonly string[]): string {
  return urls.map((url) => url.replace(/^[a-z]+:\/\/|\/?(?:\?optional)?$/gi, '')).join(',')
}

/** Returns the message that is shown when the cluster is ready. `plans` are the nodes that serve. */
function welcome(plans: readonly NodePlan[], all: readonly NodePlan[], masterName: string): string {
  const endpoints = plans
    .filter(({ isVoter }) => isVoter)
    .map((plan) => plan.clientUrl.replace(/^http:\/\/|\/$/gi, ''))
    .join(',')
  const brokers = placesOf(plans.map((plan) => plan.kafkaUrl).filter((url) => url !== ''))
  const redis = placesOf(plans.map((plan) => plan.redisUrl).filter((url) => url !== ''))
  const [, redisPort] = /:(\d+)(?:,|$)/.exec(redis) ?? []
  const redisText = redis || 'not served: its ports are off or in use'
  const sharded = placesOf(plans.map((plan) => plan.redisClusterUrl).filter((url) => url !== ''))
  const sentinels = placesOf(
    plans.flatMap(({ sentinelUrl, redisUrl }) => (redisUrl === '' ? [] : sentinelUrl || [])),
  )
  const sentinelLine = sentinels && `\n  Sentinel:  ${sentinels} (master ${masterName})`
  const registry =
    plans.flatMap(({ registryUrl }) => registryUrl.replace('?optional', '') || []).join(',') ||
    `${plans[0]?.clientUrl.replace(/\/$/, '')}${schemaRegistryPath}`
  const redisExample =
    redisPort === undefined
      ? ''
      : `  And with any Redis client, for example redis-cli:
    redis-cli -p ${redisPort} set greeting hello

`
  const [broker = ''] = brokers.split(',')
  const isKafkaServed = /\d/.test(brokers)
  const kafkaText = isKafkaServed ? brokers : 'not served: its ports are off, or one is in use'
  const kafkaExample = isKafkaServed
    ? `  And with any Kafka client, for example kcat:
    echo hello | kcat -b ${broker} -P -t greetings
    kcat -b ${broker} -C -t greetings -e

`
    : ''
  const failed = all.filter((plan) => !plans.includes(plan)).map(({ name }) => name)
  // Scripts wait for these words.
  const ready = 'ready to serve client requests'
  const state =
    failed.length === 0
      ? ready
      : `only ${plans.length} of ${all.length} nodes are ${ready}: ${failed.join(' and ')} could not start, see above`
  const stopped = all.length === names.length ? 'all three' : 'all'
  const advice =
    failed.length === 0
      ? `Kill a node (kill -9) and keep writing: it restarts and catches up. Ctrl-C stops ${stopped}.`
      : 'The cluster cannot lose another node. Stop it with Ctrl-C, remove the cause, and start it again.'
  return `${state}

  Console:   ${plans[0]?.clientUrl.replace(/\/?$/, '/')}
  etcd API:  ${endpoints}
  Kafka:     ${kafkaText}
  Redis:     ${redisText}${sentinelLine}${sharded && `\n  Sharded:   ${sharded} (redis-cli -c)`}
  Schemas:   ${registry}

  Try it with any etcd client, for example Debian's etcd-client:
    export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=${endpoints}
    etcdctl put /services/web/10.0.0.7 '{"port":8080}'
    etcdctl get --prefix /services/
    etcdctl endpoint status -w table

${kafkaExample}${redisExample}  ${advice}`
}
