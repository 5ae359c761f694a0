// What a node tells `quorate doctor` about itself.
import type { Address } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { storedBytesMax, usageOf } from '../../schemas/registry-usage/index.ts'
import type { Listener, NodeFacts } from '../checkup/index.ts'
import type { ServerConfig } from '../config/index.ts'
import { founderWarningOf, type WiredNode } from '../wiring/index.ts'
import { readinessOf } from './health-metrics.ts'
import type { ServerMonitor } from './monitor.ts'
import { openTransactionsOf } from './open-transactions.ts'

/** By the magic numbers of statfs(2) on Linux: tmpfs, ramfs and overlayfs. */
const fileSystems = new Map<number, NodeFacts['fileSystem']>([
  [0x0102_1994, 'memory'],
  [0x8584_58f6, 'memory'],
  [0x794c_7630, 'overlay'],
])

const transactionCountMax = 10
const volumeMsMax = 2_000

export async function nodeFactsOf(
  config: ServerConfig,
  wired: WiredNode,
  monitor: ServerMonitor,
): Promise<NodeFacts> {
  // Each of these may wait for a disk that hangs.
  const [readiness, volume, certificates = []] = await Promise.all([
    // The main process checks its role processes.
    config.roleProcess === undefined ? readinessOf(wired.health) : [],
    monitor.volume.read(volumeMsMax),
    wired.platform.certificateEnds?.(),
  ])
  const jobs = wired.isOutsideCore ? undefined : await jobUsageOf(wired)
  const status = monitor.status()
  const { group, store, budget, log, redis, redisDatabases: databases } = status
  const tlsProblem = await wired.platform.tlsProblem?.()
  const uncertifiedHosts = await wired.platform.uncertifiedHosts?.()
  const isRefusing = Object.values(budget.shortages).some(
    (one) => one?.resource === 'memory' && one.isRefused,
  )
  const hasAlwaysWritableKeys = databases?.mode === 'always-writable' && (redis?.keys ?? 0) > 0
  return {
    wallMs: wired.platform.time.wallMs(),
    listeners: listenersOf(config, wired),
    certificates,
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    clockErrorMs: config.clockErrorMs ?? 0,
    notes: config.notes.concat(founderWarningOf(wired) ?? []),
    problems: group.problems,
    alarms: status.alarms.flatMap(({ memberId, kind }) => (memberId === status.memberId ? [kind] : [])),
    fileSystem: fileSystems.get(volume?.type ?? 0) ?? 'other',
    ...(volume && { volume: { freeBytes: volume.freeBytes, totalBytes: volume.totalBytes } }),
    ...(budget.disk && { budget: budget.disk }),
    store: { usedBytes: store.used, quotaBytes: store.quota },
    schemas: { usedBytes: usageOf(wired.catalog).bytes, quotaBytes: storedBytesMax },
    jobs,
    ...(wired.backupSchedule && { backup: wired.backupSchedule.status() }),
    syncCounts: log.writeTimes.counts,
    recentSyncCounts: monitor.syncs.read(),
    ...(hasAlwaysWritableKeys && {
      alwaysWritable: { isAcknowledgedAlone: ['one', 1].includes(config.redisCopies.writes) },
    }),
    // The remedy after the last colon is cut off, because the rules of `checkup` have their own.
    inexactUses: (databases?.mode === 'always-writable' ? (wired.redis?.warnings ?? []) : [])
      .filter((warning) => warning !== databases?.conversion)
      .map((warning) => warning.replace(/: [^:]*$/, '')),
    failedChecks: readiness.flatMap(({ failure }) => failure ?? []),
    sickness: status.sickness,
    restarts: monitor.restarts,
    refusingMemoryShare: isRefusing ? budget.memory.share : undefined,
    damagedFiles: monitor.damageReports,
    tlsProblem,
    uncertifiedHosts,
    providerProblem: wired.platform.provider?.problem,
    failingWebhooks: [...(wired.served?.webhooks?.problems() ?? [])].flatMap(([name, problem]) =>
      problem === undefined ? [] : [{ name, problem }],
    ),
    transactions: openTransactionsOf(wired).slice(0, transactionCountMax),
    unfinishedRestores:
      !wired.isOutsideCore && wired.node.group.isSettledLeader ? wired.broker.restores.unfinished : [],
    unscrapedMs: config.metricsAddresses.length === 0 ? undefined : monitor.unscrapedMs,
  }
}

/** Undefined while a snapshot replaces the state. */
async function jobUsageOf({ jobs }: WiredNode): Promise<NodeFacts['jobs']> {
  try {
    return await jobs.readLocally(({ usedBytes }) => ({ usedBytes, quotaBytes: jobs.quotaBytes }))
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}

function listenersOf(config: ServerConfig, { served, platform }: WiredNode): Listener[] {
  const needsCertificate = config.tls?.authorities !== undefined
  const of = (
    flag: string,
    addresses: readonly (Address & { socketPath?: string; isLoginRequired?: true })[],
  ): Listener[] =>
    addresses.flatMap(({ host, port, socketPath, isLoginRequired = false, ...tls }) => {
      const isSecure = tls.isSecure === true && tls.isTlsOptional !== true
      const checksCallers =
        flag === 'listen-peer-urls'
          ? platform.arePeersChecked === true
          : isLoginRequired || (isSecure && needsCertificate)
      return socketPath === undefined ? [{ flag, host, port, isSecure, checksCallers }] : []
    })
  // A default address that was in use is not served.
  return [
    ...of('listen-peer-urls', config.peerAddresses),
    ...of('listen-client-urls', config.clientAddresses),
    ...of('listen-client-http-urls', config.httpAddresses),
    ...of('listen-web-urls', config.webAddresses),
    ...of('listen-kafka-urls', served?.kafka.addresses.length === 0 ? [] : config.kafkaAddresses),
    ...of('listen-schema-registry-urls', config.schemaRegistry?.addresses ?? []),
    ...of('listen-redis-urls', served?.redis.addresses.length === 0 ? [] : config.redisAddresses),
    ...of('listen-redis-cluster-urls', config.redisCluster?.addresses ?? []),
    ...of('listen-redis-sentinel-urls', served?.redis.sentinelAddresses ?? []),
  ]
}
