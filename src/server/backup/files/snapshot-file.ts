import { createHash } from 'node:crypto'
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { Progress } from '../../../base/terminal/index.ts'
import { messageOf, QuorateError } from '../../../base/util/index.ts'
import { type Backup, changesAfter, openBackup } from '../../../etcd/backup/index.ts'
import type { BoltSource } from '../../../etcd/bbolt/index.ts'

/** A file of `etcdctl snapshot save` is a multiple of this size, followed by a checksum. */
const blockBytes = 512
const checksumBytes = 32
const partBytes = 1024 * 1024
/** Progress is shown after this time. */
const quietMs = 1_000

type Check = 'required' | 'if-present' | 'never'

/** The paths of etcd's database and write-ahead log in its data directory. */
const [databaseIn, logIn] = ['member/snap/db', 'member/wal']

/**
 * Opens a backup, or the database in a data directory of etcd, and passes it to `use`. Such a database has no checksum, but it
 * must have all changes that are in etcd's log. Errors: `file-not-found`, `data-damaged`, those of `use`.
 */
export async function withBackup<T>(
  path: string,
  check: Check,
  use: (backup: Backup, file: BackupFile) => T | Promise<T>,
): Promise<T> {
  const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
  const file = new BackupFile(isDirectory ? join(path, databaseIn) : path)
  try {
    file.verify(isDirectory ? 'never' : check)
    const backup = openBackup(file)
    if (isDirectory && check !== 'never') requireWholeDatabase(path, backup.appliedIndex)
    return await use(backup, file)
  } catch (error) {
    // A concurrent write may be the real cause of the error.
    file.requireUnchanged()
    throw error
  } finally {
    file.close()
  }
}

/** etcd writes each change to its log, and some of them later to the database. A killed etcd leaves the last ones in the log. */
function requireWholeDatabase(directory: string, appliedIndex: number): void {
  if (!existsSync(join(directory, logIn))) {
    const text = `${directory} lacks ${logIn}, the log of etcd. Copy it there, or go on without: add --skip-hash-check`
    throw new QuorateError('data-damaged', text)
  }
  // A name is NUMBER-INDEX.wal: the index of its first entry, in hex.
  const names = readdirSync(join(directory, logIn)).filter((name) =>
    /^[\da-f]{16}-[\da-f]{16}\.wal$/.test(name),
  )
  names.sort()
  const last = names.findLastIndex((name) => Number(`0x${name.slice(17, 33)}`) <= appliedIndex + 1)
  const count = changesAfter(readEach(join(directory, logIn), names.slice(Math.max(last, 0))), appliedIndex)
  if (count === 0) return
  throw new QuorateError(
    'data-damaged',
    `etcd did not end in order: ${count} of its last changes are only in its log. Start etcd with ${directory} and stop it ` +
      'with SIGTERM. If it does not start, go on without them: add --skip-hash-check',
  )
}

/** Reads one file at a time, because each has 64 MB. */
function* readEach(directory: string, names: readonly string[]): Generator<Uint8Array, void, void> {
  for (const name of names) yield readFileSync(join(directory, name))
}

/** A backup on the disk. */
export class BackupFile implements BoltSource {
  /** The size in bytes, without the checksum at the end. */
  readonly size: number
  /** False for a copy of etcd's database file, which ends with no checksum. */
  readonly hasChecksum: boolean
  /** SHA-256 of the content, in hex. Empty before `verify`. */
  sha256 = ''
  readonly #path: string
  readonly #descriptor: number
  readonly #openedMs: number = performance.now()
  readonly #changedMs: number
  #readBytes = 0
  #progress: Progress | undefined
  #isQuiet = false

  /** Error `file-not-found`. */
  constructor(path: string) {
    this.#path = path
    this.#descriptor = openFile(path)
    const { size, mtimeMs } = fstatSync(this.#descriptor)
    this.#changedMs = mtimeMs
    this.hasChecksum = size % blockBytes === checksumBytes
    this.size = this.hasChecksum ? size - checksumBytes : size
  }

  /**
   * Reads the file once for its checksum, which is compared with the one at its end. With `if-present`, a file without one is
   * accepted. Error `data-damaged`.
   */
  verify(check: Check): void {
    const hash = createHash('sha256')
    for (let at = 0; at < this.size; at += partBytes)
      hash.update(this.read(at, Math.min(partBytes, this.size - at)))
    this.sha256 = hash.digest('hex')
    if (check === 'required' && !this.hasChecksum) {
      const text = `${this.#path} has no checksum at its end. A copy of a database of etcd has none: add --skip-hash-check for it`
      throw new QuorateError('data-damaged', text)
    }
    if (check === 'never' || !this.hasChecksum) return
    if (Buffer.from(this.read(this.size, checksumBytes)).toString('hex') === this.sha256) return
    const text = `${this.#path} does not match its checksum: it is damaged or incomplete`
    throw new QuorateError('data-damaged', text)
  }

  read(position: number, count: number): Uint8Array {
    const bytes = new Uint8Array(count)
    for (let at = 0; at < count;) {
      const size = readSync(this.#descriptor, bytes, at, count - at, position + at)
      if (size === 0) throw new QuorateError('data-damaged', `${this.#path} became shorter while it was read`)
      at += size
    }
    this.#readBytes += count
    this.#showProgress()
    return bytes
  }

  /** Error `data-damaged`: the file was modified since it was opened. */
  requireUnchanged(): void {
    if (fstatSync(this.#descriptor).mtimeMs === this.#changedMs) return
    const text = `${this.#path} was changed while it was read: stop the etcd that uses it`
    throw new QuorateError('data-damaged', text)
  }

  #showProgress(): void {
    if (this.#isQuiet) return
    if (this.#progress === undefined && performance.now() - this.#openedMs > quietMs)
      this.#progress = new Progress(() => `${(this.#readBytes / 1e6).toFixed(0)} MB read`)
    this.#progress?.tick()
  }

  endProgress(): void {
    this.#isQuiet = true
    this.#progress?.end()
    this.#progress = undefined
  }

  close(): void {
    this.endProgress()
    closeSync(this.#descriptor)
  }
}

function openFile(path: string): number {
  try {
    return openSync(path, 'r')
  } catch (error) {
    throw new QuorateError('file-not-found', `cannot open the backup: ${messageOf(error)}`)
  }
}
