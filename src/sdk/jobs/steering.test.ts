// Priorities, the limit on concurrency, draining and schedules that skip, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { forever, none, quiet, type Story, story } from '../../../test/support/jobs/job-story.ts'
import type { JobPriority, RunningJob } from './index.ts'

function add(s: Story<string>, priority: JobPriority, count: number, delayMs = 0): Promise<unknown> {
  return s.complete(
    s.adder.jobs.addAll(Array.from({ length: count }, () => ({ data: priority, priority, delayMs }))),
  )
}

story('a worker takes no job while one of a higher priority waits', async (s) => {
  for (const concurrency of [1, 3]) {
    const ran: string[] = []
    for (const priority of ['low', 'normal', 'high'] as const) await add(s, priority, 6)
    await s.untilCounts({ ...none, pending: 18 })
    const handler = ({ data }: { data: string }) =>
      ran.push(data.charAt(0)) && s.cluster.scheduler.wait(1_000)
    const { worker } = await s.worker(`w${concurrency}`, handler, { concurrency })
    await s.cluster.until(() => ran.length === 9, 'half of them have begun')
    await add(s, 'high', 3)
    await s.untilCounts(none)
    assert.equal(ran.join(''), 'hhhhhhnnnhhhnnnllllll')
    await s.complete(worker.stop())
  }
  await assert.rejects(
    s.adder.jobs.add('', { priority: 1 as never }),
    /priority must be one of "normal", "high", "low"/,
  )
})

story('an idle worker starts a job of any priority within a moment', async (s) => {
  for (const concurrency of [1, 5]) {
    let startMs = 0
    const { worker } = await s.worker(`w${concurrency}`, () => (startMs = s.nowMs), { concurrency })
    for (const priority of ['low', 'high', 'normal', 'low', 'high', 'normal'] as const) {
      await s.cluster.pass(1_234)
      const addedMs = s.nowMs
      await add(s, priority, 1)
      await s.cluster.until(() => startMs > addedMs, 'the job starts')
      assert.ok(startMs - addedMs < 50, `${priority}: ${startMs - addedMs} ms`)
    }
    await s.complete(worker.stop())
  }
})

story('a job keeps its priority through a delay, a retry and a dead letter', async (s) => {
  const { jobs } = s.adder
  const priorityOf = async (state: 'waiting' | 'delayed') =>
    (await s.complete(jobs.list(state))).jobs[0]?.priority
  const { worker } = await s.worker('w', () => assert.fail('broken'), {
    ...quiet,
    attempts: 2,
    backoffMs: 5_000,
  })
  await add(s, 'high', 1, 1_000)
  await s.cluster.pass(3_000)
  assert.equal(await priorityOf('delayed'), 'high')
  await s.untilCounts({ ...none, dead: 1 })
  await s.complete(worker.stop().then(() => jobs.retryDeadLetters()))
  assert.equal(await priorityOf('waiting'), 'high')
})

story(
  'all workers together keep a limit on concurrency, while they come, stop, die and are cut off',
  async (s) => {
    const { jobs } = s.adder
    const running = new Map<RunningJob<string>, string>()
    let peak = 0
    const start = (name: string) =>
      s.worker(
        name,
        async (job) => {
          peak = Math.max(peak, running.set(job, name).size)
          job.signal.addEventListener('abort', () => running.delete(job))
          await s.cluster.scheduler.wait(2_000)
          running.delete(job)
        },
        { ...quiet, concurrency: 3 },
      )
    const settlesAt = async (count: number, afterMs: number, before = count): Promise<void> => {
      await s.cluster.pass(afterMs)
      assert.ok(peak <= Math.max(before, count), `${peak} jobs ran at once`)
      peak = 0
      await s.cluster.pass(3_000)
      assert.equal(peak, count)
    }
    await s.complete(jobs.setConcurrency(4))
    await add(s, 'normal', 300)
    const [a, b, c] = [await start('a'), await start('b'), await start('c')]
    await settlesAt(4, 0)
    assert.deepEqual(await s.complete(jobs.settings()), {
      isPaused: false,
      rateLimit: undefined,
      concurrency: 4,
    })
    await s.complete(a.worker.stop())
    await settlesAt(4, 100)
    await start('d')
    b.program.machine.kill()
    await settlesAt(4, 31_000)
    await start('e')
    s.cluster.network.partition([c.program.machine.name], ['n1'], 'both')
    await settlesAt(4, 35_000)
    assert.deepEqual(new Set(running.values()), new Set(['d', 'e']))
    s.cluster.network.heal()
    await s.complete(jobs.setConcurrency(2))
    await settlesAt(2, 3_000, 4)
    await s.complete(jobs.setConcurrency(undefined))
    await settlesAt(9, 0)
  },
)

story('after a new or lower limit on concurrency, no job starts until fewer run', async (s) => {
  const { jobs } = s.adder
  let [running, peakAtStart] = [0, 0]
  const lasting = (ms: number) => async (): Promise<void> => {
    peakAtStart = Math.max(peakAtStart, ++running)
    await s.cluster.scheduler.wait(ms)
    running--
  }
  await s.complete(jobs.setConcurrency(4))
  await s.worker('quick', lasting(500), { concurrency: 2 })
  await s.cluster.pass(1_000)
  await s.worker('slow', lasting(10_000), { concurrency: 2 })
  await add(s, 'normal', 300)
  for (const before of [4, undefined]) {
    await s.complete(jobs.setConcurrency(before))
    await s.cluster.until(() => running === 4, 'both workers are busy')
    await s.complete(jobs.setConcurrency(2))
    await s.cluster.pass(100)
    peakAtStart = 0
    await s.cluster.pass(12_000)
    assert.equal(peakAtStart, 2)
  }
})

story(
  'a drain removes the waiting jobs of all priorities, and a running one survives it and its worker',
  async (s) => {
    const { jobs } = s.adder
    await s.add(['running'])
    let hasBegun = false
    const { program } = await s.worker('first', () => {
      hasBegun = true
      return forever
    })
    await s.cluster.until(() => hasBegun, 'the job runs')
    await add(s, 'normal', 1_200)
    await add(s, 'low', 5)
    await add(s, 'high', 7, 60_000)
    await s.complete(jobs.addAll(['kept', 'cancelled'].map((id) => ({ id, data: id }))))
    await s.complete(jobs.add('delayed', { id: 'delayed', delayMs: 3_600_000 }))
    await s.complete(jobs.cancel('cancelled'))
    const waiter = assert.rejects(jobs.result('kept'), { code: 'job-not-found', message: /is gone/ })
    await s.cluster.pass(100)
    assert.equal(await s.complete(jobs.drain()), 1_206)
    assert.deepEqual(await s.complete(jobs.counts()), { ...none, pending: 1, delayed: 8 })
    assert.equal(await s.complete(jobs.drain({ delayed: true })), 8)
    await s.complete(waiter)
    assert.equal(await s.complete(jobs.get('delayed')), undefined)
    program.machine.kill()
    const ran: string[] = []
    await s.worker('second', ({ data }) => ran.push(data))
    await s.untilCounts(none)
    assert.deepEqual(ran, ['running'])
  },
)

story('a worker that stops holds only as much of the limit on concurrency as it still runs', async (s) => {
  await s.complete(s.adder.jobs.setConcurrency(10))
  await s.add(['long'])
  const old = await s.worker('old', () => forever, { concurrency: 10 })
  void old.worker.stop({ timeoutMs: 3_600_000 })
  let runCount = 0
  await s.worker('new', () => ++runCount && forever, { concurrency: 10 })
  await add(s, 'normal', 20)
  await s.cluster.pass(1_000)
  assert.equal(runCount, 9)
})

story(
  'a drain keeps a job that was postponed after it became due, unless it takes the delayed ones',
  async (s) => {
    const { jobs } = s.adder
    for (const delayed of [true, false]) {
      await s.complete(jobs.add('postponed', { id: 'postponed' }))
      await s.complete(jobs.postpone('postponed', 60_000))
      assert.equal(await s.complete(jobs.drain({ delayed })), delayed ? 1 : 0)
    }
    assert.deepEqual(await s.complete(jobs.counts()), { ...none, delayed: 1 })
    const starts: number[] = []
    await s.worker('w', () => starts.push(s.nowMs))
    await s.cluster.pass(50_000)
    assert.deepEqual(starts, [])
    await s.cluster.until(() => starts.length === 1, 'the job runs')
  },
)

story(
  'of the adds of one id that are under way together, the first counts, or the last replacement',
  async (s) => {
    const { jobs } = s.adder
    const ids = Array.from({ length: 20 }, (_, i) => `${i}`)
    const versions = (prefix: string, replace: boolean) =>
      ids.flatMap((id) => ['first', 'second', 'last'].map((data) => ({ data, id: prefix + id, replace })))
    await s.complete(jobs.addAll(versions('unique', false)))
    await s.complete(
      Promise.all(versions('replaced', true).map(({ data, ...options }) => jobs.add(data, options))),
    )
    const { jobs: listed } = await s.complete(jobs.list('waiting'))
    assert.deepEqual(
      listed.map(({ data }) => data),
      [...ids.map(() => 'first'), ...ids.map(() => 'last')],
    )
  },
)

story('a schedule that skips has one job at a time, through a pause and a slow handler', async (s) => {
  const { jobs } = s.adder
  const starts: number[] = []
  await s.complete(jobs.pause())
  const schedule = await s.complete(jobs.schedule('digest', '', { everyMs: 1_000, overlap: 'skip' }))
  assert.equal(schedule.overlap, 'skip')
  await s.worker('w', () => starts.push(s.nowMs) && s.cluster.scheduler.wait(2_500), { concurrency: 10 })
  await s.cluster.pass(15_000)
  assert.deepEqual(await s.complete(jobs.counts()), none)
  await s.complete(jobs.resume())
  await s.cluster.until(() => starts.length === 4, 'it goes on')
  assert.ok(
    starts.slice(1).every((startMs, i) => startMs - (starts[i] ?? 0) > 2_500),
    String(starts),
  )
  await assert.rejects(jobs.schedule('a', '', { everyMs: 1_000, overlap: 'skip', missed: 'all' }), /excludes/)
})

story('a pause misses the occurrences of a schedule', async (s) => {
  const { jobs } = s.adder
  await s.complete(jobs.pause())
  await s.complete(jobs.schedule('digest', 'last', { everyMs: 1_000 }))
  await s.complete(jobs.schedule('meter', 'all', { everyMs: 1_000, missed: 'all' }))
  const ran: string[] = []
  await s.worker('w', ({ data }) => ran.push(data), { concurrency: 10 })
  await s.cluster.pass(15_000)
  await s.complete(jobs.resume())
  await s.cluster.until(() => ran.filter((data) => data === 'all').length >= 15, 'all have run')
  assert.ok([1, 2].includes(ran.filter((data) => data === 'last').length), String(ran))
})
