// One topic of a backup, as a restore into a running cluster reads it.
import type { Disk } from '../../base/io/index.ts'
import { crc32c, present, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { baseOffsetOf } from '../codec/index.ts'
import { type AbortedTransaction, RestoredBatches } from '../state/index.ts'
import { readBatches } from './batch-files.ts'
import { savedPartitionOf, undecidedIn } from './restore.ts'
import { type BeginStep, type GroupPlace, schemaChecksumOf, schemaEntryName } from './restore-steps.ts'
import type { BackupRow, HeadRow, PartitionRow } from './rows.ts'

export interface SavedTopic extends Pick<BeginStep, 'source' | 'configuration' | 'replicationFactor'> {
  readonly name: string
  readonly head: HeadRow
  /** The rows of the partitions, by their numbers. */
  readonly partitions: readonly PartitionRow[]
  readonly places: readonly GroupPlace[]
  /** The checksum of each schema in its subjects, by id. */
  readonly schemas: ReadonlyMap<number, number>
}

export interface RestoredBatch {
  readonly bytes: Uint8Array
  /** The transaction that this batch aborts, if it is such a marker. */
  readonly aborted: AbortedTransaction | undefined
}

type TopicEntry = Partial<Pick<SavedTopic, 'configuration' | 'replicationFactor'>> & {
  readonly id: string
  readonly partitions: readonly number[]
}

const topicPrefix = 'topic/'

/** The id of each topic in a backup, by its name. */
export function savedTopicIds(rows: readonly BackupRow[]): ReadonlyMap<string, string> {
  const ids = new Map<string, string>()
  for (const [name, value] of catalogOf(rows))
    if (name.startsWith(topicPrefix)) ids.set(name.slice(topicPrefix.length), JSON.parse(value).id)
  return ids
}

/** The names and the settings of the topics in a backup. */
export interface SavedTopicTable {
  readonly names: readonly string[]
  topic(name: string): Pick<SavedTopic, 'name' | 'configuration'> | undefined
  groupConfiguration(group: string): SavedTopic['configuration']
}

export function savedTopicTable(rows: readonly BackupRow[]): SavedTopicTable {
  const catalog = catalogOf(rows)
  return {
    names: [...savedTopicIds(rows).keys()],
    topic(name) {
      const entry = catalog.get(topicPrefix + name)
      return entry === undefined ? undefined : { name, configuration: JSON.parse(entry).configuration ?? {} }
    },
    groupConfiguration: (group) =>
      JSON.parse(catalog.get(`group-configuration/${group}`) ?? '{}').configuration ?? {},
  }
}

/** Returns a topic of a backup, or undefined if the backup lacks it. Error: `data-damaged`. */
export function findSavedTopic(rows: readonly BackupRow[], name: string): SavedTopic | undefined {
  const catalog = catalogOf(rows)
  const entry = catalog.get(topicPrefix + name)
  const [head] = rows
  if (entry === undefined || head?.kind !== 'head') return undefined
  const { id, partitions: groups, configuration = {}, replicationFactor }: TopicEntry = JSON.parse(entry)
  const numbers = new Map(groups.map((_, number) => [`${id}-${number}`, number]))
  const byName = new Map(rows.flatMap((row) => (row.kind === 'partition' ? [[row.name, row]] : [])))
  const partitions = Array.from(numbers.keys(), (partition) => {
    const row = byName.get(partition)
    if (row === undefined) throw new QuorateError('data-damaged', `the backup lacks ${partition} of ${name}`)
    return row
  })
  const places = rows.flatMap((row): GroupPlace[] => {
    if ((row.kind !== 'offset' && row.kind !== 'share') || !numbers.has(row.partition)) return []
    const place = { group: row.group, partition: present(numbers.get(row.partition), 'it is of the topic') }
    return [
      row.kind === 'share'
        ? { ...place, state: row.state }
        : { ...place, offset: row.offset, metadata: row.metadata },
    ]
  })
  const content = crc32c(utf8Encode(JSON.stringify([head.undecided, partitions, places, configuration])))
  const source = `${id}-${content.toString(16)}`
  const schemas = schemasOf(catalog, name)
  return { name, head, source, configuration, replicationFactor, partitions, places, schemas }
}

/** The batches of the restored partition, from its first one on. Errors: `data-damaged`, those of the disk. */
export async function* restoredBatchesOf(
  { disk, directory }: { readonly disk: Disk; readonly directory: string },
  head: HeadRow,
  row: PartitionRow,
): AsyncGenerator<readonly RestoredBatch[], void, void> {
  const restored = new RestoredBatches(savedPartitionOf(row), undecidedIn(head), 'runningCluster')
  const described = (bytes: Uint8Array): RestoredBatch => ({
    bytes,
    aborted: restored.aborted.get(baseOffsetOf(bytes)),
  })
  for (const file of row.files ?? [])
    for await (const batches of readBatches(disk, `${directory}/${row.name}`, file))
      yield batches.flatMap((batch) => restored.add(batch)).map(described)
  yield restored.finish().map(described)
}

function catalogOf(rows: readonly BackupRow[]): ReadonlyMap<string, string> {
  return new Map(rows.flatMap((row) => (row.kind === 'catalog' ? [[row.name, row.value]] : [])))
}

/** Returns the checksums, by id, of the schemas in the two subjects that serializers use for a topic by default. */
function schemasOf(catalog: ReadonlyMap<string, string>, topic: string): ReadonlyMap<number, number> {
  const schemas = new Map<number, number>()
  for (const part of ['key', 'value']) {
    const subject: { versions?: { id: number }[] } = JSON.parse(
      catalog.get(`schemas/subject/${topic}-${part}`) ?? '{}',
    )
    for (const { id } of subject.versions ?? [])
      schemas.set(id, schemaChecksumOf(utf8Encode(catalog.get(schemaEntryName(id)) ?? '')))
  }
  return schemas
}
