// The programs of examples/order-flow, and then examples/service.ts, while `kill -9` hits each of them and each node, in a random
// order and at random moments.
//   node --test test/clients/order-flow.ts
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../src/base/util/index.ts'
import { connect } from '../../src/index.ts'
import { type Program, SupervisedCluster, startProgram } from '../processes/harness.ts'
import { freePorts } from '../support/ports.ts'
import { Arrivals } from './kafka/arrivals.ts'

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
    this.#program = startProgram([], this.#environment, [], resolve(`examples/${this.name}.ts`))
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

  /** A program can fail by itself when a node dies during its start. */
  startIfEnded(): void {
    if (typeof this.#program?.exit?.code !== 'number') return
    console.log(this.report)
    this.start()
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
  const client = connect(cluster.endpoints)
  t.after(() => client.close())
  for (const topic of ['placed-orders', 'paid-orders']) await client.topic(topic).create({ partitions: 3 })

  const [shopPort, partnersPort] = await freePorts(2)
  const file = join(cluster.directory, 'partners.json')
  const environment = {
    QUORATE_ENDPOINTS: cluster.endpoints.join(),
    SHOP_PORT: `${shopPort}`,
    PARTNERS_PORT: `${partnersPort}`,
    PARTNERS_FILE: file,
    NODE_OPTIONS: endWithParent,
  }
  const names = ['shop', 'partners', 'payment', 'payment', 'shipping', 'shipping']
  const services = names.map((name) => new Service(t, `order-flow/${name}`, environment))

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
  await pauseOwner(services.filter(({ name }) => name === 'order-flow/shipping'))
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
  // It learns that the lock is lost, or the warehouse refuses its next request.
  await owner?.printed('beginning again after')
}

/** The orders that are not exactly once in the books of a partner. */
function notOnce(orders: readonly string[], entries: readonly { readonly order: string }[]): string[] {
  const counts = new Map(orders.map((order) => [order, 0]))
  for (const { order } of entries) counts.set(order, (counts.get(order) ?? 0) + 1)
  return [...counts].filter(([, count]) => count !== 1).map(([order, count]) => `${order}: ${count} times`)
}

/** Repeats a request at each service in turn until one of them has an answer. */
async function request(urls: readonly string[], method: string, name: string): Promise<string> {
  for (let turn = 0; ; turn++) {
    const answer = await fetch(`${urls[turn % urls.length]}/${name}`, { method })
      .then((response) => (response.status === 503 ? undefined : response.text()))
      .catch(() => undefined)
    if (answer !== undefined) return answer
    await sleep(pauseMsMax)
  }
}

test('the service keeps each session and sends each mail, whatever is killed', {
  timeout: 150_000,
}, async (t) => {
  const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
  console.log(`SEED=${seed}`)
  const random = new SeededRandom(seed)
  const cluster = await SupervisedCluster.start('bin/quorate cluster')
  t.after(() => cluster.stop(false))
  const client = connect(cluster.endpoints)
  t.after(() => client.close())
  const mails = await client.follow('/service/mails/')
  const ports = await freePorts(2)
  const environment = { QUORATE_ENDPOINTS: cluster.endpoints.join(), NODE_OPTIONS: endWithParent }
  const services = ports.map((port) => new Service(t, 'service', { ...environment, PORT: `${port}` }))
  const supervisor = setInterval(() => services.map((service) => service.startIfEnded()), 500)
  t.after(() => clearInterval(supervisor))
  const urls = ports.map((port) => `http://127.0.0.1:${port}`)

  /** By user. */
  const sessions = new Map<string, string>()
  const signedUp = new Arrivals<string>()
  const closing = new AbortController()
  t.after(() => closing.abort())
  const signingUp = (async () => {
    for (let number = 0; !closing.signal.aborted; number++) {
      sessions.set(`user${number}`, await request(urls, 'POST', `user${number}`))
      signedUp.add(`user${number}`)
      await sleep(pauseMsMax * random.unit())
    }
  })()
  const mailOf = (user: string): string | undefined => mails.get(`/service/mails/${user}`)
  await mails.until(() => mailOf('user0') !== undefined, { waitMs: startDeadlineMs })
  await client.putJson('/service/settings', { greeting: 'Hello' })

  const leading = async (): Promise<Service | undefined> => {
    await Promise.any(services.map((service) => service.printed('mails:')))
    return services.find((service) => service.has('mails:'))
  }
  const [leader, follower] = (await leading()) === services[0] ? services : services.toReversed()
  assert.equal(follower?.has('mails:'), false, 'one of them leads')
  await leader?.kill()
  await follower?.printed('mails:')
  const kills = [
    async () => await follower?.kill(),
    ...cluster.brokers.map((broker) => () => cluster.kill(broker)),
  ]
  while (kills.length > 0) {
    await signedUp.count(signedUp.all.length + random.between(1, quietOrdersMax))
    await kills.splice(random.between(0, kills.length), 1)[0]?.()
  }
  closing.abort()
  await signingUp

  await mails
    .until(() => signedUp.all.every(mailOf), { waitMs: endDeadlineMs })
    .catch((error: unknown) => {
      for (const service of services) console.log(service.report)
      throw new Error(`no mail for ${signedUp.all.filter((user) => !mailOf(user))}`, { cause: error })
    })
  const last = signedUp.all.at(-1) ?? ''
  assert.deepEqual([mailOf('user0'), mailOf(last)], ['Welcome, user0!', `Hello, ${last}!`])
  for (const url of urls)
    for (const [user, session] of sessions) assert.equal(await request([url], 'GET', session), user)
  await leading()
  console.log(`${sessions.size} users have their session and their mail`)
})
