import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { silentLogger, type Time } from '../../../base/io/index.ts'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { compareBytes, hexFromBytes, present, SeededRandom } from '../../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../../testing/simulator/index.ts'
import { openStore } from '../../../testing/simulator/quorate/machine-store.ts'
import { openLmdbStore } from '../../lmdb/index.ts'
import {
  type Batch,
  CheckedBackend,
  type StoreBackend,
  type TableName,
  tableNames,
} from '../../tables/index.ts'
import { DefragmentingBackend, type DefragmentingOptions } from './defragmenting-backend.ts'
import { undoInterruptedCopy } from './store-copy.ts'

const timeWith = (yieldBulkTurn: () => Promise<void>): Time =>
  ({
    monotonicMs: () => 0,
    yieldBulkTurn,
    startTimer: (_ms: number, callback: () => void) => queueMicrotask(callback),
  }) as unknown as Time

const keyOf = (number: number): Uint8Array => Uint8Array.of(number >> 16, number >> 8, number)

function rowsOf(table: TableName, first: number, end: number, value: Uint8Array | undefined): Batch {
  return [
    { table, changes: Array.from({ length: end - first }, (_, i) => ({ key: keyOf(first + i), value })) },
  ]
}

function contentOf(backend: StoreBackend): Map<string, string> {
  const rows = tableNames.flatMap((table) =>
    [...backend.range(table, {})].map(
      ({ key, value }) => [`${table} ${hexFromBytes(key)}`, hexFromBytes(value)] as const,
    ),
  )
  return new Map(rows)
}

/** Writes to a store, and knows what it must contain. */
class Writer {
  readonly content = new Map<string, string>()
  readonly #random: SeededRandom

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  async commit(backend: StoreBackend, batch: Batch): Promise<void> {
    await backend.commit(batch)
    for (const { table, changes } of batch) {
      for (const { key, value } of changes) {
        if (value === undefined) this.content.delete(`${table} ${hexFromBytes(key)}`)
        else this.content.set(`${table} ${hexFromBytes(key)}`, hexFromBytes(value))
      }
    }
  }

  /** Leaves `count` rows in each of two tables, and the free pages of far larger ones. */
  async fragment(backend: StoreBackend, count: number, freeRows: number): Promise<void> {
    await backend.commit(rowsOf('revisions', 0, freeRows, new Uint8Array(100_000)))
    for (const table of ['links', 'leases'] as const)
      await this.commit(backend, rowsOf(table, 0, count, Uint8Array.of(1)))
    await backend.commit(rowsOf('revisions', 0, freeRows, undefined))
  }

  /** Puts and deletes rows all over the store. */
  change(backend: StoreBackend, keyCount: number, changeCount: number): Promise<void> {
    const random = this.#random
    const batch = tableNames.slice(1).map((table) => {
      const numbers = new Set(Array.from({ length: changeCount }, () => random.between(0, keyCount)))
      const changes = [...numbers].map((number) => ({
        key: keyOf(number),
        value: random.chance(0.4) ? undefined : Uint8Array.of(random.between(0, 255)),
      }))
      return { table, changes: changes.sort((a, b) => compareBytes(a.key, b.key)) }
    })
    return this.commit(backend, batch)
  }
}

/** A data directory on a simulated disk. */
class Machine {
  readonly disk: SimulatedDisk
  readonly failures: string[] = []
  readonly #seed: number

  constructor(seed: number) {
    this.#seed = seed
    this.disk = createSimulatedDisk({ random: new SeededRandom(seed) })
  }

  async start(): Promise<{ rows: DefragmentingBackend; backend: CheckedBackend }> {
    const [disk, time] = [this.disk.mount(), timeWith(async () => undefined)]
    const setup = { data: this, seed: this.#seed, world: { disk, time } } as never
    const openBackend = (directory: string): Promise<StoreBackend> => openStore(setup, directory)
    const options = { disk, time, logger: silentLogger, dataDirectory: '/data', openBackend }
    await disk.makeDirectory('/data')
    await undoInterruptedCopy(options)
    const rows = new DefragmentingBackend(await openBackend('/data/store'), options)
    rows.onFailure = (error) => this.failures.push(error.code)
    return { rows, backend: new CheckedBackend(rows) }
  }
}

async function fragmented(seed: number, count = 3) {
  const [machine, writer] = [new Machine(seed), new Writer(seed)]
  const started = await machine.start()
  await writer.fragment(started.backend, count, 1)
  return { machine, writer, ...started }
}

test('the file of a real store shrinks, while commits and reads go on', async (t) => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'quorate-test-defragment-'))
  t.after(() => rmSync(dataDirectory, { recursive: true }))
  const options: DefragmentingOptions = {
    disk: createNodeDisk(),
    time: timeWith(() => nextTurn()),
    logger: silentLogger,
    dataDirectory,
    openBackend: (directory, wasClosedCleanly) => openLmdbStore(directory, { wasClosedCleanly }),
  }
  const directory = join(dataDirectory, 'store')
  const rows = new DefragmentingBackend(await openLmdbStore(directory), options)
  const [backend, writer] = [new CheckedBackend(rows), new Writer(1)]
  // The new file has about 2 MB, most of which is the reserve of its last commit. The old one must be far larger.
  await writer.fragment(backend, 2_500, 200)
  await writer.commit(backend, rowsOf('meta', 0, 1, Uint8Array.of(7)))
  const fileBytes = (): number => statSync(join(directory, 'data.mdb')).size
  const formerBytes = fileBytes()

  let isOver = false
  const defragmenting = rows.defragment().finally(() => {
    isOver = true
  })
  const reading = (async () => {
    for (; !isOver; await nextTurn()) assert.deepEqual(backend.get('meta', keyOf(0)), Uint8Array.of(7))
  })()
  let commits = 0
  for (; !isOver; commits++) await writer.change(backend, 3_000, 30)
  await Promise.all([defragmenting, reading])

  assert.ok(commits > 10, `${commits} commits`)
  assert.ok(fileBytes() < formerBytes / 3, `from ${formerBytes} to ${fileBytes()} bytes`)
  assert.equal(rows.sizeBytes().total, fileBytes())
  assert.deepEqual(readdirSync(dataDirectory), ['store'])
  await writer.change(backend, 3_000, 30)
  await rows.close()
  const reopened = new CheckedBackend(await openLmdbStore(directory))
  assert.deepEqual(contentOf(reopened), writer.content)
  await reopened.close()
})

test('after a power cut at any step, the next start finds every commit', async () => {
  const found = new Set<string>()
  for (let step = 1, isOver = false; !isOver; step++) {
    const { machine, writer, rows, backend } = await fragmented(step)
    const { disk } = machine
    disk.haltAt(disk.operationCount + step)
    // Each commit adds one row, so the last one may be there or not.
    const writing = async (): Promise<void> => {
      for (let i = 3; i < 20; i++) await writer.commit(backend, rowsOf('links', i, i + 1, Uint8Array.of(2)))
    }
    isOver = (await Promise.race([Promise.all([rows.defragment(), writing()]), disk.halted])) !== 'halted'
    disk.crash()
    found.add((await disk.list('/data')).join())
    const content = contentOf((await machine.start()).backend)
    for (const [key, value] of writer.content) assert.equal(content.get(key), value, `step ${step}`)
    assert.ok(content.size <= writer.content.size + 1)
    assert.deepEqual(await disk.list('/data'), ['store'])
  }
  assert.deepEqual([...found].sort(), ['store', 'store,store.new', 'store,store.old', 'store.new,store.old'])
})

test('the copy ends although commits add rows faster than its slices take them', async () => {
  const { writer, rows, backend } = await fragmented(1)
  let isOver = false
  const defragmenting = rows.defragment().then(() => {
    isOver = true
  })
  for (let i = 1; !isOver; i++) {
    assert.ok(i < 30, 'the copy has not caught up')
    await writer.commit(backend, rowsOf('meta', 1_100 * i, 1_100 * (i + 1), Uint8Array.of(2)))
  }
  await defragmenting
  assert.deepEqual(contentOf(backend), writer.content)
})

test('a store that is emptied during the copy stays empty', async () => {
  const { machine, rows, backend } = await fragmented(1)
  const defragmenting = rows.defragment()
  const { disk } = machine
  const syncs = disk.countOf('syncDirectory')
  // One sync creates the copy, and the next one commits its first rows.
  while (disk.countOf('syncDirectory') < syncs + 2) await undefined
  await backend.clear()
  await defragmenting
  assert.deepEqual(contentOf(backend), new Map())
})

test('a store with a damaged row is not replaced, because the copy could lack its neighbours', async () => {
  const { machine, rows } = await fragmented(1)
  const row = present([...rows.range('leases', {})][1], 'there is a second row')
  await rows.commit([{ table: 'leases', changes: [{ key: keyOf(9), value: row.value }] }])
  await assert.rejects(rows.defragment(), { code: 'data-damaged' })
  assert.deepEqual(await machine.disk.list('/data'), ['store'])
})

test('a copy that does not fit, or fails, costs nothing', async () => {
  const { machine, writer, rows, backend } = await fragmented(1)
  const { disk } = machine
  disk.setFaults({ bytesMax: disk.usedBytes + 1_000 })
  await assert.rejects(rows.defragment(), { code: 'disk-full', message: /delete keys and compact/ })
  disk.clearFaults()
  for (const [operation, nth] of [
    ['syncDirectory', 2],
    ['rename', 1],
  ] as const) {
    disk.failNext({ operation, nth, code: 'disk-failed' })
    await assert.rejects(rows.defragment(), { code: 'disk-failed' })
    assert.deepEqual(await disk.list('/data'), ['store'])
    await writer.change(backend, 10, 3)
  }
  await rows.defragment()
  assert.equal(rows.sizeBytes().total, rows.sizeBytes().used)
  assert.deepEqual(contentOf(backend), writer.content)
  assert.deepEqual(machine.failures, [])
})

test('after a failure between the renames, the store takes no commit until the next start', async () => {
  const { machine, writer, rows, backend } = await fragmented(1)
  machine.disk.failNext({ operation: 'rename', nth: 2, code: 'disk-failed' })
  await assert.rejects(rows.defragment(), { code: 'disk-failed' })
  assert.deepEqual(machine.failures, ['disk-failed'])
  await assert.rejects(writer.change(backend, 10, 3), { message: /could not be exchanged/ })
  machine.disk.kill()
  assert.deepEqual(contentOf((await machine.start()).backend), writer.content)
})

test('a close ends the copy and removes it', async () => {
  const { machine, rows } = await fragmented(1)
  const defragmenting = assert.rejects(rows.defragment(), { code: 'stopped' })
  while (!(await machine.disk.exists('/data/store.new')));
  await rows.close()
  await defragmenting
  assert.deepEqual(await machine.disk.list('/data'), ['store'])
})
