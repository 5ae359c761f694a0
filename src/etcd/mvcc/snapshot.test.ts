// What a snapshot keeps in memory while commands change the rows that it has not copied yet.
import assert from 'node:assert/strict'
import test from 'node:test'
import { tableOf } from '../../../test/support/job-core.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { SnapshotEncoder } from './snapshot.ts'
import { StateItemReader } from './state-items.ts'
import { Tables } from './tables.ts'

const kinds = [5, 6]
const rowCount = 2_000
const rowValue = (version: number): Uint8Array => new Uint8Array(200).fill(version)

/** Opens a snapshot of job rows with the even numbers below `2 * rowCount`, in each kind. */
function openSnapshot() {
  const backend = createMemoryBackend({ schedule: async (work) => work(), random: new SeededRandom(1) })
  const tables = new Tables(createStore(backend), { count: 0, get: () => undefined, ranges: () => [] })
  const write = (kind: number, number: number, value: Uint8Array | undefined): void => {
    const key = Uint8Array.of(kind, number >>> 16, number >>> 8, number)
    const old = tables.get('jobs', key)
    if (value !== undefined) tables.put('jobs', key, value, old)
    else if (old !== undefined) tables.delete('jobs', key, old)
  }
  for (const kind of kinds) for (let at = 0; at < rowCount; at++) write(kind, 2 * at, rowValue(0))
  const expected = tableOf(tables.range('jobs', {}))
  const head = { appliedIndex: 1, appliedTerm: 1, digest: 0, revision: 1, compactRevision: -1 }
  const encoder = new SnapshotEncoder(tables, head)
  tables.beforeWrite = (...written) => encoder.beforeWrite(...written)
  const reader = new StateItemReader()
  const sent: string[] = []
  /** Returns false at the end. */
  const readChunk = (): boolean => {
    const chunk = encoder.next()
    if (chunk !== undefined) sent.push(...tableOf(reader.write(chunk).filter((item) => item.kind === 'job')))
    return chunk !== undefined
  }
  const finish = (): void => {
    while (readChunk());
    assert.deepEqual(sent.toSorted(), expected)
    assert.equal(encoder.heldCount, 0)
  }
  return { encoder, write, readChunk, finish }
}

test('a snapshot keeps nothing for later jobs, or for rows that have come and gone', () => {
  const { encoder, write, readChunk, finish } = openSnapshot()
  readChunk()
  for (const kind of kinds)
    for (let at = 0; at < rowCount; at++) {
      write(kind, 2 * rowCount + at, rowValue(1))
      write(kind, 2 * at + 1, rowValue(1))
      write(kind, 2 * at + 1, undefined)
    }
  assert.equal(encoder.heldCount, 0)
  finish()
})

test('a snapshot sends the old values of deleted rows first, and then forgets them', () => {
  const { encoder, write, readChunk, finish } = openSnapshot()
  for (let at = rowCount - 1; at >= rowCount / 2; at--) {
    write(6, 2 * at, rowValue(1))
    write(6, 2 * at, undefined)
    if (at % 100 !== 0) continue
    readChunk()
    assert.equal(encoder.heldCount, 0)
  }
  finish()
})

test('a snapshot has each row once with its old value, however often it is written and deleted meanwhile', () => {
  for (let seed = 1; seed <= 5; seed++) {
    const random = new SeededRandom(seed)
    const { write, readChunk, finish } = openSnapshot()
    do
      for (let left = random.between(0, 1_000); left > 0; left--) {
        const [kind, number] = [random.between(4, 8), random.between(0, 3 * rowCount)]
        for (let version = random.between(1, 4); version > 0; version--)
          write(kind, number, random.chance(0.5) ? rowValue(version) : undefined)
      }
    while (readChunk())
    assert.doesNotThrow(finish, `seed ${seed}`)
  }
})
