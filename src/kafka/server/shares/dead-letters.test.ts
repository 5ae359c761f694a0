import assert from 'node:assert/strict'
import test from 'node:test'
import { TestLease } from '../../../../test/support/access.ts'
import { ManualTime } from '../../../../test/support/kafka/manual-time.ts'
import { MemoryAccess } from '../../../../test/support/kafka/memory-access.ts'
import { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { silentLogger } from '../../../base/io/index.ts'
import { latin1FromBytes, QuorateError, utf8Encode } from '../../../base/util/index.ts'
import { type NewRecord, readRecords, writeBatch } from '../../codec/index.ts'
import { ShareHost } from './share-host.ts'

/** All records of a partition were rejected by a consumer. */
async function rejected(...records: NewRecord[]) {
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  const time = new ManualTime()
  const topic = await broker.createTopic({ name: 'jobs', partitions: 1, configuration: {} })
  await broker.append([{ topic, partition: 0, batch: writeBatch(records, { timestamp: 1 }) }])
  await broker.configureGroup('work', () => ({
    'errors.deadletterqueue.topic.name': 'failed',
    'share.auto.offset.reset': 'earliest',
  }))
  const lease = new TestLease()
  const access = Object.assign(new MemoryAccess(time), { lease })
  const host = new ShareHost({ broker, time, logger: silentLogger, access })
  const share = await host.open({ topic, partition: 0, group: 'work' })
  const batches = [{ first: 0, end: records.length, isHidden: false }]
  share.share.acquire({ member: 'a', from: 0, batches, countMax: records.length, isExact: true }, 0)
  assert.equal(
    share.share.acknowledge(
      'a',
      [{ firstOffset: 0, lastOffset: records.length - 1, acknowledgeTypes: [3] }],
      0,
    ),
    0,
  )
  return { broker, time, host, share, lease }
}

async function passUntil(time: ManualTime, isReached: () => boolean): Promise<void> {
  for (let i = 0; i < 5 && !isReached(); i++) {
    time.advance(1_000)
    for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve))
  }
}

test('a dead letter names its place and the reason, also after a failure', async () => {
  const headers = [
    { key: 'trace', value: utf8Encode('7') },
    { key: '__dlq.errors.offset', value: utf8Encode('of an earlier life') },
  ]
  const { broker, time, host, share } = await rejected({
    key: utf8Encode('k'),
    value: utf8Encode('v'),
    headers,
  })
  share.changed()

  broker.appendError = new QuorateError('disk-full', 'no space')
  await passUntil(time, () => share.share.startOffset > 0)
  assert.equal(share.share.startOffset, 1, 'the record is done')
  host.stop()
  const failed = broker.topic('failed') ?? assert.fail('the topic is created')
  const letters = (await broker.read(failed, 0, 0, 1_000)).flatMap((batch) => readRecords(batch))
  assert.equal(letters.length, 1)
  assert.equal(share.share.counts.deadLetters, 1)
  const [letter] = letters
  assert.equal(latin1FromBytes(letter?.value ?? new Uint8Array()), 'v')
  assert.deepEqual(
    letter?.headers.map(({ key, value }) => `${key}=${latin1FromBytes(value ?? new Uint8Array())}`),
    [
      'trace=7',
      '__dlq.errors.topic=jobs',
      '__dlq.errors.partition=0',
      '__dlq.errors.offset=0',
      '__dlq.errors.group=work',
      '__dlq.errors.delivery.count=1',
      '__dlq.errors.message=Offset rejected by client.',
    ],
  )
})

test('a record with too many headers has a letter without content, and its neighbours keep theirs', async () => {
  const withHeaders = (value: string, count: number): NewRecord => ({
    value: utf8Encode(value),
    headers: Array(count).fill({ key: '', value: undefined }),
  })
  const { broker, time, host, share } = await rejected(
    withHeaders('first', 0),
    withHeaders('unreadable', 200_001),
    withHeaders('no room for more', 199_999),
    withHeaders('last', 0),
  )
  share.changed()
  await passUntil(time, () => share.share.startOffset === 4)
  host.stop()
  const failed = broker.topic('failed') ?? assert.fail('the topic is created')
  const letters = (await broker.read(failed, 0, 0, 1e6)).flatMap((batch) => readRecords(batch))
  assert.deepEqual(
    letters.map(({ value }) => value && latin1FromBytes(value)),
    ['first', undefined, undefined, 'last'],
  )
})

test('a new leader copies the dead letters that the one before has left, also without members', async () => {
  const { broker, time, host, share } = await rejected({ value: utf8Encode('v') })
  await share.save()
  host.stop()
  assert.equal(broker.topic('failed'), undefined)

  const next = new ShareHost({ broker, time, logger: silentLogger })
  await passUntil(time, () => broker.topic('failed') !== undefined)
  const failed = broker.topic('failed') ?? assert.fail('the topic is created')
  assert.equal(broker.partition(failed, 0).endOffset, 1)
  next.stop()
})

test('a new leader that has not heard of the dead-letter topic drops no letter', async () => {
  const { broker, time, host, share } = await rejected({ value: utf8Encode('v') })
  await share.save()
  host.stop()
  const configuration = broker.groupConfiguration('work')
  await broker.configureGroup('work', () => ({}))
  broker.confirmCatalog = async () => {
    await broker.configureGroup('work', () => configuration)
  }

  const next = new ShareHost({ broker, time, logger: silentLogger })
  await passUntil(time, () => broker.topic('failed') !== undefined)
  next.stop()
  const failed = broker.topic('failed') ?? assert.fail('the topic is created')
  assert.equal(broker.partition(failed, 0).endOffset, 1)
})

test('a record stays dead while the permissions of the node may be outdated', async () => {
  const { broker, time, host, share, lease } = await rejected({ value: utf8Encode('v') })
  lease.isLost = true
  share.changed()
  await passUntil(time, () => share.share.startOffset > 0)
  assert.equal(broker.topic('failed'), undefined)
  lease.isLost = false
  await passUntil(time, () => share.share.startOffset > 0)
  assert.equal(share.share.startOffset, 1)
  host.stop()
})
