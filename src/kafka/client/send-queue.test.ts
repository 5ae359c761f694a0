import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { outagesOf, WriteGuard } from '../../base/outages/index.ts'
import { latin1FromBytes, present, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { errorCodes, isChecksumRight, readBatchHeader, readRecords } from '../codec/index.ts'
import type { OutgoingBatch } from './outgoing-batch.ts'
import { type ProduceOutcome, type QueueOwner, SendQueue } from './send-queue.ts'

const delivery = { topic: 'orders', codec: 0, timeoutMs: 2_000 }

/** A partition with Kafka's rules. It takes any first batch of a producer, and refuses large batches and the value "wrong". */
class Partition {
  readonly values: string[] = []
  #epoch = -1
  #recent: { readonly first: number; readonly end: number; readonly offset: number }[] = []

  append(batch: Uint8Array): ProduceOutcome {
    assert.ok(isChecksumRight(batch))
    const { producerEpoch, baseSequence: first, recordCount } = readBatchHeader(batch)
    const values = readRecords(batch).map(({ value }) => latin1FromBytes(present(value, 'it has a value')))
    const wrong = values.flatMap((value, i) => (value.startsWith('wrong') ? i : []))
    if (batch.length > 400) return outcome(errorCodes.messageTooLarge)
    if (wrong.length > 0) {
      const recordErrors = wrong.map((batchIndex) => ({ batchIndex, batchIndexErrorMessage: 'wrong' }))
      return { ...outcome(errorCodes.invalidRecord), recordErrors }
    }
    if (producerEpoch < this.#epoch) return outcome(errorCodes.invalidProducerEpoch)
    const recent = producerEpoch === this.#epoch ? this.#recent : []
    const same = recent.find((each) => each.first === first && each.end === first + recordCount)
    if (same !== undefined) return outcome(errorCodes.none, same.offset)
    if (this.#epoch >= 0 && first !== (recent.at(-1)?.end ?? 0))
      return outcome(errorCodes.outOfOrderSequenceNumber)
    this.#epoch = producerEpoch
    this.#recent = [...recent.slice(-4), { first, end: first + recordCount, offset: this.values.length }]
    return outcome(errorCodes.none, this.values.push(...values) - values.length)
  }
}

function outcome(errorCode: number, baseOffset = -1): ProduceOutcome {
  return { errorCode, baseOffset, errorMessage: undefined, recordErrors: [] }
}

/** A queue whose records are numbered. `results` has the offset or the error code of each. */
function start(isTransactional = false) {
  const producer = { producerId: 1, producerEpoch: 0 }
  const owner: QueueOwner = { producer, isTransactional, costBytes: 0, compress: () => assert.fail() }
  const queue = new SendQueue(owner, 'orders', 0)
  const values: string[] = []
  const results: (number | string)[] = []
  const add = (nowMs: number, text = ''): void => {
    const i = values.push(`${text}${values.length}`) - 1
    const settle = (result: number | string): void => {
      assert.equal(results[i], undefined, 'a record has one outcome')
      results[i] = result
    }
    if (!queue.makeRoom(delivery, text.length)) queue.begin(delivery, nowMs)
    queue.add({ value: values[i] }, 0, {
      stored: (_, offset) => settle(offset),
      failed: ({ code }) => settle(code),
    })
  }
  const take = (nowMs: number): OutgoingBatch => present(queue.take(nowMs, true), 'a batch can be sent')
  return { owner, queue, values, results, add, take }
}

test('five batches are under way, but only one while the partition may not know the producer', () => {
  const { queue, add, take } = start()
  add(0)
  const first = take(0)
  add(0)
  assert.equal(queue.take(0, true), undefined)
  queue.onOutcome(first, outcome(errorCodes.none, 0), 0)
  const sequences = Array.from({ length: 6 }, () => {
    const batch = queue.take(0, true)
    add(0)
    return batch?.sequence
  })
  assert.deepEqual(sequences, [1, 2, 3, 4, 5, undefined])
})

test('a record whose time is over has an unknown outcome only if a server may have it', () => {
  const reasons = [
    [new QuorateError('connect-failed', ''), 'timeout'],
    [outcome(errorCodes.notEnoughReplicas), 'timeout'],
    [new QuorateError('connection-lost', ''), 'outcome-unknown'],
    [outcome(errorCodes.notLeaderOrFollower), 'outcome-unknown'],
  ] as const
  for (const [reason, code] of reasons) {
    const { queue, results, add, take } = start()
    add(0)
    queue.onOutcome(take(0), reason, 0)
    add(0)
    queue.expire(delivery.timeoutMs, undefined)
    assert.deepEqual(results, [code, 'timeout'])
  }
})

test('a refused batch is not split if an earlier leader may have stored it', () => {
  const { queue, results, add, take } = start()
  add(0)
  add(0)
  queue.onOutcome(take(0), outcome(errorCodes.notLeaderOrFollower), 0)
  queue.onOutcome(take(0), outcome(errorCodes.messageTooLarge), 0)
  assert.deepEqual(results, ['outcome-unknown', 'outcome-unknown'])
})

test('a partition that has forgotten the producer gets the batch again in a new epoch', () => {
  const { queue, add, take } = start()
  add(0)
  queue.onOutcome(take(0), outcome(errorCodes.none, 0), 0)
  add(0)
  queue.onOutcome(take(0), outcome(errorCodes.unknownProducerId), 0)
  const { producerEpoch, baseSequence } = readBatchHeader(take(0).bytes)
  assert.deepEqual({ producerEpoch, baseSequence }, { producerEpoch: 1, baseSequence: 0 })
})

test('every outcome is true, and records are stored once and in order, whatever is lost, late or refused', () => {
  const seen = new Set<string>()
  for (let seed = 1; seed <= (isThorough ? 400 : 25); seed++) {
    const hasFaults = seed % 5 !== 0
    const { values, results, stored } = run(new SeededRandom(seed), hasFaults)
    const numbers = stored.map((value) => values.indexOf(value))
    assert.deepEqual(
      numbers,
      [...new Set(numbers)].sort((left, right) => left - right),
      `seed ${seed}`,
    )
    for (const [i, value] of values.entries()) {
      const [result, claim] = [results[i], `seed ${seed}: ${value} has ${results[i]}`]
      seen.add(typeof result === 'number' ? 'stored' : String(result))
      if (typeof result === 'number') assert.equal(stored[result], value, claim)
      else if (result !== 'outcome-unknown') assert.ok(!stored.includes(value), claim)
      if (!hasFaults) assert.equal(typeof result === 'number', /^\d/.test(value), claim)
    }
  }
  assert.deepEqual([...seen].sort(), [
    'invalid-argument',
    'outcome-unknown',
    'request-too-large',
    'stored',
    'timeout',
  ])
})

function run(random: SeededRandom, hasFaults: boolean) {
  const { owner, queue, values, results, add } = start()
  const partition = new Partition()
  const underWay: { readonly batch: OutgoingBatch; readonly bytes: Uint8Array }[] = []
  const late: Uint8Array[] = []
  const respond = (bytes: Uint8Array, isFaulty: boolean): ProduceOutcome | QuorateError => {
    const fault = isFaulty ? random.between(0, 4) : -1
    if (fault === 0) return outcome(errorCodes.leaderNotAvailable)
    if (fault === 1) late.push(bytes)
    if (fault === 2) partition.append(bytes)
    return fault < 0 ? partition.append(bytes) : new QuorateError('connection-lost', '')
  }
  for (let step = 0, nowMs = 0; step < 300 || !queue.isEmpty; step++) {
    assert.ok(step < 10_000, 'all records get an outcome')
    if (hasFaults) nowMs += random.chance(0.01) ? 1_500 : 5
    else if (underWay.length === 0) nowMs = Math.max(nowMs, queue.retryAtMs)
    for (let count = step < 300 ? random.between(-30, 8) : 0; count > 0; count--)
      add(nowMs, random.chance(0.03) ? random.pick(['wrong', 'large'.repeat(80)]) : '')
    const batch = queue.take(nowMs, random.chance(0.8))
    if (batch !== undefined) underWay.push({ batch, bytes: batch.bytes })
    const request = random.chance(0.2) ? underWay.shift() : undefined
    if (request !== undefined)
      queue.onOutcome(request.batch, respond(request.bytes, hasFaults && random.chance(0.3)), nowMs)
    if (random.chance(0.02)) for (const bytes of late.splice(0, 1)) partition.append(bytes)
    if (hasFaults) queue.expire(nowMs, undefined)
  }
  for (const bytes of late) partition.append(bytes)
  assert.equal(owner.costBytes, 0)
  return { values, results, stored: partition.values }
}

test('a record of a transaction that has timed out fails at once, with an error that can pass', () => {
  const { queue, add, results } = start(true)
  add(0)
  queue.onOutcome(
    present(queue.take(0, true), 'a batch is ready'),
    outcome(errorCodes.invalidProducerEpoch),
    0,
  )
  assert.deepEqual(results, ['timeout'])
})

test('a delayed record is not sent after its client has left, and its neighbours are', () => {
  for (const isInDoubt of [false, true]) {
    const time = new ManualTime()
    outagesOf(time).isAlone = false
    const { queue, results, add, take } = start()
    const client = { hasLeft: false, result: '' }
    const guard = WriteGuard.ofCall(time, { hasLeft: () => client.hasLeft })
    add(0)
    const failed = ({ code }: QuorateError): void => void Object.assign(client, { result: code })
    queue.add({ value: 'abandoned' }, 0, { guard, stored: () => assert.fail('it is stored'), failed })
    queue.onOutcome(take(0), new QuorateError(isInDoubt ? 'connection-lost' : 'connect-failed', ''), 0)
    client.hasLeft = true
    assert.equal(queue.take(0, true), undefined)
    assert.equal(client.result, isInDoubt ? 'outcome-unknown' : 'timeout')
    const partition = new Partition()
    const rest = queue.take(0, true)
    if (rest !== undefined) queue.onOutcome(rest, partition.append(rest.bytes), 0)
    assert.deepEqual([results, partition.values], isInDoubt ? [['outcome-unknown'], []] : [[0], ['0']])
  }
})
