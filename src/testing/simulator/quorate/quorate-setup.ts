/** The configuration and the platform of a simulated node. Limits are small, so that a run of a few seconds reaches them. */
import type { Logger, NodeBudget } from '../../../base/io/index.ts'
import { bytesFromLatin1, crc32c, QuorateError } from '../../../base/util/index.ts'
import {
  type ConsistentCore,
  createConsistentCore,
  decodeCommand,
  defaultRangeCacheLimits,
  defaultWatchLimits,
} from '../../../etcd/mvcc/index.ts'
import { defaultEtcdOptions } from '../../../etcd/server/index.ts'
import { noCompression } from '../../../kafka/compression/index.ts'
import { defaultGroupLimits, type GroupLimits } from '../../../replication/groups/index.ts'
import { createStore, type StoreBackend } from '../../../replication/tables/index.ts'
import { type NodeConfig, type NodePlatform, simulatedBuild } from '../../../server/wiring/index.ts'
import { kafkaPort, RedisServers, redisPort } from '../clients/index.ts'
import {
  plainAuthenticator,
  type ServerSetup,
  type ServerTuning,
  TopicServers,
  urlOf,
} from '../cluster/index.ts'
import { openStore } from './machine-store.ts'

/** With these limits a client that pauses falls behind at once. Its missed revisions may be compacted before it reads again. */
const tightWatchLimits = { tailBytesMax: 2_048, pendingRevisionsMax: 4, watchersPerStreamMax: 1_000 }
/** With these limits, small ranges leave cached chunks of two keys. */
const tightRangeCacheLimits = { bytesMax: 16_384, chunkWork: 18, rangeWorkMin: 0 }

export function configOf(setup: ServerSetup): NodeConfig {
  const { name, self, members, tuning, shared, isOutsideCore = false } = setup
  const { host } = self
  return {
    name,
    dataDirectory: setup.dataDirectory,
    zone: '',
    advertisedClientUrls: [],
    peerAddresses: [{ host, port: self.port }],
    peerUrls: [urlOf(self)],
    initialCluster: (isOutsideCore ? [self] : members).map((one) => ({
      name: one.name,
      peerUrls: [urlOf(one)],
    })),
    initialToken: 'simulation',
    initialState: setup.isJoining && !isOutsideCore ? 'existing' : 'new',
    forceNewCluster: setup.isForced,
    joinAddresses: isOutsideCore ? members : [],
    ...(setup.placed !== undefined && {
      roles: isOutsideCore ? (['kafka', 'redis'] as const) : undefined,
      placement: { repairAfterMs: 10_000, moveRate: 100_000 },
    }),
    dialAddresses: new Map(),
    snapshotCount: tuning.snapshotEntries,
    snapshotLogBytesMin: 0,
    heartbeatMs: tuning.heartbeatMs,
    electionMs: tuning.electionMs,
    learnersMax: defaultGroupLimits.learnersMax,
    segmentBytesMax: tuning.segmentBytesMax,
    compaction: { kind: 'off' },
    ...(setup.seed % 4 === 1 && { scrub: { bytesPerSecond: 4_000_000, intervalMs: 2_000 } }),
    quotaBytes: 0,
    // Some writes are too large, and a watch that catches up receives fragments.
    requestBytesMax: 8_192,
    transactionOperationsMax: defaultEtcdOptions.transactionOperationsMax,
    progressNotifyMs: 300,
    authentication: { iterations: 1 },
    kafkaAddresses: setup.topics instanceof TopicServers ? [{ host, port: kafkaPort }] : [],
    isKafkaRequired: true,
    advertisedKafka: undefined,
    webhookNetworks: [],
    redisAddresses: shared instanceof RedisServers ? [{ host, port: redisPort }] : [],
    isRedisRequired: true,
    redisCopies: {
      reads: 'one',
      writes: 'one',
      kept: shared instanceof RedisServers ? shared.replicationFactor : 'all',
    },
    redisMode: shared instanceof RedisServers ? shared.mode : undefined,
    redisSplitRule: 'keep-all',
  }
}

export function platformOf(
  setup: ServerSetup,
  failed: NodePlatform['failed'],
  budget?: NodeBudget,
): NodePlatform {
  const { world, logger, topics } = setup
  // CRC-32C replaces SHA-1, whose digest only names scripts.
  const sha1 = (bytes: string): string => crc32c(bytesFromLatin1(bytes)).toString(16).padStart(40, '0')
  return {
    ...world,
    logger,
    failed,
    build: simulatedBuild,
    kafkaNetwork: world.network,
    compression: noCompression,
    budget,
    redis: { ...world, logger, sha1, ...(budget && { budget }) },
    openBackend: (directory) => openStore(setup, directory),
    createAuthenticator: ({ users }) => plainAuthenticator(users),
    overrides: {
      groupLimits: groupLimitsOf(setup.tuning),
      kafkaLimits: { stopGraceMs: 200 },
      redisPartBytesMax: setup.seed % 4 === 0 ? 65_536 : 900,
      createCore: (backend) => coreOf(setup, backend),
      opened: (node) => setup.showRaft?.(node.raft),
      broker: (node) => (topics instanceof TopicServers ? topics.brokerOptions(node, setup) : {}),
    },
  }
}

function groupLimitsOf(tuning: ServerTuning): Partial<GroupLimits> {
  const { appendBytesMax, inflightMax, windowBytesMax, flushOperations, flushIntervalMs, queueMax } = tuning
  return {
    appendBytesMax,
    inflightMax,
    windowBytesMax,
    flushOperations,
    flushIntervalMs,
    electionTicks: Math.max(2, Math.round(tuning.electionMs / tuning.heartbeatMs)),
    // Small values of `snapshotEntries` must take effect, although a snapshot may then be large beside the log.
    snapshotLogShare: tuning.snapshotEntries > 20 ? 1 : 1 / 8,
    updateQueueMax: queueMax,
    waitingMax: queueMax,
    readersMax: queueMax,
    // A smaller inbox might never hold one message of each peer.
    inboxMax: Math.max(16, queueMax),
    pendingRpcsMax: queueMax,
    uncommittedBytesMax: tuning.uncommittedBytesMax,
  }
}

function coreOf({ tuning, seed, logger, version }: ServerSetup, backend: StoreBackend): ConsistentCore {
  const core = createConsistentCore({
    store: createStore(backend),
    leaseTtlSecondsMin: 1,
    leaseCheckpointMs: tuning.leaseCheckpointMs,
    watchLimits: seed % 2 === 0 ? defaultWatchLimits : tightWatchLimits,
    directDeletesMax: seed % 5 < 3 ? undefined : 1,
    rangeCacheLimits: seed % 3 === 0 ? defaultRangeCacheLimits : tightRangeCacheLimits,
  })
  logLeaseCommands(core, logger)
  return version === core.commandVersion ? core : buildOf(core, version)
}

/** Logs the commands that the leader proposes for leases. They have no client that could record them. */
function logLeaseCommands({ leaderTasks }: ConsistentCore, logger: Logger): void {
  const tick = leaderTasks.tick.bind(leaderTasks)
  leaderTasks.tick = (nowMs) => {
    const commands = tick(nowMs)
    for (const command of commands) {
      const { kind } = decodeCommand(command).write
      logger.log('debug', kind === 'leaseCheckpoint' ? 'lease-checkpoint' : 'lease-expired')
    }
    return commands
  }
}

/** Imitates another build: the same rules, but another command version. It stops at a command that is newer. */
function buildOf(core: ConsistentCore, commandVersion: number): ConsistentCore {
  const applyInSteps: ConsistentCore['applyInSteps'] = (entry) => {
    const needed = core.clusterVersionFor(entry.command)
    if (needed <= commandVersion) return core.applyInSteps(entry)
    const text = `a command of version ${needed} reached a build that knows ${commandVersion}`
    throw new QuorateError('format-unsupported', text)
  }
  return new Proxy(core, {
    get: (target, key) => {
      if (key === 'commandVersion') return commandVersion
      if (key === 'applyInSteps') return applyInSteps
      const value: unknown = Reflect.get(target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
