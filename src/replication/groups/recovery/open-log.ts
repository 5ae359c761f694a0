import type { Logger } from '../../../base/io/index.ts'
import { type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { Configuration } from '../../raft/index.ts'
import { type OtherCopies, openRepairedLog, type SnapshotStore, type WriteAheadLog } from '../../wal/index.ts'
import { commandBytesLimit, localGroupFirst, type NodeOptions } from '../contract/index.ts'
import type { Identity } from '../directory/index.ts'
import { configurationOf, decodeMemberList } from '../membership/index.ts'

type OpenSnapshots = (group: number) => Promise<SnapshotStore>

/** Opens the log of a node, and repairs damage in it if other nodes have the entries. Errors: the data codes. */
export async function openNodeLog(
  options: NodeOptions<unknown>,
  identity: Identity,
  openSnapshots: OpenSnapshots,
): Promise<WriteAheadLog> {
  const { disk, time, logger, dataDirectory, limits, segmentBytesMax, maybe } = options
  const { clusterId, nodeId, isReady } = identity
  const directory = logDirectory(dataDirectory)
  if (isReady && !((await disk.exists(directory)) && (await disk.list(directory)).length > 0)) {
    throw new QuorateError(
      'data-damaged',
      `${directory} is missing or empty, but this member had a log there. It may have voted, so it must not start as a ` +
        'new member. Remove it and add it again with an empty data directory.',
    )
  }
  const entryBytesMax = Math.max(limits.commandBytesMax, commandBytesLimit) + 1024
  return await openRepairedLog(
    { disk, time, logger, maybe, directory, clusterId, nodeId, segmentBytesMax, entryBytesMax },
    otherCopies(options, identity, openSnapshots),
  )
}

/**
 * Marks the groups of a damaged last batch as having lost entries, if the store has applied one of its entries. Such a batch
 * looks like a torn tail, but it was durable. The leaders send the entries again. If one of the groups is local, nothing is
 * marked, and recovery refuses the start.
 */
export async function noteLostTail(
  {
    log,
    snapshots,
    logger,
  }: { readonly log: WriteAheadLog; readonly snapshots: SnapshotStore; readonly logger: Logger },
  appliedIndex: number,
): Promise<void> {
  const cut = log.recovered.filter(({ end, endBeforeCut = 0 }) => endBeforeCut > end.index)
  const { end, endBeforeCut = 0 } = cut.find(({ group }) => group === 0) ?? {}
  if (end === undefined || appliedIndex <= end.index || appliedIndex > endBeforeCut) return
  // The store is also ahead of the log during the install of a snapshot, which is no loss.
  if (snapshots.list().some(({ mark }) => mark.end.index === appliedIndex)) return
  if (cut.some(({ group }) => group >= localGroupFirst)) return
  const groups = cut.map(({ group }) => group)
  const cause = `the store has applied entry ${appliedIndex}, which was in the damaged end of the log`
  logger.log('error', 'log-damaged', { cause, incompleteGroups: groups.join() })
  await Promise.all(groups.map((group) => log.beginLoss(group)))
}

export function logDirectory(dataDirectory: string): string {
  return `${dataDirectory}/wal`
}

/** Whether another node votes in this configuration. A learner may lack acknowledged entries, and can never lead. */
export function hasOtherVoters({ voters, outgoing }: Configuration, nodeId: NodeId): boolean {
  return [...voters, ...outgoing].some((id) => id !== nodeId)
}

function otherCopies(
  { forceNewCluster }: NodeOptions<unknown>,
  { nodeId, members, isOutsideCore = false }: Identity,
  openSnapshots: OpenSnapshots,
): OtherCopies {
  const isReplicated = async (group: number, inLog: Configuration | undefined): Promise<boolean> => {
    if (group >= localGroupFirst || (group === 0 && isOutsideCore)) return false
    const first = group === 0 ? configurationOf(decodeMemberList(members)) : undefined
    const newest = inLog ?? (await openSnapshots(group)).list()[0]?.mark.configuration ?? first
    return newest === undefined || hasOtherVoters(newest, nodeId)
  }
  return {
    isReplicated,
    hasPeers: async (inLog) => forceNewCluster !== true && (isOutsideCore || (await isReplicated(0, inLog))),
    async findSnapshot(group, first, last) {
      const snapshots = await openSnapshots(group)
      for (const file of snapshots.list().toReversed()) {
        const { end } = file.mark
        if (end.index < first || end.index > last) continue
        if (await snapshots.verify(file, () => Promise.resolve())) return end
      }
      return undefined
    },
  }
}
