// The known anomalies of Kafka: a correct history of a topic with transactions, and one change of it for each anomaly.
import assert from 'node:assert/strict'
import test from 'node:test'
import { transactionPromises } from '../../src/testing/simulator/checkers/check-topic-transactions.ts'
import {
  markerValue,
  type Poll,
  type TopicHistory,
  topicPromises,
} from '../../src/testing/simulator/checkers/check-topics.ts'
import { judgeTopics } from './judge.ts'

const batches = { plain: ['a', 'b'], committed: ['c'], aborted: ['d'] } as const

/** The records of the two partitions. */
function valuesOf(partition: number): string[] {
  const [a, b, c, d] = ['a', 'b', 'c', 'd'].map((letter) => `${letter}${partition}`) as [
    string,
    string,
    string,
    string,
  ]
  return [a, b, c, markerValue(3, true), d, markerValue(5, false)]
}

/** A consumer of committed records asks for everything from `offset` on. `shown` is what its program gets. */
function poll(partition: number, { offset = 0, shown = 'abc' } = {}): Poll {
  const records = valuesOf(partition)
    .map((value, i) => ({ offset: i, value }))
    .slice(offset)
  const committed = records.filter(({ value }) => value.length === 2 && shown.includes(value.charAt(0)))
  return { consumer: 'c', partition, offset, calledAt: 50, returnedAt: 51, records, committed }
}

const correct: TopicHistory = {
  sent: [0, 1].flatMap((partition) =>
    Object.entries(batches).map(([producer, letters], i) => ({
      producer,
      isNumbered: true,
      partition,
      values: letters.map((letter) => `${letter}${partition}`),
      sentAt: 10 * i,
      outcome: { kind: 'answered', returnedAt: 10 * i + 5, baseOffset: [0, 2, 4][i] ?? 0 },
    })),
  ),
  transactions: [
    { name: 'committed', commitAt: 16, outcome: 'committed' },
    { name: 'aborted', commitAt: undefined, outcome: 'aborted' },
  ],
  polls: [poll(0), poll(1)],
  offsets: [],
  stored: [],
  final: [valuesOf(0), valuesOf(1)],
}

const anomalies: readonly (readonly [string, Partial<TopicHistory>, string])[] = [
  ['a lost write', { polls: [], final: [valuesOf(0).slice(0, 4), valuesOf(1)] }, topicPromises.acknowledged],
  ['a duplicate', { final: [[...valuesOf(0), 'a0'], valuesOf(1)] }, topicPromises.once],
  [
    'two values at one offset',
    { stored: [{ server: 'n2', partition: 0, offset: 1, value: 'x' }] },
    topicPromises.offset,
  ],
  ['skipped records', { polls: [{ ...poll(0, { offset: 1 }), offset: 0 }] }, topicPromises.poll],
  ['a poll that goes back', { polls: [{ ...poll(0), offset: 2 }] }, topicPromises.poll],
  ['an aborted read', { polls: [poll(0, { shown: 'abcd' })] }, transactionPromises.aborted],
  ['a torn transaction', { polls: [poll(0), poll(1, { shown: 'ab' })] }, transactionPromises.whole],
]

test('a correct history of a topic is accepted', () => assert.deepEqual(judgeTopics(correct), []))

for (const [name, change, promise] of anomalies)
  test(`${name} is reported`, () => {
    const found = judgeTopics({ ...correct, ...change }).map((violation) => violation.promise)
    assert.ok(found.includes(promise), found.join(', '))
  })
