import { networkInterfaces } from 'node:os'
import type { LogLevel } from '../../base/io/index.ts'
import { isLoopback } from '../../base/io/index.ts'
import { readDurationMs } from '../../base/util/index.ts'
import type { ProviderSettings } from '../../cluster/authenticator/index.ts'
import type { BrowserRules } from '../../etcd/gateway/index.ts'
import type { BrokerSettings } from '../../kafka/server/index.ts'
import { type IpNetwork, parseIpNetwork } from '../../kafka/webhook-rules/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import type { CompactionPolicy, NodeConfig } from '../wiring/index.ts'
import {
  advertisedClientUrls,
  advertisedRedis,
  type ClientAddress,
  parseClientUrl,
} from './advertised-urls.ts'
import { type AuthenticationConfig, authenticationConfigOf, providerSettingsOf } from './authentication.ts'
import { type BackupConfig, backupConfigOf } from './backup-config.ts'
import { type BudgetConfig, budgetConfigOf } from './budget-config.ts'
import {
  notesOnPeerUrls,
  notesOnPlainClients,
  notesOnPlainPeers,
  notesOnSharedAuthority,
  notesOnWriteSize,
} from './config-notes.ts'
import { withDefaultPorts } from './default-ports.ts'
import { choice, clientUrls, duration, milliseconds, number, size, timerMsMax } from './flag-readers.ts'
import { type FlagValues, invalid, listOf } from './flags.ts'
import { readWhole } from './go-values.ts'
import { withJoinDefaults } from './join-defaults.ts'
import { kafkaAddresses, kafkaListeners, kafkaSettings } from './kafka-config.ts'
import { dialAddresses, initialCluster, joinedMembers, ownPeerUrls, peerListeners } from './peer-config.ts'
import { placementSettingsOf } from './placement-flags.ts'
import { type ProcessFlags, processFlagsOf } from './process-flags.ts'
import { redisAddresses, redisConfigOf, sentinelConfigOf } from './redis-config.ts'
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
  /** The addresses of a read-only web console. */
  readonly webAddresses: readonly ClientAddress[]
  readonly schemaRegistry?: SchemaRegistryConfig | undefined
  /** Only with `--backup-url`. */
  readonly backup?: BackupConfig
  /** Only with `--processes`, which needs a supervisor. */
  readonly processFlags?: ProcessFlags
  /** Only in a process that a supervisor runs. `directories` are those of all processes, that of the whole node first. */
  readonly supervised?: { readonly name: string; readonly directories: readonly string[] }
  /** Undefined if no address uses TLS. */
  readonly tls: TlsConfig | undefined
  /** TLS between members. Undefined if this member has no certificate for that. */
  readonly peerTls: TlsConfig | undefined
  readonly authentication: AuthenticationConfig
  readonly oidc: ProviderSettings | undefined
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

/** What the first files of a data directory depend on. */
export type DirectoryConfig = Pick<
  ServerConfig,
  'name' | 'dataDirectory' | 'initialCluster' | 'initialToken' | 'segmentBytesMax'
>

/** Returns only what a restore needs, which opens no port and so needs no certificate. Error `flag-invalid`. */
export function directoryConfigFromFlags(flags: FlagValues): DirectoryConfig {
  return directoryConfigOf(withDefaults(flags), false)
}

function withDefaults(flags: FlagValues): FlagValues {
  return withTlsDirectory(withoutOtherRoles(withJoinDefaults(withDefaultPorts(flags), networkInterfaces())))
}

function directoryConfigOf(values: FlagValues, mayJoin: boolean): DirectoryConfig {
  const members = initialCluster(values, mayJoin)
  // etcd's tools show a member without a name as one that was never started.
  if (values.name === '') throw invalid(values, 'name', 'a name is needed')
  if (values['data-dir'] === '') throw invalid(values, 'data-dir', 'a path is needed')
  return {
    name: values.name,
    dataDirectory: values['data-dir'],
    initialCluster: members,
    initialToken: values['initial-cluster-token'],
    segmentBytesMax: size(values, 'wal-segment-bytes', 64 * 1024, 1024 * 1024 * 1024),
  }
}

/** Checks the flags and fills in defaults. Error `flag-invalid` names the flag and the values that it accepts. */
export function configFromFlags(flags: FlagValues): ServerConfig {
  const values = withDefaults(flags)
  const description = nodeDescriptionOf(values)
  const clientAddresses = clientUrls(values, 'listen-client-urls')
  if (clientAddresses.length === 0) throw invalid(values, 'listen-client-urls', 'at least one URL is needed')
  const initialState = choice(values, 'initial-cluster-state', ['new', 'existing', 'auto'])
  const directory = directoryConfigOf(values, initialState === 'auto')
  const members = directory.initialCluster
  const peerUrls = members.find(({ name }) => name === values.name)?.peerUrls ?? ownPeerUrls(values)
  const peerAddresses = peerListeners(values, peerUrls)
  const raftTimes = raftTimesOf(values)
  const wanted = clientUrls(values, 'advertise-client-urls')
  const advertised = advertisedClientUrls(
    wanted.length > 0 ? wanted : clientAddresses,
    peerUrls.map(parseAddress),
    networkInterfaces(),
  )
  const joinAddresses = joinedMembers(values, peerUrls, description.roles !== undefined)
  const kafkaListen =
    joinAddresses.length > 0 && description.roles === undefined ? [] : kafkaListeners(values)
  const kafka = advertisedClientUrls(
    [...kafkaAddresses(values, 'advertise-kafka-urls'), ...kafkaListen].slice(0, 1),
    peerUrls.map(parseAddress),
    networkInterfaces(),
  )
  const redis = redisConfigOf(values, peerUrls)
  const redisAddress = advertisedRedis(
    [...redisAddresses(values, 'advertise-redis-urls'), ...redis.redisAddresses],
    advertised.urls,
    networkInterfaces(),
  )
  const redisSentinel = sentinelConfigOf(values, redisAddress, peerUrls)
  const listeners = {
    'listen-redis-sentinel-urls': redisSentinel?.port?.addresses ?? [],
    'listen-redis-cluster-urls': redis.redisCluster?.addresses ?? [],
    'listen-kafka-urls': kafkaListen,
    'listen-redis-urls': redis.redisAddresses,
    'listen-schema-registry-urls': schemaRegistryAddresses(values),
    'listen-client-urls': clientAddresses,
    'listen-metrics-urls': clientUrls(values, 'listen-metrics-urls'),
    'listen-client-http-urls': clientUrls(values, 'listen-client-http-urls'),
    'listen-web-urls': clientUrls(values, 'listen-web-urls'),
  }
  const registry = schemaRegistryOf(values, advertised.urls)
  const processFlags = processFlagsOf(values)
  const requestBytesMax = size(values, 'max-request-bytes', 1, 64 * 1024 * 1024)
  return {
    ...directory,
    ...description,
    ...(processFlags && { processFlags }),
    clientAddresses,
    advertisedClientUrls: advertised.urls,
    peerAddresses,
    peerUrls,
    isReachableFromOtherHosts: !peerUrls.map(parseAddress).every(isLoopback),
    initialState,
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
    oidc: providerSettingsOf(values),
    ...initialRootOf(values),
    kafkaAddresses: kafkaListen,
    isKafkaRequired: !values['listen-kafka-urls'].includes('?optional'),
    advertisedKafka: kafka.urls.map(parseAddress)[0],
    kafkaSettings: kafkaSettings(values),
    ...redis,
    advertisedRedis: redisAddress,
    redisSentinel,
    ...registry,
    webhookNetworks: webhookNetworks(values),
    ...logConfigOf(values),
    compaction: compactionPolicy(values),
    // Zero stands for the default, as in etcd.
    snapshotCount: number(values, 'snapshot-count', 0, 1e12) || 10_000,
    snapshotLogBytesMin: size(values, 'snapshot-log-bytes', 0, 1e12),
    ...raftTimes,
    http2Library: choice(values, 'http2-library', ['own', 'node']),
    hasGateway: values['enable-grpc-gateway'] === 'true',
    browserRules: browserRulesOf(values, advertised.urls, registry.schemaRegistry),
    ...budgetConfigOf(values),
    ...backupConfigOf(values),
    placement: placementSettingsOf(values),
    quotaBytes: values['quota-backend-bytes'].startsWith('-')
      ? 0
      : size(values, 'quota-backend-bytes', 0, 1e15),
    jobsQuotaBytes: size(values, 'jobs-quota-bytes', 1, 1e15),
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

function browserRulesOf(
  values: FlagValues,
  advertisedUrls: readonly string[],
  registry: SchemaRegistryConfig | undefined,
): BrowserRules {
  const addresses = [...advertisedUrls.map(parseClientUrl), registry?.advertised]
  return {
    origins: new Set(listOf(values, 'cors')),
    hosts: new Set(listOf(values, 'host-whitelist')),
    ownNames: new Set(addresses.flatMap((address) => address?.host.toLowerCase() ?? [])),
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

function compactionPolicy(values: FlagValues): CompactionPolicy {
  const name = 'auto-compaction-retention'
  const mode = choice(values, 'auto-compaction-mode', ['periodic', 'revision'])
  if (values[name] === '') return { kind: 'size' }
  if (readDurationMs(values[name]) === 0) return { kind: 'off' }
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
