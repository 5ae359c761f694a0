import { emptyBytes, type NodeId, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { settingsName } from '../../redis/administration/index.ts'
import type { BackupPart, RedisSummary } from '../../redis-leaderless/backup/index.ts'
import { restoredSnapshot } from '../../redis-raft/log/index.ts'
import {
  type ConsistentRedis,
  encodeGroupEntry,
  groupEntryName,
  redisGroupNumber,
} from '../../redis-raft/service/index.ts'
import { modeRecordName } from '../redis-mode/index.ts'
import { readRecord, recordMsMax } from './mode-calls.ts'

export interface ImageSummary {
  /** In databases 0 to 15, when the image ended. */
  readonly keyCount: number
}

/** The last message of a backup, and a part of its manifest. */
export interface BackupSummary extends RedisSummary {
  /** The catalog entries with the mode and the settings. Absent in the backups of older releases. */
  readonly catalog?: Readonly<Record<string, string>>
  readonly image?: ImageSummary
}

export interface BackupMessage extends BackupPart {
  readonly image: Uint8Array
}

interface BackupSources {
  readonly catalog: Catalog
  readonly consistent: ConsistentRedis
  collect(): AsyncIterable<BackupPart>
}

const savedEntries = [modeRecordName, settingsName]
const nothing: BackupMessage = { updates: emptyBytes, image: emptyBytes, summary: '' }

/**
 * The always-writable data of the cluster, and then an image of the consistent databases. Errors: `cluster-unhealthy`,
 * `unimplemented` for a caller that knows no images, and those of a read barrier.
 */
export async function* backUpRedis(
  { catalog, consistent, collect }: BackupSources,
  acceptsImage: boolean,
): AsyncGenerator<BackupMessage, void, void> {
  const read = () => catalog.update(recordMsMax, () => ({ changes: [], value: readRecord(catalog) }))
  const { record, version } = await read()
  const hasImage = catalog.get(groupEntryName) !== undefined
  if (hasImage && !acceptsImage)
    throw new QuorateError('unimplemented', 'consistent Redis databases need a newer quorate command')
  let summary: BackupSummary = { keyCount: 0, absentMembers: [] }
  if (record.mode !== 'consistent') {
    for await (const part of collect()) {
      if (part.summary === '') yield { ...nothing, ...part }
      else summary = JSON.parse(part.summary)
    }
    // After a flip, the nodes drop the data that was being scanned.
    if (record.isConverting === true || (await read()).version !== version)
      throw new QuorateError('cluster-unhealthy', 'Redis database 0 is being converted: try again')
  }
  const entries = savedEntries.flatMap((name) => catalog.get(name) ?? [])
  summary = {
    ...summary,
    catalog: Object.fromEntries(entries.map(({ name, value }) => [name, utf8Decode(value) ?? ''])),
  }
  if (hasImage) {
    await consistent.start()
    let keyCount = 0
    const image = async function* (): AsyncGenerator<Uint8Array, void, void> {
      const counts = yield* consistent.routes.image()
      for (const count of counts.slice(record.mode === 'consistent' ? 0 : 1)) keyCount += count
    }
    for await (const chunk of image()) yield { ...nothing, image: chunk }
    summary = { ...summary, image: { keyCount } }
  }
  yield { ...nothing, summary: JSON.stringify(summary) }
}

/** The first snapshot of the consistent databases in a new cluster. */
export function restoredImage(chunks: Iterable<Uint8Array>): {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly chunks: Iterable<Uint8Array>
} {
  const position = { index: 1, term: 1 }
  return { group: redisGroupNumber, ...position, chunks: restoredSnapshot(position, chunks) }
}

/** The catalog entries of a new cluster. `voters` are undefined if the backup has no image. */
export function restoredRedisCatalog(
  saved: Readonly<Record<string, string>>,
  voters: readonly NodeId[] | undefined,
): readonly { readonly name: string; readonly value: Uint8Array }[] {
  const entries = Object.entries(saved).map(([name, text]) => ({ name, value: utf8Encode(text) }))
  return voters === undefined
    ? entries
    : [...entries, { name: groupEntryName, value: encodeGroupEntry(voters) }]
}
