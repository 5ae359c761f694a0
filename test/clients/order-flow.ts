// The programs of examples/order-flow while `kill -9` hits each of them and each node, in a random order and at random moments.
// Every accepted order must be paid once and shipped once.
//   node --test test/clients/order-flow.ts
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../src/base/util/index.ts'
import { connect } from '../../src/sdk/client/index.ts'
import { type Program, SupervisedCluster, startProgram } from '../processes/harness.ts'
import { freePorts } from '../support/ports.ts'
import { Arrivals } from './kafka/arrivals.ts'
import { createTopic } from './kafka/kafkajs.ts'

const customerCount = 2
const pauseMsMax = 100
const startDeadlineMs = 60_000
/** Accepted orders until the next kill. */
const quietOrdersMax = 8
/** For the last orders, after the last kill. A consumer group notices a dead member after six seconds. */
const endDeadlineMs = 60_000

const reportLength = 1_000

/** Ends a program when this process ends, however that happens. */
const endWithParent = `--import=data:text/javascript,${encodeURIComponent('process.on("disconnect", () => process.exit())')}`

/** A program of the example that starts again after a kill, as a supervisor would do it. */
class Service {
  readonly name: string
  readonly #environment: Readonly<Record<string, string>>
  #program: Program | undefined

  constructor(t: TestContext, name: string, environment: Readonly<Record<string, string>>) {
    this.name = name
    this.#environment = environment
    t.after(() => this.#program?.send('SIGKILL'))
    this.start()
  }

  start(): void {
    this.#program = startProgram([], this.#environment, [], resolve(`examples/order-flow/${this.name}.ts`))
  }

  /** The end of what it has printed since its last start. */
  get report(): string {
    const { stdout = '', stderr = '' } = this.#program ?? {}
    return `--- ${this.name}\n${stdout.slice(-reportLength)}${stderr.slice(-reportLength)}`
  }

  has(text: string): boolean {
    return this.#program?.stdout.includes(text) === true
  }

  async printed(text: string): Promise<void> {
    await this.#program?.printed(text)
  }

  send(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#program?.send(signal)
  }

  async kill(): Promise<void> {
    const program = this.#program
    program?.send('SIGKILL')
    await program?.ended()
    this.start()
  }
}

/** Places orders one after the other, and repeats each one until the shop has accepted it. */
async function buy(
  url: string,
  customer: string,
  accepted: Arrivals<string>,
  random: SeededRandom,
  end: AbortSignal,
) {
  for (let number = 0; !end.aborted; number++) {
    const order = `${customer}${number}`
    const isAccepted = () =>
      fetch(`${url}/orders/${order}`, { method: 'PUT', body: `a book for ${customer}` }).then(
        (response) => response.ok,
        () => false,
      )
    while (!(await isAccepted())) await sleep(pauseMsMax)
    accepted.add(order)
    await sleep(pauseMsMax * random.unit())
  }
}

const secondsSince = (startedMs: number): string => ((performance.now() - startedMs) / 1_000).toFixed(1)

test('every accepted order is paid once and shipped once, whatever is killed', {
  timeout: 150_000,
}, async (t) => {
  const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
  console.log(`SEED=${seed}`)
  const random = new SeededRandom(seed)
  const cluster = await SupervisedCluster.start('bin/quorate cluster')
  t.after(() => cluster.stop(false))
  for (const topic of ['placed-orders', 'paid-orders']) await createTopic(cluster.brokers, topic, 3)

  const [shopPort, partnersPort] = await freePorts(2)
  const file = join(cluster.directory, 'partners.json')
  const environment = {
    QUORATE_ENDPOINTS: cluster.endpoints.join(),
    QUORATE_BROKERS: cluster.brokers.join(),
    SHOP_PORT: `${shopPort}`,
    PARTNERS_PORT: `${partnersPort}`,
    PARTNERS_FILE: file,
    NODE_OPTIONS: endWithParent,
  }
  const names = ['shop', 'partners', 'payment', 'payment', 'shipping', 'shipping']
  const services = names.map((name) => new Service(t, name, environment))

  const client = connect(cluster.endpoints)
  t.after(() => client.close())
  const keys = await client.follow('/orders/')
  const isShipped = (order: string) => keys.has(`/orders/${order}/parcel`)

  const accepted = new Arrivals<string>()
  const closing = new AbortController()
  const url = `http://127.0.0.1:${shopPort}`
  const customers = Array.from({ length: customerCount }, (_, i) =>
    buy(url, 'abc'.charAt(i), accepted, random, closing.signal),
  )
  const targets = [
    ...services.map((service) => ({ name: service.name, kill: () => service.kill() })),
    ...cluster.brokers.map((broker) => ({ name: `the node ${broker}`, kill: () => cluster.kill(broker) })),
  ]
  // All programs have begun to work.
  await keys.until(() => accepted.all.some(isShipped), { waitMs: startDeadlineMs })
  const startedMs = performance.now()
  await pauseOwner(services.filter(({ name }) => name === 'shipping'))
  const late = { method: 'POST', body: JSON.stringify({ fencingToken: 1, parcels: [] }) }
  assert.equal((await fetch(`http://127.0.0.1:${partnersPort}/parcels`, late)).status, 409)
  console.log(`the lock has another owner, ${secondsSince(startedMs)} s`)
  while (targets.length > 0) {
    const [target] = targets.splice(random.between(0, targets.length), 1)
    await accepted.count(accepted.all.length + random.between(1, quietOrdersMax))
    console.log(
      `kill -9 of ${target?.name} after ${accepted.all.length} orders, ${secondsSince(startedMs)} s`,
    )
    await target?.kill()
  }
  console.log(`no more kills, ${secondsSince(startedMs)} s`)
  closing.abort()
  await Promise.all(customers)

  try {
    await keys.until(() => accepted.all.every(isShipped), { waitMs: endDeadlineMs })
  } catch (error) {
    for (const service of services) console.log(service.report)
    const missing = accepted.all.filter((order) => !isShipped(order))
    throw new Error(`not shipped: ${missing}`, { cause: error })
  }

  const { payments, parcels } = JSON.parse(readFileSync(file, 'utf8'))
  assert.deepEqual(notOnce(accepted.all, payments), [], 'paid once')
  assert.deepEqual(notOnce(accepted.all, parcels), [], 'shipped once')
  console.log(`${accepted.all.length} orders were paid once and shipped once, ${secondsSince(startedMs)} s`)
})

/** Pauses the program that has the lock until another one has shipped an order. Then it must begin again. */
async function pauseOwner(shipping: readonly Service[]): Promise<void> {
  const owner = shipping.find((service) => service.has('shipped order'))
  const next = shipping.find((service) => service !== owner)
  owner?.send('SIGSTOP')
  await next?.printed('shipped order')
  owner?.send('SIGCONT')
  // Its next request is refused, or fails because the warehouse has closed the connection.
  await owner?.printed('beginning again after')
}

/** The orders that are not exactly once in the books of a partner. */
function notOnce(orders: readonly string[], entries: readonly { readonly order: string }[]): string[] {
  const counts = new Map(orders.map((order) => [order, 0]))
  for (const { order } of entries) counts.set(order, (counts.get(order) ?? 0) + 1)
  return [...counts].filter(([, count]) => count !== 1).map(([order, count]) => `${order}: ${count} times`)
}
