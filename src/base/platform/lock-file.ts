import { randomBytes } from 'node:crypto'
import { chown, link, open, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { QuorateError, systemCodeOf } from '../util/index.ts'
import {
  describeOwner,
  findOwnerProcess,
  isThisProgram,
  judgeOwner,
  type Owner,
  parseOwner,
} from './lock-owner.ts'

/**
 * The lock file: it names the owner of a data directory. Its name is `lock.<number>`, and the highest number counts.
 *
 * A process never removes or overwrites the highest file of another one. If the owner in it is gone or has released the
 * directory, the process creates the file with the next number. Creation is exclusive, so only one of several processes succeeds.
 * A process that was paused between the check and the creation then sees a higher number, and withdraws. The file gets its name
 * by `link` when it is complete, so no reader sees a part of it.
 */
export interface LockFile {
  /** Shows that the owner is alive. Resolves with the reason if this process no longer owns the directory. */
  renew(): Promise<string | undefined>
  /** Marks the file as released. It stays, because the next owner continues from its number. */
  release(): Promise<void>
}

/** How long to watch an owner that cannot be checked otherwise, and how often. */
export interface Watch {
  readonly watchMs: number
  readonly pollMs: number
  /** Called when a watch starts. `owner` is a description for the log. */
  onStart(owner: string): void
}

const prefix = 'lock.'
const draftPrefix = 'lock-draft.'

/** Attempts to take a lock that other processes are taking at the same time. */
const attemptCountMax = 100

/** Makes `me` the owner. Error `data-locked` if another owner is alive. Errors of the file system are passed on unchanged. */
export async function takeLockFile(directory: string, me: Owner, watch: Watch): Promise<LockFile> {
  for (let attempt = 0; attempt < attemptCountMax; attempt++) {
    const newest = (await lockNumbers(directory)).at(-1) ?? 0
    if (newest > 0) {
      const owner = await readOwner(directory, newest)
      if (owner === 'gone') continue
      if (owner !== 'unreadable' && (await isAlive(directory, newest, owner, me, watch)))
        throw lockedError(directory, owner)
    }
    const mine = newest + 1
    if (!(await createLock(directory, mine, me))) continue
    const held = new HeldLockFile(directory, mine, me)
    try {
      const numbers = await lockNumbers(directory)
      if (numbers.at(-1) === mine) {
        // A full disk can refuse even a removal. What stays is harmless, and the next owner removes it.
        await removeOlder(directory, mine, numbers).catch(() => undefined)
        return held
      }
      await rm(pathOf(directory, mine), { force: true })
    } catch (error) {
      // This process may try again, and must not then find its own lock file.
      await held.release().catch(() => undefined)
      throw error
    }
  }
  throw new QuorateError(
    'data-locked',
    `too many processes are locking the data directory ${directory} at the same time`,
  )
}

/** The error for a directory in use. `owner` is undefined if no lock file names it. */
export function lockedError(directory: string, owner: Owner | undefined): QuorateError {
  if (owner !== undefined && isThisProgram(owner)) {
    // The module was loaded twice, or runs in a worker thread. The user would search for another process in vain.
    const text = `this program has the data directory ${directory} open already, since ${owner.since}: close that node first`
    return new QuorateError('data-locked', text)
  }
  const who = owner === undefined ? 'another process' : describeOwner(owner)
  const text = `the data directory ${directory} is in use by ${who}: stop it first, or use another directory`
  return new QuorateError('data-locked', text)
}

export async function newestOwner(directory: string): Promise<Owner | undefined> {
  const newest = (await lockNumbers(directory)).at(-1)
  const owner = newest === undefined ? 'gone' : await readOwner(directory, newest)
  return typeof owner === 'string' || owner.released ? undefined : owner
}

class HeldLockFile implements LockFile {
  readonly #directory: string
  readonly #number: number
  #owner: Owner

  constructor(directory: string, number: number, owner: Owner) {
    this.#directory = directory
    this.#number = number
    this.#owner = owner
  }

  async renew(): Promise<string | undefined> {
    const directory = this.#directory
    this.#owner = { ...this.#owner, renewals: (this.#owner.renewals ?? 0) + 1 }
    try {
      await overwrite(pathOf(directory, this.#number), JSON.stringify(this.#owner))
      if ((await lockNumbers(directory)).at(-1) === this.#number) return undefined
    } catch (error) {
      // An error of the disk does not mean that the lock is lost.
      if (systemCodeOf(error) !== 'ENOENT') return undefined
    }
    const owner = await newestOwner(directory).catch(() => undefined)
    const what = owner === undefined ? 'its lock file is gone' : `${describeOwner(owner)} took it`
    return `the data directory ${directory} does not belong to this process any more: ${what}`
  }

  /** Overwrites the file in place: a full disk has no space for a new one. */
  async release(): Promise<void> {
    try {
      const text = JSON.stringify({ ...this.#owner, released: true })
      await overwrite(pathOf(this.#directory, this.#number), text.padEnd(JSON.stringify(this.#owner).length))
    } catch (error) {
      // The directory was removed, so there is nothing to release.
      if (systemCodeOf(error) !== 'ENOENT') throw error
    }
  }
}

/** Whether the owner in file `number` is alive. If that cannot be known, watches the file: a living owner renews it. */
async function isAlive(
  directory: string,
  number: number,
  owner: Owner,
  me: Owner,
  { watchMs, pollMs, onStart }: Watch,
): Promise<boolean> {
  const state = judgeOwner(owner, me, findOwnerProcess(owner))
  if (state !== 'unknown') return state === 'running'
  onStart(describeOwner(owner))
  const untilMs = performance.now() + watchMs
  while (performance.now() < untilMs) {
    await sleep(pollMs)
    const now = await readOwner(directory, number)
    if (now === 'unreadable') continue
    if (now === 'gone' || now.released) return false
    if (now.renewals !== owner.renewals) return true
  }
  return false
}

/** Returns false if another process created this number first. */
async function createLock(directory: string, number: number, owner: Owner): Promise<boolean> {
  const draft = draftPath(directory)
  try {
    await writeFile(draft, JSON.stringify(owner), { flag: 'wx', mode: 0o600 })
    if (process.getuid?.() === 0) await giveToOwnerOf(directory, draft)
    await link(draft, pathOf(directory, number))
    return true
  } catch (error) {
    // ENOENT: the owner of a newer lock has removed the draft.
    if (systemCodeOf(error) === 'EEXIST' || systemCodeOf(error) === 'ENOENT') return false
    throw error
  } finally {
    // The next owner removes a draft that stays.
    await rm(draft, { force: true }).catch(() => undefined)
  }
}

/** The next process may run as the directory's owner, and must be able to read files that a command of root has left there. */
async function giveToOwnerOf(directory: string, path: string): Promise<void> {
  const { uid, gid } = await stat(directory)
  // In some containers, and on some volumes, root may not do this.
  if (uid !== 0) await chown(path, uid, gid).catch(() => undefined)
}

/** Writes the same number of bytes as before, in one write. So a reader always sees a complete owner. */
async function overwrite(path: string, text: string): Promise<void> {
  const file = await open(path, 'r+')
  try {
    await file.write(text, 0)
  } finally {
    await file.close()
  }
}

/** Removes older lock files and abandoned drafts. Only the owner of the highest number calls this. */
async function removeOlder(directory: string, mine: number, numbers: number[]): Promise<void> {
  for (const number of numbers) {
    if (number < mine) await rm(pathOf(directory, number), { force: true })
  }
  for (const name of await readdir(directory)) {
    if (name.startsWith(draftPrefix)) await rm(join(directory, name), { force: true })
  }
}

/**
 * The numbers of all lock files, ascending. Reads the directory until two results are equal: while one file is removed and
 * another is created, a single read can miss both.
 */
async function lockNumbers(directory: string): Promise<number[]> {
  let before = await readLockNumbers(directory)
  for (;;) {
    const now = await readLockNumbers(directory)
    if (now.join() === before.join()) return now
    before = now
  }
}

async function readLockNumbers(directory: string): Promise<number[]> {
  const numbers: number[] = []
  for (const name of await readdir(directory)) {
    if (name.startsWith(prefix)) numbers.push(Number(name.slice(prefix.length)))
  }
  return numbers.filter(Number.isSafeInteger).sort((left, right) => left - right)
}

async function readOwner(directory: string, number: number): Promise<Owner | 'gone' | 'unreadable'> {
  try {
    return parseOwner(await readFile(pathOf(directory, number), 'utf8')) ?? 'unreadable'
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return 'gone'
    throw error
  }
}

function pathOf(directory: string, number: number): string {
  return join(directory, `${prefix}${number}`)
}

function draftPath(directory: string): string {
  return join(directory, `${draftPrefix}${process.pid}.${randomBytes(6).toString('hex')}`)
}
