// Job queues on whole nodes, in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { forever, names, none, quiet, Story, slowStory, story } from '../../../test/support/jobs/job-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { messageOf, present } from '../../base/util/index.ts'
import { type Job, OpenJobs } from './index.ts'

const dayMs = 86_400_000

slowStory(
  'workers at several nodes share the jobs, and run each once within their concurrency',
  3,
  async (s) => {
    const items = names('job', 120)
    await s.add(items)
    const ran: string[] = []
    const peaks = []
    for (const concurrency of [1, 7]) {
      const seen = { running: 0, peak: 0 }
      const handler = async ({ data }: Job<string>): Promise<void> => {
        seen.peak = Math.max(seen.peak, ++seen.running)
        await s.cluster.scheduler.wait(400)
        seen.running--
        ran.push(data)
      }
      await s.worker(`w${concurrency}`, handler, { concurrency })
      peaks.push(seen)
    }
    await s.untilCounts(none)
    assert.deepEqual([ran.toSorted(), peaks.map(({ peak }) => peak)], [items.toSorted(), [1, 7]])
  },
)

story(
  'a job for tomorrow outlasts its workers and holds up no other; no job runs early or late',
  async (s) => {
    await s.add(Array<string>(3_000).fill('tomorrow'), dayMs)
    for (const name of names('brief', 10))
      (await s.worker(name, () => assert.fail('nothing is due'))).program.machine.kill()
    const lateMs = new Map<string, number>()
    const attempts = new Set<number>()
    let startMs = 0
    const handler = ({ data, attempt }: Job<string>): void => {
      lateMs.set(data, s.nowMs - startMs - Number(data))
      attempts.add(attempt)
    }
    const { program } = await s.worker('w', handler, { concurrency: 500 })
    await s.cluster.pass(10_000)
    await s.complete(s.adder.jobs.resume())
    startMs = s.nowMs
    const delays = [15_900, 7_777, 4_000, 1_000, 240, 10, 0]
    await s.complete(Promise.all(delays.map((delayMs) => s.adder.jobs.add(`${delayMs}`, { delayMs }))))
    await s.untilCounts({ ...none, delayed: 3_000 })
    assert.equal(lateMs.size, delays.length)
    for (const [delayMs, ms] of lateMs) assert.ok(ms >= 0 && ms < 50, `${delayMs}: ${ms} ms late`)

    await s.skip(dayMs)
    await s.untilCounts(none)
    assert.deepEqual([lateMs.has('tomorrow'), [...attempts], program.warnings], [true, [1], []])
  },
)

test('a job that throws is retried with growing waits; dead letters can be read, retried and deleted', async () => {
  const story = await Story.start<string>(1)
  const runs: { data: string; attempt: number; atMs: number }[] = []
  let isBroken = true
  const { program } = await story.worker(
    'w',
    ({ data, attempt }) => {
      runs.push({ data, attempt, atMs: story.nowMs })
      if (isBroken) throw data === 'hopeless' ? Object.create(null) : new Error(`no ${data}`)
    },
    { attempts: 3, retryIf: (error) => error instanceof Error },
  )
  const [mail] = await story.add(['mail', 'hopeless'])
  await story.complete(new OpenJobs(story.adder.client, 'mail', { format: 'text' }).add('nonsense'))
  await story.untilCounts({ pending: 0, delayed: 0, dead: 3 })
  const [first = 0, second = 0, third = 0] = runs
    .filter(({ data }) => data === 'mail')
    .map(({ atMs }) => atMs)
  assert.deepEqual([Math.floor((second - first) / 1_000), Math.floor((third - second) / 1_000)], [1, 2])
  assert.deepEqual(
    (await story.deadLetters()).map(({ data, attempts, error }) => [data, attempts, error]),
    [
      ['hopeless', 1, 'the handler has thrown'],
      [undefined, 1, 'its data cannot be decoded: the value is not JSON'],
      ['mail', 3, 'no mail'],
    ],
  )
  assert.equal(program.warnings.at(-1), `jobs mail: job ${mail?.id} is a dead letter: no mail`)

  isBroken = false
  const { jobs } = story.adder
  assert.equal(await story.complete(jobs.retryDeadLetters({ where: ({ id }) => id === mail?.id })), 1)
  await story.untilCounts({ pending: 0, delayed: 0, dead: 2 })
  assert.deepEqual([runs.length, runs.at(-1)?.data, runs.at(-1)?.attempt], [5, 'mail', 1])
  assert.deepEqual(
    (await story.deadLetters()).map(({ attempts }) => attempts),
    [1, 1],
  )
  assert.equal(await story.complete(jobs.deleteDeadLetters()), 2)
  assert.deepEqual(await story.deadLetters(), [])
})

story('a reader of dead letters gets each, also while it removes them', async (s) => {
  await s.worker('w', () => assert.fail('broken'), { ...quiet, attempts: 1 })
  await s.add([...'abcdefgh'].map((letter) => letter.repeat(400_000)))
  await s.untilCounts({ ...none, dead: 8 })
  const { jobs } = s.adder
  const removeEach = async (): Promise<void> => {
    for await (const { id } of jobs.deadLetters())
      await jobs.deleteDeadLetters({ where: (each) => each.id === id })
  }
  await s.complete(removeEach())
  assert.deepEqual(await s.complete(jobs.counts()), none)
})

test('changes of the leader and broken connections neither interrupt nor repeat a job', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<number>(3)
  const { cluster } = story
  const [runs, aborted]: [number[], number[]] = [[], []]
  const over = Promise.withResolvers<void>()
  const handler = async ({ data, signal }: Job<number>): Promise<void> => {
    runs.push(data)
    signal.addEventListener('abort', () => aborted.push(data))
    await (data < 4 ? over.promise : cluster.scheduler.wait(data % 1_000))
  }
  // The first has no free slot, so it gets nothing. The second would take whatever the first loses.
  const busy = await story.worker('busy', handler, { concurrency: 2, interruptions: 1 })
  await story.add([0, 1])
  await cluster.until(() => runs.length === 2, 'two jobs run')
  const free = await story.worker('free', handler, { concurrency: 20, interruptions: 1 })
  await story.add([2, 3])
  const added = [0, 1, 2, 3]
  for (const fault of ['kill', 'power', 'cut', 'isolate', 'kill'] as const) {
    const leader = present(
      cluster.nodes.find(({ wired }) => wired?.node.raft.role === 'leader'),
      'a node leads',
    )
    // They end before, during and after the fault.
    const brief = [100, 290, 300, 310, 900].map((ms) => 1_000 * added.length + ms)
    added.push(...brief)
    await story.add(brief)
    await cluster.pass(300)
    const others = cluster.nodes.filter((node) => node !== leader).map(({ name }) => name)
    if (fault === 'kill') leader.machine.kill()
    if (fault === 'power') cluster.crash(leader)
    if (fault === 'cut') for (const { program } of [busy, free]) program.line.cut()
    if (fault === 'isolate') cluster.network.partition([leader.name], others, 'both')
    await cluster.pass(35_000)
    assert.deepEqual([fault, aborted, runs.length], [fault, [], added.length])
    cluster.network.heal()
    await cluster.startAll()
    await cluster.pass(5_000)
  }
  over.resolve()
  await story.untilCounts({ pending: 0, delayed: 0, dead: 0 })
  assert.deepEqual([aborted, runs.toSorted((left, right) => left - right)], [[], added])
})

test('a worker that dies at any step between a failure and its retry loses no job', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<number>(1)
  const retried = new Set<number>()
  let failed = -1
  const handler = ({ data, attempt }: { data: number; attempt: number }): void => {
    if (attempt > 1) return void retried.add(data)
    failed = data
    throw new Error('once')
  }
  const options = { backoffMs: 1, interruptions: 100 }
  let { program } = await story.worker('first', handler, options)
  for (let steps = 0, isComplete = false; !isComplete; steps++) {
    void story.adder.jobs.add(steps)
    await story.cluster.until(() => failed === steps, 'the job fails')
    for (let left = steps; left > 0; left--) await story.cluster.scheduler.step()
    isComplete = retried.has(steps)
    program.machine.kill()
    ;({ program } = await story.worker(`w${steps}`, handler, options))
    await story.cluster.until(
      () => retried.has(steps),
      `the job is retried after a death at step ${steps}`,
      32_000,
    )
  }
  assert.ok(retried.size > 3, 'the retry has many steps')
})

test('a job that kills its workers becomes a dead letter, and the jobs beside it do not', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<string>(1)
  await story.add(['a', 'b', 'killer', 'c', 'd'])
  const finished: string[] = []
  const told: string[] = []
  let killCount = 0
  const start = async (): Promise<void> => {
    const program = story.program(`w${killCount}`)
    const handler = async ({ data }: { data: string }): Promise<void> => {
      await program.sleep(data === 'killer' ? 1_000 : 2_000)
      if (data !== 'killer') return void finished.push(data)
      program.machine.kill()
      killCount++
      void start()
      await forever
    }
    await program.jobs.work(handler, { concurrency: 10, onError: (error) => told.push(messageOf(error)) })
  }
  await story.complete(start())
  await story.untilCounts({ pending: 0, delayed: 0, dead: 1 }, 200_000)
  const letters = (await story.deadLetters()).map(({ data, error }) => [data, error])
  assert.deepEqual(letters, [['killer', 'its worker died or lost the lock 6 times']])
  assert.deepEqual([killCount, finished.sort()], [6, ['a', 'b', 'c', 'd']])
  assert.match(told.join('\n'), /is a dead letter: its worker died or lost the lock 6 times/)
})

test('a long job keeps its lock; cut off from the cluster, its signal aborts before another worker gets it', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<string>(1)
  const events: string[] = []
  const workerOf = (name: string) =>
    story.worker(name, ({ signal }) => {
      events.push(`${name} runs`)
      signal.addEventListener('abort', () => events.push(`${name}: ${signal.reason.code}`))
      return name === 'first' ? forever : undefined
    })
  await story.add(['video'])
  await workerOf('first')
  await story.cluster.until(() => events.length === 1, 'the job runs')
  await workerOf('second')
  await story.cluster.pass(70_000)
  assert.deepEqual(events, ['first runs'])
  story.cluster.network.partition(['first'], ['n1'], 'both')
  await story.untilCounts({ pending: 0, delayed: 0, dead: 0 })
  assert.deepEqual(events, ['first runs', 'first: job-lock-lost', 'second runs'])
})

test('a worker that is cut off while the leader changes aborts its job before another worker gets it', async () => {
  const story = await Story.start<string>(1)
  const events: string[] = []
  await story.worker('first', ({ signal }) => {
    signal.addEventListener('abort', () => events.push('first aborts'))
    events.push('first runs')
    return forever
  })
  await story.add(['long'])
  await story.cluster.until(() => events.length === 1, 'the job runs')
  story.cluster.network.partition(['first'], ['n1'], 'both')
  story.cluster.crash(story.cluster.nodeOf(1))
  await story.cluster.startAll()
  await story.worker('second', () => events.push('second runs'))
  await story.untilCounts({ pending: 0, delayed: 0, dead: 0 })
  assert.deepEqual(events, ['first runs', 'first aborts', 'second runs'])
})

test('a stall or an outage within the lock repeats no job, and the stall does not abort it', async () => {
  const story = await Story.start<string>(1)
  const { cluster } = story
  const signals: AbortSignal[] = []
  const finished = Promise.withResolvers<void>()
  const { program } = await story.worker('w', ({ signal }) => {
    signals.push(signal)
    return finished.promise
  })
  await story.add(['long'])
  await cluster.until(() => signals.length === 1, 'the job runs')
  program.machine.pause()
  await cluster.pass(20_000)
  program.machine.resume()
  await cluster.pass(5_000)
  assert.equal(signals[0]?.aborted, false)
  const node = cluster.nodeOf(1)
  cluster.crash(node)
  await cluster.pass(18_000)
  await cluster.startAll()
  finished.resolve()
  await story.untilCounts({ pending: 0, delayed: 0, dead: 0 })
  assert.equal(signals.length, 1)
})

test('stop waits for running jobs and takes no new ones; a job that takes too long returns unharmed', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<string>(1)
  const events: string[] = []
  const { worker } = await story.worker(
    'first',
    async ({ data, signal }) => {
      signal.addEventListener('abort', () => events.push(`${data}: ${signal.reason.code}`))
      events.push(`${data} begins`)
      await (data === 'endless' ? forever : story.cluster.scheduler.wait(2_000))
      events.push(`${data} ends`)
    },
    { concurrency: 3 },
  )
  await story.add(['short', 'endless'])
  await story.cluster.until(() => events.length === 2, 'both run')
  const stopped = worker.stop({ timeoutMs: 5_000 })
  await story.add(['late'])
  await story.complete(stopped)
  assert.deepEqual(events, ['short begins', 'endless begins', 'short ends', 'endless: stopped'])
  const next: string[] = []
  await story.worker('second', ({ data, attempt }) => next.push(`${data} ${attempt}`), { interruptions: 1 })
  await story.untilCounts({ pending: 0, delayed: 0, dead: 0 })
  assert.deepEqual(next.sort(), ['endless 1', 'late 1'])
})

test('stop waits for the clean-up of a handler that it has aborted, and returns its job all the same', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<string>(1)
  const events: string[] = []
  const { worker } = await story.worker('first', async ({ signal }) => {
    events.push('begins')
    await new Promise((resolve) => signal.addEventListener('abort', resolve))
    await story.cluster.scheduler.wait(1_500)
    events.push('has cleaned up')
  })
  await story.add(['export'])
  await story.cluster.until(() => events.length === 1, 'the job runs')
  await story.complete(worker.stop({ timeoutMs: 0 }))
  assert.deepEqual(events, ['begins', 'has cleaned up'])
  await story.untilCounts({ pending: 1, delayed: 0, dead: 0 })
})

test('a worker whose cluster is gone warns, goes on when it is back, and can be stopped without it', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start<string>(1)
  const node = present(story.cluster.nodes[0], 'there is a node')
  const ran: string[] = []
  const { program, worker } = await story.worker('w', ({ data }) => ran.push(data))
  await story.add(['later'], 20_000)
  story.cluster.crash(node)
  await story.cluster.pass(120_000)
  assert.equal(program.warnings.length, 2, 'one each minute')
  await story.cluster.startAll()
  await story.cluster.until(() => ran.length === 1, 'the job runs')
  story.cluster.crash(node)
  const startMs = story.nowMs
  await story.complete(worker.stop())
  assert.ok(story.nowMs - startMs < 5_100)
})

story('the job of a killed worker runs again when its lock has expired after 30 seconds', async (s) => {
  const { program } = await s.worker('first', () => forever)
  await s.complete(s.adder.jobs.add('video', { id: 'a' }))
  await s.untilState('a', 'running')
  program.machine.kill()
  const killedMs = s.nowMs
  const attempts: number[] = []
  await s.worker('second', ({ attempt }) => attempts.push(attempt))
  await s.cluster.until(() => attempts.length > 0, 'the job runs again')
  assert.deepEqual([attempts, Math.round((s.nowMs - killedMs) / 5_000)], [[1], 6])
})

story('a handler that has lost its lock keeps its slot until it returns', async (s) => {
  const held = Promise.withResolvers<void>()
  const ran: string[] = []
  const { program } = await s.worker('w', ({ data }) => ran.push(data) && held.promise, {
    ...quiet,
    concurrency: 2,
  })
  await s.add(['old'])
  await s.cluster.until(() => ran.length === 1, 'the job runs')
  program.machine.pause()
  await s.cluster.pass(40_000)
  await s.add(['new'])
  program.machine.resume()
  await s.cluster.pass(10_000)
  assert.deepEqual(ran, ['old', 'old'])
  held.resolve()
  await s.untilCounts(none)
  assert.deepEqual(ran, ['old', 'old', 'new'])
})

slowStory('a job that ends while the majority is lost is finished when it is back', 3, async (s) => {
  const held = Promise.withResolvers<string>()
  let runCount = 0
  await s.complete(
    s
      .program('w')
      .withResults<string>()
      .work(() => (++runCount > 1 ? 'again' : held.promise), quiet),
  )
  await s.complete(s.adder.jobs.add('export', { id: 'a' }))
  const result = s.adder.jobs.result('a')
  await s.cluster.until(() => runCount === 1, 'the job runs')
  for (const node of s.cluster.nodes.slice(0, 2)) s.cluster.crash(node)
  held.resolve('done')
  await s.cluster.pass(45_000)
  await s.cluster.startAll()
  assert.deepEqual([await s.complete(result), runCount], ['done', 1])
})

story('an interrupted job has its worker to itself in its last two runs', async (s) => {
  await s.add(['a', 'b', 'c'])
  const rounds: string[] = []
  for (const name of names('w', 3)) {
    const ran: string[] = []
    const options = { concurrency: 3, interruptions: 3 }
    const { program } = await s.worker(name, ({ data }) => ran.push(data) && forever, options)
    await s.cluster.pass(1_000)
    program.machine.kill()
    await s.cluster.pass(32_000)
    rounds.push(ran.join(''))
  }
  assert.deepEqual(rounds, ['abc', 'a', 'a'])
  assert.deepEqual(await s.complete(s.adder.jobs.counts()), { ...none, pending: 2, dead: 1 })
})

story(
  'a worker that hangs while its queue is deleted takes the jobs of a new one, with the old ids',
  async (s) => {
    const { jobs, client } = s.adder
    const ran: string[] = []
    const { program } = await s.worker('w', ({ data }) => ran.push(data), quiet)
    await s.complete(jobs.add('old', { id: 'a', delayMs: 50_000 }).then(() => jobs.pause()))
    program.machine.pause()
    await s.cluster.pass(35_000)
    await s.complete(client.writer.write({ kind: 'obliterate', obliterate: { queue: jobs.name } }))
    await s.complete(
      jobs.addAll([
        { id: 'a', data: 'new' },
        { data: 'later', delayMs: 20_000 },
      ]),
    )
    program.machine.resume()
    await s.untilCounts(none)
    assert.deepEqual(ran, ['new', 'later'])
  },
)
