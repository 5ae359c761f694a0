import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { runConformance } from '../../../test/support/store-conformance.ts'
import { conformanceCases } from '../../../test/support/tables/conformance.ts'
import { overlayCase } from '../../../test/support/tables/conformance-overlay.ts'
import { hexFromBytes, present, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { CheckedBackend, createMemoryBackend, lacksChecksums, type MemoryBackend } from './index.ts'

// ../lmdb/damaged-rows.test.ts flips the bits of keys and values in a real file.

function emptyBackend(): MemoryBackend {
  const schedule = async (finish: () => void): Promise<void> => {
    await setImmediate()
    finish()
  }
  return createMemoryBackend({ schedule, random: new SeededRandom(1) })
}

runConformance('checked', [...conformanceCases, overlayCase(1, 1_500)], async () => {
  let rows = emptyBackend()
  const open = async (): Promise<CheckedBackend> => {
    rows = rows.crash()
    return new CheckedBackend(rows)
  }
  return { open, reopen: open, turn: () => setImmediate(), dispose: () => Promise.resolve() }
})

const key = utf8Encode('state')
const value = Uint8Array.of(3, 0)

test('a row has the bytes of the documented example', async () => {
  const rows = emptyBackend()
  await new CheckedBackend(rows).commit([{ table: 'meta', changes: [{ key, value }] }])
  assert.equal(hexFromBytes(present(rows.get('meta', key), 'it is stored')), '0103004e986d9f')
})

test('a row that has got into another table, or is cut short, is damaged', async () => {
  const rows = emptyBackend()
  const checked = new CheckedBackend(rows)
  await checked.commit([{ table: 'leases', changes: [{ key, value }] }])
  const stored = present(rows.get('leases', key), 'it is stored')
  await rows.commit([{ table: 'links', changes: [{ key, value: stored }] }])
  assert.throws(() => checked.get('links', key), { code: 'data-damaged' })
  for (let size = 0; size < stored.length; size++) {
    await rows.commit([{ table: 'leases', changes: [{ key, value: stored.slice(0, size) }] }])
    assert.throws(() => checked.get('leases', key), { code: 'data-damaged' })
  }
})

test('only a store with the meta row of an older release lacks checksums', async () => {
  const rows = emptyBackend()
  assert.equal(lacksChecksums(rows), false)
  await rows.commit([{ table: 'meta', changes: [{ key, value }] }])
  assert.equal(lacksChecksums(rows), true)
  await new CheckedBackend(rows).commit([{ table: 'meta', changes: [{ key, value }] }])
  assert.equal(lacksChecksums(rows), false)
})
