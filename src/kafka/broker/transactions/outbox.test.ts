// Transactions that change keys and append records, on simulated machines. Nodes are killed between all steps.

import assert from 'node:assert/strict'
import test from 'node:test'
import { localOutbox, replicaOf } from '../../../../test/support/broker/local-groups.ts'
import { groupOfOne, openTestCore } from '../../../../test/support/etcd-core.ts'
import { isThorough } from '../../../../test/support/slow.ts'
import { partitions, TransactionMachines } from '../../../../test/support/transaction-machines.ts'
import { silentLogger } from '../../../base/io/index.ts'
import { createNodeTime } from '../../../base/platform/index.ts'
import {
  type ErrorCode,
  emptyBytes,
  isQuorateError,
  present,
  QuorateError,
  SeededRandom,
  utf8Encode,
} from '../../../base/util/index.ts'
import { everyKey, plainRange, type TransactionOperation } from '../../../etcd/mvcc/index.ts'
import { catalogOf, type TransactRecords } from '../../../etcd/server/index.ts'
import { recordTransactions } from '../../../server/wiring/index.ts'
import { readRecords } from '../../codec/index.ts'
import { EventLog } from '../../state/index.ts'
import { Traffic } from '../partitions/traffic.ts'
import { Outbox } from './outbox.ts'

const timeoutMs = 10_000
const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)

/** Puts the key if it does not exist. */
function putNew(key: string): TransactionOperation {
  const bytes = { key: utf8Encode(key), rangeEnd: emptyBytes, value: emptyBytes, lease: 0n }
  const put = { ...bytes, kind: 'put', previous: false, ignoreValue: false, ignoreLease: false } as const
  const compare = { ...bytes, target: 'version', result: 'equal', number: 0 } as const
  return { kind: 'transaction', compare: [compare], success: [put], failure: [] }
}

/** The test's record of one call. */
interface Attempt {
  readonly key: string
  readonly partitions: readonly number[]
  response?: Awaited<ReturnType<TransactRecords>>
  error?: ErrorCode
}

class OutboxMachines extends TransactionMachines {
  readonly attempts: Attempt[] = []

  static override async start(): Promise<OutboxMachines> {
    const cluster = new OutboxMachines(['n1', 'n2', 'n3'])
    await cluster.start()
    const created = { name: 'orders', partitions: partitions.length, configuration: {} }
    cluster.topic = await cluster.run(() => cluster.brokerOf('n1').createTopic(created, timeoutMs))
    await cluster.until(() => cluster.leaders().size === 3, 'each node leads a partition')
    return cluster
  }

  /** Begins a transaction with a record for each of the partitions. A node that is killed gives no response. */
  send(name: string, key: string, chosen: readonly number[]): Attempt {
    const attempt: Attempt = { key, partitions: chosen }
    this.attempts.push(attempt)
    const records = chosen.map((partition) => ({ topic: 'orders', partition, value: utf8Encode(key) }))
    this.transactOn(name)(putNew(key), records, { timeoutMs }).then(
      (response) => {
        attempt.response = response
      },
      (error: unknown) => {
        if (!isQuorateError(error)) throw error
        attempt.error = error.code
      },
    )
    return attempt
  }

  /** Number of transactions whose records are in the catalog of this node. */
  waiting(name: string): number {
    return this.coreOf(name).catalog.entries('outbox/').length
  }

  /** Waits until all records have arrived, and returns the keys with their revisions. */
  async settledKeys(): Promise<Map<string, number>> {
    // A command can still be on its way, also one whose caller was killed.
    await this.scheduler.run(timeoutMs)
    const isSettled = (name: string): boolean => this.waiting(name) === 0
    await this.until(() => this.names.every(isSettled) && this.leaders().size > 0, 'nothing waits')
    const slices = this.coreOf('n1').range(plainRange(everyKey))
    let slice = slices.next()
    while (slice.done !== true) slice = slices.next()
    assert.ok(slice.value.kind === 'range')
    return new Map(slice.value.pairs.map(({ key, modRevision }) => [text(key), modRevision]))
  }

  /** Each record arrived exactly once if its key exists, else never, and in the order of the revisions. */
  async check(): Promise<void> {
    const keys = await this.settledKeys()
    const revisionOf = (key: string): number => keys.get(key) ?? 0
    for (const partition of partitions) {
      const expected = [...keys.keys()]
        .filter((key) =>
          this.attempts.some((each) => each.key === key && each.partitions.includes(partition)),
        )
        .sort((left, right) => revisionOf(left) - revisionOf(right))
      assert.deepEqual(await this.valuesOf(this.topic, partition), expected, `partition ${partition}`)
    }
    const isRefused = (code: ErrorCode): boolean => code !== 'outcome-unknown' && code !== 'records-pending'
    for (const { key, response, error } of this.attempts) {
      if (response !== undefined || error === 'records-pending')
        assert.ok(keys.has(key), `${key} has happened`)
      if (error !== undefined && isRefused(error)) assert.ok(!keys.has(key), `${key}: ${error}`)
    }
  }
}

test('the response comes when both can be seen, and names revision and offsets', async () => {
  const cluster = await OutboxMachines.start()
  const attempts = cluster.names.map((name, i) => cluster.send(name, `k${i}`, [0, 2]))
  for (const attempt of attempts) {
    await cluster.until(() => attempt.response !== undefined, 'there is an answer')
    const { revision, records } = present(attempt.response, 'there is an answer')
    for (const { partition, offset } of records) {
      const broker = cluster.brokerOf(await cluster.leader(partition))
      const [batch] = await cluster.run(() =>
        broker.read(cluster.topic, partition, present(offset, 'the offset is known'), 1),
      )
      const [record] = readRecords(present(batch, 'the record is there'))
      assert.equal(text(record?.value), attempt.key)
    }
    assert.ok(revision > 1)
  }
  const traffic = cluster.brokerOf('n2').traffic.topics.get('orders')
  assert.equal(traffic?.recordsIn, 2, 'the metrics count the records')
  // The compares no longer hold, so there are no records.
  const repeated = cluster.send('n1', 'k0', [0, 1, 2])
  await cluster.until(() => repeated.response !== undefined, 'there is an answer')
  assert.deepEqual([repeated.response?.result.succeeded, repeated.response?.records], [false, []])
  cluster.attempts.pop()
  await cluster.check()
  await cluster.stop()
})

for (const seed of isThorough ? Array.from({ length: 20 }, (_, i) => i + 1) : [])
  test(`seed ${seed}: a key and its records have the same outcome, whenever nodes are killed`, async () => {
    const random = new SeededRandom(seed)
    const cluster = await OutboxMachines.start()
    let killed: string | undefined
    for (let i = 0; i < 60; i++) {
      const running = cluster.names.filter((name) => name !== killed)
      const chosen = partitions.filter(() => random.chance(0.6))
      cluster.send(random.pick(running), `k${i}`, chosen.length === 0 ? [1] : chosen)
      // Short steps, so that nodes are killed between the steps of a transaction. Long ones let the cluster recover.
      await cluster.scheduler.run(random.chance(0.8) ? random.between(0, 10) : random.between(100, 3_000))
      if (killed !== undefined && random.chance(0.3)) {
        await cluster.start([killed])
        killed = undefined
      } else if (killed === undefined && random.chance(0.3)) {
        killed = random.pick(cluster.names)
        cluster.kill(killed)
      }
    }
    if (killed !== undefined) await cluster.start([killed])
    await cluster.check()
    assert.ok(
      cluster.attempts.filter(({ response }) => response !== undefined).length > 10,
      'some had an answer',
    )
    await cluster.stop()
  })

test('an error says whether the transaction has happened', async () => {
  const topic = { name: 'orders', id: 'orders', partitions: [1], configuration: {} }
  const core = openTestCore()
  let hasLeader = false
  const partitionGroup = replicaOf(1, new EventLog({ recentBytesMax: 1_000, appended: () => undefined }), {
    isReady: false,
    propose: () => Promise.reject(new QuorateError('not-leader', '')),
    waitApplied: () => Promise.reject(new QuorateError('revision-wait-timeout', '')),
  })
  const group = groupOfOne(core)
  const catalog = catalogOf(group, core, createNodeTime())
  const outbox = new Outbox({
    catalog,
    time: { monotonicMs: () => 0, wallMs: () => 0 },
    logger: silentLogger,
    traffic: new Traffic(),
    ...localOutbox(topic, () => partitionGroup),
    segmentsOf: () => ({ segmentBytesMax: 1_000 }),
    awaitLeader: async () => {
      if (!hasLeader) throw new QuorateError('timeout', '')
    },
  })
  core.catalog.onChange((names) => outbox.changed(names))
  const transact = (bytes: number): Promise<unknown> =>
    recordTransactions({ outbox, group, catalog })(
      putNew(`${core.revision}`),
      [{ topic: 'orders', value: new Uint8Array(bytes) }],
      {
        timeoutMs,
      },
    )
  await assert.rejects(transact(1), { code: 'leader-wait-timeout' })
  assert.equal(core.revision, 1, 'nothing has happened')
  hasLeader = true
  // The leader is lost after that.
  const count = 32
  for (let i = 0; i < count; i++) await assert.rejects(transact(1_040_000), { code: 'records-pending' })
  assert.equal(core.revision, 1 + count, 'all have happened')
  // The memory for waiting records is bounded.
  await assert.rejects(transact(1_040_000), { code: 'overloaded' })
  assert.equal(core.revision, 1 + count)
})
