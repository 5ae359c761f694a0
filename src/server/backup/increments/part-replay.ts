// A replay for one part of a backup. It must read all increments, but keeps only the series that the part can need.
import { topicIdOf } from '../../../kafka/broker/index.ts'
import { decodeJson } from './frames.ts'
import { jobSeries } from './job-changes.ts'
import { type KeysHead, keySeries, keysHeadRow } from './key-changes.ts'
import { updateSeries } from './redis-changes.ts'
import { pendingSeries, type Replay, type Spool } from './replay.ts'
import { factSeries, recordSeries, topicRows } from './topic-changes.ts'

export type ReplayedPart =
  /** The id of the wanted topic is known only at the end. `otherIds` are those of topics with other names. */
  | { readonly kind: 'topic'; readonly otherIds: ReadonlySet<string> }
  | { readonly kind: 'keys' | 'jobs' }
  /** `hasUpdates`: with the always-writable database. */
  | { readonly kind: 'redis'; readonly hasUpdates: boolean }

export function spoolFor(part: ReplayedPart, spool: Spool): Spool {
  return {
    append: (name, chunk) => (isNeeded(part, name) ? spool.append(name, chunk) : undefined),
    clear: (name) => spool.clear(name),
    read: (name) => spool.read(name),
  }
}

function isNeeded(part: ReplayedPart, series: string): boolean {
  if (series === keySeries) return part.kind === 'keys'
  if (series.startsWith(jobSeries)) return part.kind === 'jobs'
  const prefix = [recordSeries(''), factSeries('')].find((each) => series.startsWith(each))
  if (prefix !== undefined)
    return part.kind === 'topic' && !part.otherIds.has(topicIdOf(series.slice(prefix.length)))
  return series === pendingSeries || (part.kind === 'redis' && (part.hasUpdates || series !== updateSeries))
}

/** The revision of the keys, as far as the replay has come. */
export function replayedRevision(replay: Replay): number {
  return decodeJson<KeysHead>(replay.row(keysHeadRow.prefix)).revision
}

/** The id of the topic with this name, as far as the replay has come. */
export function replayedTopicId(replay: Replay, name: string): string | undefined {
  const row = replay.find(
    topicRows.prefix + topicRows.nameOf(JSON.stringify({ kind: 'catalog', name: `topic/${name}` })),
  )
  return row && JSON.parse(decodeJson<{ value: string }>(row).value).id
}
