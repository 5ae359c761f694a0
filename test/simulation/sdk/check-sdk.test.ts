import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Encode } from '../../../src/base/util/index.ts'
import { partitionOfKey } from '../../../src/kafka/codec/index.ts'
import { newJobHistory } from '../../support/jobs/job-history.ts'
import { checkSdk, sdkPromises } from './check-sdk.ts'
import type { ConsumedValue, PublishedRecord, SdkHistory } from './sdk-history.ts'

/** It belongs to the second of two partitions. */
const key = ['a', 'b', 'c', 'd'].find((each) => partitionOfKey(utf8Encode(each), 2) === 1)

function record(
  value: string,
  outcome: PublishedRecord['outcome'],
  more: Partial<PublishedRecord> = {},
): PublishedRecord {
  return { program: 'shop', value, partitionsSeen: 1, outcome, ...more }
}

function got(value: string, offset: number, beganAt: number, finishedAt: number | undefined): ConsumedValue {
  return { reader: 'billing', isAlone: false, partition: 0, offset, value, beganAt, finishedAt }
}

/** A member dies with a record in hand. */
function correct(): SdkHistory {
  return {
    published: [
      record('a', { kind: 'stored', partition: 0, offset: 0 }, { key }),
      record('b', { kind: 'unknown' }),
      record('c', { kind: 'refused', message: 'topic orders has no partition 1' }, { partition: 1 }),
      record('d', { kind: 'committed' }, { transaction: 'first' }),
      record('e', { kind: 'unknown' }, { transaction: 'second' }),
      record('f', { kind: 'unknown' }, { transaction: 'second' }),
    ],
    final: [
      new Map([
        [0, 'a'],
        [1, 'b'],
      ]),
      new Map([[0, 'd']]),
    ],
    consumed: [got('a', 0, 1, undefined), got('a', 0, 2, 3), got('b', 1, 3, 4)],
    jobs: newJobHistory(),
  }
}

function change<Item>(list: Item[], at: number, fields: Partial<Item>): void {
  list[at] = { ...(list[at] as Item), ...fields }
}

function store({ final = [] }: SdkHistory, value: string): void {
  final[1] = new Map([...(final[1] ?? []), [1, value]])
}

test('a correct history of the SDK breaks no promise', () => {
  assert.deepEqual(checkSdk(correct()), [])
})

const mistakes: readonly [keyof typeof sdkPromises, string, (history: SdkHistory) => unknown][] = [
  [
    'stored',
    'the acknowledgement of another record',
    ({ published }) => change(published, 2, { outcome: { kind: 'stored', partition: 0, offset: 0 } }),
  ],
  [
    'stored',
    'a commit without its record',
    ({ published }) => change(published, 2, { outcome: { kind: 'committed' } }),
  ],
  ['once', 'a record that is stored twice', (history) => store(history, 'd')],
  [
    'once',
    'a refused record that is stored',
    ({ published }) => change(published, 1, { outcome: { kind: 'refused', message: '' } }),
  ],
  ['order', 'a record that overtakes another', ({ published }) => published.reverse()],
  ['atomic', 'half a transaction', (history) => store(history, 'e')],
  [
    'forward',
    'a key in its former partition',
    ({ published }) => change(published, 0, { partitionsSeen: 2 }),
  ],
  [
    'forward',
    'a known partition that is refused',
    ({ published }) => change(published, 2, { partitionsSeen: 2 }),
  ],
  ['consumed', 'a record that is left out', ({ consumed }) => consumed.splice(1, 1)],
  ['consumed', 'a record of an aborted transaction', ({ consumed }) => consumed.push(got('e', 2, 5, 6))],
  ['consumed', 'a repetition without a group', ({ consumed }) => change(consumed, 1, { isAlone: true })],
]

for (const [promise, mistake, plant] of mistakes) {
  test(`the checker of the SDK notices ${mistake}`, () => {
    const history = correct()
    plant(history)
    const broken = new Set(checkSdk(history).map((violation) => violation.promise))
    assert.deepEqual([...broken], [sdkPromises[promise]])
  })
}
