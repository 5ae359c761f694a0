/** Reads one topic of a backup. */
import type { Disk } from '../../../base/io/index.ts'
import { Progress } from '../../../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  checkTopicBackup,
  findSavedTopic,
  openTopicBackup,
  type SavedTopic,
  type SavedTopicTable,
  savedTopicIds,
  savedTopicTable,
  type TopicBackup,
} from '../../../kafka/backup/index.ts'
import { partPaths } from '../files/index.ts'
import { type OfflinePart, offlineParts, replayedTopicId, replayedTopics } from '../increments/index.ts'
import { missingTopicText, sizeText } from '../part-plans/index.ts'
import { foreignPartError } from './checked-backup.ts'
import { timeText } from './restore-time.ts'
import { incomplete, replayPart, type SavedPart, type SavedState } from './saved-parts.ts'

/** How many other backups are searched for a missing topic. Each costs a few requests. */
const searchedBackupsMax = 30

/** Errors: `file-not-found`, which says what the backup has; `data-damaged`. */
export async function readSavedTopic(
  state: SavedState,
  name: string,
): Promise<SavedPart & { readonly saved: SavedTopic; readonly files: { disk: Disk; directory: string } }> {
  const { disk } = state
  const { base, directory } = await openTopics(state)
  const others = [...savedTopicIds(base.rows)].filter(([each]) => each !== name)
  let lastSeenMs: number | undefined
  const part = { kind: 'topic', otherIds: new Set(others.map(([, id]) => id)) } as const
  const { replay, savedAt } = await replayPart(state, part, {
    reached(reached, endedMs) {
      if (replayedTopicId(reached, name) !== undefined) lastSeenMs = endedMs
    },
  })
  const isWanted = (partition: string): boolean => partition.startsWith(`${id}-`)
  const id = replay && replayedTopicId(replay, name)
  const rows = replay ? await replayedTopics(replay, base.rows, { disk, directory, isWanted }) : base.rows
  const saved = findSavedTopic(rows, name)
  if (saved !== undefined)
    return {
      savedAt,
      older: (replay ? offlineParts(replay) : []).flatMap((each) => ofTopic(each, name)),
      saved,
      files: { disk, directory },
      check: () => checkRecords(disk, { ...base, rows: saved.partitions }),
    }
  lastSeenMs ??= await searchTopic(state, name)
  const lastSeen = lastSeenMs === undefined ? undefined : timeText(lastSeenMs)
  const names = [...savedTopicIds(rows).keys()]
  throw new QuorateError('file-not-found', missingTopicText(name, { savedAt, names, lastSeen }))
}

/** Reads the names and the settings of all topics, and no records. Error: `data-damaged`. */
export async function readTopicTable(state: SavedState): Promise<SavedTopicTable> {
  const { base, directory } = await openTopics(state)
  const part = { kind: 'topic', otherIds: new Set(savedTopicIds(base.rows).values()) } as const
  const { replay } = await replayPart(state, part, {})
  const place = { disk: state.disk, directory, isWanted: () => false }
  return savedTopicTable(replay ? await replayedTopics(replay, base.rows, place) : base.rows)
}

async function openTopics(state: SavedState): Promise<{ base: TopicBackup; directory: string }> {
  const { manifest, disk } = state
  const { directory, list } = partPaths(state.directory, manifest.number).topics
  if (!(await disk.exists(`${directory}/${list}`))) throw incomplete(`${directory}/${list}`)
  const base = await openTopicBackup(disk, directory, list)
  if (base.checksum !== manifest.parts.topics.checksum) throw foreignPartError(`${directory}/${list}`)
  return { base, directory }
}

function ofTopic({ group, savedMs, topics = {} }: OfflinePart, name: string): OfflinePart[] {
  const own = Object.entries(topics).filter(([topic]) => topic === name)
  return own.length === 0 ? [] : [{ group, savedMs, topics: Object.fromEntries(own) }]
}

async function checkRecords(disk: Disk, backup: TopicBackup): Promise<void> {
  let bytes = 0
  const progress = new Progress(() => `${sizeText(bytes)} of records checked`)
  await checkTopicBackup(disk, backup, (more) => {
    bytes += more
  }).finally(() => progress.end())
}

/** Returns the end time of the newest other backup that has the topic, as a hint for --at. */
async function searchTopic({ stored }: SavedState, name: string): Promise<number | undefined> {
  if (stored === undefined) return undefined
  const { store, plan } = stored
  const { backups } = plan.index
  for (const backup of backups
    .filter((each) => each !== plan.backup)
    .slice(-searchedBackupsMax)
    .reverse()) {
    try {
      const files = await store.open(plan.index, backup)
      const list = files.files().find(({ path }) => path.startsWith('topics/list.'))?.path ?? ''
      if (savedTopicIds((await openTopicBackup(files, files.path, list)).rows).has(name))
        return backup.endedMs
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged', 'file-not-found')) throw error
    }
  }
  return undefined
}
