import { randomUUID } from 'node:crypto'
import { readFileSync, readlinkSync } from 'node:fs'
import { hostname, uptime } from 'node:os'
import { systemCodeOf } from '../util/index.ts'

/**
 * The owner of a data directory, as its lock file describes it in JSON. Builds without the kernel lock write and read only the
 * first four fields.
 */
export interface Owner {
  readonly pid: number
  /** Start of the process in ticks since boot (Linux). Elsewhere a value that only the process itself can compare. */
  readonly processStart: string
  readonly bootId: string
  readonly released: boolean
  /** Where and when the owner opened the directory: the name of the machine or container, and the time. For error messages. */
  readonly host?: string
  readonly since?: string
  /** Identifies the process table in which `pid` is valid. Each container has its own. */
  readonly processTable?: string
  /** Uptime of the machine when the owner started. */
  readonly uptimeSeconds?: number
  /**
   * Device and inode of the file with the kernel lock. Empty if that lock does not exclude everyone who can reach the directory.
   * A copy of the directory has another value.
   */
  readonly kernelLock?: string
  /** Increases while the owner is alive. The number of digits never changes, so that it can be overwritten in place. */
  readonly renewals?: number
}

const firstRenewal = 1e9

/** Whether an owner is alive. `unknown`: this process cannot tell, but a living owner renews its lock file. */
export type OwnerState = 'gone' | 'running' | 'unknown'

/** The process table's entry for an owner's pid: no process, the owner, another process, or one that cannot be identified. */
export type ProcessStatus = 'none' | 'owner' | 'other' | 'unknown'

/**
 * Decides whether the owner in the lock file is alive. `me` holds the kernel lock if there is one. So an owner whose kernel lock
 * was exclusive is gone. The process table is still checked first, because a living process can lose its kernel lock.
 */
export function judgeOwner(owner: Owner, me: Owner, found: ProcessStatus): OwnerState {
  if (owner.released) return 'gone'
  const isExclusive = Boolean(owner.kernelLock) && Boolean(me.kernelLock)
  const isCopy = isExclusive && owner.kernelLock !== me.kernelLock
  if (isCopy) return 'gone'
  if (owner.bootId === me.bootId && (owner.processTable ?? me.processTable) === me.processTable) {
    if (found === 'owner') return 'running'
    if (found !== 'unknown') return 'gone'
    if (owner.renewals === undefined) return 'running'
    // The uptime is lower than when the owner started, so the machine was restarted since.
    return (me.uptimeSeconds ?? 0) < (owner.uptimeSeconds ?? 0) ? 'gone' : 'unknown'
  }
  return isExclusive || owner.renewals === undefined ? 'gone' : 'unknown'
}

/** Describes this process as an owner. For `kernelLock` see `Owner`. */
export function describeThisProcess(kernelLock: string): Owner {
  return {
    pid: process.pid,
    processStart: readProcess(process.pid)?.start ?? String(performance.timeOrigin),
    bootId: attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'))?.trim() ?? 'unknown',
    released: false,
    host: hostname(),
    since: new Date().toISOString(),
    processTable: nameOfProcessTable(),
    uptimeSeconds: Math.floor(uptime()),
    kernelLock,
    renewals: firstRenewal,
  }
}

/**
 * Returns a name for the process table of this process. On Linux that is its PID namespace, or a unique value if that cannot be
 * read. Elsewhere a machine has only one table.
 */
function nameOfProcessTable(): string {
  if (process.platform !== 'linux') return `${process.platform} ${hostname()}`
  return attempt(() => readlinkSync('/proc/self/ns/pid')) ?? randomUUID()
}

/** Whether the owner is another node or another thread of this process. */
export function isThisProgram(owner: Owner): boolean {
  const me = describeThisProcess('')
  return (
    owner.pid === me.pid &&
    owner.processStart === me.processStart &&
    owner.bootId === me.bootId &&
    owner.processTable === me.processTable
  )
}

/** Describes the owner for errors and logs. */
export function describeOwner({ pid, host, since }: Owner): string {
  return host === undefined ? `process ${pid}` : `process ${pid} on ${host}, which opened it at ${since}`
}

/** Returns undefined for invalid content. Only a power cut can cause that, so its owner is gone. */
export function parseOwner(text: string): Owner | undefined {
  try {
    const owner = JSON.parse(text) as Partial<Owner>
    const { pid, processStart, bootId, released } = owner
    if (!Number.isSafeInteger(pid) || pid === undefined || pid <= 0) return undefined
    return {
      ...owner,
      pid,
      processStart: String(processStart),
      bootId: String(bootId),
      released: released === true,
    }
  } catch {
    return undefined
  }
}

/** Looks up the owner in the process table. */
export function findOwnerProcess(owner: Owner): ProcessStatus {
  try {
    process.kill(owner.pid, 0)
  } catch (error) {
    // EPERM: the process exists and belongs to another user.
    if (systemCodeOf(error) === 'ESRCH') return 'none'
  }
  const found = readProcess(owner.pid)
  if (found === undefined) return isThisProcess(owner) ? 'owner' : 'unknown'
  if (found.isDead) return 'none'
  return found.start === owner.processStart ? 'owner' : 'other'
}

/** For systems where the start of another process cannot be read: a process knows its own. */
function isThisProcess(owner: Owner): boolean {
  return owner.pid === process.pid && owner.processStart === String(performance.timeOrigin)
}

/**
 * Reads /proc/<pid>/stat; undefined where there is none. Source: proc_pid_stat(5). Field 2, the name, is in parentheses and can
 * contain anything; 3 is the state, 20 the number of threads, 22 the start in ticks since boot. A zombie that still has threads
 * counts as alive, because a write can be in progress.
 */
function readProcess(pid: number): { start: string; isDead: boolean } | undefined {
  const text = attempt(() => readFileSync(`/proc/${pid}/stat`, 'utf8'))
  if (text === undefined) return undefined
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const [state, threads, start] = [fields[0], fields[17], fields[19]]
  if (start === undefined) return undefined
  return { start, isDead: (state === 'Z' || state === 'X') && Number(threads) <= 1 }
}

/** Returns undefined if the file does not exist. Files in /proc are not on a disk, so a synchronous read does not block. */
function attempt(read: () => string): string | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
