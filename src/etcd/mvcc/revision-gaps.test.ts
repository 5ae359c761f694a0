import assert from 'node:assert/strict'
import test from 'node:test'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeStateItems, type StateItem } from './state-items.ts'

/** Installs a snapshot at revision 5 with these records, each given as "revision.sub". */
function install(records: string, compactRevision: number): void {
  const head = { appliedIndex: 9, appliedTerm: 1, digest: 0, revision: 5, compactRevision }
  const changes = records.split(' ').map((text, index): StateItem => {
    const [revision = 0, sub = 0] = text.split('.').map(Number)
    const [key, value] = [Uint8Array.of(index), Uint8Array.of(1)]
    const record = { isPut: true, key, value, createRevision: revision, version: 1, lease: 0n }
    return { kind: 'change', revision, sub, record }
  })
  const sink = openTestCore().beginRestore()
  for (const chunk of encodeStateItems([{ kind: 'head', head }, ...changes])) sink.write(chunk)
  sink.finish()
}

test('a snapshot may lack records only up to its compaction', () => {
  install('2.0 3.0 3.1 4.0 5.0', -1)
  install('2.3 4.0 5.0', 3)
  install('2.0', 5)
  for (const [records, compactRevision, missing] of [
    ['3.0 4.0 5.0', -1, 2],
    ['2.0 5.0', 3, 4],
    ['4.0', 3, 5],
    ['4.1 5.0', 3, 4],
    ['4.0 4.2 5.0', 3, 4],
  ] as const) {
    const refusal = { code: 'data-damaged', message: new RegExp(`revision ${missing} is missing`) }
    assert.throws(() => install(records, compactRevision), refusal, records)
  }
})
