// Ids, cancellations, pauses, rate limits and schedules, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { forever, names, none, quiet, Story, story } from '../../../test/support/jobs/job-story.ts'
import { messageOf } from '../../base/util/index.ts'
import type { AddedJob, Job, JobStatus, NewJob, RunningJob } from './index.ts'

async function statusOf(s: Story<string>, id: string): Promise<Partial<JobStatus> | undefined> {
  const status = await s.complete(s.adder.jobs.get(id))
  return (
    status &&
    JSON.parse(JSON.stringify({ state: status.state, attempts: status.attempts, error: status.error }))
  )
}

story('an id is in use until keepMs after its job has finished', async (s) => {
  const { jobs } = s.adder
  const add = (data: string) => jobs.add(data, { id: 'order "1"/ü', keepMs: 20_000 })
  const added = await s.complete(Promise.all([add('first'), add('first'), add('first')]))
  assert.deepEqual(added.map(({ isNew }) => isNew).sort(), [false, false, true])
  assert.deepEqual(await statusOf(s, 'order "1"/ü'), { state: 'waiting', attempts: 0 })
  const ran: string[] = []
  const { promise: held, resolve } = Promise.withResolvers<void>()
  await s.worker('w', ({ id, data }) => ran.push(`${id} ${data}`) && held)
  await s.cluster.until(() => ran.length > 0, 'the job runs')
  assert.equal((await statusOf(s, 'order "1"/ü'))?.state, 'running')
  resolve()
  await s.untilCounts(none)
  assert.equal((await statusOf(s, 'order "1"/ü'))?.state, 'finished')
  assert.equal((await s.complete(add('second'))).isNew, false)
  await s.cluster.pass(25_000)
  assert.equal(await statusOf(s, 'order "1"/ü'), undefined)
  assert.equal((await s.complete(add('third'))).isNew, true)
  await s.untilCounts(none)
  assert.deepEqual(ran, ['order "1"/ü first', 'order "1"/ü third'])
})

story(
  'a cancelled job does not run, also after its id was used again or its status has expired',
  async (s) => {
    const { jobs } = s.adder
    const ran: string[] = []
    await s.worker('w', ({ data }) => ran.push(data))
    for (const id of ['moved', 'dropped']) {
      await s.complete(jobs.add('old', { id, delayMs: 10_000, keepMs: 1_000 }))
      assert.deepEqual([await s.complete(jobs.cancel(id)), await s.complete(jobs.cancel(id))], [true, false])
    }
    assert.equal((await statusOf(s, 'moved'))?.state, 'cancelled')
    assert.equal((await s.complete(jobs.add('new', { id: 'moved', delayMs: 20_000 }))).isNew, true)
    await s.untilCounts(none)
    assert.deepEqual(ran, ['new'])
    assert.deepEqual(
      [await s.complete(jobs.cancel('moved')), await s.complete(jobs.cancel('unknown'))],
      [false, false],
    )
  },
)

story('a running job learns of its cancellation, and gets no retry', async (s) => {
  const runs: Job<string>[] = []
  const handler = (job: Job<string>): Promise<never> =>
    new Promise((_, reject) => {
      runs.push(job)
      job.signal.addEventListener('abort', () => reject(job.signal.reason))
    })
  await s.worker('w', handler, { ...quiet, concurrency: 2 })
  for (const id of ['1', '10']) await s.complete(s.adder.jobs.add('long', { id }))
  await s.cluster.pass(2_000)
  assert.equal(await s.complete(s.adder.jobs.cancel('1')), true)
  await s.untilCounts({ ...none, pending: 1 })
  await s.cluster.pass(5_000)
  assert.deepEqual(
    runs.map(({ id, signal }) => `${id} ${signal.reason?.code}`),
    ['1 cancelled', '10 undefined'],
  )
  assert.equal((await statusOf(s, '1'))?.state, 'cancelled')
})

story(
  'the status follows a job through retries and dead letters, which keep the causes of the error',
  async (s) => {
    const { jobs } = s.adder
    let isBroken = true
    const handler = (): void => {
      if (isBroken) throw new Error('fetch failed', { cause: new Error('connect ECONNREFUSED') })
    }
    await s.worker('w', handler, { ...quiet, attempts: 2, backoffMs: 5_000 })
    await s.complete(jobs.addAll(['a', 'b'].map((id) => ({ id, data: id }))))
    await s.untilCounts({ ...none, delayed: 2 })
    assert.deepEqual(await statusOf(s, 'a'), { state: 'delayed', attempts: 1, error: 'fetch failed' })
    await s.untilCounts({ ...none, dead: 2 })
    assert.deepEqual(await statusOf(s, 'a'), { state: 'dead', attempts: 2, error: 'fetch failed' })
    assert.match(
      (await s.deadLetters())[0]?.stack ?? '',
      /^Error: fetch failed\n.*calls\.test\.ts.*Caused by: .*ECONNREFUSED/s,
    )
    assert.equal((await s.complete(jobs.add('again', { id: 'a' }))).isNew, false)
    isBroken = false
    await s.complete(jobs.retryDeadLetters({ where: ({ id }) => id === 'a' }))
    await s.complete(jobs.deleteDeadLetters())
    await s.untilCounts(none)
    assert.deepEqual([(await statusOf(s, 'a'))?.state, await statusOf(s, 'b')], ['finished', undefined])
  },
)

story('a handler that takes too long fails, and frees its slot', async (s) => {
  const runs: Job<string>[] = []
  await s.worker('w', (job) => (runs.push(job) && job.data === 'hangs' ? forever : undefined), {
    ...quiet,
    timeoutMs: 2_000,
    attempts: 2,
  })
  await s.add(['hangs', 'quick'])
  await s.untilCounts({ ...none, dead: 1 })
  assert.deepEqual(
    runs.map(({ data, signal }) => `${data} ${signal.reason?.code}`),
    ['hangs timeout', 'quick undefined', 'hangs timeout'],
  )
  assert.equal((await s.deadLetters())[0]?.error, 'the handler has taken more than 2000 ms')
})

story('a worker reports a lost lock, and an error that is thrown after it', async (s) => {
  for (const throws of [false, true]) {
    const told: string[] = []
    const { promise: held, resolve } = Promise.withResolvers<void>()
    let runCount = 0
    const handler = async (): Promise<void> => {
      if (++runCount > 1) return
      await held
      if (throws) throw new Error('too late')
    }
    const { program, worker } = await s.worker(`w${throws}`, handler, {
      onError: (error) => told.push(messageOf(error)),
    })
    const [added] = await s.add(['report'])
    await s.cluster.until(() => runCount === 1, 'the job runs')
    program.machine.pause()
    await s.cluster.pass(35_000)
    program.machine.resume()
    await s.cluster.pass(1_000)
    resolve()
    await s.untilCounts(none)
    const lost = `job ${added?.id} can run again, because its worker has lost the lock`
    assert.deepEqual([runCount, told], [2, throws ? ['too late', lost] : [lost]])
    await s.complete(worker.stop())
  }
})

story('a pause holds for running and new workers, and uses up no attempt', async (s) => {
  const { jobs } = s.adder
  const attempts: number[] = []
  await s.worker('early', ({ attempt }) => attempts.push(attempt), { concurrency: 5, interruptions: 1 })
  await s.complete(jobs.pause())
  await s.cluster.pass(50)
  await s.add(['a', 'b', 'c'])
  await s.worker('late', ({ attempt }) => attempts.push(attempt), { interruptions: 1 })
  await s.cluster.pass(60_000)
  assert.deepEqual(
    [attempts, await s.complete(jobs.settings())],
    [[], { isPaused: true, rateLimit: undefined }],
  )
  await s.untilCounts({ ...none, pending: 3 })
  await s.complete(jobs.resume())
  await s.untilCounts(none)
  assert.deepEqual(attempts, [1, 1, 1])
})

story('a rate limit holds for all workers together, and ends at once when it is removed', async (s) => {
  const { jobs } = s.adder
  const starts: number[] = []
  await s.complete(jobs.setRateLimit({ count: 10, perMs: 2_000 }))
  for (const name of ['a', 'b', 'c']) await s.worker(name, () => starts.push(s.nowMs), { concurrency: 7 })
  await s.add(Array<string>(100).fill('mail'))
  await s.cluster.until(() => starts.length >= 50, 'half of the jobs run')
  const distances = starts.slice(10).map((startMs, i) => startMs - (starts[i] ?? 0))
  assert.ok(Math.min(...distances) > 1_950 && Math.max(...distances) < 2_300, String(distances))
  await s.complete(jobs.setRateLimit({ count: 1, perMs: 3_600_000 }))
  await s.cluster.pass(1_000)
  await s.complete(jobs.setRateLimit(undefined))
  await s.untilCounts(none, 3_000)
  assert.equal(starts.length, 100)
})

story('a cancelled job takes no permit, whether a worker was there or not', async (s) => {
  const { jobs } = s.adder
  const ran: string[] = []
  const add = (...ids: string[]) => s.complete(jobs.addAll(ids.map((id) => ({ id, data: id }))))
  const cancel = (...ids: string[]) => s.complete(Promise.all(ids.map((id) => jobs.cancel(id))))
  await s.complete(jobs.setRateLimit({ count: 2, perMs: 20_000 }))
  await add('a', 'b', 'c', 'd')
  await cancel('a', 'b')
  await s.worker('w', ({ data }) => ran.push(data), { concurrency: 2 })
  await s.untilCounts(none, 5_000)
  await add('e', 'f', 'g', 'h')
  await s.cluster.pass(2_000)
  await cancel('e', 'f')
  await s.untilCounts(none, 20_000)
  assert.deepEqual(ran, ['c', 'd', 'g', 'h'])
})

story(
  'a schedule adds one job for each occurrence, and after a gap the last or all that it missed',
  async (s) => {
    const { jobs } = s.adder
    const times: Record<string, number[]> = { last: [], all: [] }
    const handler = ({ data, scheduledMs = 0 }: Job<string>): unknown =>
      times[data]?.push(scheduledMs / 10_000)
    const schedule = () =>
      s.complete(
        Promise.all([
          jobs.schedule('a', 'last', { cron: '*/10 * * * * *' }),
          jobs.schedule('b', 'all', { everyMs: 10_000, missed: 'all' }),
        ]),
      )
    const [{ nextMs = 0 }] = await schedule()
    const until = (count: number) => s.cluster.pass(nextMs + 10_000 * count - s.adder.link.time.wallMs())
    const workers = [await s.worker('a', handler), await s.worker('b', handler), await s.worker('c', handler)]
    await until(1.5)
    for (const { worker } of workers) await s.complete(worker.stop())
    await until(4.5)
    await schedule()
    await s.worker('d', handler)
    await until(5.5)
    const listed = await s.complete(jobs.schedules())
    assert.deepEqual(listed[0], {
      ...{ name: 'a', data: 'last', cron: '*/10 * * * * *', timeZone: 'UTC', missed: 'last' },
      ...{ lastMs: nextMs + 50_000, nextMs: nextMs + 60_000 },
    })
    assert.deepEqual(
      [await s.complete(jobs.unschedule('b')), await s.complete(jobs.unschedule('b'))],
      [true, false],
    )
    await until(6.5)
    const numbered = (all: number[] = []): number[] => all.map((time) => time - nextMs / 10_000)
    assert.deepEqual(
      [numbered(times.last), numbered(times.all)],
      [
        [0, 1, 4, 5, 6],
        [0, 1, 2, 3, 4, 5],
      ],
    )
  },
)

story('a rate limit gives its next start to the job with the highest priority', async (s) => {
  const { jobs } = s.adder
  const ran: string[] = []
  await s.complete(jobs.setRateLimit({ count: 1, perMs: 60_000 }))
  await s.complete(jobs.addAll(Array.from({ length: 40 }, () => ({ data: 'low', priority: 'low' }))))
  await s.worker('w', ({ data }) => ran.push(data), { concurrency: 20 })
  await s.cluster.pass(5_000)
  await s.complete(jobs.add('high', { priority: 'high' }))
  await s.cluster.until(() => ran.length === 2, 'the next job starts')
  assert.deepEqual(ran, ['low', 'high'])
})

story('a job has its own attempts and backoff, and others keep those of the worker', async (s) => {
  const starts: Record<string, number[]> = { own: [], capped: [], usual: [] }
  const handler = ({ data }: Job<string>): never => {
    starts[data]?.push(s.nowMs)
    throw new Error('broken')
  }
  await s.worker('w', handler, { ...quiet, attempts: 2, backoffMs: 1_000 })
  await s.complete(
    s.adder.jobs.addAll([
      { data: 'own', attempts: 3, backoffMs: 8_000 },
      { data: 'capped', attempts: 4, backoffMsMax: 0 },
      { data: 'usual' },
    ]),
  )
  await s.untilCounts({ ...none, dead: 3 })
  const doublings = (times: number[]): number[] =>
    times.slice(1).map((ms, at) => Math.max(-1, Math.floor(Math.log2((ms - (times[at] ?? 0)) / 1_000))))
  assert.deepEqual(Object.values(starts).map(doublings), [[3, 4], [-1, -1, -1], [0]])
})

story(
  'a handler asks for a retry at a time of its choice, which is no error and uses up no attempt',
  async (s) => {
    const runs: [attempt: number, seconds: number][] = []
    const errors: unknown[] = []
    const startMs = s.nowMs
    const handler = (job: RunningJob<string>): void => {
      if (runs.push([job.attempt, Math.floor((s.nowMs - startMs) / 1_000)]) < 4) throw job.retryAfter(7_000)
    }
    await s.worker('w', handler, { attempts: 1, onError: (error) => errors.push(error) })
    await s.complete(s.adder.jobs.add('call', { id: 'a' }))
    await s.untilState('a', 'delayed')
    await s.untilState('a', 'finished')
    assert.deepEqual([runs.join(' '), errors], ['1,0 1,7 1,14 1,21', []])
  },
)

story('adds happen once and in their order, although responses are lost', async (s) => {
  const ran: string[] = []
  const { program } = await s.worker('w', ({ data }) => ran.push(data))
  for (const { line } of [s.adder, program]) {
    let count = 0
    line.faults = { delayMs: () => 1, losesResponse: () => ++count % 2 === 0 }
  }
  const adds: Promise<AddedJob>[] = []
  for (const data of names('job', 30)) {
    adds.push(s.adder.jobs.add(data, { id: data, keepMs: 0 }))
    await s.cluster.pass(10)
  }
  assert.ok((await s.complete(Promise.all(adds))).every(({ isNew }) => isNew))
  await s.untilCounts(none)
  assert.deepEqual([ran, program.warnings], [names('job', 30), []])
})

story('an add that gets no response for a minute says whether it may have happened', async (s) => {
  const { jobs, line } = s.adder
  await s.add(['first'])
  line.faults = { delayMs: () => 1, losesResponse: () => true }
  const sent = assert.rejects(jobs.add('sent'), { code: 'outcome-unknown' })
  await s.cluster.pass(100)
  const unsent = assert.rejects(jobs.add('unsent'), { code: 'timeout', message: /it was not sent/ })
  await s.cluster.scheduler.complete(Promise.all([sent, unsent]), 70_000)
  line.faults = { delayMs: () => 1, losesResponse: () => false }
  await s.add(['later'])
  const { jobs: listed } = await s.complete(jobs.list('waiting'))
  assert.deepEqual(
    listed.map(({ data }) => data),
    ['first', 'sent', 'later'],
  )
})

test('a full quota refuses only new jobs, and a drain or a worker makes room', async () => {
  const s = await Story.start<string>(1, ['--jobs-quota-bytes=1048576'])
  const { jobs, keys } = s.adder
  const large = 'x'.repeat(100_000)
  const full = { code: 'disk-full', message: /quota of 1048576 bytes \(--jobs-quota-bytes\)/ }
  const fill = () => assert.rejects(s.add(Array<string>(12).fill(large)), full)
  await fill()
  const refused = keys.runTransaction(async (own) => {
    own.put('order', 'placed')
    await own.addJob(jobs, large)
  })
  await assert.rejects(s.complete(refused), full)
  assert.equal(await s.complete(keys.getText('order')), undefined)
  await s.complete(
    Promise.all([keys.runTransaction(async (own) => own.put('key', large)), keys.holdLease(10)]),
  )
  assert.equal(await s.complete(jobs.drain()), 10)
  await fill()
  await s.worker('w', (job) => job.step('copy', () => 'y'.repeat(60_000)), { concurrency: 10 })
  await s.untilCounts(none)
  await s.add([large])
})

test('statuses that have expired leave nothing in the quota', async () => {
  const s = await Story.start<string>(1, ['--jobs-quota-bytes=1048576'])
  const { jobs } = s.adder
  await s.worker('w', () => undefined, { concurrency: 10 })
  for (let round = 0; round < 6; round++) {
    // Three rounds would fill the quota.
    const kept = names(`${round}-`, 50).map((id) => ({ id, data: 'x'.repeat(8_000), keepMs: 1_000 }))
    await s.complete(jobs.addAll(kept))
    await s.untilCounts(none)
    await s.cluster.pass(3_000)
  }
  assert.deepEqual((await s.complete(jobs.list('finished'))).jobs, [])
})

story('addAll keeps the order of its results, and a mistake in any argument adds nothing', async (s) => {
  const { jobs } = s.adder
  const mistakes: [() => Promise<unknown>, RegExp][] = [
    [
      () => jobs.addAll([{ data: 'a' }, { data: 'b', delay: 1 } as NewJob<string>]),
      /job 1 has no field "delay"/,
    ],
    [() => jobs.addAll([{ data: 'a' }, { data: '.'.repeat(600_000) }]), /524288 is the limit/],
    [() => jobs.add('a', { id: '' }), /add: id must be a string of 1 to 256/],
    [() => jobs.schedule('a', '', { cron: '0 0 31 2 *' }), /cron matches no time/],
    [() => jobs.schedule('a', '', { cron: '@daily', everyMs: 100 }), /either cron or everyMs/],
    [() => jobs.schedule('a', '', { everyMs: 99 }), /everyMs must be a whole number from 100/],
    [() => jobs.schedule('a', '', { everyMs: 100, timeZone: 'UTC' }), /timeZone applies only to cron/],
    [() => jobs.setRateLimit({ count: 0, perMs: 1 }), /count must be a whole number from 1/],
    [() => jobs.work(String, { timeoutMs: 0 }), /timeoutMs must be a whole number from 1/],
  ]
  for (const [call, message] of mistakes) await assert.rejects(s.complete(call()), message)
  assert.deepEqual([await s.complete(jobs.counts()), await s.complete(jobs.schedules())], [none, []])
  const many = Array.from({ length: 300 }, (_, i) => ({
    data: '',
    id: i % 3 === 0 ? `${i % 150}` : undefined,
  }))
  const added = await s.complete(jobs.addAll(many))
  assert.ok(many.every(({ id }, i) => id === undefined || added[i]?.id === id))
  assert.equal(added.filter(({ isNew }) => isNew).length, 250)
  await s.untilCounts({ ...none, pending: 250 })
})

story('jobs with ids are added together although they fit into no single request', async (s) => {
  const jobs = ['a', 'b', 'c', 'd', 'e', 'f'].map((id) => s.adder.jobs.add(id.repeat(400_000), { id }))
  assert.ok((await s.complete(Promise.all(jobs))).every(({ isNew }) => isNew))
  await s.untilCounts({ ...none, pending: 6 })
})

story('addAll keeps its order and its ids over several requests, although responses are lost', async (s) => {
  const { jobs, line } = s.adder
  let responseCount = 0
  line.faults = { delayMs: () => 1, losesResponse: () => ++responseCount % 3 === 0 }
  const ids = names('x'.repeat(250), 600)
  // The large ones end a request by its size, and the others by its count.
  const first = ids.map((id, at) => ({ id, data: 'first'.padEnd(at % 200 < 3 ? 400_000 : 0) }))
  const added = await s.complete(jobs.addAll([...first, ...ids.map((id) => ({ id, data: 'second' }))]))
  assert.deepEqual(
    added,
    [true, false].flatMap((isNew) => ids.map((id) => ({ id, isNew }))),
  )
  const ran: string[] = []
  await s.worker('w', ({ id, data }) => ran.push(`${id} ${data.trim()}`), { concurrency: 100 })
  await s.cluster.until(() => ran.length === ids.length, 'all have run')
  assert.deepEqual(
    ran,
    ids.map((id) => `${id} first`),
  )
})

story('a job takes two entries of the log, also with an id and a result', async (s) => {
  const jobs = s.adder.withResults<string>()
  await s.complete(jobs.work(() => 'done'))
  const entriesOf = async (id: string): Promise<number> => {
    const appliedIndex = (): number => s.cluster.node(0).wired?.core.appliedIndex ?? 0
    const before = appliedIndex()
    await s.complete(jobs.add('', { id }).then(() => jobs.result(id)))
    return appliedIndex() - before
  }
  await entriesOf('opens the session')
  assert.equal(await entriesOf('a'), 2)
})

story('the wait before a retry doubles up to its limit, and gets up to a quarter more', async (s) => {
  const starts: Record<string, number[]> = {}
  const handler = ({ id }: Job<string>): never => {
    starts[id] = [...(starts[id] ?? []), s.nowMs]
    throw new Error('broken')
  }
  await s.worker('w', handler, { ...quiet, concurrency: 10, backoffMs: 1_000, backoffMsMax: 5_000 })
  await s.add(names('job', 10))
  await s.untilCounts({ ...none, dead: 10 })
  for (const [at, [minMs, maxMs]] of (
    [
      [1_000, 1_250],
      [2_000, 2_500],
      [4_000, 5_000],
      [5_000, 5_000],
    ] as const
  ).entries()) {
    const waits = Object.values(starts).map((times) => (times[at + 1] ?? 0) - (times[at] ?? 0))
    const [shortestMs, longestMs] = [Math.min(...waits), Math.max(...waits)]
    assert.ok(shortestMs >= minMs && longestMs < maxMs + 50, String(waits))
    assert.ok(longestMs - shortestMs >= (maxMs - minMs) / 2, `they return together: ${waits}`)
  }
})

story('a dead letter has the beginning of a long error', async (s) => {
  await s.worker('w', ({ data }) => Promise.reject(new Error(data)), { ...quiet, attempts: 1 })
  await s.add(['é'.repeat(50_000)])
  await s.untilCounts({ ...none, dead: 1 })
  const [{ error, stack } = assert.fail()] = await s.deadLetters()
  assert.deepEqual([error, stack.length], ['é'.repeat(1_000), 16_000])
})
