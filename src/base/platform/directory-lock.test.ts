import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  copyFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import test, { type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { isQuorateError, type QuorateError } from '../util/index.ts'
import type { LockTiming } from './directory-lock.ts'
import { createNodeDisk, lockDirectory } from './index.ts'

function temporaryDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-lock-'))
  context.after(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** Returns the path of the lock file, which must be the only file besides the one with the kernel lock. */
const onlyFile = (directory: string): string => {
  const names = readdirSync(directory).filter((name) => name !== 'lock')
  assert.equal(names.length, 1, `expected one lock file, found ${names}`)
  return join(directory, names[0] ?? '')
}

/** Fails immediately if the directory is in use. */
const atOnce: LockTiming = { waitMs: 0, renewMs: 2_000, watchMs: 10_000 }
/** Renews and watches at short intervals. */
const quick: LockTiming = { waitMs: 0, renewMs: 20, watchMs: 400 }

const isLocked = (error: unknown): boolean => isQuorateError(error, 'data-locked')

/** This process waits for a line, locks the directory, prints the result, and holds the lock until it is killed. */
const childProgram = `
  import { lockDirectory } from ${JSON.stringify(pathToFileURL(join(import.meta.dirname, 'index.ts')).href)}
  process.stdout.write('ready\\n')
  process.stdin.once('data', async () => {
    const lock = lockDirectory(process.argv[1], { timing: ${JSON.stringify(atOnce)} })
    const result = await lock.then(() => 'locked', (error) => error.code)
    process.stdout.write(result + '\\n')
  })
`

async function startChild(t: TestContext, directory: string) {
  const child = spawn(process.execPath, ['--input-type=module', '-e', childProgram, directory], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  t.after(() => child.kill('SIGKILL'))
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  assert.equal((await lines.next()).value, 'ready')
  return {
    child,
    async lock(): Promise<string> {
      child.stdin.write('go\n')
      return String((await lines.next()).value)
    },
  }
}

async function kill(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL')
  await once(child, 'exit')
}

test('a second lock is rejected until the first is released', async (t) => {
  const directory = temporaryDirectory(t)
  for (let round = 0; round < 3; round++) {
    const lock = await lockDirectory(directory)
    await assert.rejects(lockDirectory(directory, { timing: atOnce }), (error) => {
      assert.ok(isLocked(error))
      return true
    })
    await lock.release()
  }
  onlyFile(directory)
})

test('a process keeps its lock while it lives, and loses it when it is killed', async (t) => {
  const directory = temporaryDirectory(t)
  const { child, lock } = await startChild(t, directory)
  assert.equal(await lock(), 'locked')
  await assert.rejects(
    lockDirectory(directory, { timing: atOnce }),
    (error) => isLocked(error) && String(error).includes(`process ${child.pid}`),
  )
  await kill(child)
  await (await lockDirectory(directory)).release()
})

test('an owner in another container keeps its lock', async (t) => {
  const directory = temporaryDirectory(t)
  const { child, lock } = await startChild(t, directory)
  assert.equal(await lock(), 'locked')
  // A process id from another process table, as written by this build and by builds without `processTable`.
  const path = onlyFile(directory)
  const owner = JSON.parse(readFileSync(path, 'utf8'))
  const { pid, processStart, bootId, released } = { ...owner, processStart: '1' }
  for (const text of [
    { ...owner, processTable: 'another' },
    { pid, processStart, bootId, released },
  ]) {
    writeFileSync(path, JSON.stringify(text))
    await assert.rejects(lockDirectory(directory, { timing: atOnce }), isLocked)
  }
  await kill(child)
  await (await lockDirectory(directory, { timing: atOnce })).release()
})

test('exactly one of several processes takes over a stale lock', async (t) => {
  const directory = temporaryDirectory(t)
  const first = await startChild(t, directory)
  assert.equal(await first.lock(), 'locked')
  await kill(first.child)
  const others = await Promise.all([1, 2, 3, 4].map(() => startChild(t, directory)))
  const results = await Promise.all(others.map((other) => other.lock()))
  assert.deepEqual(results.sort(), ['data-locked', 'data-locked', 'data-locked', 'locked'])
})

test('exactly one of many concurrent calls in a process gets the lock', async (t) => {
  const directory = temporaryDirectory(t)
  const stale = await lockDirectory(directory)
  await stale.release()
  const results = await Promise.allSettled(
    Array.from({ length: 20 }, () => lockDirectory(directory, { timing: atOnce })),
  )
  assert.equal(results.filter((result) => result.status === 'fulfilled').length, 1)
  for (const result of results) if (result.status === 'rejected') assert.ok(isLocked(result.reason))
  onlyFile(directory)
})

test('a program that opens a directory twice is told that it already has it', async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await lockDirectory(directory)
  await assert.rejects(lockDirectory(directory, { timing: atOnce }), (error) => {
    assert.ok(isQuorateError(error, 'data-locked'))
    assert.match(
      error.message,
      /^this program has the data directory .* open already, since \d.*: close that node first$/,
    )
    return true
  })
  await lock.release()
})

test('the lock of a removed directory can be released', async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await lockDirectory(directory)
  rmSync(directory, { recursive: true })
  await lock.release()
})

test('a start waits for an owner that is closing', async (t) => {
  const directory = temporaryDirectory(t)
  const first = await lockDirectory(directory)
  const second = lockDirectory(directory, { timing: { ...atOnce, waitMs: 60_000 } })
  await first.release()
  await (await second).release()
})

test('a process that reads its own lock file soon takes the lost kernel lock again', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await lockDirectory(directory, { timing: quick })
  const path = join(directory, 'lock')
  assert.ok(isLockedByKernel(path))
  copyFileSync(path, `${path}-copy`)
  assert.ok(!isLockedByKernel(path), 'POSIX: closing any descriptor of a file ends the locks of the process')
  while (!isLockedByKernel(path)) await new Promise((resolve) => setTimeout(resolve, 1))
  await lock.release()
  assert.ok(!isLockedByKernel(path))
})

/** Reads the list of the kernel. Trying the lock from this process would not show whether others are excluded. */
function isLockedByKernel(path: string): boolean {
  const { ino } = statSync(path)
  return new RegExp(` ${process.pid} [0-9a-f]+:[0-9a-f]+:${ino} `).test(readFileSync('/proc/locks', 'latin1'))
}

test('a copy of a directory in use can be locked', async (t) => {
  const directory = temporaryDirectory(t)
  const { lock } = await startChild(t, directory)
  assert.equal(await lock(), 'locked')
  const copy = temporaryDirectory(t)
  cpSync(directory, copy, { recursive: true })
  await (await lockDirectory(copy, { timing: quick })).release()
})

test('an owner is notified once when its directory is removed, and can still release it', async (t) => {
  const directory = temporaryDirectory(t)
  // The lock does not keep the process alive, so the test must.
  const alive = setInterval(() => undefined, 60_000)
  t.after(() => clearInterval(alive))
  const losses: QuorateError[] = []
  const lost = Promise.withResolvers<void>()
  const lock = await lockDirectory(directory, {
    timing: quick,
    lost: (error) => {
      losses.push(error)
      lost.resolve()
    },
  })
  rmSync(directory, { recursive: true })
  await lost.promise
  await lock.release()
  assert.equal(losses.length, 1)
  assert.ok(isLocked(losses[0]))
})

test('locking a missing directory fails with disk-failed', async (t) => {
  const directory = join(temporaryDirectory(t), 'none')
  await assert.rejects(lockDirectory(directory), (error) => isQuorateError(error, 'disk-failed'))
})

test('a process that lost its directory cannot change it, also after a pause', async (t) => {
  const directory = temporaryDirectory(t)
  const disk = createNodeDisk()
  // This lock never renews and is always late, like that of a paused process.
  const lock = await lockDirectory(directory, { timing: { waitMs: 0, renewMs: 1e9, watchMs: -1 } })
  const path = join(directory, 'file')
  const file = await disk.open(path, { create: true })
  await file.write(0, [Buffer.from('mine')])
  // Another machine takes the directory.
  writeFileSync(join(directory, 'lock.2'), JSON.stringify({ pid: 1, released: false }))
  const changes: (() => Promise<unknown>)[] = [
    () => file.write(0, [Buffer.from('old!')]),
    () => file.truncate(0),
    () => disk.open(join(directory, 'new'), { create: true }),
    () => disk.rename(path, join(directory, 'new')),
    () => disk.remove(path),
    () => disk.removeTree(path),
  ]
  for (const change of changes) await assert.rejects(change(), isLocked, String(change))
  await file.close()
  await lock.release()
  assert.deepEqual(readdirSync(directory).sort(), ['file', 'lock', 'lock.1', 'lock.2'])
  assert.equal(readFileSync(path, 'utf8'), 'mine')
})
