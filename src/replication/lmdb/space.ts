import { open, stat, statfs } from 'node:fs/promises'
import { availableBytes } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { TableChanges } from '../tables/index.ts'

/**
 * Reserves disk space before lmdb writes. lmdb cannot survive a full disk: a failed write overruns a buffer on the heap, and a
 * page of the memory-mapped lock file without disk space ends the process with a signal. A look at the free space is not enough,
 * because another program can use it up a moment later.
 *
 * So this module writes zeros after the last page of the store until the file has blocks for everything that the commit can
 * write. If that fails (full disk, quota, limit of the file size), nothing has happened yet, and the commit can be tried again.
 * The next commit writes new zeros for the space that this one used.
 */

/** Pages that a commit writes besides the pages of its tables: the list of tables and the trees of free pages. */
const overheadBytes = 1024 * 1024
/** One entry of a free list, in the old record and in the one that replaces it. */
const freeEntryBytes = 16
/** Upper limit for the size of a node without its key and value. */
const nodeOverheadBytes = 16
/** What a leaf has in place of a value on overflow pages. Source: `MDB_ovpage` in mdb.c. */
const overflowLinkBytes = 24
const zeros = new Uint8Array(1024 * 1024)
/** The most zeros in one write. Writes are large, because each waits for a turn of the event loop while the next batch grows. */
const writeBytesMax = 16 * zeros.length
/** Errors after which a later attempt can succeed. lmdb reports ENOSPC as the number 28. */
const fullCodes: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG', 28]

/**
 * File systems that allocate new blocks for every write, also where the file already has some. For these the space must be free
 * in addition. If another program uses it up before the commit, the commit fails. Source: linux/magic.h.
 */
const copyOnWriteTypes: ReadonlySet<number> = new Set([
  0x9123683e, // btrfs
  0x2fc12fc1, // zfs
  0xca451a4e, // bcachefs
  0x3434, // nilfs
])

/** The pages of a table before the commit. */
export interface TableSize {
  readonly depth: number
  readonly branches: number
  readonly leaves: number
}

/**
 * The most that a commit can write to one table, if it reuses no free page. Each change copies its leaf and a neighbour (to
 * balance them), and may split the leaf. The number of copied pages is also limited by the table, that of split pages by the new
 * data.
 */
export function tableWriteBytesMax(
  size: TableSize,
  changes: TableChanges['changes'],
  pageSize: number,
): number {
  const { depth, branches, leaves } = size
  const count = changes.length
  if (count === 0) return 0
  let leafBytes = count * nodeOverheadBytes
  let overflowPages = 0
  for (const { key, value } of changes) {
    if (value === undefined) continue
    // A node takes less than half a page. A larger value has pages of its own, of which the first has a header.
    const overflows = value.length >= pageSize / 2
    leafBytes += key.length + (overflows ? overflowLinkBytes : value.length)
    if (overflows) overflowPages += Math.ceil(value.length / pageSize) + 1
  }
  // After a split a page is at least a quarter full.
  const filled = Math.ceil((4 * leafBytes) / pageSize)
  const copiedLeaves = Math.min(2 * count, leaves)
  const newLeaves = Math.min(count, copiedLeaves) + filled
  const copiedBranches = Math.min(2 * count * depth, branches)
  // Each branch has at least two children.
  const newBranches = copiedBranches + newLeaves + depth + 1
  return (copiedLeaves + newLeaves + copiedBranches + newBranches + overflowPages) * pageSize
}

/** The overhead of a commit in addition to its tables, in a store with this many pages. */
export function commitOverheadBytes(pages: number): number {
  return overheadBytes + pages * freeEntryBytes
}

/**
 * Allocates blocks for the file at `path` up to `end + neededBytes`, without changing its content. Error `disk-full`: the file is
 * unchanged or has some more zeros at its end. Other errors are those of the system.
 */
export async function reserveSpace(path: string, end: number, neededBytes: number): Promise<void> {
  const [facts, { size }] = await Promise.all([statfs(path), stat(path)])
  const missing = Math.max(0, end + neededBytes - size)
  const free = availableBytes(facts)
  // Check the free space first. A reservation that must fail would take space from the log.
  if (free < (copyOnWriteTypes.has(facts.type) ? neededBytes : missing))
    throw new QuorateError(
      'disk-full',
      `${path} needs up to ${missing} more bytes, but only ${free} are free`,
    )
  if (missing === 0) return
  const file = await open(path, 'r+')
  try {
    for (let at = size; at < size + missing;) {
      const { bytesWritten } = await file.writev(zerosOf(Math.min(writeBytesMax, size + missing - at)), at)
      at += bytesWritten
    }
  } catch (cause) {
    if (!isOutOfSpace(cause)) throw cause
    throw new QuorateError('disk-full', `${path} needs up to ${missing} more bytes: ${String(cause)}`, {
      cause,
    })
  } finally {
    await file.close()
  }
}

function zerosOf(size: number): Uint8Array[] {
  const length = Math.ceil(size / zeros.length)
  return Array.from({ length }, (_, part) => zeros.subarray(0, size - part * zeros.length))
}

/** Whether a system call failed for lack of space: full disk, quota, or limit of the file size. */
export function isOutOfSpace(error: unknown): boolean {
  return error instanceof Error && 'code' in error && fullCodes.includes(error.code)
}
