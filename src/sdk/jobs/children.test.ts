// Jobs that wait for children, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import type { PlainJobs } from '../../../test/support/jobs/job-programs.ts'
import {
  forever,
  names,
  none,
  quiet,
  type Story,
  slowStory,
  story,
} from '../../../test/support/jobs/job-story.ts'
import type { ChildJob, RunningJob } from './index.ts'

type Parts = PlainJobs<string>

const jobsOf = (items: readonly string[]): ChildJob<string>[] => items.map((data) => ({ data }))
const resultOf = (s: Story<string>): Promise<unknown> => s.complete(s.adder.jobs.result('a'))
const countsOfParts = (s: Story<string>): Promise<unknown> => s.complete(s.adder.queue('parts').counts())

/** Adds the job `a`, and starts a program with a worker for it and one for the queue `parts`. */
async function begin(
  s: Story<string>,
  parent: (job: RunningJob<string>, parts: Parts) => unknown,
  child: (job: RunningJob<string>, parts: Parts) => unknown,
): Promise<void> {
  const program = s.program('w')
  const parts = program.queue('parts', true)
  await s.complete(s.adder.jobs.add('import', { id: 'a' }))
  await s.complete(program.withResults().work((job) => parent(job, parts), { ...quiet, attempts: 2 }))
  await s.complete(parts.work((job) => child(job, parts), { ...quiet, attempts: 1, concurrency: 200 }))
}

slowStory(
  'a parent gets the results of 10,000 children in their order, although it dies while it adds them',
  1,
  async (s) => {
    const rows = names('row', 10_000)
    const first = s.program('first')
    await s.complete(first.jobs.work((job) => job.children('rows', first.queue('parts'), jobsOf(rows))))
    let responseCount = 0
    first.line.faults = {
      delayMs: () => 1,
      losesResponse: () => {
        if (++responseCount === 10) first.machine.kill()
        return false
      },
    }
    const ran: string[] = []
    let results: unknown
    await s.complete(s.adder.jobs.add('import', { id: 'a' }))
    await s.cluster.until(() => !first.machine.isRunning, 'the worker dies')
    const parent = async (job: RunningJob<string>, parts: Parts): Promise<void> => {
      results = await job.children('rows', parts, jobsOf(rows))
    }
    await begin(s, parent, ({ data }) => ran.push(data) && data.toUpperCase())
    await s.cluster.pass(10_000)
    assert.ok(ran.length > 0 && ran.length < rows.length, `${ran.length} were added`)
    await resultOf(s)
    assert.deepEqual([results, ran.length], [rows.map((row) => row.toUpperCase()), rows.length])
  },
)

story(
  'a dead child makes its parent a dead letter when all are over, and a retry of the parent retries that child',
  async (s) => {
    const ran: string[] = []
    let isBroken = true
    const child = async ({ data }: RunningJob<string>): Promise<string> => {
      if (data === 'slow') await s.cluster.scheduler.wait(5_000)
      ran.push(data)
      return data === 'bad' && isBroken ? assert.fail('no such row') : data
    }
    await begin(s, (job, parts) => job.children('rows', parts, jobsOf(['good', 'bad', 'slow'])), child)
    await assert.rejects(resultOf(s), {
      code: 'job-failed',
      message: /job a is a dead letter: job auto-\w+ is a dead letter: no such row/,
    })
    assert.deepEqual([ran.splice(0), (await s.deadLetters())[0]?.attempts], [['good', 'bad', 'slow'], 1])
    isBroken = false
    await s.complete(s.adder.jobs.retryDeadLetters())
    assert.deepEqual(
      [await resultOf(s), ran, await countsOfParts(s)],
      [['good', 'bad', 'slow'], ['bad'], none],
    )
  },
)

story('a child that is retried before its siblings are over counts with its new outcome', async (s) => {
  const held = Promise.withResolvers<string>()
  let runCount = 0
  await begin(
    s,
    (job, parts) => job.children('rows', parts, jobsOf(['flaky', 'slow'])),
    ({ data }) => (data === 'slow' ? held.promise : ++runCount > 1 || assert.fail('once')),
  )
  await s.cluster.pass(1_000)
  assert.equal(await s.complete(s.adder.queue('parts').retryDeadLetters()), 1)
  held.resolve('late')
  assert.deepEqual(await resultOf(s), [true, 'late'])
})

story('with `settled`, a parent gets each outcome, and the same in later runs', async (s) => {
  const seen: unknown[] = []
  const parent = async (job: RunningJob<string>, parts: Parts): Promise<void> => {
    const outcomes = await job.children('rows', parts, jobsOf(['good', 'bad', 'cancelled']), {
      settled: true,
    })
    seen.push(outcomes.map(({ id: _, ...outcome }) => outcome))
    await job.sleep('afterwards', 10_000)
  }
  let isBroken = true
  await begin(s, parent, async ({ id, data }, parts) => {
    if (data === 'cancelled') await parts.cancel(id)
    return data === 'bad' && isBroken ? assert.fail('no such row') : data
  })
  await s.cluster.until(() => seen.length === 1, 'the parent goes on')
  isBroken = false
  await s.complete(s.adder.queue('parts').retryDeadLetters())
  await resultOf(s)
  const outcomes = [
    { state: 'finished', result: 'good' },
    { state: 'dead', error: 'no such row' },
    { state: 'cancelled' },
  ]
  assert.deepEqual(seen, [outcomes, outcomes])
})

story('a child that is drained fails its parent, which may catch that', async (s) => {
  await begin(
    s,
    (job, parts) =>
      job
        .children('rows', parts, [{ data: '', delayMs: 60_000 }])
        .catch((error) => `${error.code}: ${error.message}`),
    String,
  )
  await s.untilState('a', 'sleeping')
  await s.complete(s.adder.queue('parts').drain({ delayed: true }))
  assert.match(String(await resultOf(s)), /^job-failed: job auto-\w+ was cancelled$/)
})

story('the cancellation of a parent reaches its children and theirs, running or not', async (s) => {
  const aborted: string[] = []
  await begin(
    s,
    (job, parts) =>
      job.children('rows', parts, [...jobsOf(['middle', 'runs']), { data: 'later', delayMs: 60_000 }]),
    (job, parts) =>
      job.data === 'middle'
        ? job.children('cells', parts, jobsOf(['grandchild']))
        : new Promise((_, reject) =>
            job.signal.addEventListener('abort', () => reject(aborted.push(job.data))),
          ),
  )
  await s.cluster.pass(1_000)
  assert.deepEqual(await countsOfParts(s), { pending: 2, delayed: 2, dead: 0 })
  await s.complete(s.adder.jobs.cancel('a'))
  await s.cluster.pass(1_000)
  assert.deepEqual([await countsOfParts(s), aborted.sort()], [none, ['grandchild', 'runs']])
})

story('the children of a parent that dies go on, until its dead letter is deleted', async (s) => {
  const parent = (job: RunningJob<string>, parts: Parts): unknown =>
    Promise.all([
      job.children('rows', parts, [{ data: '', delayMs: 600_000 }]),
      job.step('check', () => assert.fail('broken')),
    ])
  await begin(s, parent, () => forever)
  await s.untilState('a', 'dead')
  assert.deepEqual(await countsOfParts(s), { ...none, delayed: 1 })
  await s.complete(s.adder.jobs.deleteDeadLetters())
  assert.deepEqual(await countsOfParts(s), none)
})

story('a cycle, a passed limit and a mistake name their cause, and add no child', async (s) => {
  const program = s.program('w')
  const [jobs, parts] = [program.withResults(), program.queue('parts')]
  await s.complete(jobs.setKeyLimits({ inOrder: true }))
  const mistakes: Record<string, [(job: RunningJob<string>) => unknown, RegExp]> = {
    cycle: [
      (job) => job.children('c', jobs, [{ data: '', key: 'cycle' }]),
      /this is a cycle: a child with the key cycle/,
    ],
    many: [
      (job) => job.children('c', parts, jobsOf(Array(100_001).fill(''))),
      /a job can have 100000 children/,
    ],
    large: [(job) => job.children('c', parts, jobsOf(['', 'x'.repeat(600_000)])), /524288 is the limit/],
    named: [
      (job) => job.children('c', parts, [{ data: '', id: 'own' } as ChildJob<string>]),
      /job 0 has no field "id"/,
    ],
    foreign: [(job) => job.children('c', s.adder.jobs, []), /jobs\(\) of the same node or client/],
    deep: [(job) => job.children('c', jobs, jobsOf(['deep'])), /a flow can have 16 levels/],
  }
  await s.complete(jobs.work((job) => mistakes[job.data]?.[0](job), { ...quiet, attempts: 1 }))
  for (const [id, [, message]] of Object.entries(mistakes)) {
    await s.complete(jobs.add(id, { id, key: id }))
    await assert.rejects(s.complete(jobs.result(id)), { code: 'job-failed', message })
  }
  assert.deepEqual(
    [await countsOfParts(s), await s.complete(jobs.counts())],
    [none, { ...none, dead: 5 + 16 }],
  )
})

story('no children are no wait, and a parent with one slot can have children in its own queue', async (s) => {
  const jobs = s.program('w').withResults<number>()
  const handler = async (job: RunningJob<string>): Promise<number> => {
    const sizes = await job.children(
      'halves',
      jobs,
      jobsOf(job.data === '' ? [] : Array(2).fill(job.data.slice(1))),
    )
    return sizes.reduce((sum, size) => sum + size, 1)
  }
  await s.complete(Promise.all([jobs.work(handler), jobs.add('xxx', { id: 'a' })]))
  assert.equal(await resultOf(s), 15)
})
