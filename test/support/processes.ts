// Reads information about processes from /proc. A launcher may have started a server, so the process that a test spawned is not
// always the one that serves.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** Returns the id of the process that listens on host:port; undefined if there is none. */
export function pidListeningAt(endpoint: string): number | undefined {
  const port = Number(endpoint.split(':').at(-1))
  const wanted = port.toString(16).toUpperCase().padStart(4, '0')
  const sockets = new Set<string>()
  for (const table of ['/proc/net/tcp', '/proc/net/tcp6']) {
    for (const line of readFileSync(table, 'utf8').split('\n').slice(1)) {
      const [, local = '', , state, , , , , , inode = ''] = line.trim().split(/\s+/)
      if (state === '0A' && local.endsWith(`:${wanted}`)) sockets.add(`socket:[${inode}]`)
    }
  }
  if (sockets.size === 0) return undefined
  for (const pid of processIds()) if (holdsOneOf(pid, sockets)) return pid
  return undefined
}

/** User and system time of a process with all its threads, in milliseconds. The resolution is 10 ms. */
export function processorMs(pid: number): number {
  return processorMsAt(String(pid))
}

/** CPU time by thread name. Adds up threads with the same name and omits ended ones. The first thread is "main". */
export function processorMsByThread(pid: number): Map<string, number> {
  const times = new Map<string, number>()
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const place = `${pid}/task/${thread}`
    try {
      const name = Number(thread) === pid ? 'main' : readFileSync(`/proc/${place}/comm`, 'utf8').trim()
      times.set(name, (times.get(name) ?? 0) + processorMsAt(place))
    } catch {
      // The thread has just ended.
    }
  }
  return times
}

/** Milliseconds that the first thread of a process was ready to run but had no CPU. In Node it runs the event loop. */
export function processorWaitMs(pid: number): number {
  return Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6
}

/** Total bytes that a process has read from sockets and files. */
export function bytesRead(pid: number): number {
  return Number(/^rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1] ?? Number.NaN)
}

/** Resident memory in bytes. */
export function residentBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? Number.NaN) * 1024
}

/** Resident memory in bytes, without the pages of files, which the kernel shares and can drop. */
export function anonymousBytes(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  return Number(/RssAnon:\s+(\d+) kB/.exec(status)?.[1] ?? Number.NaN) * 1024
}

/** A process and all its descendants, parents before children. */
export function processTree(root: number): number[] {
  assert.ok(root > 0, 'the tree of process 0 would be the whole machine')
  const parents = new Map<number, number>()
  for (const pid of processIds()) {
    const parent = parentOf(pid)
    if (parent !== undefined) parents.set(pid, parent)
  }
  const tree = [root]
  for (let i = 0; i < tree.length; i++) {
    for (const [pid, parent] of parents) if (parent === tree[i]) tree.push(pid)
  }
  return tree
}

/** Sends SIGKILL to a process and all its descendants. Ignores those that have already ended. */
export function killTree(root: number): void {
  for (const pid of processTree(root)) {
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // The process has just ended.
    }
  }
}

function processIds(): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
}

function processorMsAt(place: string): number {
  const [, , , , , , , , , , , user, system] = statOf(place)
  return (Number(user) + Number(system)) * 10
}

export function parentOf(pid: number): number | undefined {
  try {
    return Number(statOf(String(pid))[1])
  } catch {
    return undefined
  }
}

/** The fields of a stat file after the name. The name is in brackets and may itself contain brackets. `place` is below /proc. */
function statOf(place: string): string[] {
  const stat = readFileSync(`/proc/${place}/stat`, 'utf8')
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')
}

function holdsOneOf(pid: number, sockets: ReadonlySet<string>): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((descriptor) =>
      sockets.has(linkOf(`/proc/${pid}/fd/${descriptor}`)),
    )
  } catch {
    // The process has just ended, or belongs to another user.
    return false
  }
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path)
  } catch {
    // The file was closed in the meantime.
    return ''
  }
}
