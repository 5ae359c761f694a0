// Two transactions that happened and one that did not, and one change for each promise.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkLinkedRecords, linkedPromises } from './check-linked-records.ts'
import type { LinkedRecord } from './check-topics.ts'
import type { RevisionRecord } from './kv-model.ts'

const linked: LinkedRecord[] = ['one', 'two', 'not'].map((keyValue) => ({
  keyValue,
  records: [0, 1].map((partition) => ({ partition, value: `${keyValue} in ${partition}` })),
}))
const log: RevisionRecord[] = ['one', 'other', 'two'].map((value, i) => {
  const pair = { key: 'k', value, createRevision: 2, modRevision: i + 2, version: i + 1, lease: 0n }
  return { revision: i + 2, events: [{ kind: 'put', pair }] }
})

function verdict(...final: readonly (readonly string[])[]): string[] {
  const history = { sent: [], stored: [], polls: [], offsets: [], linked, final }
  return checkLinkedRecords(log, history).map(({ promise }) => promise)
}

test('keys and records that agree are accepted', () => {
  assert.deepEqual(verdict(['one in 0', 'x', 'two in 0'], ['one in 1', 'two in 1']), [])
})

test('a key without its record, and a record without its key, are reported', () => {
  assert.deepEqual(verdict(['one in 0', 'two in 0'], ['one in 1']), [linkedPromises.missing])
  assert.deepEqual(verdict(['one in 0', 'two in 0', 'not in 0'], ['one in 1', 'two in 1']), [
    linkedPromises.alone,
  ])
})

test('records in another order than the changes of the keys are reported', () => {
  assert.deepEqual(verdict(['two in 0', 'one in 0'], ['one in 1', 'two in 1']), [linkedPromises.order])
})
