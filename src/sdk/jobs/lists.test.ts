// What a queue tells about its jobs, and the removal of dead letters, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { forever, names, none, quiet, type Story, story } from '../../../test/support/jobs/job-story.ts'
import type { JobState, ListedJob } from './index.ts'

const hourMs = 3_600_000

async function all(s: Story<string>, state: JobState, limit = 7): Promise<ListedJob<string>[]> {
  const jobs: ListedJob<string>[] = []
  let after: string | undefined
  do {
    const page = await s.complete(s.adder.jobs.list(state, { limit, after }))
    assert.ok(page.jobs.length <= limit)
    jobs.push(...page.jobs)
    after = page.next
  } while (after !== undefined)
  return jobs
}

const dataIn = async (...given: Parameters<typeof all>) => (await all(...given)).map(({ data }) => data)

story('each job is in the list of its state, and in no other', async (s) => {
  const { jobs } = s.adder
  await s.add(['long0', 'quick0', 'quick1'])
  await s.complete(jobs.add('long1', { id: 'tracked' }))
  await s.add(['quick2', 'long2', ...names('w', 20)])
  await s.complete(jobs.addAll(['cancelled', 'kept'].map((id) => ({ id, data: id }))))
  await s.complete(jobs.cancel('cancelled'))
  await s.add(names('d', 10), hourMs)
  await s.add(['soon'], 60_000)
  assert.equal((await all(s, 'waiting')).length, 27)
  await s.worker(
    'w',
    (job) => {
      job.progress(job.data)
      return job.data.startsWith('long') && forever
    },
    { concurrency: 3 },
  )
  await s.untilCounts({ pending: 24, delayed: 11, dead: 0 })
  await s.complete(jobs.add('urgent', { priority: 'high' }))
  assert.deepEqual(await dataIn(s, 'waiting'), ['urgent', ...names('w', 20), 'kept'])
  assert.deepEqual(await dataIn(s, 'delayed'), ['soon', ...names('d', 10)])
  assert.deepEqual(
    (await all(s, 'running', 2)).map(({ data, status }) => [data, status?.progress]),
    [
      ['long0', 'long0'],
      ['long1', 'long1'],
      ['long2', 'long2'],
    ],
  )
  assert.deepEqual(await s.complete(jobs.stats()), {
    waiting: 22,
    running: 3,
    delayed: 11,
    overdue: 0,
    sleeping: 0,
    dead: 0,
    workers: 1,
  })
  await assert.rejects(
    s.complete(jobs.list('waiting', { after: 'x' })),
    /after must be the next of an earlier page/,
  )
  await assert.rejects(
    jobs.list('failed' as never),
    /the state must be one of "waiting", "delayed", "running"/,
  )
  assert.deepEqual(await dataIn(s, 'cancelled'), ['cancelled'])
})

story('finished jobs are listed with the latest first, until a drain frees their ids', async (s) => {
  const { jobs } = s.adder
  await s.worker('w', () => s.cluster.scheduler.wait(10))
  await s.complete(jobs.addAll(names('job', 20).map((id) => ({ id, data: id }))))
  await s.untilCounts(none)
  assert.deepEqual(await dataIn(s, 'finished'), names('job', 20).reverse())
  assert.equal(await s.complete(jobs.drain({ finished: true })), 20)
  assert.deepEqual([await dataIn(s, 'finished'), await s.stateOf('job0')], [[], undefined])
})

story('delays end while the queue has no worker', async (s) => {
  const { jobs, link } = s.adder
  const startMs = link.time.wallMs()
  for (const delayMs of [15_000, 9_000, 9_000, 1_500, hourMs]) await s.add(['reminder'], delayMs)
  const look = async (): Promise<unknown> => {
    const [{ waiting, overdue, workers }, oldestMs] = await s.complete(
      Promise.all([jobs.stats(), jobs.oldestPendingMs()]),
    )
    return [waiting, overdue, workers, oldestMs && Math.floor((oldestMs - startMs) / 1_000)]
  }
  assert.deepEqual(await look(), [0, 0, 0, undefined])
  for (const [passedMs, waiting] of [
    [5_000, 1],
    [5_000, 3],
    [30_000, 4],
  ] as const) {
    await s.cluster.pass(passedMs)
    assert.deepEqual(await look(), [waiting, 0, 0, 1])
  }
  await s.worker('back', () => undefined)
  await s.untilCounts({ ...none, delayed: 1 })
  assert.deepEqual(await look(), [0, 0, 1, undefined])
})

story('the job of the last worker waits again after that has died', async (s) => {
  await s.add(['long'])
  const { program } = await s.worker('w', () => forever)
  await s.cluster.pass(1_000)
  const look = async (): Promise<unknown> => {
    const { waiting, running } = await s.complete(s.adder.jobs.stats())
    return [waiting, await dataIn(s, 'waiting'), running, await dataIn(s, 'running')]
  }
  assert.deepEqual(await look(), [0, [], 1, ['long']])
  program.machine.kill()
  await s.cluster.pass(60_000)
  assert.deepEqual(await look(), [1, ['long'], 0, []])
})

story('a removal of dead letters that dies at any step, or meets another, duplicates none', async (s) => {
  const { jobs } = s.adder
  const { worker } = await s.worker('w', () => assert.fail('broken'), {
    ...quiet,
    attempts: 1,
    concurrency: 50,
  })
  const ids = names('job', 150)
  await s.complete(jobs.addAll(ids.map((id) => ({ id, data: id }))))
  await s.untilCounts({ ...none, dead: ids.length })
  await s.complete(worker.stop())
  const check = async (): Promise<void> => {
    const found = [...(await s.deadLetters()), ...(await all(s, 'waiting', 1_000))]
    assert.deepEqual(found.map(({ id }) => id).sort(), ids.toSorted())
  }
  for (let steps = 0, isComplete = false; !isComplete; steps += 2) {
    const program = s.program(`operator${steps}`)
    await s.complete(program.jobs.counts())
    void program.jobs
      .retryDeadLetters({ where: ({ id }) => id === `job${steps / 2}` })
      .then(() => (isComplete = true))
    for (let left = steps; left > 0; left--) await s.cluster.scheduler.step()
    program.machine.kill()
    await s.cluster.pass(200)
    await check()
  }
  const { dead } = await s.complete(jobs.counts())
  const [one = 0, other = 0] = await s.complete(
    Promise.all(['one', 'other'].map((name) => s.program(name).jobs.retryDeadLetters())),
  )
  assert.equal(one + other, dead)
  await check()
  assert.deepEqual(await s.complete(jobs.counts()), { ...none, pending: ids.length })
})
