import {
  close,
  constants,
  fdatasync,
  fstat,
  fsync,
  ftruncate,
  mkdir,
  open,
  read,
  readdir,
  rename,
  rm,
  type StatsFs,
  stat,
  statfs,
  unlink,
  write,
  writev,
} from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Disk, DiskFile, OpenOptions } from '../io/index.ts'
import { assert, QuorateError } from '../util/index.ts'
import { availableBytes } from './file-system.ts'

/** Zeros are written in parts of this size. So a write of the log waits for one part, not for a whole segment. */
const preallocatePieceBytes = 1024 * 1024
const zeros = new Uint8Array(preallocatePieceBytes)

/**
 * On Linux O_DSYNC makes a write durable in the same system call. Elsewhere a durable write is a write followed by fdatasync:
 * macOS returns from an O_DSYNC write before the data is on the disk, and libuv turns fdatasync into the call that waits.
 */
const dsyncFlag = process.platform === 'linux' ? constants.O_DSYNC : 0

type Callback<T> = (error: NodeJS.ErrnoException | null, value: T) => void

/** The real disk. Changes below a directory that this process has locked and lost are rejected with `data-locked`. */
export function createNodeDisk(): Disk {
  return {
    open: openFile,
    async list(directory) {
      const names = await call<string[]>('list', directory, (done) => readdir(directory, done))
      return names.sort()
    },
    exists,
    makeDirectory,
    async rename(from, to) {
      await confirmOwnership(from)
      await call('rename', from, (done) => rename(from, to, done as () => void))
    },
    async remove(path) {
      await confirmOwnership(path)
      try {
        await call('remove', path, (done) => unlink(path, done as () => void))
      } catch (error) {
        if (!(error instanceof QuorateError && error.code === 'file-not-found')) throw error
      }
    },
    async removeTree(path) {
      await confirmOwnership(path)
      await call('remove', path, (done) => rm(path, { recursive: true, force: true }, done as () => void))
    },
    syncDirectory,
    async freeBytes(path) {
      return availableBytes(await call<StatsFs>('statfs', path, (done) => statfs(path, done)))
    },
  }
}

async function openFile(path: string, options: OpenOptions): Promise<DiskFile> {
  if (options.create) await confirmOwnership(path)
  const durableWrites = options.durableWrites ?? false
  const flags =
    constants.O_RDWR |
    (options.create ? constants.O_CREAT | constants.O_EXCL : 0) |
    (durableWrites ? dsyncFlag : 0)
  const descriptor = await call<number>('open', path, (done) => open(path, flags, 0o600, done))
  return new NodeDiskFile(path, descriptor, durableWrites && dsyncFlag === 0)
}

async function exists(path: string): Promise<boolean> {
  try {
    await call('stat', path, (done) => stat(path, done))
    return true
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'file-not-found') return false
    throw error
  }
}

async function makeDirectory(path: string): Promise<void> {
  const missing: string[] = []
  for (let at = path; !(await exists(at)); at = dirname(at)) missing.push(at)
  for (const directory of missing.reverse()) {
    try {
      await call('make directory', directory, (done) => mkdir(directory, 0o700, done as () => void))
    } catch (error) {
      // Another process created it meanwhile. If it is not a directory, the first use will fail.
      if (!(error instanceof QuorateError && error.code === 'file-exists')) throw error
    }
    await syncDirectory(dirname(directory))
  }
}

async function syncDirectory(path: string): Promise<void> {
  // Windows can open a directory but not sync it.
  if (process.platform === 'win32') return
  const descriptor = await call<number>('open', path, (done) =>
    open(path, constants.O_RDONLY | constants.O_DIRECTORY, done),
  )
  try {
    await call('sync', path, (done) => fsync(descriptor, done as () => void))
  } finally {
    await call('close', path, (done) => close(descriptor, done as () => void))
  }
}

/**
 * An open file. It uses the callbacks of node:fs: they need one promise for each call, fs/promises needs several, and every write
 * passes here. The system reuses the numbers of closed descriptors. So `close` waits for the operations in progress, and none can
 * start after it.
 */
class NodeDiskFile implements DiskFile {
  readonly path: string
  readonly #descriptor: number
  readonly #syncAfterWrite: boolean
  #operations = 0
  #isClosed = false
  #onIdle: (() => void) | undefined

  constructor(path: string, descriptor: number, syncAfterWrite: boolean) {
    this.path = path
    this.#descriptor = descriptor
    this.#syncAfterWrite = syncAfterWrite
  }

  async size(): Promise<number> {
    const found = await this.#run<{ size: number }>('stat', (done) => fstat(this.#descriptor, done))
    return found.size
  }

  async read(position: number, target: Uint8Array): Promise<number> {
    let filled = 0
    while (filled < target.length) {
      const count = await this.#run<number>('read', (done) =>
        read(this.#descriptor, target, filled, target.length - filled, position + filled, done),
      )
      if (count === 0) break
      filled += count
    }
    return filled
  }

  async write(position: number, parts: readonly Uint8Array[]): Promise<void> {
    const confirming = confirmOwnership(this.path)
    if (confirming !== undefined) await this.#until(confirming)
    let rest = parts
    let at = position
    for (const end = parts.reduce((sum, { length }) => sum + length, position); at < end;) {
      const count = await this.#writeOnce(at, rest)
      if (count === 0) throw new QuorateError('disk-failed', `write ${this.path}: no byte was taken`)
      at += count
      if (at < end) rest = dropBytes(rest, count)
    }
    if (this.#syncAfterWrite) await this.sync()
  }

  sync(): Promise<void> {
    return this.#run('sync', (done) => fdatasync(this.#descriptor, done as () => void))
  }

  async truncate(size: number): Promise<void> {
    const confirming = confirmOwnership(this.path)
    if (confirming !== undefined) await this.#until(confirming)
    await this.#run('truncate', (done) => ftruncate(this.#descriptor, size, done as () => void))
  }

  async preallocate(size: number): Promise<void> {
    for (let at = await this.size(); at < size; at += preallocatePieceBytes) {
      await this.write(at, [zeros.subarray(0, Math.min(preallocatePieceBytes, size - at))])
    }
    // fsync also makes size and block map durable. fdatasync would leave them to later writes.
    await this.#run('sync', (done) => fsync(this.#descriptor, done as () => void))
  }

  async close(): Promise<void> {
    assert(!this.#isClosed, 'a file is closed once')
    this.#isClosed = true
    if (this.#operations > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve
      })
    }
    await call('close', this.path, (done) => close(this.#descriptor, done as () => void))
  }

  #writeOnce(position: number, parts: readonly Uint8Array[]): Promise<number> {
    const [first] = parts as [Uint8Array]
    return this.#run<number>('write', (done) => {
      if (parts.length === 1) write(this.#descriptor, first, 0, first.length, position, done)
      else writev(this.#descriptor, parts, position, done)
    })
  }

  #run<T>(action: string, start: (done: Callback<T>) => void): Promise<T> {
    assert(!this.#isClosed, 'a closed file is not used')
    this.#operations++
    return new Promise((resolve, reject) => {
      start((error, value) => {
        if (error) reject(diskError(action, this.path, error))
        else resolve(value)
        this.#ended()
      })
    })
  }

  /**
   * Waits for the check of ownership. The check counts as an operation, so that the file stays open for the change that follows.
   */
  async #until(confirming: Promise<void>): Promise<void> {
    this.#operations++
    await confirming.finally(() => this.#ended())
  }

  #ended(): void {
    this.#operations--
    if (this.#operations === 0) this.#onIdle?.()
  }
}

/** Removes the first `count` bytes from `parts`, to continue a short write. */
export function dropBytes(parts: readonly Uint8Array[], count: number): Uint8Array[] {
  const rest: Uint8Array[] = []
  let skip = count
  for (const part of parts) {
    if (skip >= part.length) skip -= part.length
    else {
      rest.push(skip === 0 ? part : part.subarray(skip))
      skip = 0
    }
  }
  return rest
}

function call<T>(action: string, path: string, start: (done: Callback<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, value) => {
      if (error) reject(diskError(action, path, error))
      else resolve(value)
    })
  })
}

function diskError(action: string, path: string, cause: NodeJS.ErrnoException): QuorateError {
  const text = `${action} ${path}: ${cause.message}`
  switch (cause.code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return new QuorateError('disk-full', text, { cause })
    case 'ENOENT':
      return new QuorateError('file-not-found', text, { cause })
    case 'EEXIST':
      return new QuorateError('file-exists', text, { cause })
    default:
      return new QuorateError('disk-failed', text, { cause })
  }
}

// ---- ownership of the data directory --------------------------------------------------------------------------

/**
 * Protects a data directory from a process that has lost it. A process that was paused for long, or whose directory was removed,
 * can learn late that another process is the owner. So the disk checks the ownership before each change. This also stops writes
 * that were already waiting, and what a log saves when it is closed.
 */
export interface Ownership {
  /** Until then, as of `performance.now()`, the directory is certainly owned. */
  readonly certainUntilMs: number
  /** Checks whether the directory is still owned. Rejects with `data-locked` if not. */
  confirm(): Promise<void>
}

const owned = new Map<Ownership, readonly string[]>()

/** Changes below `directory` need a confirmation from now on. */
export function guardDirectory(directory: string, ownership: Ownership): void {
  owned.set(ownership, [`${directory}/`, `${resolve(directory)}/`])
}

export function unguardDirectory(ownership: Ownership): void {
  owned.delete(ownership)
}

/** Returns the check of ownership that a change of `path` must wait for, or undefined if the change may start immediately. */
export function confirmOwnership(path: string): Promise<void> | undefined {
  for (const [ownership, starts] of owned) {
    if (!starts.some((start) => path.startsWith(start))) continue
    return performance.now() <= ownership.certainUntilMs ? undefined : ownership.confirm()
  }
  return undefined
}
