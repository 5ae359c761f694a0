import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger, type Time } from '../../../base/io/index.ts'
import { emptyBytes, isQuorateError, QuorateError, SeededRandom } from '../../../base/util/index.ts'
import { createConsistentCore } from '../../../etcd/mvcc/index.ts'
import { createSimulatedDisk } from '../../../testing/simulator/index.ts'
import { createMemoryBackend, createStore, type StoreBackend } from '../../tables/index.ts'
import { openSnapshotStore, type SnapshotFile, type SnapshotStore } from '../../wal/index.ts'
import type { StateMachine } from '../contract/state-machine.ts'
import { loadSnapshot } from './load-snapshot.ts'

const limits = { flushOperations: 100, flushBytes: 1024 * 1024 }

const time: Time = {
  monotonicMs: () => 0,
  wallMs: () => 0,
  startTimer: () => ({ cancel: () => undefined }),
  yieldTurn: () => Promise.resolve(),
  yieldBulkTurn: () => Promise.resolve(),
}

test('while the store is cleared and filled, every read is refused', async () => {
  const random = new SeededRandom(1)
  const disk = createSimulatedDisk({ random })
  const common = { disk, time, logger: silentLogger, clusterId: 7n, directory: '/snapshots', group: 0 }
  const snapshots = await openSnapshotStore(common)
  const memory = createMemoryBackend({ random, schedule: async (finish) => finish() })
  const refusals: string[] = []
  const read = (when: string): void => {
    try {
      machine.hash(0).next()
      refusals.push(`${when}: an answer`)
    } catch (error) {
      assert.ok(isQuorateError(error))
      refusals.push(`${when}: ${error.code}`)
    }
  }
  const backend: StoreBackend = {
    ...memory,
    clear: async () => {
      read('before the clear')
      await memory.clear()
      read('after the clear')
    },
  }
  const machine = createConsistentCore({ store: createStore(backend) })
  machine.applyNothing({ index: 1, term: 1 })
  const configuration = { voters: [1n], outgoing: [], learners: [], context: emptyBytes }
  const mark = { end: { index: 1, term: 1, chain: 1 }, configuration, configurationIndex: 0 }
  const source = machine.openSnapshot()
  const file = await snapshots.save(mark, () => source.next())
  source.done()
  await loadSnapshot({ machine, backend, snapshots, limits }, file, () => read('during the load'))
  read('after the load')
  assert.deepEqual(refusals, [
    'before the clear: leader-changed',
    'after the clear: leader-changed',
    'during the load: leader-changed',
    'after the load: an answer',
  ])
})

/** Loads a snapshot with one operation per chunk. The test ends the commits of the store. */
class Fixture {
  readonly commits: { resolve: () => void; reject: (error: Error) => void }[] = []
  /** Number of operations in each batch. */
  readonly batches: unknown[] = []
  chunksRead = 0
  /** Commits end at once. */
  isFast = false
  readonly #pending = { operations: 0, bytes: 0 }
  #out: { operations: number; bytes: number } | undefined

  /** `chunks` are the sizes of the chunks. */
  load(chunks: readonly number[], failsAt = Number.POSITIVE_INFINITY): Promise<void> {
    const machine = {
      appliedIndex: 1,
      pending: this.#pending,
      beginRestore: () => ({
        write: (chunk: Uint8Array) => this.#write(chunk.length),
        finish: () => undefined,
      }),
      takeBatch: () => {
        if (this.#out !== undefined || this.#pending.operations === 0) return undefined
        this.#out = { ...this.#pending }
        return { batch: [], appliedIndex: 1 }
      },
      flushed: () => {
        this.#pending.operations -= this.#out?.operations ?? 0
        this.#pending.bytes -= this.#out?.bytes ?? 0
        this.#out = undefined
      },
    } as unknown as StateMachine<unknown>
    const backend = {
      clear: () => Promise.resolve(),
      commit: () => {
        this.batches.push(this.#out?.operations)
        if (this.isFast) return Promise.resolve()
        return new Promise<void>((resolve, reject) => this.commits.push({ resolve, reject }))
      },
    } as unknown as StoreBackend
    const snapshots = {
      load: async (_file: SnapshotFile, onChunk: (chunk: Uint8Array) => void | Promise<void>) => {
        for (const size of chunks) await onChunk(new Uint8Array(size))
      },
    } as unknown as SnapshotStore
    const file = { mark: { end: { index: 1 } } } as SnapshotFile
    const limits = { flushOperations: 2, flushBytes: 1_000 }
    return loadSnapshot({ machine, backend, snapshots, limits }, file, () => {
      if (this.chunksRead === failsAt) throw new Error('no more')
    })
  }

  #write(bytes: number): void {
    this.chunksRead++
    this.#pending.operations++
    this.#pending.bytes += bytes
  }
}

test('one batch is committed while the next one is filled, and no more', async () => {
  const fixture = new Fixture()
  const loaded = fixture.load(new Array<number>(10).fill(1))
  await settled()
  assert.deepEqual([fixture.chunksRead, fixture.commits.length], [6, 1])
  fixture.commits[0]?.resolve()
  await settled()
  assert.deepEqual([fixture.chunksRead, fixture.commits.length], [9, 2])
  fixture.commits[1]?.resolve()
  await settled()
  assert.deepEqual([fixture.chunksRead, fixture.commits.length], [10, 3])
  fixture.commits[2]?.resolve()
  await settled()
  fixture.commits[3]?.resolve()
  await loaded
  assert.equal(fixture.commits.length, 4)
})

test('batches have the same size with a fast store', async () => {
  const fixture = new Fixture()
  fixture.isFast = true
  await fixture.load(new Array<number>(10).fill(1))
  assert.deepEqual(fixture.batches, [3, 3, 3, 1])
})

test('a batch is also committed when it has enough bytes', async () => {
  const fixture = new Fixture()
  const loaded = fixture.load([400, 601, 1])
  await settled()
  assert.deepEqual(fixture.batches, [2])
  fixture.commits[0]?.resolve()
  await settled()
  fixture.commits[1]?.resolve()
  await loaded
  assert.deepEqual(fixture.batches, [2, 1])
})

test('a load that fails ends after its running commit', async () => {
  const fixture = new Fixture()
  let outcome = 'under way'
  const loaded = fixture.load([1, 1, 1, 1], 3).catch((error: Error) => {
    outcome = error.message
  })
  await settled()
  assert.deepEqual([fixture.commits.length, outcome], [1, 'under way'])
  fixture.commits[0]?.resolve()
  await loaded
  assert.equal(outcome, 'no more')
})

test('a failed commit ends the load', async () => {
  const fixture = new Fixture()
  const loaded = fixture.load([1, 1, 1, 1, 1, 1, 1])
  await settled()
  fixture.commits[0]?.reject(new QuorateError('disk-full', 'full'))
  await assert.rejects(loaded, (error) => isQuorateError(error, 'disk-full'))
  assert.deepEqual([fixture.chunksRead, fixture.commits.length], [6, 1])
})

async function settled(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve))
}
