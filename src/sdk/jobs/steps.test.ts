// Steps, sleeps and events, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import test from 'node:test'
import { forever, names, none, quiet, Story, story } from '../../../test/support/jobs/job-story.ts'
import { type ErrorCode, QuorateError } from '../../base/util/index.ts'
import type { JobWorker, RunningJob, TransactionKeys, WorkOptions } from './index.ts'

const dayMs = 86_400_000
let deployCount = 0

type Handler = (job: RunningJob<string>) => unknown

function deploy(s: Story<string>, handler: Handler, options: WorkOptions<string> = {}): Promise<JobWorker> {
  return s.complete(
    s
      .program(`w${++deployCount}`)
      .withResults()
      .work(handler, { ...quiet, ...options }),
  )
}

/** Adds the job `a`, and starts a worker. */
async function begin(s: Story<string>, handler: Handler, options?: WorkOptions<string>): Promise<JobWorker> {
  await s.complete(s.adder.jobs.add('order', { id: 'a' }))
  return await deploy(s, handler, options)
}

const resultOf = (s: Story<string>, id = 'a'): Promise<unknown> => s.complete(s.adder.jobs.result(id))

story('a recorded step does not run again, and has the same value as JSON in each run', async (s) => {
  const ran: string[] = []
  const seen: unknown[] = []
  await begin(s, async (job) => {
    seen.push(await job.step('charge', () => ({ count: ran.push('charge'), at: new Date(0) })))
    seen.push(await job.step('nothing', () => void ran.push('nothing')))
    return await job.step('ship', () =>
      ran.push('ship') && job.attempt === 1 ? assert.fail('no truck') : 'shipped',
    )
  })
  assert.equal(await resultOf(s), 'shipped')
  assert.deepEqual(ran, ['charge', 'nothing', 'ship', 'ship'])
  const charge = { count: 1, at: '1970-01-01T00:00:00.000Z' }
  assert.deepEqual(seen, [charge, undefined, charge, undefined])
})

story('each step gets all attempts, and a retried dead letter keeps its steps', async (s) => {
  const ran: string[] = []
  let isBroken = true
  const handler: Handler = async (job) => {
    for (const name of ['a', 'b', 'c', 'd'])
      await job.step(name, () => {
        const isFirst = !ran.includes(name)
        ran.push(name)
        assert.ok(!isFirst && !(name === 'd' && isBroken))
      })
  }
  await begin(s, handler, { attempts: 2 })
  await s.untilState('a', 'dead')
  isBroken = false
  await s.complete(s.adder.jobs.retryDeadLetters())
  await s.untilState('a', 'finished')
  assert.equal(ran.join(''), 'aabbccddd')
})

story('a job sleeps through a restart and a deploy that adds, removes and reorders steps', async (s) => {
  const ran: string[] = []
  const step = (job: RunningJob<string>, name: string) => job.step(name, () => `${name}${ran.push(name)}`)
  const old = await begin(s, async (job) => {
    for (const name of ['reserve', 'audit', 'charge']) await step(job, name)
    await job.sleep('cooling off', 3 * dayMs)
  })
  await s.untilState('a', 'sleeping')
  await s.complete(old.stop())
  s.cluster.crash(s.cluster.node(0))
  await s.cluster.startAll()
  await deploy(s, async (job) => {
    const values = [await step(job, 'charge'), await step(job, 'check'), await step(job, 'reserve')]
    await job.sleep('cooling off', 100 * dayMs)
    return [...values, await step(job, 'ship')]
  })
  await s.skip(2 * dayMs)
  assert.equal(await s.stateOf('a'), 'sleeping')
  await s.skip(dayMs)
  assert.deepEqual(await resultOf(s), ['charge3', 'check4', 'reserve1', 'ship5'])
})

story('a mistake with steps names its cause, and records nothing', async (s) => {
  const never = (): never => assert.fail('it has run')
  const mistakes: Record<string, [Handler, RegExp]> = {
    twice: [
      (job) => job.step('a', () => 1).then(() => job.step('a', never)),
      /two steps of this job have the name a/,
    ],
    kind: [
      (job) => (job.attempt === 1 ? job.step('a', () => 1).then(never) : job.sleep('a', 1)),
      /this job has a step with the name a; give the new step another/,
    ],
    nested: [(job) => job.step('a', () => job.sleep('b', 1)), /sleep cannot be called within a step/],
    unnamed: [(job) => job.step('', never), /step: the name must be a string of 1 to 256/],
    large: [(job) => job.step('a', () => 'x'.repeat(70_000)), /the value of the step a has 70002 bytes/],
    many: [
      (job) => Promise.all(names('s', 1_001).map((name) => job.step(name, () => 1))),
      /a job can have 1000 steps/,
    ],
    heavy: [
      (job) => Promise.all(names('s', 20).map((name) => job.step(name, () => 'x'.repeat(60_000)))),
      /the steps of a job can have 1048576 bytes together/,
    ],
    event: [(job) => job.waitForEvent('a', { timeout: 1 } as object), /waitForEvent has no field "timeout"/],
  }
  await deploy(s, (job) => mistakes[job.id]?.[0](job), { attempts: 2, backoffMs: 0 })
  for (const [id, [, message]] of Object.entries(mistakes)) {
    await s.complete(s.adder.jobs.add('', { id }))
    await assert.rejects(resultOf(s, id), { code: 'job-failed', message })
  }
})

story('commitStep changes its keys once, although its response is lost and its worker dies', async (s) => {
  const count = async (keys: TransactionKeys): Promise<number> => {
    const next = ((await keys.getJson<number>('count')) ?? 0) + 1
    keys.putJson('count', next)
    await keys.addJob(first.queue('receipts'), 'receipt')
    let responseCount = 0
    first.line.faults = { delayMs: () => 1, losesResponse: () => ++responseCount === 1 }
    return next
  }
  const first = s.program('first')
  await s.complete(s.adder.jobs.add('order', { id: 'a' }))
  await s.complete(
    first.jobs.work(
      (job) =>
        job
          .commitStep('count', count)
          .then(() => first.machine.kill())
          .then(() => forever),
      quiet,
    ),
  )
  await s.cluster.until(() => !first.machine.isRunning, 'the worker dies')
  await deploy(s, async (job) => [job.attempt, await job.commitStep('count', count)])
  assert.deepEqual([await resultOf(s), await s.complete(s.adder.keys.getJson('count'))], [[1, 1], 1])
  assert.deepEqual(await s.complete(s.adder.queue('receipts').counts()), { ...none, pending: 1 })
})

story('sleeping jobs hold no slot and no share of a limit, and wake at their time', async (s) => {
  const { jobs } = s.adder
  await s.complete(jobs.setConcurrency(1))
  const startMs = s.nowMs
  const wokenMs: number[] = []
  await deploy(s, (job) => job.sleep('nap', 20_000).then(() => void wokenMs.push(s.nowMs - startMs)), {
    timeoutMs: 1_000,
    attempts: 1,
  })
  await s.add(names('job', 50))
  await s.untilCounts({ ...none, delayed: 50 })
  assert.equal((await s.complete(jobs.stats())).sleeping, 50)
  await s.untilCounts(none)
  assert.ok(wokenMs.length === 50 && wokenMs.every((ms) => ms >= 20_000 && ms < 22_000), String(wokenMs))
})

story('a job sleeps only when the steps beside its wait are recorded', async (s) => {
  let runCount = 0
  await begin(s, (job) =>
    Promise.all([
      job.sleep('short', 1_000),
      job.sleep('long', 9_000),
      job.step('slow', () => s.cluster.scheduler.wait(3_000).then(() => ++runCount)),
    ]),
  )
  assert.deepEqual([await resultOf(s), runCount], [[null, null, 1], 1])
})

story('an event arrives before or after the wait, once, and not after the timeout', async (s) => {
  const { jobs } = s.adder
  const send = (id: string, value?: unknown) => s.complete(jobs.sendEvent(id, 'paid', value))
  await s.complete(jobs.addAll(['early', 'later', 'late', 'empty'].map((id) => ({ id, data: id }))))
  assert.deepEqual([await send('early', { cents: 1 }), await send('early', { cents: 2 })], [true, false])
  await deploy(s, async (job) => {
    const payment = await job.waitForEvent('paid', { timeoutMs: 10_000 })
    await job.sleep('pack', 5_000)
    return payment === undefined ? 'unpaid' : payment
  })
  await s.cluster.pass(2_000)
  assert.deepEqual(
    [await s.stateOf('later'), await send('later', 3), await send('empty')],
    ['sleeping', true, true],
  )
  await s.cluster.pass(10_000)
  assert.deepEqual(
    [await s.stateOf('later'), await send('late', 4), await send('early', 5)],
    ['finished', false, false],
  )
  const results = ['early', 'later', 'late', 'empty'].map((id) => jobs.result(id))
  assert.deepEqual(await s.complete(Promise.all(results)), [{ cents: 1 }, 3, 'unpaid', null])
  await assert.rejects(send('unknown'), { code: 'job-not-found' })
})

story('an event that arrives while its job runs is not missed', async (s) => {
  await begin(s, async (job) => {
    await job.step('ask', () => s.adder.jobs.sendEvent('a', 'answer', 42))
    return await job.waitForEvent('answer')
  })
  assert.equal(await resultOf(s), 42)
})

story('a race of waits has the same winner in later runs, when all of them are done', async (s) => {
  const { jobs } = s.adder
  const winners: Record<string, string[]> = { sleep: [], event: [], children: [] }
  await s.complete(jobs.addAll(Object.keys(winners).map((id) => ({ id, data: id }))))
  const program = s.program('w')
  const parts = program.queue('parts')
  const handler: Handler = async (job) => {
    const waits = [
      job.waitForEvent('event').then(() => 'event'),
      job.sleep('sleep', job.id === 'sleep' ? 1_000 : 5_000).then(() => 'sleep'),
      job
        .children('children', parts, [{ data: '', delayMs: job.id === 'children' ? 1_000 : 5_000 }])
        .then(() => 'children'),
    ]
    winners[job.id]?.push(await Promise.race(waits))
    await job.sleep('afterwards', 20_000)
  }
  await s.complete(Promise.all([parts.work(() => undefined), program.jobs.work(handler)]))
  await s.cluster.pass(1_000)
  await s.complete(jobs.sendEvent('event', 'event'))
  await s.cluster.pass(5_000)
  for (const id of ['sleep', 'children']) await s.complete(jobs.sendEvent(id, 'event'))
  await s.untilCounts(none)
  for (const [id, seen] of Object.entries(winners))
    assert.ok(seen.length > 1 && seen.every((each) => each === id), `${id}: ${seen}`)
})

story('a race of the steps of one run has the same winner in later runs', async (s) => {
  const winners: string[] = []
  await begin(s, async (job) => {
    const after = (name: string, ms: number) =>
      job.step(name, () => s.cluster.scheduler.wait(ms).then(() => name))
    winners.push(await Promise.race([after('slow', 500), after('fast', 100)]))
    await job.sleep('afterwards', 1_000)
  })
  await s.untilState('a', 'finished')
  assert.deepEqual(winners, ['fast', 'fast'])
})

story('a commit that fails after a race is retried, and the job does not sleep for the loser', async (s) => {
  await begin(s, async (job) => {
    const answer = await Promise.race([job.waitForEvent('yes'), job.waitForEvent('no')])
    return await job.commit(async (keys) => {
      await keys.get('stock')
      return job.attempt === 1 ? assert.fail('out of stock') : answer
    })
  })
  await s.complete(s.adder.jobs.sendEvent('a', 'yes', 'please'))
  assert.equal(await resultOf(s), 'please')
})

/** Work outside of steps, as a request to another system. */
const detour = (s: Story<string>): Promise<unknown> => s.cluster.scheduler.wait(300)

story('the loser of a race does not put its job to sleep, until the handler awaits it', async (s) => {
  const races: Record<string, (job: RunningJob<string>) => Promise<unknown>> = {
    bare: (job) => Promise.race([job.waitForEvent('yes'), job.waitForEvent('no')]),
    mapped: (job) => Promise.any([job.waitForEvent('yes'), job.sleep('end', dayMs).then(() => 'late')]),
    unused: async (job) => [job.sleep('later', dayMs), await job.waitForEvent('yes')][1],
    again: async (job) => {
      const end = job.sleep('end', 5_000)
      const answer = await Promise.race([job.waitForEvent('yes'), end])
      await end
      return answer
    },
  }
  const errors: unknown[] = []
  const handler: Handler = async (job) => {
    const answer = await races[job.id]?.(job)
    await detour(s)
    return answer
  }
  await deploy(s, handler, { onError: (error) => errors.push(error) })
  for (const id of Object.keys(races)) {
    await s.complete(s.adder.jobs.add('', { id }))
    await s.untilState(id, 'sleeping')
    await s.complete(s.adder.jobs.sendEvent(id, 'yes', 'please'))
    assert.equal(await resultOf(s, id), 'please')
  }
  assert.deepEqual(errors, [])
})

story('a handler that goes on while its job sleeps is reported', async (s) => {
  const errors: unknown[] = []
  await begin(s, (job) => Promise.race([job.waitForEvent('yes'), detour(s)]), {
    onError: (error) => errors.push(error),
  })
  await s.cluster.pass(2_000)
  assert.match(String(errors), /the handler has gone on while its job sleeps in yes/)
})

story('a handler that ends with its signal when its job sleeps is not reported', async (s) => {
  const errors: unknown[] = []
  const handler: Handler = (job) =>
    Promise.race([job.waitForEvent('yes'), once(job.signal, 'abort').then(() => job.signal.throwIfAborted())])
  await begin(s, handler, { onError: (error) => errors.push(error) })
  await s.cluster.pass(2_000)
  assert.deepEqual([await s.stateOf('a'), errors], ['sleeping', []])
})

story('a wait that loses several races wins the same one in each run', async (s) => {
  let reminderCount = 0
  await begin(s, async (job) => {
    const paid = job.waitForEvent('paid')
    let fee = 0
    for (let week = 0; !(await Promise.race([paid, job.sleep(`week ${week}`, 10_000)])); week++) {
      await detour(s)
      fee += await job.step(`remind ${week}`, () => ++reminderCount && 5)
    }
    return fee
  })
  await s.cluster.until(() => reminderCount === 4, 'four reminders')
  await s.cluster.pass(2_000)
  await s.complete(s.adder.jobs.sendEvent('a', 'paid', true))
  assert.equal(await resultOf(s), 20)
})

story('a late event does not beat what has won its race, however that is wrapped', async (s) => {
  const rivals: Record<string, (job: RunningJob<string>) => Promise<unknown>> = {
    helper: async (job) => void (await job.sleep('end', 1_000)),
    all: (job) => Promise.all([job.sleep('end', 1_000), job.sleep('other', 500)]).then(() => undefined),
    // The event arrives before this step is recorded, and after the run has looked for it.
    step: (job) => job.step('ask', () => s.adder.jobs.sendEvent(job.id, 'paid', true).then(() => undefined)),
  }
  await deploy(s, async (job) => {
    const isPaid = await Promise.race([job.waitForEvent('paid'), rivals[job.id]?.(job)])
    await job.sleep('cool off', 10_000)
    return isPaid ? 'shipped' : 'cancelled'
  })
  for (const id of Object.keys(rivals)) {
    await s.complete(s.adder.jobs.add('', { id }))
    await s.cluster.pass(5_000)
    await s.complete(s.adder.jobs.sendEvent(id, 'paid', true))
    assert.deepEqual([id, await resultOf(s, id)], [id, 'cancelled'])
  }
})

story('the error of a step is recorded if the handler goes on after it', async (s) => {
  const ran: string[] = []
  const seen: unknown[] = []
  const charge = (): void => {
    if (ran.push('charge') === 1) throw Object.assign(new RangeError('declined'), { code: 402, card: '4111' })
  }
  await begin(s, async (job) => {
    try {
      await job.step('charge', charge)
    } catch (error) {
      seen.push({ ...(error as object), text: String(error) })
      await job.step('cancel', () => ran.push('cancel'))
      await job.sleep('grace', 1_000)
      throw error
    }
  })
  await s.untilState('a', 'dead')
  const copy = { name: 'RangeError', code: 402, text: 'RangeError: declined' }
  assert.deepEqual(
    [ran, seen],
    [
      ['charge', 'cancel'],
      [copy, copy],
    ],
  )

  await s.complete(s.adder.jobs.retryDeadLetters())
  await s.untilState('a', 'finished')
  assert.deepEqual(ran, ['charge', 'cancel', 'charge'])
})

story('a caught error is recorded before its job sleeps, and before the next step begins', async (s) => {
  const charged: string[] = []
  const first = s.program('first')
  const handlerOf =
    (refund: () => unknown): Handler =>
    async (job) => {
      const grace = job.sleep('grace', 1_000)
      try {
        return await job.step('charge', () => charged.push(job.id) && assert.fail('declined'))
      } catch {
        await (job.id === 'sleeps' ? grace : job.step('refund', refund))
        return 'unpaid'
      }
    }
  await s.complete(s.adder.jobs.addAll(['sleeps', 'crashes'].map((id) => ({ id, data: '' }))))
  const crash = (): Promise<never> => {
    first.machine.kill()
    return forever
  }
  await s.complete(first.jobs.work(handlerOf(crash), quiet))
  await s.cluster.until(() => !first.machine.isRunning, 'the worker dies')
  await deploy(s, handlerOf(String))
  assert.deepEqual([await resultOf(s, 'sleeps'), await resultOf(s, 'crashes')], ['unpaid', 'unpaid'])
  assert.deepEqual(charged, ['sleeps', 'crashes'])
})

story('an error that is rethrown after its compensation makes a dead letter at once', async (s) => {
  let runCount = 0
  await begin(s, async (job) => {
    runCount++
    await job
      .step('charge', () => assert.fail('declined'))
      .catch(async (error) => {
        await job.step('cancel', () => undefined)
        throw error
      })
  })
  await s.untilState('a', 'dead')
  assert.equal(runCount, 1)
})

story(
  'retryIf gets what a step has thrown, and a value that cannot be recorded is not made again',
  async (s) => {
    const thrown = new RangeError('declined')
    const asked: unknown[] = []
    let runCount = 0
    const work: Record<string, () => unknown> = {
      a: () => Promise.reject(thrown),
      b: () => BigInt(++runCount),
    }
    await begin(s, (job) => job.step('one', work[job.id] as () => unknown), {
      retryIf: (error) => asked.push(error) === 0,
    })
    await s.complete(s.adder.jobs.add('', { id: 'b' }))
    for (const id of ['a', 'b']) await s.untilState(id, 'dead')
    assert.deepEqual([asked.map((error) => error === thrown), runCount], [[true], 1])
  },
)

story('a job waits for the calls that its handler has not awaited, and fails with them', async (s) => {
  const program = s.program('w')
  const parts = program.queue('parts')
  const count = (job: RunningJob<string>) => async (keys: TransactionKeys) => {
    await keys.get(job.id)
    assert.ok(job.attempt > 1)
    keys.putJson(job.id, job.attempt)
  }
  const calls: Record<string, Handler> = {
    commit: (job) => job.commit(count(job)),
    commitStep: (job) => job.commitStep('count', count(job)),
    children: (job) =>
      job.children(
        'parts',
        parts,
        names('part', 600).map((data) => ({ data })),
      ),
  }
  await s.complete(program.jobs.work((job) => void calls[job.id]?.(job), quiet))
  for (const id of Object.keys(calls)) {
    await s.complete(s.adder.jobs.add('', { id }))
    await s.untilState(id, 'finished')
  }
  const { keys } = s.adder
  const found = await s.complete(
    Promise.all([keys.getJson('commit'), keys.getJson('commitStep'), parts.counts()]),
  )
  assert.deepEqual(found, [2, 2, { ...none, pending: 600 }])
})

story('a handler does not catch the failures of the cluster, which use up no attempt', async (s) => {
  const program = s.program('w')
  const parts = program.queue('parts')
  const [caught, reported]: [unknown[], unknown[]] = [[], []]
  const wasStarted = new Set<string>()
  const calls: Record<
    string,
    (job: RunningJob<string>, refuse: (code?: ErrorCode) => void) => Promise<unknown>
  > = {
    step: (job, refuse) => job.step('hold', () => refuse()),
    commitStep: (job, refuse) => job.commitStep('hold', async () => refuse('outcome-unknown')),
    'record of an error': async (job, refuse) => {
      await job.step('charge', () => assert.fail('declined')).catch(() => refuse())
      await job.step('cancel', () => undefined)
    },
    'new children': (job, refuse) => {
      refuse()
      return job.children('parts', parts, [{ data: '' }])
    },
    'results of children': (job, refuse) => {
      if (wasStarted.has(job.id)) refuse()
      wasStarted.add(job.id)
      return job.children('parts', parts, [{ data: '' }])
    },
  }
  const handler: Handler = (job) => {
    const refuse = (code: ErrorCode = 'disk-full'): void => {
      if (!reported.includes(job.id)) program.line.refusal = new QuorateError(code, job.id)
    }
    return calls[job.id]?.(job, refuse).catch((error) => caught.push(error))
  }
  const onError = (error: unknown): void => {
    reported.push((error as QuorateError).message)
    program.line.refusal = undefined
  }
  await s.complete(
    Promise.all([parts.work(() => undefined), program.jobs.work(handler, { attempts: 1, onError })]),
  )
  for (const id of Object.keys(calls)) {
    await s.complete(s.adder.jobs.add('', { id }))
    await s.untilState(id, 'finished')
  }
  assert.deepEqual([caught, reported], [[], Object.keys(calls)])
})

test('steps that a full quota refuses side by side use up no attempt', async () => {
  const s = await Story.start<string>(1, ['--jobs-quota-bytes=1048576'])
  const program = s.program('w')
  const parts = program.queue('parts')
  const large = [{ data: 'x'.repeat(300_000) }]
  await s.complete(parts.addAll([...large, ...large, ...large]))
  const handler: Handler = (job) =>
    Promise.all(['one', 'two'].map((name) => job.children(name, parts, large)))
  await s.complete(s.adder.jobs.add('', { id: 'a' }))
  await s.complete(program.jobs.work(handler, { ...quiet, attempts: 1, backoffMs: dayMs }))
  await s.cluster.pass(1_000)
  assert.partialDeepStrictEqual(await s.complete(s.adder.jobs.get('a')), { state: 'delayed', attempts: 0 })
})

story('a handler catches a timeout of its own work in a commitStep', async (s) => {
  const late = new QuorateError('timeout', 'another job is still running')
  await begin(s, (job) => job.commitStep('book', () => Promise.reject(late)).catch((error) => error.code))
  assert.equal(await resultOf(s), 'timeout')
})

story('a job does not finish without its keys if its handler catches a failure of the cluster', async (s) => {
  const program = s.program('w')
  let runCount = 0
  const handler: Handler = (job) =>
    job
      .commit(async (keys) => {
        keys.putJson('billed', ++runCount)
        if (runCount === 1) program.line.refusal = new QuorateError('disk-full', 'says the test')
      })
      .catch(() => {
        program.line.refusal = undefined
      })
  await s.complete(Promise.all([s.adder.jobs.add('', { id: 'a' }), program.jobs.work(handler, quiet)]))
  await s.untilState('a', 'finished')
  assert.equal(await s.complete(s.adder.keys.getJson('billed')), 2)
})

story('a step that the stop of its worker aborts runs again, and is not compensated', async (s) => {
  const ran: string[] = []
  const handler: Handler = async (job) => {
    try {
      return await job.step('charge', async () => {
        if (ran.push('charge') > 1) return 'paid'
        await once(job.signal, 'abort')
        throw job.signal.reason
      })
    } catch {
      return await job.step('refund', () => ran.push('refund'))
    }
  }
  const old = await begin(s, handler)
  await s.cluster.until(() => ran.length > 0, 'the charge begins')
  await s.complete(old.stop({ timeoutMs: 100 }))
  await deploy(s, handler)
  assert.deepEqual([await resultOf(s), ran], ['paid', ['charge', 'charge']])
})

story(
  'a step that the stop of its worker aborts runs again at once, although its handler then sleeps',
  async (s) => {
    let chargeCount = 0
    const handler: Handler = (job) => {
      const grace = job.sleep('grace', dayMs)
      const charge = async (): Promise<string> => {
        if (++chargeCount > 1) return 'paid'
        await once(job.signal, 'abort')
        throw job.signal.reason
      }
      return job.step('charge', charge).catch(() => grace)
    }
    const old = await begin(s, handler)
    await s.cluster.until(() => chargeCount > 0, 'the charge begins')
    await s.complete(old.stop({ timeoutMs: 100 }))
    assert.equal(await s.stateOf('a'), 'waiting')
    await deploy(s, handler)
    assert.equal(await resultOf(s), 'paid')
  },
)

story('any event wakes a job that sleeps in a wait which a deploy has renamed', async (s) => {
  const old = await begin(s, (job) => job.waitForEvent('ok'))
  await s.untilState('a', 'sleeping')
  await s.complete(old.stop())
  await deploy(s, (job) => job.waitForEvent('approved'))
  await s.complete(s.adder.jobs.sendEvent('a', 'approved', 'by Ada'))
  assert.equal(await resultOf(s), 'by Ada')
})

story('a job with steps goes on to its end before its replacement begins', async (s) => {
  const events: string[] = []
  await begin(s, async (job) => {
    await job.step('begin', () => events.push(`${job.data} begins`))
    await job.sleep('nap', 5_000)
    events.push(`${job.data} ends`)
  })
  await s.untilState('a', 'sleeping')
  await s.complete(s.adder.jobs.add('newer', { id: 'a', replace: true }))
  await s.untilState('a', 'finished')
  assert.deepEqual(events, ['order begins', 'order ends', 'newer begins', 'newer ends'])
})

story('a cancelled job records no further step', async (s) => {
  const codes: unknown[] = []
  await begin(s, async (job) => {
    await s.adder.jobs.cancel('a')
    await job.step('ship', () => 1).catch((error) => codes.push(error.code))
    await job.sleep('nap', 1_000)
  })
  await s.cluster.pass(5_000)
  assert.deepEqual([codes, await s.stateOf('a')], [['cancelled'], 'cancelled'])
})
