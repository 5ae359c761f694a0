/** Reads a queue that 0.3.0 or an older release has kept in topics and keys. */
import { latin1FromBytes, utf8Encode } from '../../../base/util/index.ts'
import { topicOfQueue } from '../../../etcd/job-service/index.ts'
import type { SavedTopicTable } from '../../../kafka/backup/index.ts'
import { oldQueueNamedBy, oldTopicSettings, oldTopicsOf } from '../../migrations/index.ts'
import type { OldQueue } from '../parts/index.ts'
import type { SavedPart, SavedState } from './saved-parts.ts'
import { readSavedPrefix } from './saved-prefix.ts'
import { readSavedTopic } from './saved-topic.ts'

export interface SavedOldQueue extends SavedPart {
  readonly old: OldQueue
}

/** Returns the names of all such queues, also of those that were migrated. */
export function oldQueuesIn(table: SavedTopicTable): string[] {
  const named = new Set(table.names.flatMap((name) => oldQueueNamedBy(name) ?? []))
  return [...named].filter((queue) => oldTopicsOf(table, queue).length > 0)
}

/** Returns undefined if the backup has no such queue. Error: `data-damaged`. */
export async function readSavedOldQueue(
  state: SavedState,
  table: SavedTopicTable,
  name: string,
): Promise<SavedOldQueue | undefined> {
  const normal = topicOfQueue(name)
  const topics: Awaited<ReturnType<typeof readSavedTopic>>[] = []
  for (const topic of oldTopicsOf(table, name)) {
    const read = await readSavedTopic(state, topic.name)
    // The settings of share groups are not restored, so those of the topic must show the migration that it is the queue's.
    const isMarked = topic.name !== normal && topic.name !== `${normal}.dead`
    const configuration = { ...read.saved.configuration, ...(isMarked && oldTopicSettings) }
    topics.push({ ...read, saved: { ...read.saved, configuration } })
  }
  const [delayed, ...otherTopics] = topics
  if (delayed === undefined) return undefined
  const keys = await readSavedPrefix(state, latin1FromBytes(utf8Encode(`${normal}/`)), { mayBeEmpty: true })
  return {
    savedAt: delayed.savedAt,
    older: topics.flatMap(({ older = [] }) => older),
    old: { name, delayed, otherTopics, keys },
    async check() {
      for (const { check } of topics) await check()
    },
  }
}
