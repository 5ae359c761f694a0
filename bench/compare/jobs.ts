// The job queues of the package on three nodes, beside BullMQ on one Redis.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Jobs } from '../../src/index.ts'
import { installClients } from '../../test/clients/redis/install.ts'
import { eventually } from '../../test/processes/harness.ts'
import { LatencyHistogram } from '../load/latency.ts'
import type { Sample } from '../rounds.ts'
import { orStop, redisPlaceOf, serversOf, startJobNodes, startRedis } from './servers.ts'
import { type Plan, rateOf, type Servers, type Suite, type Work } from './suite.ts'

const mail = { to: 'ada@example.com', template: 'welcome', language: 'en' }
type Mail = typeof mail

/** The queue of BullMQ has the calls that the loads with a peer use. */
type Queue = Jobs<Mail, { sent: boolean }>

interface Running extends Servers {
  open(name: string, results: boolean): Queue
}

interface Load {
  readonly id: string
  readonly words: string
  /** Each job has an id, and its result is kept. */
  readonly hasIds?: boolean
  /** A handler takes between no time and this. */
  readonly handlerMsMax?: number
  /** The jobs are spread over so many keys. */
  readonly keyCount?: number
  readonly lacksPeer?: boolean
  /** How long the producers add jobs. */
  readonly loadMs?: number
  /** Stores what lies in the queue during the load. */
  fill?(queue: Queue): Promise<void>
}

const producers = 64
const workers = { count: 3, concurrency: 64 } as const
/** Between two single jobs, so that the workers wait again. */
const idleMs = 20
/** V8 compiles for the first 40,000 jobs of a new cluster, and takes up to a third of the CPU time meanwhile. */
const firstLoadMs = 10_000
const drainMsMax = 300_000
const jobsPerCall = 5_000
const hourMs = 3_600_000

export function jobSuite(plan: Plan): Suite<Running> {
  const [count, keyCount] = [plan.data(1_000_000), plan.data(100_000)]
  const [many, slow] = [count.toLocaleString('en'), ', handlers of 0 to 10 ms']
  const loads: readonly Load[] = [
    { id: 'jobs-plain', words: '' },
    { id: 'jobs-plain-slow', words: slow, handlerMsMax: 10 },
    { id: 'jobs-results', words: ' with ids and results', hasIds: true },
    { id: 'jobs-results-slow', words: ` with ids and results${slow}`, hasIds: true, handlerMsMax: 10 },
    {
      id: 'jobs-keys',
      words: ` in order for each of ${keyCount.toLocaleString('en')} keys`,
      keyCount,
      lacksPeer: true,
      fill: (queue) => queue.setKeyLimits({ inOrder: true }),
    },
    { id: 'jobs-delayed', words: `, beside ${many} delayed ones`, fill: (queue) => addDelayed(queue, count) },
    {
      id: 'jobs-sleeping',
      words: `, beside ${many} sleeping ones`,
      lacksPeer: true,
      fill: (queue) => addSleeping(queue, count),
    },
  ]
  return {
    heading: 'BullMQ on one Redis with appendfsync always, jobs on three nodes',
    async start(side) {
      const running = await (side === 'peer' ? startBullmq() : startQuorate(plan.commands.quorate))
      await orStop(running, () => measure(plan, running.open('first', false), { loadMs: firstLoadMs }))
      return running
    },
    works: [...loads.map((load) => workOf(plan, load)), quietTenant(plan, count)],
  }
}

function workOf(plan: Plan, load: Load): Work<Running> {
  const { id, words, hasIds = false, lacksPeer = false, handlerMsMax, fill } = load
  const start = {
    work: 'from add to the start of one',
    metric: 'startMs',
    unit: ' ms',
    p99Metric: 'startP99Ms',
  } as const
  return {
    id,
    rounds: plan.rounds.quick,
    hasLimit: false,
    lacksPeer,
    shown: [rateOf(`jobs${words}`, 'jobsPerSecond'), ...(lacksPeer || handlerMsMax ? [] : [start])],
    warmUp: async ({ open }) => {
      await fill?.(open(id, hasIds))
      await measure(plan, open(id, hasIds), load)
    },
    measure: ({ open }) => measure(plan, open(id, hasIds), load),
  }
}

/** The workers are busy with the backlog of one key, while single jobs of another arrive. */
function quietTenant(plan: Plan, count: number): Work<Running> {
  const id = 'jobs-tenants'
  const work = `from add to the start of one, behind ${count.toLocaleString('en')} of another key`
  return {
    id,
    rounds: plan.rounds.quick,
    hasLimit: false,
    lacksPeer: true,
    shown: [{ work, metric: 'startMs', unit: ' ms', p99Metric: 'startP99Ms' }],
    warmUp: ({ open }) => addMany(open(id, false), count, () => ({ key: 'busy' })),
    async measure({ open }) {
      const queue = open(id, false)
      let onStart = (): void => undefined
      await using _ = await startWorkers(queue, async ({ key }) => {
        if (key === 'quiet') onStart()
        await sleep(Math.random() * 10)
        return { sent: true }
      })
      const starts = await timeStarts(plan, (started) => {
        onStart = started
        return queue.add(mail, { key: 'quiet' })
      })
      assert.ok((await queue.stats()).waiting > 0, 'the backlog has lasted')
      return starts
    },
  }
}

async function addMany(queue: Queue, count: number, optionsOf: (at: number) => object): Promise<void> {
  for (let first = 0; first < count; first += jobsPerCall) {
    const length = Math.min(jobsPerCall, count - first)
    await queue.addAll(Array.from({ length }, (_, i) => ({ data: mail, ...optionsOf(first + i) })))
  }
}

/** Their delays are spread over the day that begins in two hours. */
async function addDelayed(queue: Queue, count: number): Promise<void> {
  await addMany(queue, count, (at) => ({ delayMs: Math.round((2 + (24 * at) / count) * hourMs) }))
  assert.equal((await queue.counts()).delayed, count)
}

async function addSleeping(queue: Queue, count: number): Promise<void> {
  await using _ = await startWorkers(queue, (job) =>
    job.sleep('rest', (2 + 24 * Math.random()) * hourMs).then(() => ({ sent: true })),
  )
  await addMany(queue, count, () => ({}))
  await eventually(
    'sleeping jobs',
    async () => (await queue.stats()).sleeping === count || undefined,
    drainMsMax,
  )
}

async function startWorkers(queue: Queue, handler: Parameters<Queue['work']>[0]): Promise<AsyncDisposable> {
  const running = await Promise.all(
    Array.from({ length: workers.count }, () => queue.work(handler, { concurrency: workers.concurrency })),
  )
  return {
    [Symbol.asyncDispose]: async () => void (await Promise.all(running.map((worker) => worker.stop()))),
  }
}

/** Adds single jobs. `add` arranges that the handler of its job calls `started`. */
async function timeStarts(plan: Plan, add: (started: () => void) => Promise<unknown>): Promise<Sample> {
  const starts = new LatencyHistogram()
  // The first job also waits for the start of the workers, and does not count.
  for (let i = 0; i <= plan.load(100); i++) {
    await sleep(idleMs)
    const started = Promise.withResolvers<number>()
    const calledMs = performance.now()
    const [startedMs] = await Promise.all([started.promise, add(() => started.resolve(performance.now()))])
    if (i > 0) starts.add(startedMs - calledMs)
  }
  return { startMs: starts.percentileMs(0.5), startP99Ms: starts.percentileMs(0.99) }
}

async function measure(plan: Plan, queue: Queue, load: Partial<Load>): Promise<Sample> {
  const { hasIds, handlerMsMax, keyCount, loadMs = plan.load(4_000) } = load
  let [addedCount, startedCount] = [0, 0]
  let onStart: (() => void) | undefined
  const add = async (): Promise<void> => {
    const key = keyCount && `tenant-${Math.floor(Math.random() * keyCount)}`
    await queue.add(mail, { ...(hasIds && { id: randomUUID() }), ...(key && { key }) })
    addedCount++
  }
  await using _ = await startWorkers(queue, async () => {
    startedCount++
    onStart?.()
    if (handlerMsMax !== undefined) await sleep(Math.random() * handlerMsMax)
    return { sent: true }
  })
  const starts = await timeStarts(plan, (started) => {
    onStart = started
    return add()
  })
  onStart = undefined

  const before = { count: addedCount, ms: performance.now() }
  const produce = async (): Promise<void> => {
    while (performance.now() < before.ms + loadMs) await add()
  }
  await Promise.all(Array.from({ length: producers }, produce))
  const isEmpty = async (): Promise<true | undefined> =>
    (startedCount >= addedCount && (await queue.counts()).pending === 0) || undefined
  await eventually('empty queue', isEmpty, drainMsMax)
  const jobsPerSecond = (1_000 * (addedCount - before.count)) / (performance.now() - before.ms)
  assert.equal(startedCount, addedCount, 'each job has run once')
  return { jobsPerSecond, ...starts }
}

async function startBullmq(): Promise<Running> {
  const project = installClients(mkdtempSync(join(tmpdir(), 'clients-')))
  const { openQueue } = await import(join(project, 'programs', 'job-queue.mjs'))
  const cluster = await startRedis(1)
  const queues = new Map<string, Queue & { close(): Promise<void> }>()
  const open = (name: string): Queue =>
    queues.getOrInsertComputed(name, () => openQueue(name, redisPlaceOf(cluster)))
  const close = (): Promise<unknown> => Promise.all(queues.values().map((queue) => queue.close()))
  return {
    open,
    ...serversOf(cluster.nodes, () =>
      close()
        .then(() => undefined)
        .finally(() => cluster.stop()),
    ),
  }
}

async function startQuorate(command: string): Promise<Running> {
  const cluster = await startJobNodes(command)
  const client = connect(cluster.endpoints)
  const open = (name: string, results: boolean): Queue =>
    results ? client.jobs<Mail, { sent: boolean }>(name, { results }) : (client.jobs<Mail>(name) as Queue)
  const stop = (): Promise<void> => client.close().finally(() => cluster.stop())
  return {
    open,
    ...serversOf(cluster.nodes, stop),
  }
}
