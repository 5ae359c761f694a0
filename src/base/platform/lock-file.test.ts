import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  chownSync,
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  promises,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { isQuorateError } from '../util/index.ts'
import { type LockFile, takeLockFile, type Watch } from './lock-file.ts'
import { describeThisProcess, type Owner } from './lock-owner.ts'

function temporaryDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-lock-'))
  context.after(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

const onlyFile = (directory: string): string => {
  const names = readdirSync(directory)
  assert.equal(names.length, 1, `expected one lock file, found ${names}`)
  return join(directory, names[0] ?? '')
}

const isLocked = (error: unknown): boolean => isQuorateError(error, 'data-locked')
const hasProcessTable = existsSync('/proc/self/stat')
const me = describeThisProcess('')
/** An owner whose process table cannot be read from here. */
const farAway: Owner = { ...me, bootId: 'another machine', host: 'far-away' }
const noWatch: Watch = { watchMs: 0, pollMs: 0, onStart: () => assert.fail('no owner is watched') }

test('only the lock file with the highest number counts', async (t) => {
  const directory = temporaryDirectory(t)
  for (let round = 0; round < 3; round++) await (await takeLockFile(directory, me, noWatch)).release()
  const lock = await takeLockFile(directory, me, noWatch)
  writeFileSync(join(directory, 'lock.2'), readFileSync(onlyFile(directory)))
  await assert.rejects(takeLockFile(directory, me, noWatch), isLocked)
  await lock.release()
  await (await takeLockFile(directory, me, noWatch)).release()
  onlyFile(directory)
})

test('the user of the directory can read a lock file that root has left', async (t) => {
  const directory = temporaryDirectory(t)
  const user = process.getuid?.() === 0 ? 12_345 : statSync(directory).uid
  chownSync(directory, user, statSync(directory).gid)
  await (await takeLockFile(directory, me, noWatch)).release()
  assert.equal(statSync(onlyFile(directory)).uid, user)
})

test('a leftover that cannot be removed does not prevent the lock', async (t) => {
  const directory = temporaryDirectory(t)
  mkdirSync(join(directory, 'lock-draft.1'))
  await takeLockFile(directory, me, noWatch)
  await assert.rejects(takeLockFile(directory, me, noWatch), isLocked)
})

test('a process whose attempt has failed after it created its file can try again', async (t) => {
  const directory = temporaryDirectory(t)
  const failing = t.mock.method(promises, 'readdir', async (path: string) => {
    if (existsSync(join(directory, 'lock.1'))) throw new Error('too many open files')
    return readdirSync(path)
  })
  syncBuiltinESMExports()
  try {
    await assert.rejects(takeLockFile(directory, me, noWatch), /too many open files/)
  } finally {
    failing.mock.restore()
    syncBuiltinESMExports()
  }
  await takeLockFile(directory, me, noWatch)
  assert.equal(onlyFile(directory), join(directory, 'lock.2'))
})

test('an empty lock file has no owner', async (t) => {
  const directory = temporaryDirectory(t)
  writeFileSync(join(directory, 'lock.4'), '')
  await takeLockFile(directory, me, noWatch)
  assert.equal(onlyFile(directory), join(directory, 'lock.5'))
})

/** Opens a named pipe for writing as soon as it has a reader. */
async function openPipeOfReader(path: string): Promise<number> {
  for (;;) {
    try {
      return openSync(path, constants.O_WRONLY | constants.O_NONBLOCK)
    } catch (error) {
      assert.ok(error instanceof Error && 'code' in error && error.code === 'ENXIO', String(error))
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
}

test('a process that was paused while others took the lock withdraws', {
  skip: !hasProcessTable,
}, async (t) => {
  const directory = temporaryDirectory(t)
  // This process has found lock 5 and now reads its owner. The pipe lets the test decide how long that takes.
  const pipe = join(directory, 'lock.5')
  spawnSync('mkfifo', [pipe])
  const sleeper = takeLockFile(directory, me, noWatch).then(
    () => 'locked',
    (error) => error.code,
  )
  const writer = await openPipeOfReader(pipe)
  // Meanwhile a process took and released lock 6, and another took lock 7, which removed 5 and 6.
  writeFileSync(join(directory, 'lock.6'), '')
  const lock = await takeLockFile(directory, me, noWatch)
  assert.equal(onlyFile(directory), join(directory, 'lock.7'))
  // Now the paused process learns that the owner of 5 is gone. Number 6 is free, but it must not take that for the lock.
  writeSync(writer, '{}')
  closeSync(writer)
  assert.equal(await sleeper, 'data-locked')
  assert.equal(onlyFile(directory), join(directory, 'lock.7'))
  await lock.release()
})

test('two processes never hold the lock at the same time', async (t) => {
  const directory = temporaryDirectory(t)
  let holders = 0
  let turns = 0
  async function takeTurns(): Promise<void> {
    while (turns < 60) {
      let lock: LockFile
      try {
        lock = await takeLockFile(directory, me, noWatch)
      } catch (error) {
        assert.ok(isLocked(error), String(error))
        continue
      }
      turns++
      holders++
      assert.equal(holders, 1)
      await new Promise((resolve) => setImmediate(resolve))
      holders--
      await lock.release()
    }
  }
  await Promise.all(Array.from({ length: 6 }, takeTurns))
  assert.ok(turns >= 60)
})

test('an owner that cannot be checked keeps the directory while it renews its file', async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await takeLockFile(directory, farAway, noWatch)
  const watched: string[] = []
  // Renew after the watch has started. If the watch missed that, it would last longer than the test.
  const onStart = (owner: string): void => {
    watched.push(owner)
    lock.renew().catch(() => undefined)
  }
  await assert.rejects(takeLockFile(directory, me, { watchMs: 240_000, pollMs: 1, onStart }), (error) => {
    assert.ok(isLocked(error))
    assert.match(String(error), /process \d+ on far-away, which opened it at 20/)
    return true
  })
  assert.equal(watched.length, 1)
  assert.match(watched[0] ?? '', /on far-away/)
})

test('an owner that does not renew its file loses the directory, and learns who took it', async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await takeLockFile(directory, farAway, noWatch)
  assert.equal(await lock.renew(), undefined)
  await takeLockFile(directory, me, { watchMs: 20, pollMs: 1, onStart: () => undefined })
  assert.match((await lock.renew()) ?? '', new RegExp(`process ${process.pid} on .* took it`))
})

test('a renewal reports that the lock file is gone', async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await takeLockFile(directory, me, noWatch)
  rmSync(onlyFile(directory))
  assert.match((await lock.renew()) ?? '', /its lock file is gone/)
})

test('a renewal never changes the size of the lock file', async (t) => {
  const directory = temporaryDirectory(t)
  const lock = await takeLockFile(directory, me, noWatch)
  const before = readFileSync(onlyFile(directory), 'utf8')
  for (let i = 0; i < 11; i++) await lock.renew()
  const after = readFileSync(onlyFile(directory), 'utf8')
  assert.equal(after.length, before.length)
  assert.equal(JSON.parse(after).renewals, JSON.parse(before).renewals + 11)
})
