import { readSync, writeSync } from 'node:fs'
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { messageOf, QuorateError } from '../../base/util/index.ts'

const capacity = 4 * 1024 ** 3
const takenBytesMax = 256 * 1024

/** A file without a name, so that it is gone when the process ends in any way. */
export async function temporaryFile(): Promise<FileHandle> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-import-'))
  try {
    return await open(join(directory, 'data'), 'w+', 0o600)
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

export function writeAt(file: FileHandle, bytes: Uint8Array, position: number): void {
  try {
    for (let at = 0; at < bytes.length;) at += writeSync(file.fd, bytes, at, bytes.length - at, position + at)
  } catch (error) {
    throw new QuorateError(
      'cancelled',
      `cannot write to ${tmpdir()}, which TMPDIR chooses: ${messageOf(error)}`,
    )
  }
}

/** A queue of bytes in a ring on disk. Redis drops a replica that leaves its commands unread while it loads the file. */
export class Spool {
  readonly #file: FileHandle
  #first = 0
  #size = 0

  constructor(file: FileHandle) {
    this.#file = file
  }

  add(bytes: Uint8Array): void {
    if (this.#size + bytes.length > capacity)
      throw new QuorateError(
        'cancelled',
        'the target is 4 GiB behind: the source gets more writes than the import can copy',
      )
    const position = (this.#first + this.#size) % capacity
    writeAt(this.#file, bytes.subarray(0, capacity - position), position)
    writeAt(this.#file, bytes.subarray(capacity - position), 0)
    this.#size += bytes.length
  }

  /** Removes and returns the oldest bytes. The result is empty if the spool is. */
  take(): Uint8Array {
    const bytes = Buffer.allocUnsafe(Math.min(this.#size, takenBytesMax, capacity - this.#first))
    const count = readSync(this.#file.fd, bytes, 0, bytes.length, this.#first)
    this.#size -= count
    this.#first = this.#size === 0 ? 0 : (this.#first + count) % capacity
    return bytes.subarray(0, count)
  }
}
