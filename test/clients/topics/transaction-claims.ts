import assert from 'node:assert/strict'
import { isQuorateError } from '../../../src/index.ts'
import type { TopicClaim, TopicServers } from './claim.ts'
import { outcomesOf, readAll, underKills } from './publish-claims.ts'

async function numbersIn(servers: TopicServers, topic: string): Promise<number[]> {
  return (await readAll(servers, topic)).map(({ value }) => Number(value)).sort((left, right) => left - right)
}

export const transactionClaims: readonly TopicClaim[] = [
  {
    claim:
      'a transaction stores its records in all topics, or in none if its function throws or a record is refused',
    async run(servers, name) {
      const client = servers.connect()
      const [plain, keyed] = [client.topic(`${name}-a`, { compression: 'lz4' }), client.topic(`${name}-b`)]
      await plain.create({ partitions: 3 })
      await keyed.create({ partitions: 2, settings: { 'cleanup.policy': 'compact' } })
      const both = (value: number, key?: string): Promise<boolean> =>
        client.topicTransaction((transaction) => {
          transaction.publish(plain, value)
          transaction.publish(keyed, value, { key })
          if (value < 0) throw new RangeError('negative')
        })
      assert.equal(await both(1, 'a'), true)
      await assert.rejects(both(-1, 'b'), RangeError)
      await assert.rejects(both(2), { code: 'invalid-argument' })
      assert.deepEqual(await Promise.all([both(3, 'c'), both(4, 'd')]), [true, true])
      // The markers of a transaction follow its commit, and the next one with this id waits for them.
      await Promise.all(
        [0, 1].map(() => client.topicTransaction((each) => each.publishTombstone(keyed, 'z'))),
      )
      assert.deepEqual(await numbersIn(servers, plain.name), [1, 3, 4])
      assert.deepEqual((await numbersIn(servers, keyed.name)).filter(Boolean), [1, 3, 4])
    },
  },
  {
    claim: 'a client with the same id fences the earlier one for good',
    async run(servers, name) {
      const [first, second] = [servers.connect(), servers.connect()]
      await first.topic(name).create({ partitions: 1 })
      const write = (client: typeof first, value: number): Promise<boolean> =>
        client.topicTransaction((transaction) => transaction.publish(client.topic(name), value), { id: name })
      await write(first, 1)
      await write(second, 2)
      assert.deepEqual(await outcomesOf([write(first, 3), write(first, 4)]), [
        'session-expired',
        'session-expired',
      ])
      await write(second, 5)
      await write(second, 6)
      assert.deepEqual((await numbersIn(servers, name)).slice(0, 3), [1, 2, 5])
    },
  },
  {
    claim: 'while servers are killed and members come and go, each record has its result exactly once',
    async run(servers, name) {
      const client = servers.connect()
      const [input, output] = [`${name}-in`, `${name}-out`]
      for (const topic of [input, output]) await client.topic(topic).create({ partitions: 4 })
      const copy = async (signal: AbortSignal, failsAt: number): Promise<void> => {
        const member = servers.connect()
        const consumer = member.topic<number>(input).consume({ group: name, signal })
        let count = 0
        for await (const records of consumer.batches({ maxRecords: 20 })) {
          await member.topicTransaction(
            (transaction) => {
              for (const { value } of records)
                transaction.publish(member.topic(output), value, { key: `${value}` })
              if (++count === failsAt) throw new RangeError('the program fails')
            },
            { consumer },
          )
        }
      }
      const end = new AbortController()
      // As a supervisor would, after a failure or an outage that has outlasted a transaction.
      const supervise = (failsAt: number): Promise<void> =>
        copy(end.signal, failsAt).catch((error: unknown) => {
          if (
            error instanceof RangeError ||
            (isQuorateError(error) && (error.retriable || error.code === 'outcome-unknown'))
          )
            return supervise(0)
          throw error
        })
      const members = Promise.all([supervise(0), supervise(3)])
      const source = client.topic(input, { deliveryTimeoutMs: 180_000 })
      let count = 0
      const write = async (): Promise<void> => {
        await underKills(servers, () => source.publish(count++))
        const seen = new Set<unknown>()
        for await (const { value } of client.topic(output).consume())
          if (seen.add(value).size === count) break
      }
      await Promise.all([write().finally(() => end.abort()), members])
      assert.deepEqual(await numbersIn(servers, output), [...Array(count).keys()])
    },
  },
]
