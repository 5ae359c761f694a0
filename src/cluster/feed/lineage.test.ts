import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import { type CatalogState, forgottenOf } from './lineage.ts'

/** "index: name=version ..." */
function stateOf(text: string): CatalogState {
  const [index, ...words] = text.split(/:? /)
  const entries = words
    .map((word) => word.split('='))
    .map(([name = '', version]) => ({ name, version: Number(version) }))
  return { stamp: { term: 2, index: Number(index) }, entries }
}

const copy = stateOf('30: core-members=0 replicas/1=10 user/a=15 topic/t=20')

for (const [claim, core, forgotten] of [
  ['the same entries are no loss', '20: replicas/1=10 user/a=15 topic/t=20', undefined],
  ['later changes are no loss', '50: replicas/1=40 topic/t=20 topic/u=21', undefined],
  ['a topic may be deleted', '50: replicas/1=10 deleted-topics=40', undefined],
  ['a log must not be shorter', '19: replicas/1=10 user/a=15', 'the log from entry 20 on'],
  ['a version must not fall', '50: replicas/1=9 topic/t=20', 'a change of replicas/1'],
  ['a deleted entry must not return', '50: replicas/1=10 user/b=12 topic/t=20', 'a change of user/b'],
  ['a topic must not vanish', '50: replicas/1=10 user/a=15', 'topic/t'],
  ['a group must not vanish', '50: deleted-topics=40', 'replicas/1'],
] as const)
  test(`lineage: ${claim}`, () => assert.equal(forgottenOf(copy, stateOf(core), undefined), forgotten))

test('a recovery replaces the copies up to its position, and no later one', () => {
  const after = (index: number): string | undefined =>
    forgottenOf(copy, stateOf('12: topic/t=12'), utf8Encode(JSON.stringify({ term: 2, index })))
  assert.deepEqual([after(30), after(29)], [undefined, 'the log from entry 13 on'])
})
