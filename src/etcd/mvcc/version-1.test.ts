// The data in testdata/version-1 was written by release 0.1.0, which has no catalog: the commands of a log, the rows of the
// store after them, and a snapshot.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { bytesFromHex, concatBytes, hexFromBytes, present, SeededRandom } from '../../base/util/index.ts'
import {
  createMemoryBackend,
  createStore,
  type MemoryBackend,
  tableNames,
} from '../../replication/tables/index.ts'
import { decodeCommand, encodeCommand } from './command-codec.ts'
import { type ConsistentCore, createConsistentCore } from './core.ts'

const linesOf = (name: string): readonly string[] =>
  readFileSync(join(import.meta.dirname, 'testdata/version-1', name), 'utf8')
    .trimEnd()
    .split('\n')
const commands = linesOf('commands.txt').map(bytesFromHex)
const rows = linesOf('rows.txt')
const snapshot = bytesFromHex(linesOf('snapshot.txt').join(''))

function createBackend(): MemoryBackend {
  const schedule = (finishWork: () => void): Promise<void> => {
    finishWork()
    return Promise.resolve()
  }
  return createMemoryBackend({ schedule, random: new SeededRandom(1) })
}

function apply(core: ConsistentCore, command: Uint8Array): void {
  core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command })
}

/** The state after all commands, and after everything that compaction may remove is removed. */
function appliedState(): { core: ConsistentCore; backend: MemoryBackend } {
  const backend = createBackend()
  const core = createConsistentCore({ store: createStore(backend) })
  for (const command of commands) apply(core, command)
  while (core.maintain());
  return { core, backend }
}

function rowsOf(core: ConsistentCore, backend: MemoryBackend): readonly string[] {
  const taken = present(core.takeBatch(), 'the state has changed')
  backend.commit(taken.batch).catch(assert.fail)
  core.flushed()
  return tableNames.flatMap((table) =>
    [...backend.range(table, {})].map(
      ({ key, value }) => `${table} ${hexFromBytes(key)} ${hexFromBytes(value)}`,
    ),
  )
}

function snapshotOf(core: ConsistentCore): Uint8Array {
  const source = core.openSnapshot()
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  source.done()
  return concatBytes(chunks)
}

test('commands of version 1 are read and written with the same bytes', () => {
  const kinds = new Set(commands.map((command) => decodeCommand(command).write.kind))
  assert.equal(kinds.size, 7, 'there is a command of each kind')
  for (const command of commands) assert.deepEqual(encodeCommand(decodeCommand(command)), command)
})

test('without a catalog, rows and snapshots have the bytes of version 1', () => {
  const { core, backend } = appliedState()
  assert.deepEqual(rowsOf(core, backend), rows)
  assert.deepEqual(snapshotOf(core), snapshot)
  // The same holds when the last entry of a catalog is deleted.
  const used = appliedState()
  const catalog = {
    kind: 'catalog',
    changes: [{ name: 'a', value: bytesFromHex('00'), expected: 0 }],
  } as const
  apply(used.core, encodeCommand({ session: undefined, write: catalog }))
  const withCatalog = snapshotOf(used.core)
  const [change] = catalog.changes
  const deletion = {
    kind: 'catalog',
    changes: [{ ...change, value: undefined, expected: undefined }],
  } as const
  apply(used.core, encodeCommand({ session: undefined, write: deletion }))
  assert.ok(withCatalog.length > snapshot.length)
  assert.equal(snapshotOf(used.core).length, snapshot.length)
  const stateRows = (all: readonly string[]): readonly string[] =>
    all.filter((row) => !row.startsWith('meta'))
  assert.deepEqual(stateRows(rowsOf(used.core, used.backend)), stateRows(rows))
})

test('a store and a snapshot of version 1 are opened, and then get a catalog', () => {
  const stored = createStore(createBackend())
  for (const row of rows) {
    const [table = '', key = '', value = ''] = row.split(' ')
    const name = present(
      tableNames.find((one) => one === table),
      'the table exists',
    )
    stored.put(name, bytesFromHex(key), bytesFromHex(value))
  }
  const opened = createConsistentCore({ store: stored })
  const steps = opened.load(false)
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  assert.equal(step.value, true, 'the store is whole')

  const installed = createConsistentCore({ store: createStore(createBackend()) })
  const sink = installed.beginRestore()
  sink.write(snapshot)
  sink.finish()

  const { core: expected } = appliedState()
  for (const core of [opened, installed]) {
    assert.deepEqual([core.appliedIndex, core.revision], [commands.length, expected.revision])
    assert.equal(core.digest, expected.digest)
    assert.deepEqual(core.catalog.entries(''), [])
    const write = {
      kind: 'catalog',
      changes: [{ name: 'a', value: bytesFromHex('31'), expected: 0 }],
    } as const
    apply(core, encodeCommand({ session: undefined, write }))
    assert.equal(core.catalog.get('a')?.version, commands.length + 1)
  }
  assert.equal(opened.digest, installed.digest)
})
