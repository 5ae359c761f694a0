import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../base/util/index.ts'
import { cursorOf, offsetsOf } from './cursor.ts'
import { type Format, JsonPieces } from './json-pieces.ts'
import { addRecord } from './record-json.ts'
import { produceRequestOf, readRequestOf } from './requests.ts'
import { resultOf } from './routes.ts'

/** What a reader gets of a record with these fields, from its key on. */
function echo(fields: string, format: Format = 'json'): string {
  const [{ key, value, headers = [] } = {}] = produceRequestOf(`{"topic":"t",${fields}}`).records
  const bytes = typeof value === 'string' ? Buffer.from(value) : value
  const place = { topic: 't', partition: 0, offset: 0, timestamp: 0 }
  const json = new JsonPieces()
  addRecord(json, { ...place, key, value: bytes, headers }, format)
  return [...json].join('').replace(/^.*?"timestamp":0,|}$/g, '')
}

test('a record comes back as it was written', () => {
  for (const fields of [
    '"key":"ann","value":{"id": 9007199254740993, "price": 1.10, "huge": 1e999, "a": 1, "a": 2}',
    '"key":null,"value":"\\ud800 \\u00e4"',
    '"key":"","valueText":""',
    '"key":"\ufeffä","valueText":"null"',
    '"key":"gone","value":null',
    '"keyBase64":"/w==","valueBase64":"wyg=","headers":[{"key":"a","valueBase64":"/g=="},{"key":"a","value":null}]',
  ])
    assert.equal(echo(fields), fields)
  assert.equal(
    echo('"key":12345678901234567890,"value":7,"headers":{"try":2,"by":"me"}', 'text'),
    '"key":"12345678901234567890","valueText":"7","headers":[{"key":"try","value":"2"},{"key":"by","value":"me"}]',
  )
  assert.equal(echo('"valueText":"hi"', 'base64'), '"key":null,"valueBase64":"aGk="')
})

test('a mistake in a request is refused with its place', () => {
  const produced: Record<string, RegExp> = {
    '"key":"a"': /^value is missing/,
    '"valueText":null': /^value is missing/,
    '"value":1,"valueText":"1"': /valueText cannot stand beside value/,
    '"value":1,"value":2': /value appears twice/,
    '"valueText":"\\ud800"': /half of a surrogate pair/,
    '"valueBase64":"a b"': /valueBase64 is not base64/,
    '"value":1,"timestamp":"2026-02-30"': /^timestamp must be/,
    '"value":1,"timestamp":"2026-12-24T08:00"': /^timestamp must be/,
    '"value":1,"timestamp":9007199254740993': /^timestamp must be/,
    '"value":1,"partition":1.5': /^partition must be/,
    '"value":1,"records":[]': /^value is none of the fields/,
    '"records":[{"value":1},{"vaule":1}]': /^records\[1\]\.vaule is none of the fields/,
    '"records":[{"value":1,"headers":[{"value":"x"}]}]': /^records\[0\]\.headers\[0\]\.key is missing/,
    '"value":1}\n{"topic":"t","value":2': /more follows/,
    [`"records":[${Array(1_001).fill('{}')}]`]: /1000 is the limit/,
  }
  for (const [fields, message] of Object.entries(produced))
    assert.throws(() => produceRequestOf(`{"topic":"t",${fields}}`), { message })
  assert.throws(() => readRequestOf('{"topic":"t","from":"end","offset":1}'), /offset cannot stand beside/)
  assert.throws(() => readRequestOf('{"topic":"t","waitMs":30001}'), /from 0 to 30000/)
  assert.deepEqual(readRequestOf('{"topic":"t","timestamp":"1970-01-01T01:01+01:00"}').start, {
    timestamp: 60_000,
  })
  assert.deepEqual(readRequestOf('{"topic":"t","timestamp":"1970-01-01 01:01:00.000123+01"}').start, {
    timestamp: 60_000,
  })
})

test('next fits only the topic and the partition that it comes from', () => {
  const place = { leader: 1, leaderEpoch: 0, replicas: [], inSync: [] }
  const topic = { name: 't', id: '1'.repeat(32), isInternal: false, partitions: [place, place] }
  const next = cursorOf(topic, undefined, new Map().set(1, 5).set(0, 7))
  assert.deepEqual([...offsetsOf(topic, undefined, next)].flat(), [1, 5, 0, 7])
  assert.throws(() => offsetsOf({ ...topic, id: '2'.repeat(32) }, undefined, next), /created again/)
  assert.throws(() => offsetsOf(topic, 1, next), /another partition/)
  for (const wrong of ['5', `${next}_0-1`, next.slice(0, -1)])
    assert.throws(() => offsetsOf(topic, undefined, wrong), /from no response/)
})

test('an error says which records may be stored', () => {
  const [refused, lost] = [new QuorateError('timeout', 'late'), new QuorateError('outcome-unknown', 'lost')]
  const stored = { partition: 0, offset: 3 }
  const told = (...outcomes: Parameters<typeof resultOf>[0]) =>
    JSON.parse([...resultOf(outcomes).pieces].join(''))
  assert.throws(() => told(refused, refused), refused)
  assert.equal(told(stored, refused).outcome, 'partial')
  assert.deepEqual(told(stored, refused).records, [stored, { outcome: 'none', message: 'late' }])
  assert.equal(told(refused, lost).outcome, 'unknown')
})
