import type { Disk, Logger } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, crc32c, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { CatalogEntry, CatalogReads } from '../catalog/index.ts'
import { EntrySet } from './entry-set.ts'
import { decodeUpdate, encodeUpdate, type Stamp, type Update } from './messages.ts'

/**
 * The catalog of a data node. Its file has a full copy and the updates since, and is written anew when these outweigh the copy.
 *
 * file   := u8 version (1) | record...
 * record := u32 size | u32 checksum of the update | update
 */

interface CopyOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly dataDirectory: string
  readonly hasRoles: boolean
}

type Listener = (names: ReadonlySet<string> | undefined) => void

/**
 * The name of the file tells whether the directory may hold groups, also to 0.3.0. A node that gets roles begins a new copy,
 * because the one that it had without roles is not fit to guard the core.
 */
const fileNames = { withRoles: 'catalog-copy', withoutRoles: 'member-catalog-copy' } as const
const formatVersion = 1
const recordHeadBytes = 8
const rewriteBytesMin = 1024 * 1024

export class CatalogCopy implements CatalogReads {
  /** The state of the core that this copy equals. Index 0: there is no copy yet. */
  stamp: Stamp = { term: 0, index: 0, digest: 0n }
  readonly #options: CopyOptions
  readonly #path: string
  readonly #listeners = new Set<Listener>()
  #entries = new EntrySet()
  /** The end of the file. Undefined: it must be written anew. */
  #fileBytes: number | undefined

  /** Opens the copy. A damaged file is no error, because the core can send everything again. Errors: those of the disk. */
  static async open(options: CopyOptions): Promise<CatalogCopy> {
    const { disk, dataDirectory, hasRoles } = options
    const copy = new CatalogCopy(options)
    if (!(await disk.exists(copy.#path))) return copy
    await copy.#load()
    if (hasRoles) await disk.remove(`${dataDirectory}/${fileNames.withoutRoles}`)
    return copy
  }

  /** Error `data-wrong-cluster`: a node without roles is started in the directory of one with roles. */
  static async checkRoles({ disk, dataDirectory, hasRoles }: Omit<CopyOptions, 'logger'>): Promise<void> {
    if (hasRoles || !(await disk.exists(`${dataDirectory}/${fileNames.withRoles}`))) return
    const text = `${dataDirectory} belongs to a data node: start it with --roles`
    throw new QuorateError('data-wrong-cluster', text)
  }

  private constructor(options: CopyOptions) {
    this.#options = options
    this.#path = `${options.dataDirectory}/${options.hasRoles ? fileNames.withRoles : fileNames.withoutRoles}`
  }

  /** Whether the file is intact and has all entries. A full disk can prevent that. */
  get isStored(): boolean {
    return this.#fileBytes !== undefined
  }

  get(name: string): CatalogEntry | undefined {
    return this.#entries.get(name)
  }

  entries(prefix: string): readonly CatalogEntry[] {
    return this.#entries.entries(prefix)
  }

  onChange(listener: Listener): () => void {
    const call: Listener = (names) => listener(names)
    this.#listeners.add(call)
    return () => void this.#listeners.delete(call)
  }

  /**
   * Stores the update, and then applies its commits one by one. Calls must not overlap. Errors: those of the disk, except
   * `disk-full`.
   */
  async accept(update: Update): Promise<void> {
    try {
      if (update.commits.length > 0) await this.#store(update)
    } catch (error) {
      // On a full disk the update is still applied in memory: this node must learn of what frees space, such as a deleted topic.
      if (!isQuorateError(error, 'disk-full')) throw error
      this.#options.logger.log('warn', 'catalog-copy-not-stored', { cause: error.message })
    }
    this.#apply(update)
  }

  #apply({ stamp, isWhole, commits }: Update): void {
    if (isWhole) this.#entries = new EntrySet()
    for (const changes of commits) {
      this.#entries.apply(changes)
      const names = isWhole ? undefined : new Set(changes.map(({ name }) => name))
      for (const listener of this.#listeners) listener(names)
    }
    this.stamp = { ...stamp, digest: this.#entries.digest }
  }

  async #store(update: Update): Promise<void> {
    const { disk, dataDirectory } = this.#options
    const path = this.#path
    const end = this.#fileBytes
    this.#fileBytes = undefined
    if (end !== undefined && !update.isWhole && end < 2 * this.#entries.bytes + rewriteBytesMin) {
      this.#fileBytes = await writeAt(disk, path, end, recordOf(update))
      return
    }
    const before = update.isWhole
      ? []
      : recordOf({ stamp: this.stamp, isWhole: true, commits: [this.entries('')] })
    await disk.remove(`${path}.new`)
    const size = await writeAt(disk, `${path}.new`, 0, [
      Uint8Array.of(formatVersion),
      ...before,
      ...recordOf(update),
    ])
    await disk.rename(`${path}.new`, path)
    await disk.syncDirectory(dataDirectory)
    this.#fileBytes = size
  }

  async #load(): Promise<void> {
    const { disk, logger } = this.#options
    const file = await disk.open(this.#path, { create: false })
    const bytes = new Uint8Array(await file.size())
    await file.read(0, bytes).finally(() => file.close())
    const [version = formatVersion] = bytes
    // The version has no checksum, so another one may be damage or from a newer build. Either way, the core sends a new copy.
    if (version !== formatVersion)
      return logger.log('warn', 'catalog-copy-incomplete', { path: file.path, version })
    let end = 1
    for (let record = recordAt(bytes, end); record !== undefined; record = recordAt(bytes, end)) {
      this.#apply(decodeUpdate(record))
      end += recordHeadBytes + record.length
    }
    // Each prefix of the records is a state that the core had, so a torn or damaged record only makes the copy older.
    if (end === bytes.length) this.#fileBytes = end
    else logger.log('warn', 'catalog-copy-incomplete', { path: file.path, readBytes: end })
  }
}

function recordOf(update: Update): Uint8Array[] {
  const body = encodeUpdate(update)
  const head = new ByteWriter(recordHeadBytes)
  head.u32(body.length)
  head.u32(crc32c(body))
  return [head.view(), body]
}

/** The update in the record at `position`. Undefined if there is no intact one. */
function recordAt(bytes: Uint8Array, position: number): Uint8Array | undefined {
  if (bytes.length - position < recordHeadBytes) return undefined
  const reader = new ByteReader(bytes, position)
  const [size, checksum] = [reader.u32(), reader.u32()]
  if (size === 0 || size > reader.remaining) return undefined
  const body = reader.raw(size)
  return crc32c(body) === checksum ? body : undefined
}

/** Writes durably at `position`; position 0 creates the file. Resolves with the position after the written bytes. */
async function writeAt(
  disk: Disk,
  path: string,
  position: number,
  parts: readonly Uint8Array[],
): Promise<number> {
  const file = await disk.open(path, { create: position === 0 })
  try {
    await file.write(position, parts)
    await file.sync()
  } finally {
    await file.close()
  }
  return parts.reduce((end, { length }) => end + length, position)
}
