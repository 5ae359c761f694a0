/** The manifest of `quorate backup`, and the names of the files beside it. Format: docs/internals/formats/backups.md. */
import { readFileSync, statSync } from 'node:fs'
import type { Disk } from '../../../base/io/index.ts'
import { type JsonShape, QuorateError, shapeProblem } from '../../../base/util/index.ts'
import type { JobCounts } from '../../../etcd/backup/index.ts'
import { writeDurably } from '../../../kafka/backup/index.ts'
import type { OfflinePart } from '../increments/index.ts'
import { decodeChecked, describeOfflinePart, encodeChecked } from '../store/index.ts'
import type { KeysPart } from './keys-part.ts'
import type { RedisParts, RedisPaths } from './redis-part.ts'
import type { TopicsPart } from './topics-part.ts'

export interface Manifest {
  readonly format: (typeof formats)[number]
  /**
   * Counts the saves into the directory. Each has its own files, so the last backup stays intact until the manifest is replaced.
   */
  readonly number: number
  /** Id of the saved cluster, in hex. */
  readonly cluster: string
  /** When the save began, in the form of ISO 8601. */
  readonly savedAt: string
  readonly parts: RedisParts & {
    readonly keys: KeysPart
    readonly topics: TopicsPart
    /** Only after a replay: the data of offline groups, which is older than `savedAt`. */
    readonly older?: readonly OfflinePart[]
  }
}

export interface PartPaths extends RedisPaths {
  readonly keys: string
  readonly topics: { readonly directory: string; readonly list: string }
}

const formats = [1, 2] as const
const manifestName = 'manifest'
const topicsName = 'topics'
const manifestBytesMax = 1024 * 1024
const knownParts = ['keys', 'topics', 'redis', 'consistent', 'older']
const fileShape = { sha256: 'string', bytes: 'number', keyCount: 'number' } as const
const manifestShape: JsonShape = {
  number: 'number',
  cluster: 'string',
  savedAt: 'string',
  parts: {
    keys: {
      ...fileShape,
      revision: 'number',
      userCount: 'number',
      'jobs?': { queueCount: 'number', jobCount: 'number' },
    },
    topics: {
      checksum: 'string',
      topics: 'number',
      partitions: 'number',
      groups: 'number',
      bytes: 'number',
      'schemas?': 'number',
    },
    redis: { ...fileShape, absentMembers: ['string'], 'catalog?': {} },
    'consistent?': { ...fileShape, 'shards?': [{}] },
  },
}
/** Matches the files that belong to one save, and captures its number. */
const partForm = /^(?:keys|redis|consistent|list)\.(\d+)(?:\.db|\.db\.part|\.new)?$/
const otherForm = /^(?:manifest(?:\.new)?|topics|lock(?:\..+)?|lost\+found)$/

/** A release without job queues refuses format 2. It would restore the keys and leave the jobs out. */
export function formatFor({ jobs }: KeysPart): Manifest['format'] {
  return jobs === undefined ? 1 : 2
}

export function partPaths(directory: string, number: number): PartPaths {
  return {
    keys: `${directory}/keys.${number}.db`,
    topics: { directory: `${directory}/${topicsName}`, list: `list.${number}` },
    redis: `${directory}/redis.${number}`,
    consistent: `${directory}/consistent.${number}`,
  }
}

export function hasManifest(directory: string): boolean {
  return (
    isDirectory(directory) &&
    statSync(`${directory}/${manifestName}`, { throwIfNoEntry: false }) !== undefined
  )
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
}

/** Errors: `file-not-found`, `data-damaged`, `format-unsupported`. */
export function readManifest(directory: string): Manifest {
  if (!hasManifest(directory)) {
    const text = isDirectory(directory)
      ? `${directory} has no manifest: it is no backup, or its first save has not ended`
      : `${directory} is no directory. For a file with keys, use "quorate snapshot"`
    throw new QuorateError('file-not-found', text)
  }
  const path = `${directory}/${manifestName}`
  return decodeManifest(statSync(path).size > manifestBytesMax ? '' : readFileSync(path, 'utf8'), directory)
}

/** Errors: `data-damaged`, `format-unsupported`. */
export function decodeManifest(text: string, directory: string): Manifest {
  const path = `${directory}/${manifestName}`
  const damaged = (problem: string): QuorateError => new QuorateError('data-damaged', `${path}: ${problem}`)
  const manifest = decodeChecked<Manifest>(text, { format: 'number' }, path)
  // A restore without an unknown part would lose data silently.
  if (
    !formats.includes(manifest.format) ||
    Object.keys(Object(manifest.parts)).some((name) => !knownParts.includes(name))
  )
    throw new QuorateError('format-unsupported', `${directory} was saved by a later version of Quorate`)
  const problem = shapeProblem(manifest, manifestShape, 'manifest')
  if (problem !== undefined) throw damaged(problem)
  // The number selects files, also those that the next save removes.
  if (!Number.isSafeInteger(manifest.number) || manifest.number < 0)
    throw damaged('manifest.number is no count')
  return manifest
}

/** Commits a save: its parts, which must be durable, replace the previous backup. */
export async function writeManifest(disk: Disk, directory: string, manifest: Manifest): Promise<void> {
  await writeDurably(disk, directory, manifestName, [encodeChecked(manifest)])
}

/** A save removes files, so it takes no directory that is used for something else. Error: `flag-invalid`. */
export async function requireOwnDirectory(disk: Disk, directory: string): Promise<void> {
  if (hasManifest(directory)) return
  const foreign = (await disk.list(directory)).find((name) => !partForm.test(name) && !otherForm.test(name))
  // `topics/topics` is the list that `quorate snapshot save --topics` writes.
  const found = foreign ?? ((await disk.exists(`${directory}/${topicsName}/topics`)) ? topicsName : undefined)
  if (found === undefined) return
  throw new QuorateError(
    'flag-invalid',
    `${directory} has other files (${found}): a backup needs its own directory`,
  )
}

/** Removes the files of all saves but one. The records of topics are shared between saves, and stay. */
export async function removeOtherSaves(disk: Disk, directory: string, kept: number): Promise<void> {
  for (const path of [directory, `${directory}/${topicsName}`]) {
    for (const name of (await disk.exists(path)) ? await disk.list(path) : []) {
      const number = partForm.exec(name)?.[1]
      if (number !== undefined && Number(number) !== kept) await disk.remove(`${path}/${name}`)
    }
  }
}

/** What the backup holds, for people. */
export function contentLines(
  { parts: { keys, topics, redis, consistent, older = [] } }: Manifest,
  absentNames: readonly string[] = redis.absentMembers,
): readonly string[] {
  const absent = absentNames.join(', ')
  const redisKeys = redis.isUncounted
    ? ''
    : `${counted(redis.keyCount + (consistent?.keyCount ?? 0), 'key')}, `
  return [
    `  keys    ${counted(keys.keyCount, 'key')} at revision ${keys.revision}, ` +
      `${counted(keys.userCount, 'user')}, ${keys.bytes} bytes`,
    ...(keys.jobs === undefined ? [] : [`  jobs    ${jobsText(keys.jobs)}`]),
    `  topics  ${counted(topics.topics, 'topic')}, ${counted(topics.partitions, 'partition')}, ` +
      `offsets of ${counted(topics.groups, 'group')}, ${topics.bytes} bytes` +
      (topics.schemas === undefined ? '' : `, ${counted(topics.schemas, 'schema')}`),
    `  Redis   ${redisKeys}${redis.bytes + (consistent?.bytes ?? 0)} bytes`,
    ...(absent === ''
      ? []
      : [
          `Redis writes that only these members had are left out, because they are down or lag: ${absent}`,
          'Their last always-writable transactions can be there in part.',
        ]),
    ...offlineLines(older),
  ]
}

export function jobsText({ jobCount, queueCount }: JobCounts): string {
  return `${counted(jobCount, 'job')} in ${counted(queueCount, 'queue')}`
}

export function offlineLines(older: readonly OfflinePart[]): readonly string[] {
  if (older.length === 0) return []
  return [
    'These groups were offline, so their data is older, or missing:',
    ...older.map((part) => `  ${describeOfflinePart(part)}`),
  ]
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
