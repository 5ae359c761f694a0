// Jobs by key: turns, order and limits, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { forever, names, none, quiet, type Story, story } from '../../../test/support/jobs/job-story.ts'
import type { NewJob, RunningJob } from './index.ts'

/** The first letter of each job is its key. */
function add(
  s: Story<string>,
  items: readonly string[],
  options: Partial<NewJob<string>> = {},
): Promise<unknown> {
  return s.complete(
    s.adder.jobs.addAll(items.map((data) => ({ data, id: data, key: data.charAt(0), ...options }))),
  )
}

story('keys take turns, so a quiet one does not wait behind a backlog', async (s) => {
  await add(s, names('a', 2_000))
  await add(s, names('b', 2))
  await s.add(['-plain'])
  const ran: string[] = []
  await s.worker(
    'w',
    ({ data, key = '-' }) => ran.push(data.startsWith(key) ? data : '?') && s.cluster.scheduler.wait(100),
  )
  await s.cluster.until(() => ran.length === 7, 'some have run')
  await add(s, ['c0'])
  await s.cluster.until(() => ran.length === 10, 'more have run')
  assert.deepEqual(ran, ['a0', 'b0', '-plain', 'a1', 'b1', 'a2', 'a3', 'a4', 'c0', 'a5'])
})

story(
  'the jobs of a key run in order through a retry, a sleep and a dead worker, while other keys go on',
  async (s) => {
    await s.complete(s.adder.jobs.setKeyLimits({ inOrder: true }))
    await add(s, ['a-throws', 'a-sleeps', 'a-hangs', 'a-dies'])
    await add(s, ['a-urgent'], { priority: 'high' })
    await add(s, ['b0', 'b1'])
    const events: string[] = []
    const handler = async (job: RunningJob<string>): Promise<void> => {
      const { data, attempt } = job
      events.push(data)
      if (data === 'a-dies' || (data === 'a-throws' && attempt === 1)) throw new Error('planned')
      if (data === 'a-sleeps') await job.sleep('nap', 5_000)
      if (data === 'a-hangs' && events.at(-2) !== data) await forever
    }
    const options = { ...quiet, concurrency: 10, attempts: 2 }
    const { program } = await s.worker('first', handler, options)
    await s.cluster.until(() => events.includes('a-hangs'), 'the third job runs')
    program.machine.kill()
    await s.worker('second', handler, options)
    await s.untilCounts({ ...none, dead: 1 })
    const twice = ['a-sleeps', 'a-hangs', 'a-dies'].flatMap((data) => [data, data])
    assert.deepEqual(events, ['a-throws', 'b0', 'b1', 'a-throws', ...twice, 'a-urgent'])
  },
)

story(
  'a cancelled job frees its key only when its handler has ended, and a sleeping one at once',
  async (s) => {
    const { jobs } = s.adder
    await s.complete(jobs.setKeyLimits({ inOrder: true }))
    await add(s, ['a-runs', 'a-sleeps', 'a-last'])
    const held = Promise.withResolvers<void>()
    await s.worker('w', (job) => (job.data === 'a-runs' ? held.promise : job.waitForEvent('never')), {
      ...quiet,
      concurrency: 3,
    })
    await s.complete(jobs.cancel('a-runs'))
    await s.cluster.pass(1_000)
    assert.equal(await s.stateOf('a-sleeps'), 'waiting')
    held.reject(new Error('aborted'))
    await s.untilState('a-sleeps', 'sleeping')
    assert.equal(await s.stateOf('a-last'), 'waiting')
    await s.complete(jobs.cancel('a-sleeps'))
    await s.untilState('a-last', 'sleeping', 100)
  },
)

story('a limit on concurrency holds for each key in all workers, and not for jobs without one', async (s) => {
  const { jobs } = s.adder
  await s.complete(jobs.setKeyLimits({ concurrency: 2 }))
  await add(s, [...names('a', 6), ...names('b', 6)])
  await s.add(names('-', 5))
  const running: string[] = []
  for (const name of ['v', 'w'])
    await s.worker(name, ({ data }) => running.push(data.charAt(0)) && forever, { concurrency: 10 })
  const settlesAt = async (expected: string): Promise<void> => {
    await s.cluster.pass(1_000)
    assert.equal(running.toSorted().join(''), expected)
  }
  await settlesAt('-----aabb')
  await s.complete(jobs.setKeyLimits({ concurrency: 3 }))
  await settlesAt('-----aaabbb')
  assert.deepEqual((await s.complete(jobs.settings())).keyLimits, { concurrency: 3 })
  await s.complete(jobs.setKeyLimits(undefined))
  await settlesAt('-----aaaaaabbbbbb')
  assert.equal((await s.complete(jobs.settings())).keyLimits, undefined)
  await assert.rejects(
    jobs.setKeyLimits({ inOrder: true, concurrency: 2 }),
    /in order have a concurrency of 1/,
  )
})

story('a rate limit holds for each key, also while it has no job, and takes no slot', async (s) => {
  await s.complete(s.adder.jobs.setKeyLimits({ rateLimit: { count: 2, perMs: 10_000 } }))
  const startMs = s.nowMs
  const starts: string[] = []
  await s.worker('w', ({ data }) => starts.push(`${data}@${Math.floor((s.nowMs - startMs) / 2_000) * 2}`))
  await add(s, [...names('a', 5), 'b0', 'b1'])
  await s.cluster.pass(5_000)
  await add(s, ['b2', 'c0'])
  await s.untilCounts(none)
  assert.equal(starts.toSorted().join(' '), 'a0@0 a1@0 a2@10 a3@10 a4@20 b0@0 b1@0 b2@10 c0@4')
})
