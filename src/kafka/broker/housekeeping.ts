import type { Logger, Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { type EventCommand, expiredBefore, type PartitionName, type Trim } from '../state/index.ts'
import { type Topic, topicIdOf } from './contract.ts'
import type { PartitionGroup } from './partition-group.ts'
import { retentionOf } from './topic-cleanup.ts'

export interface HousekeepingOptions {
  readonly time: Time
  readonly logger: Logger
  groups(): Iterable<PartitionGroup>
  topicById(id: string): Topic | undefined
  /** False if there may be topics that `topicById` does not find. */
  knowsAllTopics(): boolean
  /** Resolves when this node knows every change of topics that the core has acknowledged. */
  confirmTopics(timeoutMs: number): Promise<void>
  isStopped(): boolean
}

const timeoutMs = 5_000
/** Partitions in one command. */
const partitionsMax = 1_000
/** Other callbacks of the event loop run after this many. */
const offsetsPerTurn = 5_000

/** Deletes expired records, and the partitions of deleted topics. Only the leader of a group does that, with commands. */
export async function runHousekeeping(options: HousekeepingOptions): Promise<void> {
  for (const group of options.groups()) {
    if (options.isStopped()) return
    if (!group.isReady) continue
    try {
      await expire(group, options)
      await dropOrphans(group, options)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      options.logger.log('debug', 'housekeeping-failed', { group: group.number, cause: error.message })
    }
  }
}

async function expire(group: PartitionGroup, options: HousekeepingOptions): Promise<void> {
  if (dueTrims(group, options).length === 0) return
  // A node that is behind may not know yet that a topic keeps its records for longer now.
  await options.confirmTopics(timeoutMs)
  await proposeInParts(dueTrims(group, options), async (part) => {
    await group.propose({ kind: 'trim', trims: part }, 'trimmed', timeoutMs)
    for (const { partition, startOffset } of part) {
      options.logger.log('info', 'records-expired', { partition, startOffset })
    }
  })
}

function dueTrims(group: PartitionGroup, options: HousekeepingOptions): readonly Trim[] {
  const nowMs = options.time.wallMs()
  const trims: Trim[] = []
  for (const partition of group.log.partitions()) {
    const topic = options.topicById(topicIdOf(partition))
    if (topic === undefined) continue
    const state = group.compactedPartition(partition)
    const startOffset = expiredBefore(state, retentionOf(topic.configuration), nowMs)
    if (startOffset > state.startOffset) trims.push({ partition, startOffset })
  }
  return trims
}

/** Deletes partitions without a topic, and what consumer groups have committed for them. */
async function dropOrphans(group: PartitionGroup, options: HousekeepingOptions): Promise<void> {
  const isOrphan = (partition: PartitionName): boolean =>
    options.topicById(topicIdOf(partition)) === undefined
  const candidates = (await partitionsOf(group, options.time)).filter(isOrphan)
  if (candidates.length === 0) return
  // A node that is behind may not know a new topic yet. Its partitions were created after it, so this read finds it.
  await options.confirmTopics(timeoutMs)
  if (!options.knowsAllTopics()) return
  await proposeInParts(candidates.filter(isOrphan), async (partitions) => {
    const command: EventCommand = { kind: 'drop', partitions }
    await group.propose(command, 'done', timeoutMs)
    options.logger.log('info', 'partitions-deleted', { group: group.number, count: partitions.length })
  })
}

/** The partitions of the group, and all others for which it has committed offsets. */
async function partitionsOf({ log }: PartitionGroup, time: Time): Promise<PartitionName[]> {
  const partitions = new Set(log.partitions())
  let offsets = 0
  for (const consumers of [...log.groupsWithOffsets()]) {
    for (const { partition } of log.committedOffsets(consumers)) {
      partitions.add(partition)
      offsets++
    }
    if (offsets < offsetsPerTurn) continue
    offsets = 0
    await time.yieldBulkTurn()
  }
  return [...partitions]
}

async function proposeInParts<T>(all: readonly T[], propose: (part: T[]) => Promise<void>): Promise<void> {
  for (let i = 0; i < all.length; i += partitionsMax) await propose(all.slice(i, i + partitionsMax))
}
