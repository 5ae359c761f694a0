// Results, progress and changes of a job that waits, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { forever, none, quiet, story } from '../../../test/support/jobs/job-story.ts'
import type { JobStatus } from './index.ts'

story('another program sees the progress of a job, and gets its result', async (s) => {
  const worker = s.program('worker')
  const exports = s.adder.withResults<{ rows: number }, number>()
  const { id } = await s.complete(exports.add('orders'))
  const seen: string[] = []
  const watching = (async () => {
    for await (const { state, progress } of exports.watch(id)) seen.push(`${state} ${progress}`)
  })()
  const result = exports.result(id)
  await s.cluster.pass(100)
  const work = worker.withResults<{ rows: number }, number>().work(async (job) => {
    for (const percent of [10, 50]) {
      await worker.sleep(1_000)
      job.progress(percent)
    }
    await worker.sleep(1_000)
    job.progress(99)
    job.progress(100)
    return { rows: 3 }
  })
  await s.complete(Promise.all([work, watching]))
  assert.deepEqual(await s.complete(result), { rows: 3 })
  assert.deepEqual(seen.slice(0, 4), ['waiting undefined', 'running undefined', 'running 10', 'running 50'])
  assert.equal(seen.at(-1), 'finished 100')
  assert.deepEqual((await s.complete(exports.get(id)))?.result, { rows: 3 })
  assert.deepEqual(await s.complete(exports.result(id)), { rows: 3 })
})

story('a handler that reports all the time writes its progress ten times a second', async (s) => {
  const { program } = await s.worker('w', async (job) => {
    for (let step = 1; step <= 1_000; step++) await program.sleep(2).then(() => job.progress(step))
  })
  await s.complete(s.adder.jobs.add('long', { id: 'a' }))
  const { length } = await s.complete(Array.fromAsync(s.adder.jobs.watch('a')))
  assert.ok(length > 10 && length < 30, `${length} writes`)
  assert.equal((await s.complete(s.adder.jobs.get('a')))?.progress, 1_000)
})

story('a job without a result says why', async (s) => {
  const jobs = s.adder.withResults<unknown>()
  const results: Readonly<Record<string, () => unknown>> = {
    nothing: () => undefined,
    large: () => 'x'.repeat(70_000),
    map: () => ({ rows: new Map([[1, 2]]) }),
    bigint: () => ({ id: 2n ** 60n }),
    thrown: () => assert.fail('no such order'),
    endless: () => forever,
  }
  let runCount = 0
  const worker = await s.complete(
    jobs.work(({ data }) => ++runCount && results[data]?.(), { ...quiet, concurrency: 6, attempts: 2 }),
  )
  await s.complete(jobs.addAll(Object.keys(results).map((id) => ({ id, data: id }))))
  const refused = (id: string, code: string, message: RegExp, options = {}) =>
    assert.rejects(s.complete(jobs.result(id, options)), { code, message })
  assert.equal(await s.complete(jobs.result('nothing')), undefined)
  await refused(
    'large',
    'job-failed',
    /dead letter: its result has 70002 bytes of JSON, and 65536 is the limit/,
  )
  await refused('map', 'job-failed', /its result has no form in JSON/)
  await refused('bigint', 'job-failed', /its result has a bigint/)
  await refused('thrown', 'job-failed', /dead letter: no such order/)
  assert.equal(runCount, 7, 'only the job that has thrown is retried')
  await refused('endless', 'timeout', /still running after 500 ms/, { waitMs: 500 })
  await refused('endless', 'cancelled', /aborted/, { signal: AbortSignal.abort() })
  await refused('unknown', 'job-not-found', /no job has the id unknown/)
  await s.complete(jobs.cancel('endless'))
  await refused('endless', 'job-failed', /was cancelled/)
  await s.complete(worker.stop({ timeoutMs: 0 }))

  await s.worker('forgetful', () => 'secret')
  await s.complete(jobs.add('data', { id: 'dropped' }))
  await refused('dropped', 'invalid-argument', /its worker has to open the queue with the option results/)
  assert.equal('result' in ((await s.complete(jobs.get('dropped'))) ?? {}), false)
})

story('a job without an id has a status until it is over', async (s) => {
  const { jobs } = s.adder
  const [plain = '', other = ''] = (await s.add(['plain', 'other'], 5_000)).map(({ id }) => id)
  assert.deepEqual([await s.stateOf(plain), await s.complete(jobs.cancel(other))], ['delayed', true])
  await s.worker('w', () => s.cluster.scheduler.wait(1_000))
  await s.untilState(plain, 'running')
  await s.untilState(plain, undefined)
  assert.deepEqual([await s.stateOf(other), await s.complete(jobs.cancel(plain))], [undefined, false])
  await assert.rejects(s.complete(jobs.result(plain)), { code: 'job-not-found' })
})

story(
  'the newest replacement always runs: of a job that waits, runs, has failed or has finished',
  async (s) => {
    const { jobs } = s.adder
    const ran: string[] = []
    let held = Promise.withResolvers<void>()
    await s.worker('w', ({ data }) => ran.push(data) && held.promise, { ...quiet, concurrency: 5 })
    const replace = async (data: string, delayMs = 0): Promise<void> =>
      assert.equal((await s.complete(jobs.add(data, { id: 'a', delayMs, replace: true }))).isNew, true)
    const runs = async (...expected: string[]): Promise<void> => {
      await s.cluster.pass(5_000)
      assert.deepEqual(ran.splice(0), expected)
    }
    const end = (how: 'resolve' | 'reject'): void => {
      held[how]()
      held = Promise.withResolvers()
    }
    await replace('first', 3_000)
    await replace('second', 9_000)
    await runs()
    await replace('third')
    await runs('third')
    await replace('during the run')
    await replace('newest')
    await runs()
    const states = Array.fromAsync(jobs.watch('a'), ({ state }) => state)
    end('resolve')
    await runs('newest')
    await replace('instead of a retry')
    end('reject')
    await runs('instead of a retry')
    end('resolve')
    assert.deepEqual(
      (await s.complete(states)).filter((state) => state === 'finished'),
      ['finished'],
    )
    await s.cluster.pass(60_000)
    await replace('a minute later')
    await runs('a minute later')
    await assert.rejects(jobs.add('data', { replace: true }), /replace needs an id/)
  },
)

story('a postponed job starts at its new time, and never before its old one', async (s) => {
  const { jobs, link } = s.adder
  const startMs = s.nowMs
  const starts: Record<string, number> = {}
  const delays = { ready: [0, 8_000], delayed: [3_000, 12_000], later: [20_000, 1_000] } as const
  for (const [id, [delayMs, postponedMs]] of Object.entries(delays)) {
    await s.complete(jobs.add(id, { id, delayMs }))
    assert.equal(await s.complete(jobs.postpone(id, postponedMs)), true)
    const { dueMs = 0 } = (await s.complete(jobs.get(id))) as JobStatus
    assert.equal(Math.round((dueMs - link.time.wallMs()) / 1_000) * 1_000, Math.max(delayMs, postponedMs))
  }
  await s.worker(
    'w',
    ({ id, attempt }) => (starts[`${id} ${attempt}`] = Math.floor((s.nowMs - startMs) / 2_000) * 2),
  )
  await s.untilCounts(none)
  assert.deepEqual(starts, { 'ready 1': 8, 'delayed 1': 12, 'later 1': 20 })
  assert.equal(await s.complete(jobs.postpone('ready', 1_000)), false)
})

story(
  'a wait for a result survives its stream and its node, and keeps its time limit without them',
  async (s) => {
    const jobs = s.adder.withResults<string>()
    await s.complete(jobs.add('export', { id: 'a' }))
    const result = jobs.result('a')
    await s.cluster.pass(100)
    s.adder.line.cut()
    await s.cluster.pass(100)
    s.cluster.crash(s.cluster.node(0))
    const startMs = s.nowMs
    await assert.rejects(s.complete(jobs.result('a', { waitMs: 500 })), { code: 'timeout' })
    assert.ok(s.nowMs - startMs < 6_000)
    await s.cluster.startAll()
    await s.complete(jobs.work(() => 'done'))
    assert.equal(await s.complete(result), 'done')
    assert.equal(await s.complete(jobs.result('a', { waitMs: 0 })), 'done')
  },
)

story('the stream of statuses closes when nobody has waited for a while', async (s) => {
  const { jobs, line } = s.adder
  await s.complete(jobs.add('export', { id: 'a' }))
  const waits = [1, 2, 3].map(() => assert.rejects(jobs.result('a', { waitMs: 1_000 }), { code: 'timeout' }))
  await s.complete(Promise.all(waits))
  assert.equal(line.streams.size, 1)
  await s.cluster.pass(11_000)
  assert.equal(line.streams.size, 0)
})
