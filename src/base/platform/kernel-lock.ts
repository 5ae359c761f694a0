import { readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'

/**
 * A file lock that the kernel releases when the process ends, however it ends. Node has no call for one, but its built-in SQLite
 * locks a file for each exclusive transaction: with fcntl(2) on POSIX systems, with LockFileEx on Windows. So this module begins
 * a transaction on an empty file, writes nothing, and never commits.
 *
 * On POSIX a process loses such a lock when it closes *any* descriptor of the file, for example after copying its own data
 * directory. So only SQLite opens the file here, and `retake` takes a lost lock again.
 */
export interface KernelLock {
  /** Takes the lock again if it was lost. Does nothing if another process has it by now. */
  retake(): void
  release(): void
}

/** Keeps the journal in memory. Otherwise SQLite would create a file for it. */
const begin = 'PRAGMA journal_mode=MEMORY; BEGIN EXCLUSIVE'
/** SQLITE_BUSY: another process has the lock. */
const busy = 5

/** Returns `taken` if another process has the lock, and `unavailable` if the file system has no such locks. */
export function takeKernelLock(path: string): KernelLock | 'taken' | 'unavailable' {
  let database: DatabaseSync | undefined
  try {
    const sqlite = process.getBuiltinModule('node:sqlite')
    database = new sqlite.DatabaseSync(path)
    database.exec(begin)
  } catch (error) {
    database?.close()
    return error instanceof Error && 'errcode' in error && error.errcode === busy ? 'taken' : 'unavailable'
  }
  const held = database
  const realPath = realpathSync(path)
  const descriptor = ownDescriptors().find((name) => targetOf(name) === realPath && isLocked(name))
  let isBegun = true
  return {
    retake: () => {
      try {
        if (descriptor === undefined || isLocked(descriptor)) return
        if (isBegun) held.exec('ROLLBACK')
        isBegun = false
        held.exec(begin)
        isBegun = true
      } catch {
        // Another process has the lock. The lock files tell whether it also owns the directory.
      }
    },
    release: () => held.close(),
  }
}

/** Returns the open file descriptors of this process. Empty on systems without /proc. */
function ownDescriptors(): string[] {
  try {
    return readdirSync('/proc/self/fd')
  } catch {
    return []
  }
}

function targetOf(descriptor: string): string | undefined {
  try {
    return readlinkSync(`/proc/self/fd/${descriptor}`)
  } catch {
    return undefined
  }
}

/**
 * On Linux this file has a line `lock:` for each lock that was taken through the descriptor. Its format is that of proc_locks(5).
 */
function isLocked(descriptor: string): boolean {
  return readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1').includes('\nlock:')
}
