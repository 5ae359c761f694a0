/** What the backup service gives to `quorate backup save`. */
import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import type { EtcdNode, OpenBackup, SnapshotDownload } from '../../etcd/server/index.ts'
import { encodeRows } from '../../kafka/backup/index.ts'
import type { SnapshotSource } from '../../replication/groups/index.ts'
import { cutWholeKeys, silentGroups, type WholeKeyCut } from '../backup/increments/index.ts'
import type { WiredNode } from './node.ts'

type Download = (isWanted: () => boolean, cut: SnapshotSource) => Promise<SnapshotDownload>

/** How long groups are probed after a failure. It is short, because the save has waited for them already. */
const probeMs = 2_000

export function backupCallsOf(
  wired: WiredNode,
  download: Download,
): Pick<EtcdNode, 'topicBackups' | 'redisBackup'> {
  const { backups } = wired.broker
  const open = async (timeoutMs: number): Promise<OpenBackup> => {
    const { rows, close } = await backups.open(timeoutMs)
    return { lines: encodeRows(rows), close }
  }
  const explain = async (error: unknown): Promise<never> => {
    throw (await offlineError(wired, error)) ?? error
  }
  return {
    topicBackups: {
      open: (timeoutMs) => open(timeoutMs).catch(explain),
      cut: (timeoutMs, isWanted) => openCut(wired, download, timeoutMs, isWanted).catch(explain),
      read: (partition, range) => backups.read(partition, range),
    },
    async *redisBackup(acceptsImage) {
      try {
        yield* wired.backUpRedis(acceptsImage)
      } catch (error) {
        await explain(error)
      }
    },
  }
}

/**
 * Returns an error that names the offline groups, or undefined if `error` has another cause. A save by hand has all data or
 * fails, because it replaces the last copy.
 */
async function offlineError(
  { catalog, broker, redis: databases, platform }: WiredNode,
  error: unknown,
): Promise<QuorateError | undefined> {
  const isWait = isQuorateError(
    error,
    'timeout',
    'leader-wait-timeout',
    'revision-wait-timeout',
    'outcome-unknown',
    'no-leader',
  )
  if (!isWait || databases === undefined) return undefined
  const groups = { catalog, backups: broker.backups, databases, time: platform.time }
  const silent = await silentGroups(groups, probeMs)
  if (silent.length === 0) return undefined
  const remedy =
    'Start their nodes, which "quorate doctor" names. A continuous backup (--backup-url) saves all other data'
  return new QuorateError(
    'cluster-unhealthy',
    `nothing is saved, because these groups are offline: ${silent.join(', ')}. ${remedy}`,
  )
}

/** Opens keys and topics at one consistent cut, as an increment does, but with all keys instead of their changes. */
async function openCut(
  { broker, core, platform }: WiredNode,
  download: Download,
  timeoutMs: number,
  isWanted: () => boolean,
): Promise<OpenBackup> {
  const open: { keys?: WholeKeyCut; topics?: Awaited<ReturnType<typeof broker.backups.open>> } = {}
  const cutKeys = async (): Promise<string> => {
    open.keys?.snapshot.done()
    while (core.isApplying) await platform.time.yieldBulkTurn()
    open.keys = cutWholeKeys(core)
    return open.keys.place
  }
  try {
    open.topics = await broker.backups.open(timeoutMs, { cutKeys })
    const { snapshot, revision } = present(open.keys, 'the topics have cut the keys')
    const next = (): Uint8Array | undefined => {
      // A node that stops ends its calls before it closes its store.
      if (!isWanted()) throw new QuorateError('cancelled', 'the client does not wait for its backup any more')
      return snapshot.next()
    }
    const keys = { download: await download(isWanted, { ...snapshot, next }), revision }
    return { lines: encodeRows(open.topics.rows), keys, close: open.topics.close }
  } catch (error) {
    open.keys?.snapshot.done()
    open.topics?.close()
    throw error
  }
}
