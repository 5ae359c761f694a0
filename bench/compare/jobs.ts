// The job queues of the package on three nodes, beside BullMQ on one Redis.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type NewJob } from '../../src/index.ts'
import { installClients } from '../../test/clients/redis/install.ts'
import { eventually } from '../../test/processes/harness.ts'
import { LatencyHistogram } from '../load/latency.ts'
import type { Sample } from '../rounds.ts'
import { redisPlaceOf, serversOf, startJobNodes, startRedis } from './servers.ts'
import { type Plan, rateOf, type Servers, type Suite, type Work } from './suite.ts'

const mail = { to: 'ada@example.com', template: 'welcome', language: 'en' }
type Mail = typeof mail

/** What the load needs of both libraries. */
interface Queue {
  add(data: Mail, options: { readonly id?: string }): Promise<unknown>
  addAll(jobs: readonly NewJob<Mail>[]): Promise<unknown>
  work(handler: () => void, options: { readonly concurrency: number }): Promise<{ stop(): Promise<void> }>
  counts(): Promise<{ readonly pending: number; readonly delayed: number }>
}

interface Running extends Servers {
  readonly queue: Queue
}

interface Load {
  readonly id: string
  readonly words: string
  readonly hasIds: boolean
  /** Jobs that wait in the same queue meanwhile. */
  readonly delayedCount: number
}

const producers = 64
const workers = { count: 3, concurrency: 64 } as const
/** Between two single jobs, so that the workers wait again. */
const idleMs = 20
const drainMsMax = 300_000
const jobsPerCall = 5_000
const hourMs = 3_600_000

export function jobSuite(plan: Plan): Suite<Running> {
  const delayedCount = plan.data(1_000_000)
  const words = `, beside ${delayedCount.toLocaleString('en')} delayed ones`
  const loads: readonly Load[] = [
    { id: 'jobs-unique', words: ' with ids', hasIds: true, delayedCount: 0 },
    { id: 'jobs-plain', words: '', hasIds: false, delayedCount: 0 },
    { id: 'jobs-delayed', words, hasIds: false, delayedCount },
  ]
  return {
    heading: 'BullMQ on one Redis with appendfsync always, jobs on three nodes',
    start: (side) => (side === 'peer' ? startBullmq() : startQuorate(plan.commands.quorate)),
    works: loads.map((load) => workOf(plan, load)),
  }
}

function workOf(plan: Plan, { id, words, hasIds, delayedCount }: Load): Work<Running> {
  return {
    id,
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [
      rateOf(`jobs${words}`, 'jobsPerSecond'),
      { work: 'from add to the start of one', metric: 'startMs', unit: ' ms', p99Metric: 'startP99Ms' },
    ],
    warmUp: async ({ queue }) => {
      await addDelayed(queue, delayedCount)
      await measure(plan, queue, hasIds)
    },
    measure: ({ queue }) => measure(plan, queue, hasIds),
  }
}

/** Their delays are spread over the day that begins in two hours. */
async function addDelayed(queue: Queue, count: number): Promise<void> {
  for (let first = 0; first < count; first += jobsPerCall) {
    const delayOf = (i: number): number => Math.round((2 + (24 * (first + i)) / count) * hourMs)
    const length = Math.min(jobsPerCall, count - first)
    await queue.addAll(Array.from({ length }, (_, i) => ({ data: mail, delayMs: delayOf(i) })))
  }
  assert.equal((await queue.counts()).delayed, count)
}

async function measure(plan: Plan, queue: Queue, hasIds: boolean): Promise<Sample> {
  let [addedCount, startedCount] = [0, 0]
  let onStart: ((timeMs: number) => void) | undefined
  const handler = (): void => {
    startedCount++
    onStart?.(performance.now())
  }
  const add = async (): Promise<void> => {
    await queue.add(mail, hasIds ? { id: randomUUID() } : {})
    addedCount++
  }
  const running = await Promise.all(
    Array.from({ length: workers.count }, () => queue.work(handler, { concurrency: workers.concurrency })),
  )
  try {
    const starts = new LatencyHistogram()
    // The first job also waits for the start of the workers, and does not count.
    for (let i = 0; i <= plan.load(100); i++) {
      await sleep(idleMs)
      const started = Promise.withResolvers<number>()
      onStart = started.resolve
      const calledMs = performance.now()
      const [startedMs] = await Promise.all([started.promise, add()])
      if (i > 0) starts.add(startedMs - calledMs)
    }
    onStart = undefined

    const before = { count: addedCount, ms: performance.now() }
    const produce = async (): Promise<void> => {
      while (performance.now() < before.ms + plan.load(4_000)) await add()
    }
    await Promise.all(Array.from({ length: producers }, produce))
    const isEmpty = async (): Promise<true | undefined> =>
      (startedCount >= addedCount && (await queue.counts()).pending === 0) || undefined
    await eventually('empty queue', isEmpty, drainMsMax)
    const jobsPerSecond = (1_000 * (addedCount - before.count)) / (performance.now() - before.ms)
    assert.equal(startedCount, addedCount, 'each job has run once')
    return { jobsPerSecond, startMs: starts.percentileMs(0.5), startP99Ms: starts.percentileMs(0.99) }
  } finally {
    await Promise.all(running.map((worker) => worker.stop()))
  }
}

async function startBullmq(): Promise<Running> {
  const project = installClients(mkdtempSync(join(tmpdir(), 'clients-')))
  const { openQueue } = await import(join(project, 'programs', 'job-queue.mjs'))
  const cluster = await startRedis(1)
  const queue: Queue & { close(): Promise<void> } = openQueue('mails', redisPlaceOf(cluster))
  return { queue, ...serversOf(cluster.nodes, () => queue.close().finally(() => cluster.stop())) }
}

async function startQuorate(command: string): Promise<Running> {
  const cluster = await startJobNodes(command)
  const client = connect(cluster.endpoints)
  const stop = (): Promise<void> => client.close().finally(() => cluster.stop())
  return { queue: client.jobs<Mail>('mails'), ...serversOf(cluster.nodes, stop) }
}
