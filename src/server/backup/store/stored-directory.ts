import { createHash } from 'node:crypto'
import {
  type ByteRange,
  type Disk,
  type DiskFile,
  type ObjectStore,
  type OpenOptions,
  wholeRange,
} from '../../../base/io/index.ts'
import { assert, ByteQueue, concatBytes, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { encrypted, type Objects } from './encryption.ts'
import { type PackedRange, Packs } from './packs.ts'

export interface StoredFile {
  /** Relative to the backup directory. */
  readonly path: string
  /** The key of the file's object. */
  readonly key: string
  readonly bytes: number
  readonly sha256: string
  /** Set if the object is in a pack. */
  readonly range?: PackedRange | undefined
}

/** A pack, or the object of one file. */
export interface StoredObject {
  readonly key: string
  /** The object has at least this size. A pack can be larger, by the files that were removed before the commit. */
  readonly bytesMin: number
  readonly files: readonly StoredFile[]
}

interface Writing {
  /** The folder for the new objects. */
  readonly folder: string
  /** Whether a file that is created under this name goes into a pack if it is small. */
  readonly isPacked?: ((name: string) => boolean) | undefined
}

type Content = Omit<StoredFile, 'path' | 'range'>

/** Default methods of a file, which all fail. A reader or writer replaces those that it supports. */
const refusing = {
  size: refuse,
  read: refuse,
  write: refuse,
  sync: refuse,
  truncate: refuse,
  preallocate: refuse,
}

/**
 * The directory of one backup, whose path is the URL of the store. Names exist only in memory, so renames and removals touch no
 * object. Unlike on other disks, a file is written or read once from start to end, and a new one exists from its `sync` on.
 */
export class StoredDirectory implements Disk {
  readonly path: string
  /** The code that writes the directory must finish or abort the packs. */
  readonly packs: Packs
  /** The objects that a read has found missing or damaged. */
  readonly damagedKeys: Set<string> = new Set()
  readonly #store: ObjectStore
  readonly #secret: Uint8Array | undefined
  readonly #writing: Writing | undefined
  /** The files of each directory. */
  readonly #directories = new Map<string, Map<string, Content>>()
  #objectCount = 0

  /** Without `writing`, the directory is only read. */
  constructor(
    store: ObjectStore,
    secret: Uint8Array | undefined,
    files: readonly StoredFile[],
    writing?: Writing,
  ) {
    this.path = store.url
    this.packs = new Packs(store)
    this.#store = store
    this.#secret = secret
    this.#writing = writing
    for (const { path, range, ...content } of files) {
      this.#add(`${this.path}/${path}`, content)
      if (range !== undefined) this.packs.ranges.set(content.key, range)
    }
  }

  files(): StoredFile[] {
    return [...this.#directories].flatMap(([directory, files]) =>
      Array.from(files, ([name, content]) => ({
        path: `${directory}/${name}`.slice(this.path.length + 1),
        ...content,
        range: this.packs.ranges.get(content.key),
      })),
    )
  }

  /** The content of a file, which is verified at its end. Errors: `file-not-found`, `data-damaged`, those of the store. */
  async *read(path: string): AsyncGenerator<Uint8Array, void, void> {
    const content = this.#contentOf(path)
    try {
      yield* verified(encrypted(this.packs, this.#secret), content)
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      this.damagedKeys.add(content.key)
      const range = this.packs.ranges.get(content.key)
      if (range === undefined) throw error
      throw new QuorateError(error.code, `${error.message}. It is a part of the object ${range.pack}`)
    }
  }

  async open(path: string, { create }: OpenOptions): Promise<DiskFile> {
    return create ? this.#writer(path) : this.#reader(path)
  }

  async list(directory: string): Promise<string[]> {
    const below = [...this.#directories.keys()].filter((path) => parentOf(path) === directory)
    return [...below.map(nameOf), ...(this.#directories.get(directory)?.keys() ?? [])].sort()
  }

  async exists(path: string): Promise<boolean> {
    return this.#directories.has(path) || this.#directories.get(parentOf(path))?.has(nameOf(path)) === true
  }

  async makeDirectory(path: string): Promise<void> {
    this.#filesIn(path)
  }

  async rename(from: string, to: string): Promise<void> {
    this.#add(to, this.#contentOf(from))
    await this.remove(from)
  }

  async remove(path: string): Promise<void> {
    this.#directories.get(parentOf(path))?.delete(nameOf(path))
  }

  async removeTree(path: string): Promise<void> {
    for (const directory of this.#directories.keys())
      if (`${directory}/`.startsWith(`${path}/`)) this.#directories.delete(directory)
  }

  async syncDirectory(): Promise<void> {
    // The commit of the backup makes all names durable.
  }

  async freeBytes(): Promise<number> {
    return Number.POSITIVE_INFINITY
  }

  #writer(path: string): DiskFile {
    assert(this.#writing !== undefined, 'a committed backup never changes')
    const { folder, isPacked } = this.#writing
    const key = `${folder}/${++this.#objectCount}`
    const upload = encrypted(isPacked?.(nameOf(path)) ? this.packs : this.#store, this.#secret).upload(key)
    const hash = createHash('sha256')
    let bytes = 0
    return {
      ...refusing,
      path,
      async write(position, parts) {
        assert(position === bytes, 'an object is written from start to end')
        for (const part of parts) {
          hash.update(part)
          bytes += part.length
          await upload.write(part)
        }
      },
      sync: async () => {
        await upload.finish()
        this.#add(path, { key, bytes, sha256: hash.digest('hex') })
      },
      close: () => upload.abort(),
    }
  }

  #reader(path: string): DiskFile {
    const { bytes } = this.#contentOf(path)
    const chunks = this.read(path)
    const waiting = new ByteQueue()
    let readBytes = 0
    return {
      ...refusing,
      path,
      size: async () => bytes,
      async read(position, target) {
        assert(position === readBytes, 'an object is read from start to end')
        // It asks for more than it needs, so that the last read verifies the file.
        while (waiting.length <= target.length) {
          const next = await chunks.next()
          if (next.done) break
          waiting.push(next.value)
        }
        const taken = waiting.take(target.length)
        target.set(taken)
        readBytes += taken.length
        return taken.length
      },
      async close() {
        await chunks.return()
      },
    }
  }

  #contentOf(path: string): Content {
    const content = this.#directories.get(parentOf(path))?.get(nameOf(path))
    if (content !== undefined) return content
    throw new QuorateError('file-not-found', `the backup has no file ${path}`)
  }

  #add(path: string, content: Content): void {
    this.#filesIn(parentOf(path)).set(nameOf(path), content)
  }

  /** Creates the directory and its parents if they are missing. */
  #filesIn(directory: string): Map<string, Content> {
    const files = this.#directories.get(directory) ?? new Map<string, Content>()
    this.#directories.set(directory, files)
    if (directory.length > this.path.length) this.#filesIn(parentOf(directory))
    return files
  }
}

/**
 * Checks the files that one object has, and yields the sizes of the parts that it has read. A pack is downloaded once, not by
 * the range of each file. Errors: `data-damaged`, those of the store.
 */
export async function* verifyObject(
  store: ObjectStore,
  secret: Uint8Array | undefined,
  { key, files }: StoredObject,
): AsyncGenerator<number, void, void> {
  const chunks = downloadRequired(store, key, Number.POSITIVE_INFINITY)
  const waiting = new ByteQueue()
  let position = 0
  async function* readTo(end: number): AsyncGenerator<Uint8Array, void, void> {
    while (position < end) {
      if (waiting.length === 0) {
        const next = await chunks.next()
        if (next.done) return
        waiting.push(next.value)
      }
      const part = waiting.take(end - position)
      position += part.length
      yield part
    }
  }
  try {
    for (const file of files.toSorted((left, right) => compareRanges(left.range, right.range))) {
      const { start, end } = file.range ?? wholeRange
      for await (const unused of readTo(start)) yield unused.length
      const objects = { url: store.url, upload: refuse, download: () => readTo(end) }
      for await (const chunk of verified(encrypted(objects, secret), file)) yield chunk.length
    }
  } finally {
    await chunks.return()
  }
}

/** An empty range comes before the one that begins at its place. */
function compareRanges(left: ByteRange = wholeRange, right: ByteRange = wholeRange): number {
  return left.start - right.start || left.end - right.end
}

async function* verified(
  objects: Objects,
  { key, bytes, sha256 }: Content,
): AsyncGenerator<Uint8Array, void, void> {
  const hash = createHash('sha256')
  let readBytes = 0
  for await (const chunk of downloadRequired(objects, key, bytes)) {
    hash.update(chunk)
    readBytes += chunk.length
    yield chunk
  }
  if (readBytes !== bytes || hash.digest('hex') !== sha256)
    throw new QuorateError('data-damaged', `${objects.url}/${key} is damaged: it does not match its checksum`)
}

/** Error `data-damaged`: the object is missing, or larger than `bytesMax`. */
export async function downloadWhole(objects: Objects, key: string, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of downloadRequired(objects, key, bytesMax)) chunks.push(chunk)
  return concatBytes(chunks)
}

async function* downloadRequired(
  objects: Objects,
  key: string,
  bytesMax: number,
): AsyncGenerator<Uint8Array, void, void> {
  let bytes = 0
  try {
    for await (const chunk of objects.download(key)) {
      bytes += chunk.length
      if (bytes > bytesMax)
        throw new QuorateError('data-damaged', `${objects.url}/${key} is damaged: it is too large`)
      yield chunk
    }
  } catch (error) {
    if (!isQuorateError(error, 'file-not-found')) throw error
    throw new QuorateError('data-damaged', `the backup is incomplete: ${objects.url}/${key} is missing`)
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'))
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function refuse(): never {
  assert(false, 'an object is either written or read, from start to end')
}
