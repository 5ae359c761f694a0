import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, utf8Encode } from '../../base/util/index.ts'
import type { CommittedRecord } from '../../kafka/broker/index.ts'
import type { Source } from './contract.ts'
import { countOf, jobOfRecord } from './record-jobs.ts'

const source = {
  queue: 'q',
  topic: { name: 'q.jobs', id: 'f', partitions: [1], configuration: {} },
  partition: 0,
}

test('records get different ids in other topics and places and with other data, and an empty id counts as none', () => {
  const record = { offset: 0, timestamp: 1, value: emptyBytes, headers: [] }
  const idOf = (place: Partial<Source>, fields: Partial<CommittedRecord>): string =>
    jobOfRecord({ ...source, ...place }, { ...record, ...fields }, 2).job.id
  const ids = [
    idOf({}, {}),
    idOf({ topic: { ...source.topic, id: 'e' } }, {}),
    idOf({ partition: 1 }, {}),
    idOf({}, { offset: 1 }),
    idOf({}, { value: utf8Encode('1') }),
  ]
  assert.equal(new Set(ids).size, ids.length)
  assert.equal(idOf({}, { headers: [{ key: 'job.id', value: emptyBytes }] }), ids[0])
})

test('a job gets the headers of others, as far as they fit', () => {
  const texts = {
    traceparent: '00-1',
    'job.id': 'a',
    large: 'x'.repeat(16_384),
    'job.kind': 'mail',
    '__dlq.errors.topic': 't',
  }
  const headers = Object.entries(texts).map(([key, text]) => ({ key, value: utf8Encode(text) }))
  const { job } = jobOfRecord(source, { offset: 0, timestamp: 1, value: emptyBytes, headers }, 2)
  assert.deepEqual(
    job.headers.map(({ name }) => name),
    ['traceparent', 'job.kind'],
  )
})

test('any value gives a count that the log can hold', () => {
  const values = ['12', 1.5, -1, '', 'soon', '1e999', 1e300, null, [3], undefined]
  assert.deepEqual(
    values.map((value) => countOf(value)),
    [12, 2, 0, 0, 0, 0, 8.64e15, 0, 0, 0],
  )
})
