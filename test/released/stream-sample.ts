// A stream program with state in changelogs and in a local directory.
import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import type { Client } from '../../src/index.ts'
import type { StreamWorker } from '../../src/streams.ts'
import { eventually } from '../processes/harness.ts'
import { type Library, withClient } from './library.ts'
import type { Sample, Server } from './sample.ts'

interface Order {
  readonly customer: string
  readonly item: string
  readonly cents: number
}

const orders: readonly Order[] = [
  { customer: 'ada', item: 'tea', cents: 350 },
  { customer: 'bob', item: 'tea', cents: 350 },
  { customer: 'ada', item: 'cake', cents: 420 },
]

const stateOf = ({ node }: Server, copy: string): string => `${node.directory}.${copy}-state`

export const streams: Sample = {
  write: (server, library) =>
    withClient(server, library, async (client) => {
      await client.topic('orders').create({ partitions: 2 })
      await runRound(client, library, 1, stateOf(server, 'released'))
    }),

  /** The state shows only in a worker. */
  read: () => Promise.resolve(undefined),

  resume: (server, library) =>
    withClient(server, library, async (client) => {
      const copy = stateOf(server, `present-${performance.now()}`)
      cpSync(stateOf(server, 'released'), copy, { recursive: true })
      await runRound(client, library, 2, copy)
      // Without a directory, all state comes from the changelogs.
      await runRound(client, library, 3, false)
    }),
}

/** Publishes the orders once more, and waits until a worker has each of them `round` times in its state. */
async function runRound(
  client: Client,
  { program, startWorker }: Library,
  round: number,
  stateDirectory: string | false,
): Promise<void> {
  const shop = program('shop')
  const source = shop.stream<Order>('orders')
  const byCustomer = source.groupBy(({ customer }) => customer)
  const counts = byCustomer.count()
  const items = byCustomer.aggregate({
    initial: (): string[] => [],
    add: (list, { item }) => [...list, item].sort(),
  })
  const sales = source.groupBy(({ item }) => item).sum(({ cents }) => cents)
  counts.to('order-counts')
  await client.topic<Order>('orders').publishAll(orders.map((value) => ({ value })))
  const worker: StreamWorker = await startWorker(client, shop, { stateDirectory })
  const expected = [2 * round, [...Array(round).fill('cake'), ...Array(round).fill('tea')], 700 * round]
  await eventually(
    `state of round ${round}`,
    async () => {
      const found = [worker.get(counts, 'ada'), worker.get(items, 'ada'), worker.get(sales, 'tea')]
      assert.deepEqual(await Promise.all(found), expected)
      assert.equal(await worker.get(counts, 'bob'), round)
      return true
    },
    60_000,
  )
  await worker.stop()
}
