import type { DiskFile, OpenOptions } from '../../../base/io/index.ts'
import {
  assert,
  concatBytes,
  crc32c,
  equalBytes,
  isQuorateError,
  QuorateError,
  type SeededRandom,
} from '../../../base/util/index.ts'
import type { FileNode } from './disk-nodes.ts'

export const diskOperations = [
  'open',
  'list',
  'exists',
  'makeDirectory',
  'rename',
  'remove',
  'removeTree',
  'syncDirectory',
  'freeBytes',
  'size',
  'read',
  'write',
  'sync',
  'truncate',
  'preallocate',
  'close',
] as const
export type DiskOperation = (typeof diskOperations)[number]

/** A process as the disk sees it. Its operations resolve only while it is alive. */
export interface DiskProcess {
  isAlive: boolean
  openFiles: number
  deliver: (callback: () => void) => void
}

/** One disk operation, and its effect when it completes. */
export interface DiskAction<T> {
  readonly operation: DiskOperation
  readonly path: string
  readonly bytes?: number
  readonly isDurable?: boolean
  readonly effect: () => T
  /** The effect if the process or the power ends during the operation. Default: `effect`; its error is ignored. */
  readonly interrupted?: () => void
  /** The effect if the operation fails. */
  readonly failed?: () => void
  /** False if a full disk cannot fail the operation. Only an `open` that creates no file sets that. */
  readonly needsSpace?: boolean
}

/** The functions of the disk that its open files use. */
export interface DiskFileHost {
  readonly random: SeededRandom
  readonly misuse: string[]
  perform<T>(process: DiskProcess, action: DiskAction<T>): Promise<T>
  freeBytes(): number
  /** Called after a write to `file` has changed the cache. */
  written(file: FileNode): void
  /** Mixes a number into the digest of the run. */
  note(value: number): void
}

/** Opens `file` for `process`. */
export function openDiskFile(
  disk: DiskFileHost,
  process: DiskProcess,
  file: FileNode,
  options: OpenOptions & { readonly path: string },
): DiskFile {
  const { path } = options
  const isDurable = options.durableWrites === true
  const writing = new Set<{ first: number; end: number }>()
  let isClosed = false
  let hasFailed = false
  process.openFiles++

  const run = <T>(action: Omit<DiskAction<T>, 'path'>): Promise<T> => {
    assert(!isClosed || !process.isAlive, `${path} is used after close`)
    // A failed read says nothing about what was written, and writing the place again may repair it.
    const changes = action.operation !== 'read' && action.operation !== 'size'
    if (hasFailed && (action.operation === 'write' || action.operation === 'sync')) {
      disk.misuse.push(`${action.operation} of ${path} after a failure`)
    }
    return disk.perform(process, { ...action, path }).catch((error: unknown) => {
      if (changes && isQuorateError(error, 'disk-failed')) hasFailed = true
      throw error
    })
  }
  const checkSpace = (size: number): void => {
    const added = size - file.cache.size
    if (added > 0 && added > disk.freeBytes()) {
      throw new QuorateError('disk-full', `no space for ${added} more bytes in ${path}`)
    }
  }

  return {
    path,
    size: () => run({ operation: 'size', effect: () => file.cache.size }),
    read: (position, target) =>
      run({
        operation: 'read',
        bytes: target.length,
        effect: () => file.cache.read(position, target),
        interrupted: () => undefined,
      }),
    write: async (position, parts) => {
      const bytes = concatBytes(parts)
      const range = { first: position, end: position + bytes.length }
      for (const other of writing) {
        const overlaps = range.first < other.end && other.first < range.end
        assert(!overlaps, `${path} has no simultaneous writes to the same bytes`)
      }
      disk.note(crc32c(bytes, position >>> 0))
      const writePart = (length: number): void => {
        if (length === 0) return
        file.write(position, bytes.subarray(0, length))
        disk.written(file)
      }
      const someLength = (): number => disk.random.between(0, bytes.length + 1)
      writing.add(range)
      try {
        await run({
          operation: 'write',
          bytes: bytes.length,
          isDurable,
          effect: () => {
            assert(equalBytes(bytes, concatBytes(parts)), `bytes stay the same during their write to ${path}`)
            try {
              checkSpace(range.end)
            } catch (error) {
              // Like an operating system, write the part that fits and then fail.
              writePart(Math.min(bytes.length, Math.max(0, file.cache.size + disk.freeBytes() - position)))
              throw error
            }
            writePart(bytes.length)
            if (isDurable) file.flush(file.changeEnd)
          },
          interrupted: () => writePart(disk.random.chance(0.7) ? bytes.length : someLength()),
          failed: () => {
            writePart(someLength())
            if (isDurable) file.loseDirty(file.changeEnd, disk.random)
          },
        })
      } finally {
        writing.delete(range)
      }
    },
    sync: () => {
      const end = file.changeEnd
      return run({
        operation: 'sync',
        effect: () => file.flush(end),
        failed: () => file.loseDirty(end, disk.random),
      })
    },
    truncate: (size) =>
      run({
        operation: 'truncate',
        effect: () => {
          checkSpace(size)
          file.resize(size)
        },
      }),
    preallocate: (size) =>
      run({
        operation: 'preallocate',
        bytes: size,
        effect: () => {
          checkSpace(size)
          if (size > file.cache.size) file.resize(size)
          file.flush(file.changeEnd)
        },
        interrupted: () => {
          if (size > file.cache.size) file.resize(size)
        },
      }),
    close: async () => {
      if (isClosed) return
      const closing = run({ operation: 'close', effect: () => undefined })
      isClosed = true
      process.openFiles--
      await closing
    },
  }
}
