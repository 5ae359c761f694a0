import type { Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { type EventCommand, expiredBefore, type PartitionName, type Trim } from '../../state/index.ts'
import type { BindingSettings, LoggedSettings } from '../changes/index.ts'
import { type Topic, type TopicConfiguration, topicIdOf } from '../contract/index.ts'
import { type ConfirmedTopics, retentionOf } from '../metadata/index.ts'
import type { PartitionGroup } from '../partitions/index.ts'

export interface HousekeepingOptions {
  readonly time: Time
  readonly logger: Logger
  groups(): Iterable<PartitionGroup>
  readonly settings: Pick<LoggedSettings, 'bind' | 'learn' | 'doubtful'>
  /** Looks up a topic in a catalog that may be stale, so it only tells where there may be work. */
  topicById(id: string): Topic | undefined
  confirmTopics(timeoutMs: number): Promise<ConfirmedTopics>
  isStopped(): boolean
}

const timeoutMs = 5_000
/** One command names at most this many partitions. */
const partitionsMax = 1_000
/** Other callbacks of the event loop run after this many committed offsets. */
const offsetsPerTurn = 5_000

/** Deletes expired records, and the partitions of deleted topics. Only the leader of a group does that, with commands. */
export async function runHousekeeping(options: HousekeepingOptions): Promise<void> {
  for (const group of options.groups()) {
    if (options.isStopped()) return
    if (!group.isReady) continue
    try {
      await expire(group, options)
      await dropOrphans(group, options)
      await options.settings.learn(group, options.settings.doubtful(group).slice(0, partitionsMax), timeoutMs)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      options.logger.log('debug', 'housekeeping-failed', { group: group.number, cause: error.message })
    }
  }
}

async function expire(group: PartitionGroup, options: HousekeepingOptions): Promise<void> {
  const { time, settings, topicById } = options
  const due = dueTrims(group, group.log.partitions(), (id) => topicById(id)?.configuration, time)
  await proposeInParts(due, async (part) => {
    const names = part.map(({ partition }) => partition)
    await trim(group, names, await settings.bind(group, timeoutMs), options)
  })
}

async function trim(
  group: PartitionGroup,
  partitions: readonly PartitionName[],
  { configurationOf }: BindingSettings,
  { time, logger }: HousekeepingOptions,
): Promise<void> {
  group.requireReady()
  const trims = dueTrims(group, partitions, configurationOf, time)
  if (trims.length > 0) await group.propose({ kind: 'trim', trims }, 'trimmed', timeoutMs, group.term)
  for (const { partition, startOffset } of trims)
    logger.log('info', 'records-expired', { partition, startOffset })
}

function dueTrims(
  group: PartitionGroup,
  partitions: Iterable<PartitionName>,
  configurationOf: (topicId: string) => TopicConfiguration | undefined,
  time: Time,
): readonly Trim[] {
  const nowMs = time.wallMs()
  const clockMs = group.log.clockAt(nowMs)
  const trims: Trim[] = []
  for (const partition of partitions) {
    const configuration = configurationOf(topicIdOf(partition))
    if (configuration === undefined) continue
    const state = group.compactedPartition(partition)
    const startOffset = expiredBefore({ ...state, clockMs }, retentionOf(configuration), nowMs)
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
  // A node that lags may not know a new topic yet. The topic was created before its partitions, so a confirmed catalog has it.
  const topics = await options.confirmTopics(timeoutMs)
  const orphans = candidates.filter((partition) => topics.isDeleted(topicIdOf(partition)))
  await proposeInParts(orphans, async (partitions) => {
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
