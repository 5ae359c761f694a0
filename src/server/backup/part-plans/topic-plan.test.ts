import assert from 'node:assert/strict'
import test from 'node:test'
import { present, utf8Encode } from '../../../base/util/index.ts'
import { type BackupRow, findSavedTopic, schemaChecksumOf } from '../../../kafka/backup/index.ts'
import type { CheckedNode, Checkup } from '../../checkup/index.ts'
import { missingTopicText, type Plan, planTopic, roomsOf } from './index.ts'

const schema = '{"type":"AVRO"}\n"string"'
const facts = { eventGroup: 1, compactedEnd: 0, isCompacted: false, epochs: [], aborted: [] }
const rows: BackupRow[] = [
  { kind: 'head', format: 1, cluster: 'c', producerId: 0, undecided: { after: 0, open: [] } },
  {
    kind: 'catalog',
    name: 'topic/orders',
    value: '{"id":"a","partitions":[1],"configuration":{"retention.ms":"5"}}',
  },
  { kind: 'partition', name: 'a-0', start: 10, end: 110, files: [{ name: 'f', bytes: 4e6 }], ...facts },
  { kind: 'offset', group: 'billing', partition: 'a-0', offset: 20, leaderEpoch: 1, metadata: '' },
  { kind: 'catalog', name: 'schemas/subject/orders-value', value: '{"versions":[{"version":1,"id":7}]}' },
  { kind: 'catalog', name: 'schemas/id/7', value: schema },
]
const schemas = { 7: schemaChecksumOf(utf8Encode(schema)) }

function plan(changes: Partial<Parameters<typeof planTopic>[0]>): Plan {
  const saved = present(findSavedTopic(rows, 'orders'), 'the backup has the topic')
  const found = { topic: undefined, schemas }
  return planTopic({
    saved,
    target: 'orders',
    found,
    action: 'create',
    replaces: false,
    room: roomsOf(undefined).topics,
    ...changes,
  })
}

/** The nodes have these megabytes above their reserves. With `copies`, they are data nodes. */
function roomOf(
  megabytes: readonly (number | 'silent')[],
  copies?: number,
): Parameters<typeof planTopic>[0]['room'] {
  const nodes = megabytes.map((free, at) => ({
    name: `n${at + 1}`,
    role: copies === undefined ? 'voter' : 'data',
    facts:
      free === 'silent' ? free : { budget: { freeBytes: (free + 50) * 1e6, reserveBytes: 50e6 }, store: {} },
  })) as CheckedNode[]
  const groups = [{ role: 'kafka', copies, voters: nodes.map(({ name }) => name) }]
  return roomsOf({ nodes, placement: { isActive: copies !== undefined, groups } } as unknown as Checkup)
    .topics
}

test('the plan of a topic says what it has, and what happens to its groups', () => {
  assert.deepEqual(plan({}), {
    lines: [
      'records   1 partition, 100 offsets, 4.0 MB',
      'settings  retention.ms=5',
      'groups    billing: they go on where they were',
      'target    creates orders; its clients wait until it is complete',
    ],
    warnings: [],
    refusal: undefined,
    isDone: false,
  })
  assert.match(plan({ target: 'copy' }).lines[2] ?? '', /billing: they start anew/)
})

test('the plan warns if the saved topic is the one that a client has created again', () => {
  const warningsFor = (id: string): readonly string[] =>
    plan({ action: 'replace', found: { topic: { id, restore: undefined, ends: [] }, schemas } }).warnings
  assert.match(warningsFor('a').join(), /give an earlier --at/)
  assert.deepEqual(warningsFor('b'), [])
})

test('a missing schema is a warning, and another schema under its id a refusal', () => {
  const missing = plan({ found: { topic: undefined, schemas: {} } })
  assert.match(missing.warnings.join(), /lacks the ids 7/)
  assert.equal(missing.refusal, undefined)
  assert.match(
    plan({ found: { topic: undefined, schemas: { 7: 1 } } }).refusal ?? '',
    /other schemas under the ids 7/,
  )
})

test('a topic is refused unless all its copies fit', () => {
  assert.equal(plan({ room: roomOf([4, 4, 'silent']) }).refusal, undefined)
  assert.match(
    plan({ room: roomOf([900, 3, 900]) }).refusal ?? '',
    /needs 4.0 MB in each of 3 copies, and n2 has room for 3.0 MB. Delete topics/,
  )
  assert.equal(plan({ room: roomOf([3, 3, 3, 3], 3) }).refusal, undefined)
  assert.match(plan({ room: roomOf([900, 900, 1, 1], 3) }).refusal ?? '', /does not fit/)
  const found = { topic: { id: 'b', restore: undefined, ends: [60] }, schemas }
  assert.equal(plan({ action: 'continue', found, room: roomOf([2]) }).refusal, undefined)
})

test('for a missing topic, the error has a time that has it, or the names that there are', () => {
  const state = { savedAt: 'noon', names: ['orders', 'bills'], lastSeen: undefined }
  assert.equal(
    missingTopicText('ordres', state),
    'the backup has no topic ordres as of noon; did you mean orders? It has bills, orders',
  )
  assert.match(missingTopicText('old', { ...state, lastSeen: '11:59' }), /add --at 11:59$/)
})

test('a finished restore is done, but --replace does not pass over records that came since', () => {
  const again = (end: number, replaces: boolean): Plan =>
    plan({
      action: 'nothing',
      replaces,
      found: { topic: { id: 'b', restore: { source: 's' }, ends: [end] }, schemas },
    })
  assert.deepEqual(
    [again(110, true).isDone, again(111, false).isDone, again(111, true).isDone],
    [true, true, false],
  )
  assert.match(again(111, true).refusal ?? '', /clients have written to orders/)
})
