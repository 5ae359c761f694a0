import assert from 'node:assert/strict'
import test from 'node:test'
import { finish, present, SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { CheckedBackend, createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import { encodeCommand } from './command-codec.ts'
import type { WriteCommand } from './contract.ts'
import { createConsistentCore } from './core.ts'
import { everyKey, plainRange } from './range.ts'

const kept = { previous: false, ignoreValue: false, ignoreLease: false }
const putOf = (key: string, lease: bigint): WriteCommand => ({
  kind: 'put',
  key: utf8Encode(key),
  value: utf8Encode('value'),
  lease,
  ...kept,
})
const entriesOf = (value: number): WriteCommand => ({
  kind: 'catalog',
  changes: ['a', 'b'].map((name) => ({ name, value: Uint8Array.of(value), expected: undefined })),
})

const commands: Record<string, WriteCommand> = {
  'a put': putOf('b', 0n),
  'a delete in steps': { kind: 'deleteRange', ...everyKey, previous: false },
  'a change of two catalog entries': entriesOf(2),
}

for (const [name, command] of Object.entries(commands)) {
  test(`nothing is shown or stored of ${name} that meets a damaged row halfway`, async () => {
    const rows = createMemoryBackend({ schedule: async (done) => done(), random: new SeededRandom(1) })
    const backend = new CheckedBackend(rows)
    const core = createConsistentCore({ store: createStore(backend) })
    const apply = (write: WriteCommand): void => {
      const bytes = encodeCommand({ session: undefined, write })
      core.apply({ index: core.appliedIndex + 1, term: 1, timeMs: 0, command: bytes })
    }
    const grant: WriteCommand = { kind: 'leaseGrant', id: 7n, ttlSeconds: 60 }
    for (const write of [grant, putOf('a', 0n), putOf('b', 7n), entriesOf(1)]) apply(write)
    await backend.commit(present(core.takeBatch(), 'there are changes').batch)
    core.flushed()
    const before = [core.appliedIndex, core.revision, core.digest, core.catalog.get('a')]
    // The row that attaches the key `b` to its lease, and the catalog entry `b`.
    for (const table of ['leases', 'sessions'] as const) [...rows.range(table, {})].at(-1)?.value.fill(0, -1)

    assert.throws(() => apply(command), { code: 'data-damaged' })
    assert.deepEqual([core.appliedIndex, core.revision, core.digest, core.catalog.get('a')], before)
    assert.equal(core.takeBatch(), undefined)
    assert.equal(core.storedState, undefined)
    const count = { ...plainRange(everyKey), countOnly: true }
    assert.throws(() => finish(core.range(count)), { code: 'leader-changed' })
    assert.throws(() => core.openSnapshot(), { code: 'leader-changed' })
  })
}
