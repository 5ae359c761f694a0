/** The manifest of `quorate backup`, and the names of the files beside it. Format: docs/internals/formats/backups.md. */
import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import type { Disk } from '../../base/io/index.ts'
import { QuorateError, utf8Encode } from '../../base/util/index.ts'
import { writeDurably } from '../../kafka/backup/index.ts'
import type { KeysPart } from './keys-part.ts'
import type { RedisParts, RedisPaths } from './redis-part.ts'
import type { TopicsPart } from './topics-part.ts'

export interface Manifest {
  readonly format: typeof format
  /**
   * Counts the saves into the directory. Each has its own files, so the last backup stays intact until the manifest is replaced.
   */
  readonly number: number
  /** Id of the saved cluster, in hex. */
  readonly cluster: string
  /** When the save began, in the form of ISO 8601. */
  readonly savedAt: string
  readonly parts: { readonly keys: KeysPart; readonly topics: TopicsPart } & RedisParts
}

export interface PartPaths extends RedisPaths {
  readonly keys: string
  readonly topics: { readonly directory: string; readonly list: string }
}

export const format = 1
const manifestName = 'manifest'
const topicsName = 'topics'
const manifestBytesMax = 1024 * 1024
const knownParts = ['keys', 'topics', 'redis', 'consistent']
/** The files of one save. */
const partForm = /^(?:keys|redis|consistent|list)\.(\d+)(?:\.db|\.db\.part|\.new)?$/
const otherForm = /^(?:manifest(?:\.new)?|topics|lock(?:\..+)?|lost\+found)$/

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
  const [json = '', checksum] =
    statSync(path).size > manifestBytesMax ? [] : readFileSync(path, 'utf8').split('\n')
  if (checksum !== sha256Of(json))
    throw new QuorateError('data-damaged', `${path} does not match its checksum`)
  const manifest: Manifest = JSON.parse(json)
  // A restore without an unknown part would lose data silently.
  if (manifest.format !== format || Object.keys(manifest.parts).some((name) => !knownParts.includes(name)))
    throw new QuorateError('format-unsupported', `${directory} was saved by a later version of Quorate`)
  return manifest
}

/** Commits a save: its parts, which must be durable, replace the previous backup. */
export async function writeManifest(disk: Disk, directory: string, manifest: Manifest): Promise<void> {
  const json = JSON.stringify(manifest)
  await writeDurably(disk, directory, manifestName, [utf8Encode(`${json}\n${sha256Of(json)}\n`)])
}

/** A save removes files, so it takes no directory that is used for something else. Error: `flag-invalid`. */
export async function requireOwnDirectory(disk: Disk, directory: string): Promise<void> {
  if (hasManifest(directory)) return
  const foreign = (await disk.list(directory)).find((name) => !partForm.test(name) && !otherForm.test(name))
  // The last one is the list of `quorate snapshot save --topics`.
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

function sha256Of(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
