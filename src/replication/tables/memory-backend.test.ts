import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { isThorough } from '../../../test/support/slow.ts'
import { runConformance } from '../../../test/support/store-conformance.ts'
import { conformanceCases } from '../../../test/support/tables/conformance.ts'
import { overlayCase } from '../../../test/support/tables/conformance-overlay.ts'
import { isQuorateError, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { createMemoryBackend, type MemoryBackend } from './index.ts'

/** Ends a commit in the next turn of the event loop. */
async function nextTurn(finish: () => void): Promise<void> {
  await setImmediate()
  finish()
}

/** Ends a commit when the test calls `finish`. */
function createManual(): { schedule: (finish: () => void) => Promise<void>; finish: () => void } {
  const waiting: (() => void)[] = []
  const schedule = (finish: () => void): Promise<void> =>
    new Promise((resolve, reject) => {
      waiting.push(() => {
        try {
          resolve(finish())
        } catch (error) {
          reject(error)
        }
      })
    })
  return { schedule, finish: () => waiting.shift()?.() }
}

const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 32))
console.log(`memory backend: SEED=${seed}`)

const overlayCases = Array.from({ length: isThorough ? 20 : 5 }, (_, i) =>
  overlayCase((seed + i) >>> 0, 1500),
)
runConformance('memory', [...conformanceCases, ...overlayCases], () => {
  let backend: MemoryBackend | undefined
  const open = (): Promise<MemoryBackend> => {
    const next =
      backend?.crash() ?? createMemoryBackend({ schedule: nextTurn, random: new SeededRandom(seed) })
    backend = next
    return Promise.resolve(next)
  }
  return Promise.resolve({
    open,
    reopen: open,
    turn: () => setImmediate(),
    dispose: () => Promise.resolve(),
  })
})

test('a commit is invisible until the scheduler ends it', async () => {
  const { schedule, finish } = createManual()
  const backend = createMemoryBackend({ schedule, random: new SeededRandom(1) })
  const key = Uint8Array.of(1)
  const commit = backend.commit([{ table: 'meta', changes: [{ key, value: key }] }])
  assert.equal(backend.get('meta', key), undefined)
  finish()
  assert.deepEqual(backend.get('meta', key), key)
  await commit
  assert.deepEqual(backend.sizeBytes(), { total: 2, used: 2, jobs: 0 })
})

test('a crash keeps or loses the commit in progress, as the seed decides, and the old object is unusable', async () => {
  const outcomes = new Set<boolean>()
  for (let seed = 0; seed < 20; seed++) {
    const found: boolean[] = []
    for (let run = 0; run < 2; run++) {
      const { schedule, finish } = createManual()
      const backend = createMemoryBackend({ schedule, random: new SeededRandom(seed) })
      const key = Uint8Array.of(1)
      const commit = backend.commit([{ table: 'meta', changes: [{ key, value: key }] }])
      const again = backend.crash()
      const isThere = again.get('meta', key) !== undefined
      // The commit of the crashed process must not take effect later, and must not be reported as durable.
      finish()
      await assert.rejects(commit, (error) => isQuorateError(error, 'stopped'))
      assert.equal(again.get('meta', key) !== undefined, isThere)
      assert.throws(() => backend.get('meta', key), /crashed/)
      found.push(isThere)
    }
    assert.equal(found[0], found[1], 'the same seed has the same outcome')
    outcomes.add(found[0] === true)
  }
  assert.equal(outcomes.size, 2, 'both outcomes happen')
})

test('a fault fails the commit without any effect', async () => {
  let error: QuorateError | undefined = new QuorateError('disk-full', 'no space')
  const random = new SeededRandom(1)
  const backend = createMemoryBackend({ schedule: nextTurn, random, fault: () => error })
  const key = Uint8Array.of(1)
  const batch = [{ table: 'meta' as const, changes: [{ key, value: key }] }]
  await assert.rejects(backend.commit(batch), (thrown) => isQuorateError(thrown, 'disk-full'))
  assert.equal(backend.get('meta', key), undefined)
  error = undefined
  await backend.commit(batch)
  assert.deepEqual(backend.get('meta', key), key)
})

test('a batch that is unsorted, repeats a key or has a too long key is an assertion error', () => {
  const backend = createMemoryBackend({ schedule: nextTurn, random: new SeededRandom(1) })
  const commit = (...keys: Uint8Array[]): unknown =>
    backend.commit([{ table: 'meta', changes: keys.map((key) => ({ key, value: key })) }])
  assert.throws(() => commit(Uint8Array.of(2), Uint8Array.of(1)), /key order/)
  assert.throws(() => commit(Uint8Array.of(2), Uint8Array.of(2)), /each key once/)
  assert.throws(() => commit(new Uint8Array(1979)), /1978/)
  assert.throws(() => commit(new Uint8Array(0)), /1978/)
})
