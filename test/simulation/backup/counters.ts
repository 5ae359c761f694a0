// Programs that count in steps, each in another kind of data. Each checks that a restored cluster has only whole steps.
import assert from 'node:assert/strict'
import {
  emptyBytes,
  finish,
  isQuorateError,
  present,
  QuorateError,
  type SeededRandom,
  utf8Decode,
  utf8Encode,
} from '../../../src/base/util/index.ts'
import { type JobOperation, jobState } from '../../../src/etcd/codec/index.ts'
import { blankJob } from '../../../src/etcd/jobs/index.ts'
import {
  encodeCommand,
  everyKey,
  type KeyValue,
  type Operation,
  plainRange,
  type WriteCommand,
} from '../../../src/etcd/mvcc/index.ts'
import { partitionName } from '../../../src/kafka/broker/index.ts'
import { KafkaClient, RecordReader } from '../../../src/kafka/client/index.ts'
import { writeBatch } from '../../../src/kafka/codec/index.ts'
import type { Reply } from '../../../src/redis/codec/index.ts'
import type { WiredNode } from '../../../src/server/wiring/index.ts'
import { RedisConnection } from '../../../src/testing/simulator/index.ts'
import { CountingWorker, countedPartitions, countedValues } from '../../support/kafka/counting-worker.ts'
import { errorOf } from '../../support/redis-client.ts'
import type { WiredCluster } from '../../support/wired-cluster.ts'

export interface Counter {
  readonly name: string
  /** Steps count from 0. Resolves when this one is acknowledged. */
  step(number: number): Promise<unknown>
  /** The number of steps in a restored cluster. */
  countIn(restored: Clients): Promise<number>
}

const timeoutMs = 3_000
const stepsMax = 1_000

export class Clients {
  readonly #cluster: WiredCluster
  readonly #random: SeededRandom
  readonly #world: ReturnType<ReturnType<WiredCluster['createMachine']>['boot']>

  constructor(cluster: WiredCluster, random: SeededRandom) {
    this.#cluster = cluster
    this.#random = random
    this.#world = cluster.createMachine('counters').boot()
  }

  /** Tries random nodes until one succeeds. A node that is killed meanwhile never responds. */
  async anywhere<Result>(
    attempt: (wired: WiredNode) => Promise<Result>,
    needsVoter = false,
  ): Promise<Result> {
    const { scheduler, nodes } = this.#cluster
    for (; ; await scheduler.wait(20)) {
      const { wired } = this.#random.pick(nodes)
      if (wired?.served === undefined || (needsVoter && wired.isOutsideCore)) continue
      try {
        const outcome = await Promise.race([
          attempt(wired).then((result) => ({ result })),
          scheduler.wait(2 * timeoutMs),
        ])
        if (outcome) return outcome.result
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
    }
  }

  propose(write: WriteCommand): Promise<unknown> {
    return this.anywhere(
      ({ node }) => node.group.propose(encodeCommand({ session: undefined, write }), { timeoutMs }),
      true,
    )
  }

  async pairs(prefix: string): Promise<KeyValue[]> {
    const result = await this.anywhere(async ({ core }) => finish(core.range(plainRange(everyKey))))
    assert.ok(result.kind === 'range')
    return result.pairs.filter(({ key }) => utf8Decode(key)?.startsWith(prefix))
  }

  async versionOf(key: string): Promise<number> {
    return (await this.pairs(key))[0]?.version ?? 0
  }

  /** The reply to the last of the commands. */
  redis(port: number, ...commands: readonly string[]): Promise<Reply> {
    return this.anywhere(async ({ config }) => {
      const connection = await RedisConnection.open(this.#cluster.scheduler, this.#world.network, {
        host: config.name,
        port,
      })
      try {
        let reply: Reply = null
        for (const command of commands) {
          reply = await connection.call(command.split(' '), timeoutMs)
          const error = [reply].flat().map(errorOf).find(Boolean)
          if (error !== undefined) throw new QuorateError('not-leader', error)
        }
        return reply
      } finally {
        connection.close('the step ends')
      }
    })
  }

  kafka(): KafkaClient {
    const brokers = this.#cluster.nodes.map(({ name }) => ({ host: name, port: 9092 }))
    return new KafkaClient({ ...this.#world, clientId: 'counter', brokers, timeoutMs: 120_000 })
  }

  /** Of committed transactions only. */
  async values(topic: string, partition: number): Promise<string[]> {
    const { startOffset: offset, endOffset } = await this.anywhere(async (wired) =>
      wired.broker.partition(topicAt(wired, topic), partition),
    )
    const client = this.kafka()
    const reader = new RecordReader(client, [{ topic, partition, offset }], {
      decompress: (_, bytes) => bytes,
    })
    const values: string[] = []
    for await (const records of reader.read()) {
      values.push(...records.map(({ value = emptyBytes }) => utf8Decode(value) ?? ''))
      if (reader.positions.every((position) => position.offset >= endOffset)) reader.stop()
    }
    client.close()
    return values
  }
}

function topicAt({ broker }: WiredNode, name: string): NonNullable<ReturnType<WiredNode['broker']['topic']>> {
  return present(broker.topic(name), `${name} exists`)
}

function numbers(end: number): number[] {
  return Array.from({ length: end }, (_, i) => i)
}

function put(key: string, lease: number): Operation {
  const plain = { previous: false, ignoreValue: false, ignoreLease: false }
  return { kind: 'put', key: utf8Encode(key), value: emptyBytes, lease: BigInt(lease), ...plain }
}

/** Raises the version of `key` if that is `number`, so a retry changes nothing. */
function raising(key: string, number: number, ...more: Operation[]): WriteCommand & { kind: 'transaction' } {
  const compare = {
    key: utf8Encode(key),
    rangeEnd: emptyBytes,
    target: 'version',
    result: 'equal',
    number,
    value: emptyBytes,
    lease: 0n,
  } as const
  return { kind: 'transaction', compare: [compare], success: [put(key, 0), ...more], failure: [] }
}

/** A step raises the version of `count`, adds a key with a lease and a record, and then revokes the lease before. */
export function keyCounter(clients: Clients): Counter {
  return {
    name: 'keys',
    async step(number) {
      await clients.propose({ kind: 'leaseGrant', id: BigInt(number + 1), ttlSeconds: 3_600 })
      const record = { topic: 'linked', partition: 0, value: utf8Encode(`${number}`) }
      const transaction = raising('count', number, put(`leased ${number + 1}`, number + 1))
      const { revision } = await clients.anywhere(
        (wired) => wired.transact(transaction, [record], { timeoutMs }),
        true,
      )
      await clients.propose({ kind: 'leaseRevoke', id: BigInt(number), expired: false })
      if (number % 20 === 19)
        await clients.propose({ kind: 'compact', revision: number % 60 === 59 ? revision : revision - 30 })
    },
    async countIn(restored) {
      const core = await restored.anywhere(async (wired) => wired.core)
      const count = await restored.versionOf('count')
      const leases = (await restored.pairs('leased ')).map(({ lease }) => Number(lease))
      assert.deepEqual(
        leases.filter((id) => id !== count - 1),
        [count],
      )
      assert.ok(
        leases.every((id) => core.leaseIds().includes(BigInt(id))),
        'each key has its lease',
      )
      // Besides those of the present step, a grant that timed out can arrive after its revoke.
      assert.ok(core.leaseIds().length <= 4, 'revoked leases are gone')
      const records = (await restored.values('linked', 0)).map(Number)
      assert.deepEqual(records, numbers(count), 'a change and its record are both there, or neither')
      return count
    },
  }
}

/** A step raises the version of a key, and in the same transaction replaces the job of the step before with its own. */
export function jobCounter(clients: Clients): Counter {
  const queue = 'counted'
  return {
    name: 'jobs',
    step(number) {
      const job = { ...blankJob, id: `${number}`, data: utf8Encode(`${number}`) }
      const operations: JobOperation[] = [
        { kind: 'cancel', cancel: { queue, id: `${number - 1}` } },
        { kind: 'add', add: { queue, job, replace: false } },
      ]
      const transaction = raising('jobs', number)
      return clients.anywhere(({ jobs }) => jobs.write({ timeoutMs }, operations, { transaction }), true)
    },
    async countIn(restored) {
      const count = await restored.versionOf('jobs')
      const request = { queue, state: jobState.waiting, limit: 0, after: '', dataBytesMax: undefined }
      const { jobs } = await restored.anywhere((wired) => wired.jobs.list({ timeoutMs }, request))
      const found = jobs.map(({ data }) => Number(utf8Decode(data)))
      assert.deepEqual(found, numbers(count).slice(-1), 'a change and its job are both there, or neither')
      return count
    },
  }
}

/** A step changes a key, and then commits a transaction with records and an offset. Some follow an aborted one. */
export function transactionCounter(clients: Clients, name: string): Counter {
  const worker = new CountingWorker(clients.kafka(), name)
  return {
    name,
    async step(number) {
      if (number === 0) await worker.open()
      await clients.propose(raising(name, number))
      for (const isCommitted of number % 3 === 0 ? [false, true] : [true]) {
        await worker.begin()
        await worker.end(isCommitted)
      }
    },
    async countIn(restored) {
      const count = await new CountingWorker(restored.kafka(), name).stableOffset()
      const version = await restored.versionOf(name)
      assert.ok(
        [count, count + 1].includes(version),
        `${name} has ${count} commits and ${version} changes of its key`,
      )
      for (const partition of countedPartitions) {
        const values = await restored.values('orders', partition)
        assert.deepEqual(
          values.filter((value) => value.startsWith(`${name} `)),
          countedValues(name, count),
        )
      }
      return count
    },
  }
}

/** A step changes a key, and then commits an offset without a transaction. */
export function offsetCounter(clients: Clients, name: string): Counter {
  return {
    name,
    async step(number) {
      await clients.propose(raising(name, number))
      await clients.anywhere(async (wired) => {
        const partition = partitionName(topicAt(wired, 'orders'), 0)
        await wired.broker.groups.commit(
          name,
          [{ partition, offset: number + 1, leaderEpoch: -1, metadata: '' }],
          timeoutMs,
        )
      })
    },
    async countIn(restored) {
      const count = await new CountingWorker(restored.kafka(), name).stableOffset()
      const version = await restored.versionOf(name)
      assert.ok(count <= version, `${name} has the offset ${count} and ${version} changes of its key`)
      return count
    },
  }
}

/** A step moves a record to the other partition, as a stream program does: it writes a copy, and deletes the original. */
export function moveCounter(clients: Clients): Counter {
  let end = 0
  return {
    name: 'moves',
    async step(number) {
      const batch = writeBatch([{ value: utf8Encode(`${number + 1}`) }], { timestamp: 1_700_000_000_000 })
      const offset = await clients.anywhere(async (wired) => {
        const [result] = await wired.broker.append(
          [{ topic: topicAt(wired, 'queue'), partition: number % 2, batch }],
          timeoutMs,
        )
        if (result?.errorCode !== 0) throw new QuorateError('not-leader', 'another node leads')
        return result.baseOffset
      })
      await clients.anywhere(async (wired) =>
        wired.broker.deleteRecords(topicAt(wired, 'queue'), 1 - (number % 2), end, timeoutMs),
      )
      end = offset + 1
    },
    countIn: async (restored) =>
      Math.max(
        0,
        ...[...(await restored.values('queue', 0)), ...(await restored.values('queue', 1))].map(Number),
      ),
  }
}

/** A step is a transaction that moves its number to another set. */
export function redisCounter(clients: Clients, name: string, port: number, database: number): Counter {
  const [select, left, done] = [`SELECT ${database}`, `{${name}}left`, `{${name}}done`]
  return {
    name,
    async step(number) {
      if (number === 0) await clients.redis(port, select, `SADD ${left} ${numbers(stepsMax).join(' ')}`)
      await clients.redis(port, select, 'MULTI', `SREM ${left} ${number}`, `SADD ${done} ${number}`, 'EXEC')
    },
    async countIn(restored) {
      const count = Number(await restored.redis(port, select, `SCARD ${done}`))
      assert.equal(await restored.redis(port, select, `SINTERCARD 2 ${left} ${done}`), 0, name)
      assert.equal(await restored.redis(port, select, `SCARD ${left}`), stepsMax - count, name)
      return count
    },
  }
}
