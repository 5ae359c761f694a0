// A service with schedules, unique jobs and a stream, while `kill -9` hits its workers and each node. The cluster has three
// voters, a data node and access control. Afterwards the service continues on a restored backup.
//   SEED=1 node --test --test-force-exit test/clients/service.ts
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { present, SeededRandom } from '../../src/base/util/index.ts'
import { type ConsumedRecord, connect } from '../../src/index.ts'
import {
  eventually,
  type ProcessCluster,
  ProcessNode,
  type Program,
  planCluster,
  startProgram,
  temporaryDirectory,
} from '../processes/harness.ts'
import { serveAllProtocols } from '../processes/released.ts'
import { freePorts } from '../support/ports.ts'
import type { Task } from './service-worker.ts'

type Client = ReturnType<typeof connect>

const deadlineMs = 180_000
const orderPauseMs = 200
const accountCount = 5
const schedules = [
  { name: 'tick', periodMs: 700, options: { everyMs: 700, missed: 'all' } },
  {
    name: 'report',
    periodMs: 2_000,
    options: { cron: '*/2 * * * * *', timeZone: 'Asia/Kolkata', missed: 'all' },
  },
] as const
const joinToken = '--join-token=a-token-for-the-data-node'

/** What the service has to book. */
interface Expected {
  readonly orders: readonly string[]
  /** The first occurrence of each schedule. */
  readonly firstMs: ReadonlyMap<string, number | undefined>
}

test('every occurrence and every id has one job, and every count is exact', async (t) => {
  const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
  t.diagnostic(`SEED=${seed}`)
  const random = new SeededRandom(seed)
  const cluster = await startNodes(t)
  const client = connectAsShop(t, cluster.endpoints)
  const tasks = client.jobs<Task>('shop')
  for (const topic of ['shop-entries', 'shop-counts']) await client.topic(topic).create({ partitions: 3 })
  await tasks.add({ account: 'never' }, { id: 'next-year', delayMs: 365 * 86_400_000 })
  const firstMs = new Map<string, number | undefined>()
  for (const { name, options } of schedules)
    firstMs.set(name, (await tasks.schedule(name, { account: name }, options)).nextMs)
  const entries = collect<Task>(client, 'shop-entries')
  // One worker and one caller know only the data node.
  const routes = [cluster.endpoints.slice(0, 3), cluster.endpoints.slice(3)]
  const workers = routes.map((endpoints) => planWorker(t, endpoints))
  for (const worker of workers) await worker.start()

  const closing = new AbortController()
  t.after(() => closing.abort())
  const callers = routes.map((endpoints) => connectAsShop(t, endpoints))
  const ordering = addOrders(callers, closing.signal)
  const progress = async (): Promise<void> => {
    const count = entries.length + random.between(10, 30)
    await eventually('new entries', () => entries.length >= count || undefined, deadlineMs)
  }
  const outages = [
    ...workers,
    ...cluster.nodes.map((node) => ({ kill: () => node.end('SIGKILL'), start: () => node.startReady() })),
  ]
  while (outages.length > 0) {
    const [outage] = outages.splice(random.between(0, outages.length), 1)
    await progress()
    await outage?.kill()
    await progress()
    await outage?.start()
  }
  closing.abort()
  const expected = { orders: await ordering, firstMs }

  // The backup has jobs that wait, and jobs whose workers are dead.
  await Promise.all(workers.map((worker) => worker.kill()))
  const backup = join(temporaryDirectory(t), 'backup')
  await asRoot(cluster, 'backup', 'save', backup)
  await workers[1]?.start()
  await checkBooks(client, expected)
  t.diagnostic(`${expected.orders.length} orders, ${entries.length - expected.orders.length} occurrences`)
  await workers[1]?.kill()
  await Promise.all([client, ...callers].map((each) => each.close()))
  await cluster.stop(true)

  const { endpoints } = await restore(t, backup)
  await planWorker(t, endpoints).start()
  await checkBooks(connectAsShop(t, endpoints), expected)
})

/** All callers add each order, and repeat the call after an error. Returns the ids. */
async function addOrders(callers: readonly Client[], closing: AbortSignal): Promise<string[]> {
  const queues = callers.map((client) => client.jobs<Task>('shop'))
  const ids: string[] = []
  const calls: Promise<unknown>[] = []
  while (!closing.aborted) {
    const [id, account] = [`order-${ids.length}`, `account-${ids.length % accountCount}`]
    const options = { id, delayMs: ids.length % 3 === 0 ? 500 : 0 }
    const adding = queues.map((queue, caller) =>
      eventually(`job ${id}`, () => queue.add({ account, caller }, options), deadlineMs),
    )
    calls.push(...adding)
    ids.push(id)
    await Promise.any(adding)
    await sleep(orderPauseMs)
  }
  await Promise.all(calls)
  return ids
}

/** Ends the schedules, lets the queue drain, and compares the entries and their counts with what was asked for. */
async function checkBooks(client: Client, { orders, firstMs }: Expected): Promise<void> {
  const tasks = client.jobs<Task>('shop')
  const endMs = Date.now()
  await untilPassed('current schedules', async () => {
    for (const { nextMs = 0 } of await tasks.schedules()) assert.ok(nextMs > endMs)
  })
  for (const { name } of schedules) assert.ok(await tasks.unschedule(name))
  await untilPassed('empty queue', async () =>
    assert.deepEqual(await tasks.counts(), { pending: 0, delayed: 1, dead: 0 }),
  )
  for (const id of orders) assert.equal((await tasks.get(id))?.state, 'finished', id)
  assert.equal((await tasks.get('next-year'))?.state, 'delayed')

  const entries = collect<Task>(client, 'shop-entries')
  const booked = await client.follow('shop/entries/')
  await untilPassed('record for each entry', async () => assert.equal(entries.length, booked.size))
  const ids = entries.map(({ key = '' }) => key)
  assert.deepEqual(ids.filter((id) => id.startsWith('order-')).sort(), orders.toSorted())
  for (const { name, periodMs } of schedules) {
    const times = ids.filter((id) => id.includes(`/${name}/`)).map((id) => Number(id.split('/').at(-1)))
    const timeOf = (i: number): number => present(firstMs.get(name), 'it has an occurrence') + i * periodMs
    assert.deepEqual(
      times.sort((a, b) => a - b),
      times.map((_, i) => timeOf(i)),
      name,
    )
    assert.ok(timeOf(times.length) > endMs, `${name} lacks its last occurrences`)
  }

  const accounts = Map.groupBy(entries, ({ value }) => value.account)
  const counts = collect<number>(client, 'shop-counts')
  await untilPassed('exact counts', async () =>
    assert.deepEqual(
      new Map(counts.map(({ key, value }) => [key, value])),
      new Map(Array.from(accounts, ([account, { length }]) => [account, length])),
    ),
  )
}

function untilPassed(what: string, check: () => Promise<void>): Promise<unknown> {
  return eventually(what, () => check().then(() => true), deadlineMs)
}

/** The array grows until the client closes. */
function collect<Value>(client: Client, topic: string): readonly ConsumedRecord<Value>[] {
  const records: ConsumedRecord<Value>[] = []
  void (async () => {
    for await (const record of client.topic<Value>(topic).consume()) records.push(record)
  })()
  return records
}

function planWorker(
  t: TestContext,
  endpoints: readonly string[],
): Record<'start' | 'kill', () => Promise<void>> {
  let program: Program | undefined
  t.after(() => program?.kill())
  const args = [endpoints.join(), temporaryDirectory(t), JSON.stringify(schedules)]
  return {
    async start() {
      program = startProgram(args, {}, [], join(import.meta.dirname, 'service-worker.ts'))
      await program.printed('started', deadlineMs)
    },
    async kill() {
      program?.kill()
      assert.equal((await program?.ended())?.signal, 'SIGKILL', `a worker has ended: ${program?.stderr}`)
    },
  }
}

/** The last node is the data node. The user of the service has only the names that begin with "shop". */
async function startNodes(t: TestContext): Promise<ProcessCluster> {
  const directory = temporaryDirectory(t)
  const [root, shop] = [join(directory, 'root'), join(directory, 'shop')]
  writeFileSync(root, 'secret')
  writeFileSync(shop, 'pencil')
  const cluster = await planCluster(t, 3, [joinToken, `--initial-root-password-file=${root}`])
  for (const node of cluster.nodes) await serveAllProtocols(node)
  await cluster.start()
  await asRoot(cluster, 'role', 'add', 'shop')
  await asRoot(cluster, 'role', 'grant', 'shop', 'readwrite', 'shop', '--prefix')
  await asRoot(cluster, 'user', 'add', 'shop', '--role=shop', `--new-password-file=${shop}`)
  for (const resource of ['topic', 'group', 'transactional-id'])
    await asRoot(cluster, 'acl', 'allow', 'shop', 'all', resource, 'shop', '--prefix')
  const flags = [`--join=${cluster.node(0).peerUrl}`, joinToken, '--roles=kafka,redis']
  const dataNode = new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), flags)
  cluster.nodes.push(dataNode)
  await serveAllProtocols(dataNode)
  await dataNode.startReady()
  return cluster
}

async function restore(t: TestContext, backup: string): Promise<ProcessCluster> {
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  const peers = [`--initial-cluster=n1=${node.peerUrl}`, `--initial-advertise-peer-urls=${node.peerUrl}`]
  await asRoot(cluster, 'backup', 'restore', backup, '--name=n1', `--data-dir=${node.directory}`, ...peers)
  await serveAllProtocols(node)
  await node.startReady()
  return cluster
}

async function asRoot({ endpoints }: ProcessCluster, ...args: readonly string[]): Promise<void> {
  const login = { QUORATE_USER: 'root', QUORATE_PASSWORD: 'secret' }
  const command = startProgram(args, { ...login, QUORATE_ENDPOINTS: endpoints.join() })
  assert.equal((await command.ended(deadlineMs)).code, 0, `quorate ${args.join(' ')}: ${command.stderr}`)
}

function connectAsShop(t: TestContext, endpoints: readonly string[]): Client {
  const client = connect(endpoints, { user: 'shop', password: 'pencil' })
  t.after(() => client.close())
  return client
}
