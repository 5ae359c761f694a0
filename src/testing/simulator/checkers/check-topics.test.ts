// A correct history of one partition, and one change of it for each promise.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  type BatchOutcome,
  checkTopics,
  type OffsetCall,
  type Poll,
  type SentBatch,
  type StoredRecord,
  type TopicHistory,
  topicPromises,
} from './check-topics.ts'

function batch(
  values: string,
  sentAt: number,
  outcome: BatchOutcome,
  change: Partial<SentBatch> = {},
): SentBatch {
  return {
    producer: 'p',
    isNumbered: true,
    partition: 0,
    values: values.split(' '),
    sentAt,
    outcome,
    ...change,
  }
}

function answered(returnedAt: number, baseOffset: number): BatchOutcome {
  return { kind: 'answered', returnedAt, baseOffset }
}

/** `records`: `offset=value`. Undefined: the server did not have the offset. */
function poll(offset: number, records: string | undefined): Poll {
  const seen = records?.split(' ').map((text) => {
    const [at, value = ''] = text.split('=')
    return { offset: Number(at), value }
  })
  return { consumer: 'c', partition: 0, offset, calledAt: 50, returnedAt: 51, records: seen }
}

function stored(server: string, offset: number, value: string): StoredRecord {
  return { server, partition: 0, offset, value }
}

const sent = [
  batch('a b', 1, answered(3, 0)),
  batch('c', 2, answered(4, 2)),
  batch('d', 5, { kind: 'unknown' }),
]
const correct: TopicHistory = {
  sent,
  stored: ['a', 'b', 'c', 'd'].map((value, offset) => stored('n1', offset, value)),
  polls: [poll(0, '0=a 1=b'), poll(2, '2=c')],
  offsets: [],
  final: [['a', 'b', 'c', 'd']],
}

function verdict(change: Partial<TopicHistory>): string[] {
  return [...new Set(checkTopics({ ...correct, ...change }).map(({ promise }) => promise))]
}

test('a correct history is accepted, whether a batch without an answer is stored or not', () => {
  assert.deepEqual(verdict({}), [])
  assert.deepEqual(verdict({ stored: correct.stored.slice(0, 3), final: [['a', 'b', 'c']] }), [])
  assert.deepEqual(verdict({ final: undefined }), [], 'the cluster did not serve at the end')
})

test('an acknowledged record that the last reader does not find is lost', () => {
  const change = { stored: [], polls: [], final: [['a', 'b']] }
  assert.deepEqual(verdict(change), [topicPromises.acknowledged])
})

test('a record that is acknowledged at the offset of another one is lost', () => {
  const change = { sent: [...sent, batch('e', 6, answered(7, 3), { producer: 'q' })] }
  assert.deepEqual(verdict(change), [topicPromises.acknowledged])
})

test('a repeated batch that is stored again is reported', () => {
  const change = { stored: [...correct.stored, stored('n1', 4, 'c')], final: [['a', 'b', 'c', 'd', 'c']] }
  assert.deepEqual(verdict(change), [topicPromises.once])
})

test('two servers with different records at one offset are reported, also if one of them was restarted since', () => {
  assert.deepEqual(verdict({ stored: [...correct.stored, stored('n2', 1, 'x')] }), [topicPromises.offset])
})

test('an offset that changes after a consumer has read it is reported', () => {
  assert.deepEqual(verdict({ polls: [poll(1, '1=x')] }), [topicPromises.offset])
})

test('a skipped offset is reported', () => {
  const change = {
    sent: sent.slice(0, 1),
    stored: [stored('n1', 0, 'a'), stored('n1', 2, 'b')],
    polls: [],
    final: undefined,
  }
  assert.ok(verdict(change).includes(topicPromises.gap))
})

test('a poll that skips a record, repeats one, or begins elsewhere is reported', () => {
  for (const wrong of [poll(0, '0=a 2=c'), poll(0, '0=a 0=a'), poll(0, '1=b 2=c'), poll(2, '1=b 2=c')])
    assert.deepEqual(verdict({ polls: [wrong] }), [topicPromises.poll])
})

test('records that a consumer has read and that are gone later are reported', () => {
  assert.deepEqual(verdict({ polls: [poll(2, undefined)] }), [topicPromises.stays])
  const change = { sent: sent.slice(0, 1), polls: [poll(2, '2=c')], stored: [], final: [['a', 'b']] }
  assert.ok(verdict(change).includes(topicPromises.stays))
})

test('an offset may be gone only if somebody has asked to delete it', () => {
  const deletion = { partition: 0, offset: 2, calledAt: 40, isAnswered: false }
  const polls = [poll(1, undefined)]
  assert.deepEqual(verdict({ polls, deletions: [deletion] }), [])
  for (const change of [{ partition: 1 }, { offset: 1 }, { calledAt: 60 }])
    assert.deepEqual(verdict({ polls, deletions: [{ ...deletion, ...change }] }), [topicPromises.stays])
})

test('a batch of an idempotent producer before an earlier one is reported', () => {
  const unknown = sent.map((one) => ({ ...one, outcome: { kind: 'unknown' } as const }))
  const change = { sent: unknown, stored: [], polls: [] }
  assert.deepEqual(verdict({ ...change, final: [['a', 'b', 'd', 'c']] }), [topicPromises.order])
  assert.deepEqual(verdict({ ...change, final: [['a', 'b', 'd']] }), [topicPromises.order], 'c is missing')
  const plain = unknown.map((one) => ({ ...one, isNumbered: false }))
  assert.deepEqual(verdict({ ...change, sent: plain, final: [['a', 'b', 'd', 'c']] }), [])
})

test('a record before one that was acknowledged earlier is reported', () => {
  const late = [batch('a', 5, answered(6, 0)), batch('b', 1, answered(2, 1), { producer: 'q' })]
  const change = { sent: late, stored: [], polls: [], final: [['a', 'b']] }
  assert.deepEqual(verdict(change), [topicPromises.newest])
  assert.deepEqual(verdict({ ...change, sent: [batch('a', 1, answered(6, 0)), late[1] as SentBatch] }), [])
})

test('a record that was refused, or that nobody sent, must not be stored', () => {
  const refused = [...sent.slice(0, 2), batch('d', 5, { kind: 'failed' })]
  assert.deepEqual(verdict({ sent: refused }), [topicPromises.sent])
  assert.deepEqual(verdict({ final: [['a', 'b', 'c', 'd', 'e']] }), [topicPromises.sent])
})

function offsetCall(
  kind: OffsetCall['kind'],
  offset: number,
  calledAt: number,
  outcome: 'answered' | 'failed' | 'unknown' = 'answered',
): OffsetCall {
  const ended = outcome === 'answered' ? { kind: outcome, returnedAt: calledAt + 1 } : { kind: outcome }
  return { kind, group: 'g', partition: 0, calledAt, offset, outcome: ended }
}

test('a lookup finds the last committed offset, or one whose commit was not answered', () => {
  const commits = [
    offsetCall('commit', 1, 10),
    offsetCall('commit', 2, 20),
    offsetCall('commit', 3, 30, 'unknown'),
  ]
  const found = (offset: number, at: number): string[] =>
    verdict({ offsets: [...commits, offsetCall('lookup', offset, at)] })
  for (const [offset, at] of [
    [-1, 5],
    [1, 15],
    [2, 25],
    [2, 35],
    [3, 35],
    [1, 20.5],
    [2, 20.5],
  ] as const)
    assert.deepEqual(found(offset, at), [], `${offset} at ${at}`)
  for (const [offset, at] of [
    [-1, 15],
    [1, 25],
    [3, 25],
    [4, 35],
    [-1, 35],
  ] as const)
    assert.deepEqual(found(offset, at), [topicPromises.committed], `${offset} at ${at}`)
})
