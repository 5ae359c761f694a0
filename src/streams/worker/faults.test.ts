// Workers under random faults of workers, nodes and the network, while their source grows, in virtual time.
// SIMULATION_SEED selects the runs: 1,2,3.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkOrders, type Order, orderProgram, windowMs } from '../../../test/support/kafka/order-program.ts'
import { type StateDirectory, StreamHost, wallOf } from '../../../test/support/kafka/stream-programs.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { isQuorateError, SeededRandom, utf8Decode } from '../../base/util/index.ts'
import { setPartitionCount } from '../../kafka/client/index.ts'
import { thaw } from '../task/index.ts'

const seeds = process.env.SIMULATION_SEED?.split(',').map(Number) ?? [3]
const partitions = 3
const customers = ['ada', 'bo', 'cy', 'dee', 'eli', 'fay', 'gus']
const chaosMs = 40_000
const faults = ['kill', 'power', 'stop', 'pause', 'cut', 'deaf', 'node', 'node-pause', 'isolate'] as const

/** A cluster with orders, of which a tenth is up to 12 s old, and with workers. */
class Shop {
  readonly cluster: WiredBrokers
  readonly random: SeededRandom
  readonly user: StreamHost
  readonly hosts: StreamHost[] = []
  readonly ended: StreamHost[] = []
  numbered: (host: StreamHost, order: Order) => unknown = () => undefined
  commitIntervalMs = 300
  /** Those that get orders. */
  partitions = partitions
  #growing: Promise<void> = Promise.resolve()
  readonly #sent: Promise<unknown>[] = []

  static async open(seed: number, nodes: number): Promise<Shop> {
    const flags = [
      '--heartbeat-interval=300',
      '--election-timeout=1500',
      '--webhook-allow-networks=127.0.0.0/8',
    ]
    const shop = new Shop(await WiredBrokers.start(nodes, 0, () => flags), seed)
    await shop.cluster.scheduler.complete(shop.user.topic('orders').create({ partitions }))
    return shop
  }

  private constructor(cluster: WiredBrokers, seed: number) {
    this.cluster = cluster
    this.random = new SeededRandom(seed)
    this.user = new StreamHost(cluster, 'user', seed)
  }

  /** Puts a new worker in this place. */
  startWorker(at: number, directory: StateDirectory = new Map()): void {
    this.ended.push(...this.hosts.slice(at, at + 1))
    const host = new StreamHost(this.cluster, `w${this.ended.length + at}-${at}`, this.random.nextU32())
    host.directory = directory
    const program = orderProgram(Infinity, (order) => this.numbered(host, order))
    this.hosts[at] = host.start(program, { commitIntervalMs: this.commitIntervalMs })
  }

  order(partition = this.random.between(0, this.partitions), aheadMs = 0): void {
    const { random } = this
    const atMs = wallOf(this.cluster) + aheadMs - random.between(0, random.chance(0.1) ? 12_000 : 500)
    const order = { id: this.#sent.length, customer: random.pick(customers), atMs }
    this.#sent.push(this.user.topic<Order>('orders').publish(order, { partition }).catch(expected))
  }

  /** Adds a partition while time passes. Its first order is as old as the partition, and comes two windows later. */
  grow(): void {
    const { user, cluster } = this
    this.#growing = this.#growing.then(async () => {
      const client = await user.link.client()
      const partition = this.partitions
      for (let count = partition; count === partition; await user.sleep(10)) {
        await setPartitionCount(client, 'orders', partition + 1).catch(expected)
        count = (await client.topics(['orders']).catch(expected))?.[0]?.partitions.length ?? count
      }
      const atMs = wallOf(cluster)
      for (await user.sleep(2 * windowMs); this.partitions === partition; await user.sleep(100)) {
        const order = { id: this.#sent.length, customer: 'ada', atMs }
        const sent = user
          .topic<Order>('orders')
          .publish(order, { partition })
          .then(() => this.partitions++, expected)
        this.#sent.push(sent)
        await sent
      }
    })
  }

  /** Closes all windows with orders from the future, waits for the workers, and checks their output. */
  async check(): Promise<number> {
    const { cluster, hosts } = this
    await cluster.scheduler.complete(this.#growing, 120_000)
    const endMs = wallOf(cluster) + 10 * windowMs
    await cluster.scheduler.complete(Promise.all(this.#sent), 120_000)
    for (let partition = 0; partition < this.partitions; partition++) this.order(partition, 100 * windowMs)
    await cluster.scheduler.complete(Promise.all(this.#sent))
    const isDone = async (): Promise<boolean> => {
      await cluster.pass(1_000)
      assert.deepEqual(
        [...this.ended, ...hosts].flatMap(({ failure, worker }) => (worker && failure) ?? []),
        [],
      )
      const worker = hosts.find((host) => host.worker !== undefined)?.worker
      return worker !== undefined && (await cluster.scheduler.complete(worker.status())).lag === 0
    }
    await cluster.eventually(isDone, 'the workers have processed everything', 90_000)
    return await checkOrders(this.user.read, endMs)
  }
}

function expected(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
}

/** Returns the bodies that an endpoint has got for the topic, by the id of their event. */
async function addWebhook(
  { cluster, user }: Shop,
  topic: string,
): Promise<Map<string, Set<string | undefined>>> {
  const events = new Map<string, Set<string | undefined>>()
  cluster.webhooks = {
    hmac: (key) => key,
    openEndpoints: () => ({
      async post({ headers, body }) {
        const id = headers['webhook-id'] ?? ''
        events.set(id, (events.get(id) ?? new Set()).add(utf8Decode(body)))
        return { status: 200, retryAfter: undefined }
      },
      resolve: () => assert.fail('the URL has no name'),
      close: () => undefined,
    }),
  }
  for (const node of cluster.nodes) cluster.crash(node)
  await cluster.startAll()
  await cluster.scheduler.complete(user.topic(topic).create({ partitions: 2 }))
  const settings = {
    'webhook.topic': topic,
    'webhook.url': 'http://127.0.0.1/',
    'webhook.secret': `whsec_${'a'.repeat(32)}`,
  }
  const { broker } = cluster.node(0).wired ?? assert.fail('the node runs')
  await cluster.scheduler.complete(broker.configureGroup('hook', () => settings, 5_000))
  return events
}

async function runChaos(seed: number): Promise<void> {
  const shop = await Shop.open(seed, 3)
  const { cluster, random, hosts } = shop
  const { scheduler, network } = cluster
  const events = await addWebhook(shop, 'numbered')
  shop.numbered = (host) => random.chance(0.2) && host.sleep(random.pick([1, 30, 150]))
  for (const at of [0, 1, 2]) shop.startWorker(at)

  /** No query may return less than one that had ended before it began. */
  const known = new Map<string, number>()
  const answers: { readonly key: string; readonly value: number; readonly least: number }[] = []
  const query = async (key: string): Promise<void> => {
    const least = known.get(key) ?? 0
    const { worker } = random.pick(hosts)
    if (worker === undefined) return
    const value = Number(thaw((await worker.get('totals', key, 3_000)) ?? '0'))
    answers.push({ key, value, least })
    known.set(key, Math.max(value, known.get(key) ?? 0))
  }

  const growthTimes = [0.1, 0.5].map((share) => scheduler.now + share * chaosMs)
  for (const endMs = scheduler.now + chaosMs; scheduler.now < endMs;) {
    const at = random.between(0, hosts.length)
    const { machine, worker, directory } = hosts[at] ?? assert.fail('there is a worker')
    const node = random.pick(cluster.nodes)
    const others = cluster.nodes.filter((other) => other !== node).map(({ name }) => name)
    const fault = random.pick(faults)
    for (; scheduler.now >= (growthTimes[0] ?? Infinity); growthTimes.shift()) shop.grow()
    // In the middle of what it does.
    shop.order()
    await cluster.pass(random.between(0, 200) + random.unit())
    if (fault === 'kill') machine.kill()
    if (fault === 'power') machine.crash()
    if (fault === 'stop') void worker?.stop()
    if (fault === 'stop' || !machine.isRunning) shop.startWorker(at, fault === 'kill' ? directory : undefined)
    if (fault === 'pause') machine.pause()
    if (fault === 'cut') network.cutConnections(machine.name, node.name)
    if (fault === 'deaf') network.partition([node.name], [machine.name], 'one-way')
    if (fault === 'node') cluster.crash(node)
    if (fault === 'node-pause') node.machine.pause()
    if (fault === 'isolate') network.partition([node.name], others, 'both')
    const healMs = scheduler.now + random.pick([300, 2_000, 9_000])
    for (const untilMs = healMs + random.pick([0, 1_000, 5_000]); scheduler.now < untilMs;) {
      await cluster.pass(random.between(0, 200))
      shop.order()
      query(random.pick(customers)).catch(expected)
      if (scheduler.now < healMs) continue
      machine.resume()
      node.machine.resume()
      network.heal()
      if (!node.machine.isRunning) await cluster.startAll()
    }
  }

  // A worker may have failed to start during a fault.
  shop.startWorker(hosts.length)
  const lateCount = await shop.check()
  assert.equal(shop.partitions, partitions + 2)
  assert.ok(lateCount > 3, `only ${lateCount} orders were late`)
  const committed = new Set(
    (await shop.user.read<number>('totals')).map(({ key, value }) => `${key} ${value}`),
  )
  const wrong = answers.filter(
    ({ key, value, least }) => value < least || (value > 0 && !committed.has(`${key} ${value}`)),
  )
  assert.deepEqual(wrong, [])
  assert.ok(answers.length > 20, `only ${answers.length} queries were answered`)
  const orderCount = (await shop.user.read('orders')).length
  await cluster.until(() => events.size >= orderCount, 'the endpoint has all events')
  const ids = [...events.values()].flatMap((bodies) => [...bodies].map((body) => JSON.parse(body ?? '').id))
  assert.deepEqual([events.size, ids.length, new Set(ids).size], [orderCount, orderCount, orderCount])
}

for (const seed of seeds) {
  test(`under random faults, windows, late records, queries and webhooks agree with the input: seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    await runChaos(seed)
  })
}

test('100 kills between a change of the state and its commit leave all counts exact', async (t) => {
  if (isLeftOut(t)) return
  const shop = await Shop.open(seeds[0] ?? 1, 1)
  const { cluster, random, hosts } = shop
  /** The orders that a worker had in its state when it was killed. It was before the commit if another one gets them again. */
  const held = new Map<number, StreamHost>()
  const killedInTime = new Set<StreamHost>()
  const doomed = new Set<StreamHost>()
  shop.commitIntervalMs = 20
  shop.numbered = (host, { id }) => {
    const before = held.get(id)
    if (before?.machine.isRunning === false) killedInTime.add(before)
    held.set(id, host)
    if (doomed.has(host) || killedInTime.size >= 100) return
    doomed.add(host)
    cluster.scheduler.after(50 * random.unit(), () => host.machine.kill())
  }
  for (let at = 0; at < partitions; at++) shop.startWorker(at)
  while (killedInTime.size < 100) {
    assert.ok(doomed.size < 400, `only ${killedInTime.size} of ${doomed.size} kills came in time`)
    shop.order()
    await cluster.pass(800)
    for (const [at, { machine, directory }] of hosts.entries())
      if (!machine.isRunning) shop.startWorker(at, random.chance(0.7) ? directory : undefined)
  }
  await cluster.pass(100)
  shop.startWorker(hosts.length)
  hosts.reverse()
  await shop.check()
  t.diagnostic(`${doomed.size} kills in ${Math.round(cluster.scheduler.now / 1_000)} s`)
})
