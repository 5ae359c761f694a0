// Damages files of a stopped node. The next start must name the damaged bytes, or rebuild the file from others.
import assert from 'node:assert/strict'
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { openLmdbStore } from '../../src/replication/lmdb/index.ts'
import { allKeys, bytes } from '../support/keys.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, growLog, type ProcessNode, planCluster, runToEnd, smallFiles } from './harness.ts'
import { Writers } from './writers.ts'

test('a start names the damaged bytes of a file, or rebuilds the file', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1, smallFiles)
  const node = cluster.node(0)
  await node.startReady()
  const writers = new Writers(t, cluster.nodes, 32)
  await writers.more(200)
  await growLog(node, async () => (await node.status()).group.lowWaterMark > 300)
  await writers.stop()
  await node.end('SIGTERM')
  const whole = `${node.directory}.whole`
  cpSync(node.directory, whole, { recursive: true })
  const restore = (): void => {
    rmSync(node.directory, { recursive: true })
    cpSync(whole, node.directory, { recursive: true })
  }

  await t.test('a byte in the middle of the log', async () => {
    restore()
    const file = newest(node, 'wal', /\.wal$/)
    // Later durable records follow this byte, so it cannot be an interrupted write at the end of the log.
    const at = Math.floor(lastUsedByte(file) / 2)
    flip(file, at)
    const text = await startError(node)
    assertNames(text, file, at)
  })

  await t.test('the last log record, which the store has already applied', async () => {
    restore()
    // A snapshot that ends with this record would replace it, and the node would rightly start.
    await startWithoutSnapshots(node)
    await node.must('put', { key: bytes('last'), value: bytes('acknowledged') })
    await eventually('store that has applied the whole log', async () => {
      const { lastIndex, durableAppliedIndex } = (await node.status()).group
      return durableAppliedIndex === lastIndex ? true : undefined
    })
    await node.end('SIGKILL')
    const file = newest(node, 'wal', /\.wal$/)
    flip(file, lastUsedByte(file))
    // The second text appears if it was the only record of its segment.
    assert.match(await startError(node), /committed entries are missing|entries .* on are missing/)
  })

  await t.test('every copy of the hard state', async () => {
    restore()
    const file = join(node.directory, 'wal', 'hard-state')
    const size = statSync(file).size
    for (let at = 40; at < size; at += 64) flip(file, at)
    assertNames(await startError(node), file, 40)
  })

  await t.test('the identity file', async () => {
    restore()
    const file = join(node.directory, 'identity')
    flip(file, 20)
    assertNames(await startError(node), file, 20)
  })

  await t.test('a missing log', async () => {
    restore()
    rmSync(join(node.directory, 'wal'), { recursive: true })
    assert.match(await startError(node), /wal is missing or empty.*Remove it and add it again/s)
  })

  await t.test('a missing store is rebuilt', async () => {
    restore()
    rmSync(join(node.directory, 'store'), { recursive: true })
    await node.startReady()
    await writers.check(node)
    await node.end('SIGTERM')
  })

  await t.test('a store that was closed cleanly is not verified', async () => {
    restore()
    await node.startReady()
    assert.doesNotMatch(node.program.stderr, /store-verified/)
    await node.end('SIGKILL')
  })

  await t.test('a store with a changed value is rebuilt after a crash', async () => {
    restore()
    await node.startReady()
    await node.end('SIGKILL')
    await changeStore(node)
    await node.startReady()
    assert.match(node.program.stderr, /store-damaged.*table revisions has a wrong checksum/)
    await writers.check(node)
    await node.end('SIGTERM')
  })

  await t.test(
    'the same store after a clean stop ends the node at the first read of that value',
    async () => {
      restore()
      await changeStore(node)
      // A snapshot that is due would read the value first.
      await startWithoutSnapshots(node)
      const { code } = await node.call('range', allKeys)
      assert.equal(code, 14, 'the read is refused as UNAVAILABLE')
      assert.equal((await node.ended()).code, 1)
      assert.match(node.program.stderr, /store-differs.*table revisions has a wrong checksum/)
      await node.startReady()
      await writers.check(node)
      await node.end('SIGTERM')
    },
  )

  await t.test('a store with pages that would crash the library is rebuilt after a crash', async () => {
    restore()
    await node.startReady()
    await node.end('SIGKILL')
    makePagesNewer(node)
    await node.startReady()
    assert.match(node.program.stderr, /store-damaged.*newer than its root/)
    await writers.check(node)
    await node.end('SIGTERM')
  })

  await t.test(
    'the same store after a clean stop crashes the first start and is rebuilt by the second',
    async () => {
      restore()
      makePagesNewer(node)
      // The process crashes at the first commit of the store. Its own writes can cause that before it is ready.
      await node
        .startReady()
        .then(() => node.must('put', { key: bytes('last'), value: bytes('in the log') }))
        .catch(() => undefined)
      assert.notEqual((await node.ended()).signal, null)
      await node.startReady()
      assert.match(node.program.stderr, /store-damaged.*newer than its root/)
      await writers.check(node)
      await node.end('SIGTERM')
    },
  )

  await t.test('a lost state without another voter that has it', async () => {
    restore()
    writeFileSync(join(node.directory, 'state-lost'), '')
    assert.match(await startError(node), /there is no other voter that could replace it/)
  })

  await t.test('a missing store is rebuilt from the older snapshot if the newest is damaged', async () => {
    restore()
    rmSync(join(node.directory, 'store'), { recursive: true })
    const file = newest(node, 'snapshots', /^00000000-/)
    const at = Math.floor(statSync(file).size / 2)
    flip(file, at)
    await node.startReady()
    await writers.check(node)
    assertNames(node.program.stderr, file, at)
    await node.end('SIGTERM')
  })

  await t.test('a missing store with only damaged snapshots', async () => {
    restore()
    rmSync(join(node.directory, 'store'), { recursive: true })
    for (const name of readdirSync(join(node.directory, 'snapshots'))) {
      const file = join(node.directory, 'snapshots', name)
      flip(file, Math.floor(statSync(file).size / 2))
    }
    assert.match(await startError(node), /no intact snapshot reaches that index\. Remove this member/)
  })
})

test('a member that was killed with a lost state gets the state from the leader and keeps its log', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3, smallFiles)
  await cluster.start()
  const writers = new Writers(t, cluster.nodes, 16)
  await writers.more(200)
  const [node] = await cluster.followers()
  assert.ok(node)
  await growLog(node, async () => (await node.status()).group.lowWaterMark > 200)
  await node.end('SIGKILL')
  writeFileSync(join(node.directory, 'state-lost'), '')
  await changeStore(node)
  await writers.more(100)
  node.start()
  await node.program.printed('state-repaired')
  await writers.more(100)
  await writers.stop()
  await cluster.agree()
  await writers.check(node)
  const { group } = await node.status()
  assert.deepEqual(group.problems, [])
  assert.equal(existsSync(join(node.directory, 'state-lost')), false)
})

/** Flips a bit of the newest value in the store of a stopped node. */
async function changeStore(node: ProcessNode): Promise<void> {
  const store = await openLmdbStore(join(node.directory, 'store'))
  const [row] = store.range('revisions', { reverse: true })
  assert.ok(row)
  const at = row.value.length >> 1
  const value = row.value.with(at, (row.value[at] ?? 0) ^ 0x40)
  await store.commit([{ table: 'revisions', changes: [{ key: row.key, value }] }])
  await store.close()
}

/**
 * Marks the pages of the store as newer than its root. LMDB treats such a page as its own writable copy, writes to the read-only
 * mapping, and crashes the process.
 */
function makePagesNewer(node: ProcessNode): void {
  const file = join(node.directory, 'store', 'data.mdb')
  const content = readFileSync(file)
  const pageSize = content.readUInt32LE(48)
  for (let page = 2 * pageSize; page < content.length; page += pageSize) content[page + 13] = 1
  writeFileSync(file, content)
}

/** Starts a node that must exit with code 3, and returns the last line of its output. */
async function startError(node: ProcessNode): Promise<string> {
  const { code, stderr } = await runToEnd(node.arguments)
  assert.equal(code, 3, stderr)
  const text = stderr.trimEnd().split('\n').at(-1) ?? ''
  assert.match(text, /^quorate: /, 'the last line is for a human')
  return text
}

/** Checks that the text has the path of the file and a byte range with `at`. */
function assertNames(text: string, file: string, at: number): void {
  assert.ok(text.includes(file), `${file} in ${text}`)
  const after = text.slice(text.indexOf(file))
  const range = /bytes \[(\d+), (\d+)\)/.exec(after)
  assert.ok(range !== null, `a byte range in ${after}`)
  const [first, end] = [Number(range[1]), Number(range[2])]
  assert.ok(first <= at && at < end, `byte ${at} in ${first} to ${end}`)
}

function newest(node: ProcessNode, folder: string, names: RegExp): string {
  const directory = join(node.directory, folder)
  const found = readdirSync(directory)
    .filter((name) => names.test(name))
    .sort()
  return join(directory, found.at(-1) ?? '')
}

function lastUsedByte(file: string): number {
  return readFileSync(file).findLastIndex((byte) => byte !== 0)
}

function flip(file: string, at: number): void {
  const content = readFileSync(file)
  content[at] = (content[at] ?? 0) ^ 0x40
  writeFileSync(file, content)
}

async function startWithoutSnapshots(node: ProcessNode): Promise<void> {
  const { flags } = node
  node.flags = [...flags, '--snapshot-count', '1000000', '--snapshot-log-bytes', '1000000000']
  await node.startReady()
  node.flags = flags
}
