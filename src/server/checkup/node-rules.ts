// The rules about the settings and the resources of one node.
import type { CheckedNode, Checkup, Finding, NodeFacts } from './contract.ts'
import { isLoopback, isOnLoopback } from './hosts.ts'

type Own = Omit<Finding, 'nodes'>

const dayMs = 86_400_000
const certificateDaysMin = 30
const syncMsMax = 32
/** Redis writes are refused when only this much of the disk reserve is free. */
const redisReserveShare = 0.5
/** The share of log syncs that may exceed `syncMsMax`: since the start, and in the last minute. */
const slowShareMax = { lasting: 0.01, recent: 0.1 }
/** Fewer syncs than this are too small a sample. */
export const syncCountMin = 100
const freeShareMin = 0.1
const quotaShareMax = 0.8
/** A backup is overdue at this age, as for the alert QuorateBackupOld. */
const backupAgeMsMax = 300_000
const peerFlag = 'listen-peer-urls'

export function nodeFindings({ name, facts }: CheckedNode, checkup: Checkup): Finding[] {
  if (typeof facts === 'string') return []
  const own = [
    ...aboutListeners(facts, checkup),
    ...aboutCertificates(facts),
    ...aboutHealth(facts),
    ...aboutFileSystem(facts, checkup),
    ...aboutSpace(facts),
    ...aboutMemory(facts),
    ...aboutDamage(facts),
    ...aboutSyncs(facts),
    ...aboutBackups(facts),
    ...aboutRedis(facts, checkup),
  ]
  return own.map((finding) => ({ ...finding, nodes: [name] }))
}

export function isBackupOverdue({ ageMs }: NonNullable<NodeFacts['backup']>): boolean {
  return ageMs > backupAgeMsMax
}

function* aboutBackups({ backup }: NodeFacts): Iterable<Own> {
  if (backup === undefined) return
  const minutes = Math.floor(backup.ageMs / 60_000)
  if (isBackupOverdue(backup))
    yield {
      level: 'error',
      check: 'backup-old',
      problem: backup.hasBackup
        ? `The backup may lack the writes of the last ${minutes} minutes.`
        : `The store has no complete backup, ${minutes} minutes after the first attempt.`,
      remedy:
        'Look for backup-failed in the logs of the voters. Without it, the store is too slow for the data.',
    }
  if (backup.problem !== undefined)
    yield {
      level: 'warning',
      check: 'backup-failing',
      problem: `The backup has failed: ${backup.problem}.`,
      remedy: backup.offlineGroups
        ? 'Start the nodes of these groups.'
        : 'Remove the cause. The voters try again within ten minutes.',
    }
}

function* aboutListeners({ listeners }: NodeFacts, { hasUsers }: Checkup): Iterable<Own> {
  const exposed = listeners.filter(({ host }) => !isLoopback(host))
  if (exposed.some(({ flag, checksCallers }) => flag === peerFlag && !checksCallers))
    yield {
      level: 'error',
      check: 'peers-unchecked',
      problem: 'Whoever reaches the peer port can act as a member, and so read and change all data.',
      remedy:
        'Use only https:// peer URLs, with --tls-dir (see "quorate certificates") or --peer-trusted-ca-file.',
    }
  const forClients = exposed.filter(({ flag }) => flag !== peerFlag)
  const flagsOf = (some: typeof forClients): string =>
    [...new Set(some.map(({ flag }) => `--${flag}`))].join(', ')
  const open = flagsOf(forClients.filter(({ checksCallers }) => !hasUsers && !checksCallers))
  if (open !== '')
    yield {
      level: 'error',
      check: 'no-users',
      problem: `Other machines need no login at ${open}.`,
      remedy: 'Run "quorate user add root" and "quorate auth enable", or listen only on 127.0.0.1.',
    }
  const plain = flagsOf(forClients.filter(({ isSecure }) => !isSecure))
  if (plain !== '')
    yield {
      level: 'warning',
      check: 'no-tls',
      problem: `Data and passwords cross the network without TLS at ${plain}.`,
      remedy:
        'Set --tls-dir, or --cert-file and --key-file, and write https://, ssl:// or rediss:// in these flags.',
    }
}

function* aboutCertificates({
  certificates,
  wallMs,
  tlsProblem,
  uncertifiedHosts = [],
}: NodeFacts): Iterable<Own> {
  if (tlsProblem !== undefined)
    yield {
      level: 'warning',
      check: 'tls-files',
      problem: `The node uses its earlier TLS files, and would not start with the present ones: ${tlsProblem}.`,
      remedy: 'Correct the files before the next restart. The node reads them again by itself.',
    }
  if (uncertifiedHosts.length > 0)
    yield {
      level: 'warning',
      check: 'tls-files',
      problem: `The node advertises ${uncertifiedHosts.join(', ')}, which its certificate lacks, so new connections there fail.`,
      remedy: 'Replace the certificate by one with all hosts, or correct the flags that advertise.',
    }
  for (const { flag, endMs } of certificates) {
    const days = Math.floor((endMs - wallMs) / dayMs)
    if (days >= certificateDaysMin) continue
    const end = days < 0 ? 'has expired' : days < 2 ? 'expires within two days' : `expires in ${days} days`
    yield {
      level: days < 0 ? 'error' : 'warning',
      check: 'certificate',
      problem: `The certificate in --${flag} ${end}.`,
      remedy: 'Replace the file. The node reads it again without a restart.',
    }
  }
}

function* aboutHealth({ alarms, problems, notes }: NodeFacts): Iterable<Own> {
  for (const alarm of alarms)
    yield alarm === 'noSpace'
      ? {
          level: 'error',
          check: 'alarm',
          problem: 'The alarm NOSPACE is on, so writes of keys are refused.',
          remedy:
            'Enlarge the disk or --quota-backend-bytes, or delete keys, compact, write one key, and compact again.',
        }
      : {
          level: 'error',
          check: 'alarm',
          problem: `The alarm ${alarm.toUpperCase()} is on.`,
          remedy: 'Test the memory and the disk of the machine, and see docs/operate/recovery.md.',
        }
  for (const problem of problems)
    yield {
      level: 'error',
      check: 'problem',
      problem: `The node reports: ${problem}.`,
      remedy: 'Read its log. docs/operate/monitoring.md has the remedy for each problem.',
    }
  for (const note of notes)
    yield {
      level: 'note',
      check: 'flags',
      problem: `The node has noted at its start: ${note}.`,
      remedy: 'Change the flag and restart the node, unless this is intended.',
    }
}

function* aboutFileSystem({ fileSystem }: NodeFacts, checkup: Checkup): Iterable<Own> {
  if (fileSystem === 'other') return
  yield {
    level: isOnLoopback(checkup) ? 'note' : 'warning',
    check: 'not-durable',
    problem:
      fileSystem === 'memory'
        ? 'The data is only in memory, so a sync does nothing and a reboot loses it.'
        : 'The data is in the file system of a container, and is deleted with it.',
    remedy: 'Put --data-dir on a disk or a persistent volume.',
  }
}

function* aboutSpace({ volume, budget, store, schemas, jobs }: NodeFacts): Iterable<Own> {
  const remedy =
    'Enlarge the disk or --disk-budget, delete topics, records or Redis data, or add data nodes. ' +
    'Retention frees only closed segments.'
  if (budget !== undefined && budget.freeBytes < budget.reserveBytes) {
    const writers =
      budget.freeBytes < redisReserveShare * budget.reserveBytes ? 'Producers and Redis writes' : 'Producers'
    const problem = `${writers} are refused: only ${sizeText(budget.freeBytes)} of disk space are left.`
    yield { level: 'error', check: 'disk-space', problem, remedy }
  } else if (
    (budget !== undefined && budget.freeBytes < 1.5 * budget.reserveBytes) ||
    (volume !== undefined && volume.freeBytes < freeShareMin * volume.totalBytes)
  ) {
    const problem = `Only ${sizeText((budget ?? volume)?.freeBytes ?? 0)} of disk space are left.`
    yield { level: 'warning', check: 'disk-space', problem, remedy }
  }
  if (store.quotaBytes > 0 && store.usedBytes > quotaShareMax * store.quotaBytes)
    yield {
      level: 'warning',
      check: 'quota',
      problem: `The keys use ${sizeText(store.usedBytes)} of their quota of ${sizeText(store.quotaBytes)}.`,
      remedy: 'Delete keys, or raise --quota-backend-bytes.',
    }
  if (jobs !== undefined && jobs.usedBytes > quotaShareMax * jobs.quotaBytes)
    yield {
      level: 'warning',
      check: 'jobs-quota',
      problem: `The job queues use ${sizeText(jobs.usedBytes)} of their quota of ${sizeText(jobs.quotaBytes)}.`,
      remedy:
        '"quorate jobs list" shows where. Add workers, delete dead letters, run "quorate jobs drain --finished", or raise ' +
        '--jobs-quota-bytes.',
    }
  if (schemas !== undefined && schemas.usedBytes > quotaShareMax * schemas.quotaBytes)
    yield {
      level: 'warning',
      check: 'schemas',
      problem: `The schema registry uses ${sizeText(schemas.usedBytes)} of its ${sizeText(schemas.quotaBytes)}.`,
      remedy: 'Delete unused subjects permanently.',
    }
}

function* aboutMemory({ refusingMemoryShare: share }: NodeFacts): Iterable<Own> {
  if (share === undefined) return
  yield {
    level: 'error',
    check: 'memory',
    problem: `Writes are refused: the node uses ${Math.floor(100 * share)} % of its memory budget.`,
    remedy: 'Delete Redis keys, set maxmemory with an eviction policy, or raise --memory-budget.',
  }
}

function* aboutDamage({ damagedFiles = 0 }: NodeFacts): Iterable<Own> {
  if (damagedFiles === 0) return
  yield {
    level: 'note',
    check: 'damaged-files',
    problem: `The node has reported damaged files ${damagedFiles === 1 ? 'once' : `${damagedFiles} times`} since its start.`,
    remedy:
      'It repairs them from other replicas. Check the kernel log, and replace the disk if it happens again.',
  }
}

function* aboutSyncs({ syncCounts, recentSyncCounts = syncCounts }: NodeFacts): Iterable<Own> {
  const [lasting, recent] = [slowShareOf(syncCounts), slowShareOf(recentSyncCounts)]
  if (recent <= (lasting > slowShareMax.lasting ? slowShareMax.lasting : slowShareMax.recent)) return
  yield {
    level: 'warning',
    check: 'slow-disk',
    problem: `${Math.round(100 * recent)} % of the recent log writes took more than ${syncMsMax} ms.`,
    remedy: 'Give the node an SSD of its own, and enough CPU. Every write waits for such a sync.',
  }
}

function* aboutRedis({ inexactUses, alwaysWritable }: NodeFacts, { nodes }: Checkup): Iterable<Own> {
  for (const use of inexactUses)
    yield {
      level: 'warning',
      check: 'redis-inexact',
      problem: `${use}.`,
      remedy: 'Use a database from 1 to 15, or start all nodes with --redis-mode consistent.',
    }
  if (alwaysWritable?.isAcknowledgedAlone === true && nodes.length > 1)
    yield {
      level: 'note',
      check: 'redis-one-copy',
      problem:
        'Redis database 0 acknowledges a write when one node has it, so a lost disk takes the last ones.',
      remedy: 'Unless it is a cache, set --redis-write-copies quorum or --redis-mode consistent.',
    }
}

function slowShareOf(counts: readonly number[]): number {
  const sum = (some: readonly number[]): number => some.reduce((total, count) => total + count, 0)
  return sum(counts) < syncCountMin ? 0 : sum(counts.slice(Math.log2(syncMsMax) + 1)) / sum(counts)
}

export function sizeText(bytes: number): string {
  const mebibytes = bytes / 2 ** 20
  return mebibytes < 10_240 ? `${Math.floor(mebibytes)} MiB` : `${Math.floor(mebibytes / 1_024)} GiB`
}
