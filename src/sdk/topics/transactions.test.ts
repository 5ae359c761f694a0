// Consume, publish and commit in virtual time, while programs are killed and paused.
import assert from 'node:assert/strict'
import test from 'node:test'
import { TopicProgram } from '../../../test/support/kafka/topic-programs.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { TopicTransactions } from './transactions.ts'

const recordCount = 40

/** Copies `orders` to `invoices`. `outcomes` gets the result of each transaction. */
function startCopying(
  cluster: WiredBrokers,
  outcomes: unknown[],
  work: (program: TopicProgram) => unknown,
): TopicProgram {
  const program = new TopicProgram(cluster)
  const transactions = new TopicTransactions(program.link)
  const consumer = program.topic('orders').consume({ group: 'billing' })
  const loop = async (): Promise<void> => {
    for await (const { value } of consumer) {
      const committed = transactions.run(
        async (transaction) => {
          transaction.publish(program.topic('invoices'), value)
          await program.sleep(200)
          await work(program)
        },
        { consumer },
      )
      outcomes.push(await committed)
    }
  }
  loop().catch((error: unknown) => outcomes.push(error))
  return program
}

test('each record has one result, although a member dies in a commit and another one wakes up too late', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await WiredBrokers.start(1)
  const { scheduler } = cluster
  const shop = new TopicProgram(cluster)
  const [orders, invoices] = [shop.topic('orders'), shop.topic('invoices')]
  await scheduler.complete(
    Promise.all([orders.create({ partitions: 2 }), invoices.create({ partitions: 1 })]),
  )
  const values = [...Array(recordCount).keys()]
  await scheduler.complete(orders.publishAll(values.map((value) => ({ value, partition: value % 2 }))))
  const outcomes: unknown[] = []
  const written: number[] = []
  const watch = async (): Promise<void> => {
    for await (const { value } of invoices.consume({ isolation: 'uncommitted' })) written.push(value)
  }
  void watch()

  // Its third record is in the topic, and its transaction is open.
  const dying = startCopying(cluster, outcomes, ({ link }) => {
    if (outcomes.length < 2) return
    void link.fork('transactions').then((client) => {
      const callBroker = client.callBroker.bind(client)
      client.callBroker = (broker, call, ...rest) =>
        call.name === 'EndTxn' ? new Promise(() => undefined) : callBroker(broker, call, ...rest)
    })
  })
  await cluster.until(() => written.length === 3, 'a transaction is open')
  dying.machine.kill()

  const woken = Promise.withResolvers<void>()
  let isAsleep = false
  const late = startCopying(cluster, outcomes, () => {
    isAsleep = true
    return woken.promise
  })
  await cluster.until(() => isAsleep, 'the next member has the record')
  late.machine.pause()
  startCopying(cluster, outcomes, () => undefined)
  await cluster.until(() => outcomes.length > 5, 'a third member has taken over')
  late.machine.resume()
  woken.resolve()
  await cluster.until(() => outcomes.length > recordCount, 'all records are copied')
  assert.deepEqual(
    outcomes.filter((outcome) => outcome !== true),
    [false],
  )

  const read = async (): Promise<number[]> => {
    await invoices.publish(recordCount)
    const found: number[] = []
    for await (const { value } of invoices.consume()) {
      if (value === recordCount) break
      found.push(value)
    }
    return found.sort((left, right) => left - right)
  }
  assert.deepEqual(await scheduler.complete(read()), values)
  assert.deepEqual(await scheduler.complete(shop.committed('billing')), [recordCount / 2, recordCount / 2])
})

test('a transaction whose record is refused stores none of the others', async () => {
  const cluster = await WiredBrokers.start(1)
  const { scheduler } = cluster
  const shop = new TopicProgram(cluster)
  const orders = shop.topic<string>('orders')
  await scheduler.complete(orders.create({ partitions: 1, settings: { 'max.message.bytes': 200 } }))
  const transactions = new TopicTransactions(shop.link)
  const commit = (...values: string[]): Promise<boolean> =>
    scheduler.complete(
      transactions.run((transaction) => {
        for (const value of values) transaction.publish(orders, value)
      }),
    )
  await assert.rejects(commit('small', 'large'.repeat(100)), { code: 'request-too-large' })
  await commit('next')
  const { value: first } = await scheduler.complete(orders.consume()[Symbol.asyncIterator]().next())
  assert.equal(first?.value, 'next')
})
