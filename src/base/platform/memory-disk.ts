import type { Disk, DiskFile, OpenOptions } from '../io/index.ts'
import { QuorateError } from '../util/index.ts'

/** The content of a disk that survives a power cut. */
export interface DiskImage {
  readonly files: ReadonlyMap<string, Uint8Array>
  readonly directories: ReadonlySet<string>
}

interface Content {
  bytes: Uint8Array
  size: number
  /** The undo log of the changes since the last sync, oldest first. */
  replaced: Replaced[]
}

interface Replaced {
  readonly position: number
  readonly bytes: Uint8Array
  /** Size of the file before the change. */
  readonly size: number
}

/** Returns a disk for a node that keeps nothing when its process ends. It saves the memory of tracking what is synced. */
export function createMemoryDisk(): Disk {
  return new MemoryDisk(undefined, false)
}

/**
 * A disk in memory. Each operation is complete when its promise resolves, and none fails. `image` is what a power cut would
 * leave: whatever the node has not synced is missing. io/disk.ts says what is durable when.
 */
export class MemoryDisk implements Disk {
  readonly isInMemory = true
  readonly #files = new Map<string, Content>()
  readonly #directories: Set<string>
  /** The files whose names are durable. */
  readonly #named: Map<string, Content>
  readonly #tracksSyncs: boolean

  constructor(image: DiskImage = { files: new Map(), directories: new Set() }, tracksSyncs = true) {
    this.#tracksSyncs = tracksSyncs
    for (const [path, bytes] of image.files) {
      this.#files.set(path, { bytes: bytes.slice(), size: bytes.length, replaced: [] })
    }
    this.#named = new Map(this.#files)
    this.#directories = new Set(image.directories)
  }

  image(): DiskImage {
    const files = new Map<string, Uint8Array>()
    for (const [path, content] of this.#named) files.set(path, durableBytes(content))
    return { files, directories: new Set(this.#directories) }
  }

  async open(path: string, { create, durableWrites = false }: OpenOptions): Promise<DiskFile> {
    let content = this.#files.get(path)
    if (create) {
      if (content !== undefined) throw new QuorateError('file-exists', `${path} exists already`)
      content = { bytes: new Uint8Array(0), size: 0, replaced: [] }
      this.#files.set(path, content)
    }
    if (content === undefined) throw new QuorateError('file-not-found', `there is no file ${path}`)
    return new MemoryFile(path, content, durableWrites || !this.#tracksSyncs)
  }

  async list(directory: string): Promise<string[]> {
    const names = new Set<string>()
    for (const path of [...this.#files.keys(), ...this.#directories]) {
      if (isWithin(path, directory)) names.add(path.slice(directory.length + 1).split('/')[0] as string)
    }
    return [...names].sort()
  }

  async exists(path: string): Promise<boolean> {
    return this.#files.has(path) || this.#directories.has(path)
  }

  async makeDirectory(path: string): Promise<void> {
    this.#directories.add(path)
  }

  async rename(from: string, to: string): Promise<void> {
    if (this.#directories.has(from)) return this.#moveDirectory(from, to)
    const content = this.#files.get(from)
    if (content === undefined) throw new QuorateError('file-not-found', `there is no file ${from}`)
    this.#files.delete(from)
    this.#files.set(to, content)
  }

  /** The names of directories are durable at once here. */
  #moveDirectory(from: string, to: string): void {
    const isMoved = (path: string): boolean => path === from || isWithin(path, from)
    for (const path of [...this.#directories].filter(isMoved)) {
      this.#directories.delete(path)
      this.#directories.add(to + path.slice(from.length))
    }
    for (const files of [this.#files, this.#named]) {
      for (const [path, content] of [...files].filter(([path]) => isMoved(path))) {
        files.delete(path)
        files.set(to + path.slice(from.length), content)
      }
    }
  }

  async remove(path: string): Promise<void> {
    this.#files.delete(path)
  }

  async removeTree(path: string): Promise<void> {
    for (const names of [this.#directories, this.#files]) {
      for (const name of [...names.keys()]) if (name === path || isWithin(name, path)) names.delete(name)
    }
  }

  async syncDirectory(directory: string): Promise<void> {
    if (!this.#tracksSyncs) return
    for (const path of this.#named.keys()) {
      const isGone = !this.#files.has(path) && isWithin(path, directory)
      if (isGone) this.#named.delete(path)
    }
    for (const [path, content] of this.#files) {
      if (path.lastIndexOf('/') === directory.length && isWithin(path, directory))
        this.#named.set(path, content)
    }
  }

  async freeBytes(): Promise<number> {
    return Number.MAX_SAFE_INTEGER
  }
}

class MemoryFile implements DiskFile {
  readonly path: string
  readonly #content: Content
  readonly #hasDurableWrites: boolean

  constructor(path: string, content: Content, hasDurableWrites: boolean) {
    this.path = path
    this.#content = content
    this.#hasDurableWrites = hasDurableWrites
  }

  async size(): Promise<number> {
    return this.#content.size
  }

  async read(position: number, target: Uint8Array): Promise<number> {
    const { bytes, size } = this.#content
    const count = Math.max(0, Math.min(target.length, size - position))
    target.set(bytes.subarray(position, position + count))
    return count
  }

  async write(position: number, parts: readonly Uint8Array[]): Promise<void> {
    const length = parts.reduce((sum, part) => sum + part.length, 0)
    if (!this.#hasDurableWrites) this.#keep(position, position + length)
    reserve(this.#content, position + length)
    let at = position
    for (const part of parts) {
      this.#content.bytes.set(part, at)
      at += part.length
    }
    if (this.#hasDurableWrites) this.#content.replaced = []
  }

  async sync(): Promise<void> {
    this.#content.replaced = []
  }

  async truncate(size: number): Promise<void> {
    this.#keep(size, this.#content.size)
    if (size < this.#content.size) this.#content.bytes.fill(0, size, this.#content.size)
    reserve(this.#content, size)
    this.#content.size = size
  }

  async preallocate(size: number): Promise<void> {
    reserve(this.#content, size)
    this.#content.replaced = []
  }

  async close(): Promise<void> {}

  /** Keeps the present size and the bytes of [first, end) until the next sync. */
  #keep(first: number, end: number): void {
    const { bytes, size, replaced } = this.#content
    replaced.push({ position: first, bytes: bytes.slice(first, Math.min(end, size)), size })
  }
}

function isWithin(path: string, directory: string): boolean {
  return path.startsWith(`${directory}/`)
}

/** Makes the file at least as large as `size`. */
function reserve(content: Content, size: number): void {
  if (size > content.bytes.length) {
    const larger = new Uint8Array(Math.max(size, content.bytes.length * 2))
    larger.set(content.bytes.subarray(0, content.size))
    content.bytes = larger
  }
  content.size = Math.max(content.size, size)
}

function durableBytes({ bytes, size, replaced }: Content): Uint8Array {
  const durable = new Uint8Array(Math.max(size, ...replaced.map((one) => one.size)))
  durable.set(bytes.subarray(0, size))
  for (const old of replaced.toReversed()) durable.set(old.bytes, old.position)
  return durable.subarray(0, replaced[0]?.size ?? size)
}
