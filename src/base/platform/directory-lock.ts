import { rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Logger, silentLogger } from '../io/index.ts'
import { isQuorateError, messageOf, QuorateError, systemCodeOf } from '../util/index.ts'
import { guardDirectory, type Ownership, unguardDirectory } from './disk.ts'
import { isLocalFileSystem } from './file-system.ts'
import { refuseForeignDirectory } from './foreign-directory.ts'
import { type KernelLock, takeKernelLock } from './kernel-lock.ts'
import { type LockFile, lockedError, newestOwner, takeLockFile } from './lock-file.ts'
import { describeThisProcess } from './lock-owner.ts'

/**
 * Allows one process at a time to use a data directory. The process holds two locks:
 *
 * - The kernel lock on the empty file `lock`. It ends with the process, however that ends, and works across all containers of a
 *   machine. But it does not tell who holds it, and on some volumes it does not reach other machines.
 * - The lock file (lock-file.ts), which names the owner. Another process checks with the kernel lock and the process table
 *   whether that owner is gone. Neither works for an owner on another machine. So the owner renews its file, and the other
 *   process watches the file.
 */
export interface DirectoryLock {
  release(): Promise<void>
}

export interface LockOptions {
  /** Logs that the start is waiting because the last owner cannot be checked. Default: no log. */
  readonly logger?: Logger
  /**
   * Called when this process no longer owns the directory: another took it, or it was removed. Its disk then rejects all changes.
   */
  readonly lost?: (error: QuorateError) => void
  readonly timing?: LockTiming
}

export interface LockTiming {
  /** How long to wait for a living owner: a service that restarts may still be closing. */
  readonly waitMs: number
  readonly renewMs: number
  /**
   * An owner that did not renew for this long is gone. Several times `renewMs`, and longer than file systems cache old content.
   */
  readonly watchMs: number
}

const defaultTiming: LockTiming = { waitMs: 1_000, renewMs: 2_000, watchMs: 10_000 }
const retryMs = 50

/** A file in the data directory that only occupies space. Whoever finds the disk full may shorten or remove it. */
export const ballastName = 'emergency-ballast'

/**
 * Locks `directory`, which must exist, until the lock is released or this process ends. Errors: `data-locked` if a living process
 * holds it, `data-wrong-cluster` if it contains other data than that of a member, `disk-failed`.
 */
export async function lockDirectory(directory: string, options: LockOptions = {}): Promise<DirectoryLock> {
  const { waitMs } = options.timing ?? defaultTiming
  let deadlineMs = performance.now() + waitMs
  // An owner that was watched and is alive will not end soon, so do not wait for it.
  const watched = (): void => {
    deadlineMs = 0
  }
  try {
    await refuseForeignDirectory(directory, 'member')
    for (let hasBallast = true; ;) {
      try {
        return await lockOnce(directory, options, watched)
      } catch (error) {
        if (hasBallast && ['ENOSPC', 'EDQUOT'].includes(systemCodeOf(error) ?? '')) {
          hasBallast = false
          await rm(join(directory, ballastName), { force: true })
          continue
        }
        if (!isQuorateError(error, 'data-locked') || performance.now() >= deadlineMs) throw error
        await sleep(retryMs)
      }
    }
  } catch (error) {
    throw diskError('lock', directory, error)
  }
}

async function lockOnce(
  directory: string,
  options: LockOptions,
  watched: () => void,
): Promise<DirectoryLock> {
  const { timing = defaultTiming, logger = silentLogger } = options
  const path = join(directory, 'lock')
  const taken = takeKernelLock(path)
  if (taken === 'taken') throw lockedError(directory, await newestOwner(directory))
  const kernelLock = taken === 'unavailable' ? undefined : taken
  try {
    const isExclusive =
      kernelLock !== undefined && isLocalFileSystem(await statfs(directory), process.platform)
    const me = describeThisProcess(isExclusive ? await identityOfFile(path) : '')
    const file = await takeLockFile(directory, me, {
      watchMs: timing.watchMs,
      pollMs: timing.renewMs / 4,
      onStart: (owner) => {
        watched()
        logger.log('warn', 'directory-owner-watched', { directory, owner, watchMs: timing.watchMs })
      },
    })
    return new HeldLock(directory, kernelLock, file, options)
  } catch (error) {
    kernelLock?.release()
    throw error
  }
}

/** Identifies the file. Every copy has another identity, also one made by the file system. */
async function identityOfFile(path: string): Promise<string> {
  const { dev, ino } = await stat(path)
  return `${dev}:${ino}`
}

class HeldLock implements DirectoryLock, Ownership {
  /**
   * The directory is certainly owned until then: since the last renewal, no process can have watched the file long enough to take
   * it.
   */
  certainUntilMs: number
  readonly #directory: string
  readonly #kernelLock: KernelLock | undefined
  readonly #file: LockFile
  readonly #options: LockOptions
  readonly #timing: LockTiming
  readonly #timer: NodeJS.Timeout
  #renewing: Promise<void> | undefined
  #loss: QuorateError | undefined
  #isReleased = false

  constructor(directory: string, kernelLock: KernelLock | undefined, file: LockFile, options: LockOptions) {
    this.#directory = directory
    this.#kernelLock = kernelLock
    this.#file = file
    this.#options = options
    this.#timing = options.timing ?? defaultTiming
    this.certainUntilMs = performance.now() + this.#timing.watchMs / 2
    guardDirectory(directory, this)
    // The timer must not keep the process alive.
    this.#timer = setInterval(() => this.#renew(), this.#timing.renewMs).unref()
  }

  async confirm(): Promise<void> {
    if (this.#loss === undefined) await this.#renew()
    if (this.#loss !== undefined) throw this.#loss
  }

  async release(): Promise<void> {
    this.#isReleased = true
    clearInterval(this.#timer)
    await this.#renewing
    try {
      if (this.#loss === undefined) await this.#file.release()
    } catch (error) {
      throw diskError('unlock', this.#directory, error)
    } finally {
      this.#kernelLock?.release()
      unguardDirectory(this)
    }
  }

  /** Renews the lock, or joins a renewal that is already running. */
  #renew(): Promise<void> {
    this.#renewing ??= this.#renewOnce().finally(() => {
      this.#renewing = undefined
    })
    return this.#renewing
  }

  async #renewOnce(): Promise<void> {
    const startMs = performance.now()
    this.#kernelLock?.retake()
    const loss = await this.#file.renew()
    if (loss === undefined) {
      this.certainUntilMs = startMs + this.#timing.watchMs / 2
      return
    }
    clearInterval(this.#timer)
    this.certainUntilMs = 0
    this.#loss = new QuorateError('data-locked', loss)
    if (!this.#isReleased) this.#options.lost?.(this.#loss)
  }
}

function diskError(action: string, directory: string, cause: unknown): QuorateError {
  if (cause instanceof QuorateError) return cause
  return new QuorateError('disk-failed', `${action} ${directory}: ${messageOf(cause)}`, { cause })
}
