// The same scenarios on the job queues of three nodes, and on BullMQ at a real Redis as the oracle.
//   node --test --test-force-exit test/clients/job-scenarios.ts
// It needs `redis-server`. REDIS_CLIENTS is as in redis/acceptance.ts.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { redisPlaceOf, startJobNodes, startRedis } from '../../bench/compare/servers.ts'
import { connect, type Jobs, type RunningJob } from '../../src/index.ts'
import { eventually } from '../processes/harness.ts'
import { command } from '../support/program.ts'
import { installClients } from './redis/install.ts'

type Queue = Jobs<string, string, number>
type Handler = (job: RunningJob<string, string, number>) => string | Promise<string>

interface System {
  /** Each call has connections of its own. */
  open(name: string): { readonly queue: Queue; close(): Promise<unknown> }
  stop(): Promise<void>
}

interface Scene {
  /** Of a program that adds and watches jobs. */
  readonly queue: Queue
  /** Starts a worker in another program. */
  work(handler: Handler, concurrency?: number): Promise<void>
  /** Starts a worker, and resolves with the data of its jobs up to the one with the data `last`. */
  runUntil(last: string): Promise<string[]>
  /** Resolves when the scenario is over. */
  readonly over: Promise<string>
}

const deadlineMs = 60_000
const hourMs = 3_600_000
const retries = { attempts: 3, backoffMs: 50 }

const scenarios: Record<string, (scene: Scene) => Promise<void>> = {
  async 'another program sees the progress of a job, and waits for its result'({ queue, work }) {
    const seen = Promise.withResolvers<void>()
    await work(async ({ data, progress }) => {
      progress(40)
      await seen.promise
      return `${data}.csv`
    })
    await queue.add('orders', { id: 'export' })
    const result = queue.result('export')
    await untilEqual(() => pick(queue.get('export'), 'state', 'progress'), { state: 'running', progress: 40 })
    seen.resolve()
    assert.equal(await result, 'orders.csv')
    assert.equal(await queue.result('export'), 'orders.csv')
  },

  async 'a job that throws in all attempts is dead, and a retry gives it a result'({ queue, work }) {
    const attempts: number[] = []
    await work(({ attempt }) => {
      if (attempts.push(attempt) <= retries.attempts) throw new Error('no paper')
      return 'printed'
    })
    await queue.add('letter', { id: 'print' })
    await assert.rejects(queue.result('print'), /no paper/)
    assert.deepEqual(attempts, [1, 2, 3])
    assert.deepEqual(await pick(queue.get('print'), 'state', 'error'), { state: 'dead', error: 'no paper' })
    await untilEqual(() => pick(queue.stats(), 'dead'), { dead: 1 })
    await queue.retryDeadLetters()
    assert.equal(await queue.result('print'), 'printed')
  },

  async 'waiting jobs run by priority, and in the order of their arrival within one'({ queue, runUntil }) {
    for (const round of [1, 2])
      for (const priority of ['low', 'normal', 'high'] as const)
        await queue.add(`${priority} ${round}`, { priority })
    assert.deepEqual(await runUntil('low 2'), ['high 1', 'high 2', 'normal 1', 'normal 2', 'low 1', 'low 2'])
  },

  async 'an id that is in use adds nothing, also after its job has finished'({ queue, runUntil }) {
    await queue.add('first', { id: 'order' })
    await queue.add('second', { id: 'order' })
    const running = runUntil('last')
    await queue.result('order')
    await queue.add('third', { id: 'order' })
    await queue.add('last')
    assert.deepEqual(await running, ['first', 'last'])
  },

  async 'only the last replacement of a delayed job runs'({ queue, runUntil }) {
    for (const text of ['draft', 'edit']) await queue.add(text, { id: 'save', replace: true, delayMs: 2_000 })
    await queue.add('final', { id: 'save', replace: true, delayMs: 2_500 })
    assert.deepEqual(await runUntil('final'), ['final'])
  },

  async 'a cancelled job does not run, and frees its id'({ queue, runUntil }) {
    await queue.add('cancelled', { id: 'reminder' })
    await queue.cancel('reminder')
    await queue.add('again', { id: 'reminder' })
    assert.deepEqual(await runUntil('again'), ['again'])
  },

  async 'a postponed job runs at its new time'({ queue, runUntil }) {
    await queue.add('postponed', { id: 'call', delayMs: 2_000 })
    const calledMs = Date.now()
    await queue.postpone('call', 4_000)
    assert.deepEqual(await runUntil('postponed'), ['postponed'])
    assert.ok(Date.now() - calledMs >= 4_000)
  },

  async 'two workers share a limit on concurrency'({ queue, work }) {
    await queue.setConcurrency(3)
    let [running, peak, done] = [0, 0, 0]
    const isFull = Promise.withResolvers<void>()
    const handler = async (): Promise<string> => {
      peak = Math.max(peak, ++running)
      await isFull.promise
      running--
      return `${done++}`
    }
    await work(handler, 2)
    await work(handler, 2)
    await queue.addAll(numbered(30).map((data) => ({ data })))
    await untilEqual(() => pick(queue.stats(), 'running', 'waiting'), { running: 3, waiting: 27 })
    await untilEqual(async () => running, 3)
    isFull.resolve()
    await untilEqual(async () => done, 30)
    assert.equal(peak, 3)
  },

  async 'a rate limit spreads the jobs of two workers'({ queue, work }) {
    await queue.setRateLimit({ count: 2, perMs: 1_000 })
    let count = 0
    for (const _ of [1, 2]) await work(() => `${count++}`, 5)
    const beganMs = Date.now()
    await queue.addAll(numbered(6).map((data) => ({ data })))
    await untilEqual(async () => count, 6)
    assert.ok(Date.now() - beganMs >= 2_000)
  },

  async 'pages list each job once, in its state'({ queue, work, over }) {
    await queue.add('long')
    await work(() => over)
    await untilEqual(() => listAll(queue, 'running'), ['long'])
    await queue.addAll(numbered(25).map((data) => ({ data })))
    for (const hours of [1, 5, 30]) await queue.add(`in ${hours} h`, { delayMs: hours * hourMs })
    assert.deepEqual(await listAll(queue, 'waiting'), numbered(25))
    assert.deepEqual(await listAll(queue, 'delayed'), ['in 1 h', 'in 5 h', 'in 30 h'])
    const counts = { waiting: 25, running: 1, delayed: 3, workers: 1 }
    assert.deepEqual(await pick(queue.stats(), 'waiting', 'running', 'delayed', 'workers'), counts)
  },

  async 'a drain leaves running jobs, and delayed ones unless it is asked'({ queue, work, over }) {
    await queue.add('long')
    await work(() => over)
    await untilEqual(() => listAll(queue, 'running'), ['long'])
    await queue.add('waits', { id: 'waits' })
    await queue.add('later', { delayMs: hourMs })
    const counts = () => pick(queue.stats(), 'waiting', 'running', 'delayed')
    await queue.drain()
    assert.deepEqual(await counts(), { waiting: 0, running: 1, delayed: 1 })
    assert.equal(await queue.get('waits'), undefined)
    await queue.drain({ delayed: true })
    assert.deepEqual(await counts(), { waiting: 0, running: 1, delayed: 0 })
  },

  async 'a paused queue keeps its jobs until it is resumed'({ queue, work }) {
    await queue.pause()
    await queue.add('held', { id: 'held' })
    let isResumed = false
    await work(() => (isResumed ? 'in time' : 'too early'))
    await untilEqual(() => pick(queue.stats(), 'waiting', 'workers'), { waiting: 1, workers: 1 })
    isResumed = true
    await queue.resume()
    assert.equal(await queue.result('held'), 'in time')
  },
}

for (const [name, start] of Object.entries({ BullMQ: startBullmq, Quorate: startQuorate }))
  describe(name, () => {
    let system: System
    before(async () => {
      system = await start()
    })
    after(() => system.stop())
    for (const [i, [title, scenario]] of Object.entries(scenarios).entries())
      it(title, { timeout: 2 * deadlineMs }, () => play(system, `queue-${i}`, scenario))
  })

async function play(system: System, name: string, scenario: (scene: Scene) => Promise<void>): Promise<void> {
  const over = Promise.withResolvers<string>()
  const endings: (() => Promise<unknown>)[] = []
  const open = (): Queue => {
    const { queue, close } = system.open(name)
    endings.unshift(close)
    return queue
  }
  const work: Scene['work'] = async (handler, concurrency = 1) => {
    const worker = await open().work(handler, { concurrency, ...retries })
    endings.unshift(() => worker.stop())
  }
  const runUntil: Scene['runUntil'] = async (last) => {
    const ran: string[] = []
    await work(({ data }) => `${ran.push(data)}`)
    return await eventually(`job ${last}`, () => (ran.includes(last) ? ran : undefined), deadlineMs)
  }
  try {
    await scenario({ queue: open(), work, runUntil, over: over.promise })
  } finally {
    over.resolve('over')
    for (const end of endings) await end()
  }
}

async function startQuorate(): Promise<System> {
  const cluster = await startJobNodes(command)
  let openCount = 0
  return {
    open(name) {
      const client = connect(cluster.node(openCount++ % cluster.nodes.length).endpoint)
      return {
        queue: client.jobs<string, string, number>(name, { results: true }),
        close: () => client.close(),
      }
    },
    stop: () => cluster.stop(),
  }
}

async function startBullmq(): Promise<System> {
  const directory = mkdtempSync(join(tmpdir(), 'job-scenarios-'))
  const { openQueue } = await import(join(installClients(directory), 'programs', 'job-queue.mjs'))
  const redis = await startRedis(1)
  return {
    open(name) {
      const queue = openQueue(name, redisPlaceOf(redis), {
        attempts: retries.attempts,
        backoff: retries.backoffMs,
      })
      return { queue, close: queue.close }
    },
    stop: () => redis.stop().finally(() => rmSync(directory, { recursive: true, force: true })),
  }
}

async function listAll(queue: Queue, state: 'waiting' | 'running' | 'delayed'): Promise<unknown[]> {
  const found: unknown[] = []
  let next: string | undefined
  do {
    const page = await queue.list(state, { limit: 10, after: next })
    assert.ok(page.jobs.length <= 10)
    found.push(...page.jobs.map(({ data }) => data))
    next = page.next
  } while (next !== undefined)
  return found
}

async function pick<Whole extends object>(
  reading: Promise<Whole | undefined>,
  ...fields: readonly (keyof Whole)[]
): Promise<object> {
  const whole = await reading
  return Object.fromEntries(fields.map((field) => [field, whole?.[field]]))
}

async function untilEqual(read: () => Promise<unknown>, expected: unknown): Promise<void> {
  const isEqual = async (): Promise<true> => {
    assert.deepEqual(await read(), expected)
    return true
  }
  await eventually(JSON.stringify(expected), isEqual, deadlineMs)
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `job ${i}`)
}
