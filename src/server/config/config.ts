import { networkInterfaces } from 'node:os'
import type { Address, LogLevel } from '../../base/io/index.ts'
import { readDurationMs, readSize } from '../../base/util/index.ts'
import type { BrowserRules } from '../../etcd/gateway/index.ts'
import type { BrokerSettings } from '../../kafka/server/index.ts'
import { type IpNetwork, parseIpNetwork } from '../../kafka/webhook-rules/index.ts'
import type { RedisCopies } from '../../redis-leaderless/service/index.ts'
import {
  defaultGroupLimits,
  type InitialMember,
  normalizeUrl,
  parseAddress,
  urlOf,
} from '../../replication/groups/index.ts'
import type { RedisClusterConfig } from '../redis/index.ts'
import { redisModes } from '../redis-mode/index.ts'
import { type CompactionPolicy, isWildcard, type KafkaAddress, type NodeConfig } from '../wiring/index.ts'
import {
  advertisedClientUrls,
  advertisedRedis,
  type ClientAddress,
  isLoopback,
  parseClientUrl,
  placeOf,
} from './advertised-urls.ts'
import { type AuthenticationConfig, authenticationConfigOf } from './authentication.ts'
import { type BudgetConfig, budgetConfigOf } from './budget-config.ts'
import { type FlagName, type FlagValues, invalid, listOf } from './flags.ts'
import { readWhole } from './go-values.ts'
import { withJoinDefaults } from './join-defaults.ts'
import { placementSettingsOf } from './placement-flags.ts'
import { redisSettingsOf } from './redis-settings.ts'
import { nodeDescriptionOf, withoutOtherRoles } from './roles.ts'
import { type SchemaRegistryConfig, schemaRegistryAddresses, schemaRegistryOf } from './schema-registry.ts'
import { initialRootOf, withTlsDirectory } from './secure-start.ts'
import { peerTlsConfigOf, type TlsConfig, tlsConfigOf } from './tls-config.ts'

/** The configuration of one server: checked, and with all defaults filled in. */
export interface ServerConfig extends NodeConfig, BudgetConfig {
  readonly clientAddresses: readonly ClientAddress[]
  readonly metricsAddresses: readonly ClientAddress[]
  /** For HTTP clients: what the metrics addresses serve, and the JSON gateway. */
  readonly httpAddresses: readonly ClientAddress[]
  /** For a read-only web console. */
  readonly webAddresses: readonly ClientAddress[]
  readonly schemaRegistry?: SchemaRegistryConfig
  /** Undefined if no address uses TLS. */
  readonly tls: TlsConfig | undefined
  /** Between members. Undefined if this member has no certificate for that. */
  readonly peerTls: TlsConfig | undefined
  readonly authentication: AuthenticationConfig
  readonly kafkaSettings: BrokerSettings
  readonly logLevel: LogLevel
  /** `auto`: `console` for a terminal, else `json`. */
  readonly logFormat: 'auto' | 'json' | 'console'
  /** `stderr`, `stdout` or paths of files. */
  readonly logOutputs: readonly string[]
  readonly http2Library: 'own' | 'node'
  readonly streamCountMax: number
  /** Calls that take longer are logged. Undefined: none. */
  readonly slowCallMs: number | undefined
  readonly hasGateway: boolean
  readonly browserRules: BrowserRules
  /** Warnings about these settings for the operator, one sentence each. */
  readonly notes: readonly string[]
}

const progressNotifyMsDefault = 600_000
const progressNotifyMsMin = 100
/** The longest delay of a timer in Node. */
const timerMsMax = 2 ** 31 - 1

/** Checks the flags and fills in defaults. Error `flag-invalid` names the flag and the values that it accepts. */
export function configFromFlags(flags: FlagValues): ServerConfig {
  const values = withTlsDirectory(withoutOtherRoles(withJoinDefaults(flags, networkInterfaces())))
  const description = nodeDescriptionOf(values)
  const clientAddresses = clientUrls(values, 'listen-client-urls')
  if (clientAddresses.length === 0) throw invalid(values, 'listen-client-urls', 'at least one URL is needed')
  const members = initialCluster(values)
  const peerUrls = members.find(({ name }) => name === values.name)?.peerUrls ?? []
  const peerAddresses = peerListeners(values, peerUrls)
  const raftTimes = raftTimesOf(values)
  // etcd's tools show a member without a name as one that was never started.
  if (values.name === '') throw invalid(values, 'name', 'a name is needed')
  if (values['data-dir'] === '') throw invalid(values, 'data-dir', 'a path is needed')
  const wanted = clientUrls(values, 'advertise-client-urls')
  const advertised = advertisedClientUrls(
    wanted.length > 0 ? wanted : clientAddresses,
    peerUrls.map(parseAddress),
    networkInterfaces(),
  )
  const joinAddresses = joinedMembers(values, peerUrls, description.roles !== undefined)
  const kafkaListen =
    joinAddresses.length > 0 && description.roles === undefined
      ? []
      : kafkaAddresses(values, 'listen-kafka-urls')
  const kafka = advertisedClientUrls(
    [...kafkaAddresses(values, 'advertise-kafka-urls'), ...kafkaListen].slice(0, 1),
    peerUrls.map(parseAddress),
    networkInterfaces(),
  )
  if (new Set(kafkaListen.map(({ isSecure }) => isSecure)).size > 1) {
    const text = 'all URLs must begin with ssl:// or none, because clients get only one address of a member'
    throw invalid(values, 'listen-kafka-urls', text)
  }
  const redis = redisConfigOf(values, peerUrls)
  const listeners = {
    'listen-redis-cluster-urls': redis.redisCluster?.addresses ?? [],
    'listen-kafka-urls': kafkaListen,
    'listen-redis-urls': redis.redisAddresses,
    'listen-schema-registry-urls': schemaRegistryAddresses(values),
    'listen-client-urls': clientAddresses,
    'listen-metrics-urls': clientUrls(values, 'listen-metrics-urls'),
    'listen-client-http-urls': clientUrls(values, 'listen-client-http-urls'),
    'listen-web-urls': clientUrls(values, 'listen-web-urls'),
  }
  const requestBytesMax = size(values, 'max-request-bytes', 1, 64 * 1024 * 1024)
  return {
    name: values.name,
    dataDirectory: values['data-dir'],
    ...description,
    clientAddresses,
    advertisedClientUrls: advertised.urls,
    peerAddresses,
    peerUrls,
    isReachableFromOtherHosts: !peerUrls.map(parseAddress).every(isLoopback),
    initialCluster: members,
    initialToken: values['initial-cluster-token'],
    initialState: choice(values, 'initial-cluster-state', ['new', 'existing']),
    forceNewCluster: values['force-new-cluster'] === 'true',
    joinAddresses,
    dialAddresses: dialAddresses(values),
    metricsAddresses: listeners['listen-metrics-urls'],
    httpAddresses: listeners['listen-client-http-urls'],
    webAddresses: listeners['listen-web-urls'],
    tls: tlsConfigOf(values, listeners, advertised.urls),
    peerTls: peerTlsConfigOf(values, {
      'listen-peer-urls': peerAddresses,
      'initial-cluster': members
        .filter(({ name }) => name !== values.name)
        .flatMap(({ peerUrls: urls }) => urls.map(parseAddress)),
      join: joinAddresses,
    }),
    authentication: authenticationConfigOf(values),
    ...initialRootOf(values),
    kafkaAddresses: kafkaListen,
    isKafkaRequired: !values['listen-kafka-urls'].includes('?optional'),
    advertisedKafka: kafka.urls.map(parseAddress)[0],
    kafkaSettings: kafkaSettings(values),
    ...redis,
    advertisedRedis: advertisedRedis(
      [...redisAddresses(values, 'advertise-redis-urls'), ...redis.redisAddresses],
      advertised.urls,
      networkInterfaces(),
    ),
    ...schemaRegistryOf(values, advertised.urls),
    webhookNetworks: webhookNetworks(values),
    ...logConfigOf(values),
    compaction: compactionPolicy(values),
    // Zero stands for the default, as in etcd.
    snapshotCount: number(values, 'snapshot-count', 0, 1e12) || 10_000,
    snapshotLogBytesMin: size(values, 'snapshot-log-bytes', 0, 1e12),
    ...raftTimes,
    http2Library: choice(values, 'http2-library', ['own', 'node']),
    hasGateway: values['enable-grpc-gateway'] === 'true',
    browserRules: browserRulesOf(values),
    ...budgetConfigOf(values),
    placement: placementSettingsOf(values),
    quotaBytes: values['quota-backend-bytes'].startsWith('-')
      ? 0
      : size(values, 'quota-backend-bytes', 0, 1e15),
    requestBytesMax,
    // etcd's default is the largest number with 32 bits, and zero stands for it.
    streamCountMax: Math.min(number(values, 'max-concurrent-streams', 0, 2 ** 32 - 1) || 4_096, 4_096),
    slowCallMs:
      values['warning-unary-request-duration'] === ''
        ? undefined
        : duration(values, 'warning-unary-request-duration'),
    transactionOperationsMax: number(values, 'max-txn-ops', 1, 1_000_000),
    learnersMax: number(values, 'max-learners', 0, 1_000),
    progressNotifyMs: progressNotifyMs(values),
    segmentBytesMax: size(values, 'wal-segment-bytes', 64 * 1024, 1024 * 1024 * 1024),
    scrub: scrubOf(values),
    notes: [
      ...values.notes,
      ...advertised.notes,
      ...notesOnPlainClients(values, clientAddresses),
      ...notesOnPeerUrls(peerUrls),
      ...notesOnPlainPeers(values, peerAddresses),
      ...notesOnSharedAuthority(values),
      ...notesOnWriteSize(requestBytesMax),
    ],
  }
}

function logConfigOf(values: FlagValues): Pick<ServerConfig, 'logLevel' | 'logFormat' | 'logOutputs'> {
  return {
    logLevel: logLevel(values),
    logFormat: choice(values, 'log-format', ['auto', 'json', 'console']),
    logOutputs: logOutputs(values),
  }
}

function browserRulesOf(values: FlagValues): ServerConfig['browserRules'] {
  return {
    origins: new Set(listOf(values, 'cors')),
    hosts: new Set(listOf(values, 'host-whitelist')),
  }
}

function scrubOf(values: FlagValues): NonNullable<ServerConfig['scrub']> {
  return {
    bytesPerSecond: size(values, 'scrub-bytes-per-second', 0, 2 ** 40),
    intervalMs: Math.max(duration(values, 'scrub-interval'), 1_000),
  }
}

function raftTimesOf(values: FlagValues): Pick<ServerConfig, 'heartbeatMs' | 'electionMs'> {
  const heartbeatMs = milliseconds(values, 'heartbeat-interval', 10, 60_000)
  const electionMs = milliseconds(values, 'election-timeout', 50, 600_000)
  if (electionMs < 5 * heartbeatMs) {
    throw invalid(
      values,
      'election-timeout',
      `must be at least five times --heartbeat-interval (${heartbeatMs} ms)`,
    )
  }
  return { heartbeatMs, electionMs }
}

/** Every member must be able to store a write, so the size limit of writes is not a flag of one member. */
function notesOnWriteSize(requestBytesMax: number): string[] {
  const { commandBytesMax } = defaultGroupLimits
  if (requestBytesMax <= commandBytesMax) return []
  return [`--max-request-bytes is ${requestBytesMax}, but a write is limited to ${commandBytesMax} bytes`]
}

/** A certificate without an https URL, or beside an http URL, is probably a mistake. */
function notesOnPlainClients(values: FlagValues, clientAddresses: readonly ClientAddress[]): string[] {
  if (values['cert-file'] === '' && values['trusted-ca-file'] === '' && values['auto-tls'] !== 'true')
    return []
  return clientAddresses
    .filter(({ isSecure, socketPath }) => !isSecure && socketPath === undefined)
    .map(
      (address) =>
        `clients at ${urlOf(address)} need no TLS and no certificate; write https:// to change that`,
    )
}

function notesOnPlainPeers(values: FlagValues, peerAddresses: readonly Address[]): string[] {
  if (values['peer-cert-file'] === '' && values['peer-auto-tls'] !== 'true') return []
  return peerAddresses
    .filter(({ isSecure, isTlsOptional }) => !isSecure || isTlsOptional)
    .map(({ host, port }) => {
      const url = urlOf({ host, port })
      return `members can connect to ${url} without TLS and without a certificate; write only https:// to change that`
    })
}

/** The same authority for clients and members is common, and every client could act as a member. */
function notesOnSharedAuthority(values: FlagValues): string[] {
  const file = values['peer-trusted-ca-file']
  const isLimited = values['peer-cert-allowed-cn'] !== '' || values['peer-cert-allowed-hostname'] !== ''
  if (file === '' || file !== values['trusted-ca-file'] || isLimited) return []
  return [
    `clients with a certificate from ${file} can act as members: name the members in --peer-cert-allowed-cn`,
  ]
}

/** Warns about unreachable peer URLs. They are not replaced, because member ids are derived from them. */
function notesOnPeerUrls(peerUrls: readonly string[]): string[] {
  return peerUrls
    .filter((url) => isWildcard(parseAddress(url)))
    .map((url) => `other members cannot connect to ${url}; set --initial-advertise-peer-urls`)
}

/**
 * The addresses of the peer listeners. An address with an http and an https URL is one listener for both. Its own URLs must
 * not name one of these addresses with the other scheme.
 */
function peerListeners(values: FlagValues, ownUrls: readonly string[]): Address[] {
  const listeners = new Map<string, Address>()
  for (const address of urls(values, 'listen-peer-urls').map(parseAddress)) {
    const twin = listeners.get(placeOf(address))
    if (twin === undefined) listeners.set(placeOf(address), address)
    else if (twin.isSecure !== address.isSecure) {
      listeners.set(placeOf(address), { ...address, isSecure: true, isTlsOptional: true })
    }
  }
  for (const own of ownUrls.map(parseAddress)) {
    const listener = listeners.get(placeOf(own))
    if (listener === undefined || listener.isTlsOptional || listener.isSecure === own.isSecure) continue
    const text = `has ${urlOf(listener)}, but the other members are told to connect to ${urlOf(own)}`
    throw invalid(values, 'listen-peer-urls', text)
  }
  return [...listeners.values()]
}

/**
 * All members with their peer URLs. The URLs keep their spelling in --initial-cluster, because member ids are derived from it.
 * Without --initial-cluster this member is alone.
 */
function initialCluster(values: FlagValues): readonly InitialMember[] {
  const { name } = values
  const advertised = urls(values, 'initial-advertise-peer-urls')
  const peerUrls = advertised.length > 0 ? advertised : urls(values, 'listen-peer-urls')
  const byName = new Map<string, string[]>()
  const owners = new Map<string, string>()
  for (const [member, text] of pairs(values, 'initial-cluster')) {
    const url = readUrl(values, 'initial-cluster', text)
    const place = placeOf(parseAddress(url))
    const owner = owners.get(place) ?? member
    if (owner !== member)
      throw invalid(values, 'initial-cluster', `both "${owner}" and "${member}" have ${url}`)
    owners.set(place, member)
    byName.set(member, [...(byName.get(member) ?? []), url])
  }
  if (byName.size === 0) return [{ name, peerUrls }]
  const self = byName.get(name)
  if (self === undefined)
    throw invalid(values, 'initial-cluster', `does not contain this member, "${name}" (--name)`)
  // The default of etcd has this name, and that of Quorate the number.
  const comparable = (url: string): string => normalizeUrl(url).replace('//localhost:', '//127.0.0.1:')
  const listed = self.map(comparable)
  const announced = peerUrls.map(comparable)
  // Without --initial-advertise-peer-urls, a member may listen at more addresses than it announces.
  const isComplete = advertised.length === 0 || announced.every((url) => listed.includes(url))
  if (!isComplete || listed.some((url) => !announced.includes(url))) {
    const own = `--initial-advertise-peer-urls (or --listen-peer-urls) is ${peerUrls.join()}`
    throw invalid(values, 'initial-cluster', `"${name}" has ${self.join()}, but ${own}`)
  }
  return [...byName].map(([member, memberUrls]) => ({ name: member, peerUrls: memberUrls }))
}

/** Refuses the flags for services that a data member lacks, so that no client waits for them. */
function joinedMembers(
  values: FlagValues,
  peerUrls: readonly string[],
  hasRoles: boolean,
): readonly Address[] {
  const addresses = urls(values, 'join').map(parseAddress)
  if (addresses.length === 0) return []
  // Its id is not derived from its URLs, so a wildcard has no use, and the members could not respond to it.
  const wrong = peerUrls.find((url) => isWildcard(parseAddress(url)))
  if (wrong !== undefined) {
    const text = `the other members cannot connect to ${wrong}; set --initial-advertise-peer-urls`
    throw invalid(values, 'join', text)
  }
  const refused = [
    ...(['initial-cluster', 'initial-cluster-state', 'force-new-cluster', 'lost-nodes'] as const),
    'listen-web-urls' as const,
    ...(hasRoles ? [] : (['listen-kafka-urls', 'advertise-kafka-urls', 'listen-client-http-urls'] as const)),
  ]
  const set = refused.find((name) => values.given.has(name) && !['', 'new', 'false'].includes(values[name]))
  if (set === undefined) return addresses
  const without = hasRoles ? '' : ', and serves only Redis clients'
  throw invalid(values, set, `has no meaning with --join: that member has no vote${without}`)
}

function dialAddresses(values: FlagValues): ReadonlyMap<string, Address> {
  return new Map(pairs(values, 'peer-dial').map(([name, text]) => [name, address(values, 'peer-dial', text)]))
}

function pairs(values: FlagValues, name: FlagName): [string, string][] {
  return listOf(values, name).map((part) => {
    const at = part.indexOf('=')
    if (at <= 0) throw invalid(values, name, `"${part}" must have the form NAME=URL`)
    return [part.slice(0, at), part.slice(at + 1)]
  })
}

function compactionPolicy(values: FlagValues): CompactionPolicy {
  const name = 'auto-compaction-retention'
  const mode = choice(values, 'auto-compaction-mode', ['periodic', 'revision'])
  if (values[name] === '' || readDurationMs(values[name]) === 0) return { kind: 'off' }
  if (mode === 'revision') return { kind: 'revision', retention: number(values, name, 1, 1e15) }
  // A bare number means hours, as in etcd.
  const hours = readWhole(values[name])
  return { kind: 'periodic', retentionMs: hours === undefined ? duration(values, name) : hours * 3_600_000 }
}

/** As in etcd, zero stands for the default, and the minimum is a tenth of a second. */
function progressNotifyMs(values: FlagValues): number {
  const ms = duration(values, 'watch-progress-notify-interval') || progressNotifyMsDefault
  return Math.min(Math.max(ms, progressNotifyMsMin), timerMsMax)
}

function webhookNetworks(values: FlagValues): readonly IpNetwork[] {
  return listOf(values, 'webhook-allow-networks').map((text) => {
    const network = parseIpNetwork(text)
    if (network !== undefined) return network
    throw invalid(values, 'webhook-allow-networks', `"${text}" must have the form 10.1.0.0/16`)
  })
}

/** As in etcd, `default` is standard error. */
function logOutputs(values: FlagValues): readonly string[] {
  const outputs = listOf(values, 'log-outputs').map((output) => (output === 'default' ? 'stderr' : output))
  return outputs.length === 0 ? ['stderr'] : [...new Set(outputs)]
}

/** Maps zap's levels above `error` to `error`. Quorate has no such lines; a fatal error goes to standard error in any case. */
function logLevel(values: FlagValues): LogLevel {
  const level = values['log-level'].toLowerCase()
  if (['panic', 'dpanic', 'fatal'].includes(level)) return 'error'
  return choice({ ...values, 'log-level': level }, 'log-level', ['debug', 'info', 'warn', 'error'])
}

function urls(values: FlagValues, name: FlagName): string[] {
  return listOf(values, name).map((text) => readUrl(values, name, text))
}

/** URLs for clients without duplicates. */
function clientUrls(values: FlagValues, name: FlagName): ClientAddress[] {
  const all = listOf(values, name).map((text) =>
    parseClientUrl(/^unixs?:./i.test(text) ? text : readUrl(values, name, text)),
  )
  return [...new Map(all.map((address) => [urlOf(address), address])).values()]
}

/**
 * Reads addresses as users of Kafka write them: `SSL://host:port`, `PLAINTEXT://host:port`, or only `host:port`. Without a host,
 * the server listens on all addresses of the machine. With `SASL_PLAINTEXT://` and `SASL_SSL://`, clients must authenticate. The
 * defaults have `?optional`, because a real Kafka may use their ports.
 */
function kafkaAddresses(values: FlagValues, name: FlagName): KafkaAddress[] {
  return listOf(values, name).map((text) => {
    const [, scheme = 'kafka', rest = ''] = /^(?:([a-z_]+):\/\/)?(.*?)(?:\?optional)?$/i.exec(text) ?? []
    if (!/^(?:kafka|plaintext|tcp|ssl|sasl_plaintext|sasl_ssl)$/i.test(scheme) || !/:\d+\/?$/.test(rest)) {
      throw invalid(values, name, `"${text}" must have the form kafka://host:port or ssl://host:port`)
    }
    const place = address(values, name, rest.startsWith(':') ? `0.0.0.0${rest}` : rest)
    return {
      ...place,
      ...(/ssl$/i.test(scheme) && { isSecure: true as const }),
      ...(/^sasl_/i.test(scheme) && { isLoginRequired: true as const }),
    }
  })
}

function kafkaSettings(values: FlagValues): BrokerSettings {
  const name = 'kafka-transaction-max-timeout'
  const transactionTimeoutMsMax = Math.floor(duration(values, name))
  if (transactionTimeoutMsMax < 1 || transactionTimeoutMsMax > timerMsMax)
    throw invalid(values, name, `must be from 1ms to 596h, not "${values[name]}"`)
  return {
    partitionCount: number(values, 'kafka-num-partitions', 1, 10_000),
    createsTopics: values['kafka-auto-create-topics'] === 'true',
    deletesTopics: values['kafka-delete-topics'] === 'true',
    transactionTimeoutMsMax,
  }
}

function clockErrorMs(values: FlagValues): number {
  const ms = duration(values, 'clock-error')
  // A forwarded write must get its response in time.
  if (ms > 1_000) throw invalid(values, 'clock-error', `must be at most 1s, not "${values['clock-error']}"`)
  return ms
}

function redisCopies(values: FlagValues): RedisCopies {
  const text = values['redis-copies'].trim().toLowerCase()
  if (!/^(all|[2-9])$/.test(text)) {
    throw invalid(values, 'redis-copies', `"${values['redis-copies']}" must be all, or a number from 2 to 9`)
  }
  const kept = text === 'all' ? text : Number(text)
  const copyCount = (name: FlagName): RedisCopies['reads'] => {
    const count = values[name].trim().toLowerCase()
    if (count === 'one' || count === 'quorum' || count === 'all') return count
    const countMax = kept === 'all' ? 99 : kept
    if (/^[1-9][0-9]?$/.test(count) && Number(count) <= countMax) return Number(count)
    throw invalid(
      values,
      name,
      `"${values[name]}" must be one, quorum, all, or a number from 1 to ${countMax}`,
    )
  }
  return { kept, writes: copyCount('redis-write-copies'), reads: copyCount('redis-read-copies') }
}

function redisConfigOf(values: FlagValues, peerUrls: readonly string[]) {
  const redisCluster = redisClusterOf(values, peerUrls)
  return {
    redisAddresses: redisAddresses(values, 'listen-redis-urls'),
    ...(redisCluster && { redisCluster }),
    redisMode: values['redis-mode'] === '' ? undefined : choice(values, 'redis-mode', redisModes),
    redisSettings: redisSettingsOf(values),
    redisCopies: redisCopies(values),
    clockErrorMs: clockErrorMs(values),
    redisSplitRule: choice(values, 'redis-split-rule', ['keep-all', 'keep-majority', 'keep-oldest']),
    isRedisRequired: !values['listen-redis-urls'].includes('?optional'),
  } satisfies Partial<ServerConfig>
}

function redisClusterOf(values: FlagValues, peerUrls: readonly string[]): RedisClusterConfig | undefined {
  const [listen, advertise] = ['listen-redis-cluster-urls', 'advertise-redis-cluster-url'] as const
  const [addresses, wanted] = [redisAddresses(values, listen), redisAddresses(values, advertise)]
  const [first] = addresses
  if (wanted.length > (first === undefined ? 0 : 1))
    throw invalid(values, advertise, `must be one URL, and needs --${listen}`)
  if (first === undefined) return undefined
  if (values.join !== '' && values.roles === '')
    throw invalid(values, listen, 'with --join, it needs --roles')
  if (addresses.some(({ isSecure }) => isSecure !== first.isSecure))
    throw invalid(
      values,
      listen,
      'all URLs must begin with rediss:// or none, because clients get only one address of a member',
    )
  const {
    urls: [url = ''],
  } = advertisedClientUrls([wanted[0] ?? first], peerUrls.map(parseAddress), networkInterfaces())
  return { addresses, advertised: parseAddress(url), isRequired: !values[listen].includes('?optional') }
}

/** Reads addresses as clients of Redis write them: `redis://host:port`, with TLS `rediss://host:port`, or only `host:port`. */
function redisAddresses(values: FlagValues, name: FlagName): ClientAddress[] {
  return listOf(values, name).map((text) => {
    const [, scheme = 'redis', rest = ''] = /^(?:([a-z]+):\/\/)?(.*?)(?:\?optional)?$/i.exec(text) ?? []
    if (!/^rediss?$/i.test(scheme) || !/^[^/@]*:\d+\/?$/.test(rest)) {
      throw invalid(values, name, `"${text}" must have the form redis://host:port or rediss://host:port`)
    }
    const place = address(values, name, rest.startsWith(':') ? `0.0.0.0${rest}` : rest)
    return { ...place, ...(/ss$/i.test(scheme) && { isSecure: true as const }) }
  })
}

/**
 * Checks a URL and returns it with its scheme in lower case. The rest keeps its spelling: member ids are derived from this text
 * and must be the same in every release.
 */
function readUrl(values: FlagValues, name: FlagName, text: string): string {
  const url = text.trim().replace(/^https?:/i, (scheme) => scheme.toLowerCase())
  if (!/^https?:\/\//.test(url)) throw invalid(values, name, `"${url}" must have the form http://host:port`)
  address(values, name, url)
  return url
}

function address(values: FlagValues, name: FlagName, text: string): Address {
  try {
    return parseAddress(text)
  } catch (error) {
    throw invalid(values, name, error instanceof Error ? error.message : String(error))
  }
}

function number(values: FlagValues, name: FlagName, min: number, max: number): number {
  const value = readWhole(values[name])
  if (value === undefined || value < min || value > max) {
    throw invalid(values, name, `must be a whole number from ${min} to ${max}, not "${values[name]}"`)
  }
  return value
}

function size(values: FlagValues, name: FlagName, min: number, max: number): number {
  const bytes = readWhole(values[name]) ?? readSize(values[name]) ?? -1
  if (bytes >= min && bytes <= max) return bytes
  throw invalid(
    values,
    name,
    `must be a size such as 2MiB, from ${min} to ${max} bytes, not "${values[name]}"`,
  )
}

function milliseconds(values: FlagValues, name: FlagName, min: number, max: number): number {
  const ms = readWhole(values[name]) ?? readDurationMs(values[name]) ?? -1
  if (Number.isInteger(ms) && ms >= min && ms <= max) return ms
  throw invalid(
    values,
    name,
    `must be from ${min} to ${max} milliseconds, such as 500 or 1s, not "${values[name]}"`,
  )
}

function choice<Choice extends string>(
  values: FlagValues,
  name: FlagName,
  choices: readonly Choice[],
): Choice {
  const found = choices.find((candidate) => candidate === values[name])
  if (found === undefined) {
    throw invalid(values, name, `must be one of ${choices.join(', ')}, not "${values[name]}"`)
  }
  return found
}

function duration(values: FlagValues, name: FlagName): number {
  const ms = readDurationMs(values[name])
  if (ms === undefined || ms < 0) {
    throw invalid(values, name, `must be a duration such as 10s, 5m or 1h30m, not "${values[name]}"`)
  }
  return ms
}
