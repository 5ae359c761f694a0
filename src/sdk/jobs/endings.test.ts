// The end of a job, when its run has lost the lock or its commit fails. On whole nodes and in virtual time.
import assert from 'node:assert/strict'
import { none, quiet, type Story, story } from '../../../test/support/jobs/job-story.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { RunningJob, TransactionKeys } from './index.ts'

async function bill(keys: TransactionKeys): Promise<void> {
  keys.putJson('billed', ((await keys.getJson<number>('billed')) ?? 0) + 1)
}

const stateOf = (s: Story<string>): Promise<string | undefined> => s.stateOf('a')

story('a run that has lost its lock can change nothing, and is told so', async (s) => {
  for (const knowsOfLoss of [true, false]) {
    const id = `job ${knowsOfLoss}`
    const woken = Promise.withResolvers<void>()
    const codes: unknown[] = []
    const stale = await s.worker(
      `stale ${knowsOfLoss}`,
      async (job) => {
        await woken.promise
        const calls = [job.commit(bill), job.commitStep('bill', bill), job.step('mail', () => 1)]
        for (const call of await Promise.allSettled(calls))
          codes.push(call.status === 'rejected' && call.reason.code)
      },
      quiet,
    )
    await s.complete(s.adder.jobs.add('invoice', { id }))
    await s.untilState(id, 'running')
    // The clock of a machine that is suspended stands still.
    if (!knowsOfLoss) stale.program.machine.clock.setRate(0.001)
    stale.program.machine.pause()
    await s.untilState(id, 'waiting')
    stale.program.machine.clock.setRate(1)
    await s.complete(s.adder.jobs.pause())
    if (!knowsOfLoss) woken.resolve()
    stale.program.machine.resume()
    await s.cluster.pass(100)
    woken.resolve()
    await s.complete(stale.worker.stop())
    assert.deepEqual([codes, await s.stateOf(id)], [Array(3).fill('job-lock-lost'), 'waiting'])
    assert.equal(await s.complete(s.adder.keys.getJson('billed')), undefined)
    await s.complete(s.adder.jobs.drain().then(() => s.adder.jobs.resume()))
  }
})

story(
  'a handler that gives up during an outage does not finish its job, although the cluster still knows its lock',
  async (s) => {
    const events: string[] = []
    const handler = async ({ signal }: RunningJob<string>): Promise<void> => {
      if (events.push('runs') > 1) return
      await new Promise((end) => signal.addEventListener('abort', end))
      events.push(signal.reason.code)
    }
    await s.worker('w', handler, quiet)
    await s.complete(s.adder.jobs.add('invoice', { id: 'a' }))
    await s.cluster.until(() => events.length === 1, 'the job runs')
    s.cluster.crash(s.cluster.node(0))
    await s.cluster.pass(35_000)
    await s.cluster.startAll()
    await s.untilState('a', 'finished')
    assert.deepEqual(events, ['runs', 'job-lock-lost', 'runs'])
  },
)

story('a job that is cancelled during a commit which then fails learns of it', async (s) => {
  const codes: string[] = []
  await s.worker('w', async (job) => {
    const failing = async (): Promise<never> => {
      await s.adder.jobs.cancel('a')
      await s.adder.sleep(100)
      throw new Error('out of stock')
    }
    await assert.rejects(job.commit(failing))
    await s.adder.sleep(1)
    codes.push(job.signal.reason?.code)
  })
  await s.complete(s.adder.jobs.add('invoice', { id: 'a' }))
  await s.cluster.until(() => codes.length > 0, 'the handler ends')
  assert.deepEqual(codes, ['cancelled'])
})

story('a commit whose response is lost has happened once, and the job does not run again', async (s) => {
  const told: unknown[] = []
  const handler = (job: RunningJob<string>): Promise<void> =>
    job.commit(async (keys) => {
      await bill(keys)
      let count = 0
      program.line.faults = { delayMs: () => 1, losesResponse: () => ++count === 1 }
    })
  const { program } = await s.worker('w', handler, {
    onError: (error) => told.push(isQuorateError(error) && error.code),
  })
  await s.complete(s.adder.jobs.add('invoice', { id: 'a' }))
  await s.untilCounts(none)
  await s.cluster.pass(5_000)
  assert.deepEqual(
    [await stateOf(s), await s.complete(s.adder.keys.getJson('billed')), told],
    ['finished', 1, ['outcome-unknown']],
  )
})

story(
  'a cancelled job whose commit was refused stays cancelled, and so does one with a refused step',
  async (s) => {
    const changes: Record<string, (job: RunningJob<string>) => Promise<unknown>> = {
      commit: (job) => job.commit(bill),
      commitStep: (job) => job.commitStep('bill', bill),
      step: (job) => job.step('mail', () => 1),
      children: (job) => job.children('parts', program.queue('parts'), [{ data: 'part' }]),
    }
    const codes: unknown[] = []
    const { program } = await s.worker('w', async (job): Promise<void> => {
      await s.adder.jobs.cancel(job.id)
      await changes[job.id]?.(job).catch((error) => codes.push(error.code))
    })
    for (const id of Object.keys(changes)) {
      await s.complete(s.adder.jobs.add('invoice', { id }))
      await s.cluster.pass(2_000)
      assert.deepEqual([id, codes.splice(0), await s.stateOf(id)], [id, ['cancelled'], 'cancelled'])
    }
    assert.equal(await s.complete(s.adder.keys.getJson('billed')), undefined)
  },
)

story('a job whose end cannot be stored while its lock lasts runs again', async (s) => {
  let runCount = 0
  const { program } = await s.worker(
    'w',
    () => {
      if (++runCount > 1) return
      s.cluster.network.partition(
        [program.machine.name],
        s.cluster.nodes.map(({ name }) => name),
        'both',
      )
    },
    quiet,
  )
  await s.complete(s.adder.jobs.add('export', { id: 'a' }))
  await s.cluster.until(() => runCount === 1, 'the job runs')
  await s.cluster.pass(35_000)
  s.cluster.network.heal()
  await s.untilCounts(none)
  assert.deepEqual([await stateOf(s), runCount], ['finished', 2])
})

story('conflicts of a commit use up no attempt', async (s) => {
  let triesLeft = 70
  const disturbed = async (keys: TransactionKeys): Promise<void> => {
    await bill(keys)
    if (triesLeft-- > 0) await s.adder.keys.runTransaction(async (other) => other.putJson('billed', 0))
  }
  const errors: unknown[] = []
  await s.worker('w', (job) => job.commit(disturbed), { attempts: 1, onError: (error) => errors.push(error) })
  await s.complete(s.adder.jobs.add('invoice', { id: 'a' }))
  await s.untilCounts(none)
  assert.deepEqual(
    errors.map((error) => isQuorateError(error, 'conflict')),
    [true, true],
  )
  assert.deepEqual([await stateOf(s), await s.complete(s.adder.keys.getJson('billed'))], ['finished', 1])
})

story('a handler that catches the conflict of its commit finishes its job', async (s) => {
  const disturbed = async (keys: TransactionKeys): Promise<void> => {
    await bill(keys)
    await s.adder.keys.runTransaction(async (other) => other.putJson('billed', 0))
  }
  const codes: unknown[] = []
  await s.worker('w', (job) => job.commit(disturbed).catch((error) => codes.push(error.code)))
  await s.complete(s.adder.jobs.add('invoice', { id: 'a' }))
  await s.untilState('a', 'finished')
  assert.deepEqual(codes, ['conflict'])
})

story('a late call in a commit fails it, although the transaction is still open', async (s) => {
  let late: Promise<void> | undefined
  const forgetful = async (keys: TransactionKeys): Promise<void> => {
    keys.put('order', 'placed')
    late = assert.rejects(bill(keys), /has ended/)
  }
  await s.worker('w', (job) => job.commit(forgetful), { ...quiet, attempts: 1 })
  await s.complete(s.adder.jobs.add('invoice', { id: 'a' }))
  await s.untilCounts({ ...none, dead: 1 })
  await late
  assert.equal(await s.complete(s.adder.keys.getText('order')), undefined)
})

story('a call for a job that fails without being awaited fails its transaction', async (s) => {
  const { jobs, keys, line } = s.adder
  const refused = keys.runTransaction(async (own) => {
    line.refusal = new QuorateError('permission-denied', 'the status is secret')
    own.addJob(jobs, 'invoice', { id: 'a' }).catch(() => {
      line.refusal = undefined
    })
  })
  await assert.rejects(s.complete(refused), /the status is secret/)
  assert.equal(await stateOf(s), undefined)
})

story('a read of a commit that the cluster fails uses up no attempt, and finishes no job', async (s) => {
  const refused = new Set<string>()
  /** Bills after a read, which fails in the first run. */
  const billAfter =
    (id: string, read: (keys: TransactionKeys) => Promise<unknown>) => async (keys: TransactionKeys) => {
      if (!refused.has(id)) program.line.refusal = new QuorateError('no-leader', 'the majority is lost')
      refused.add(id)
      await read(keys).finally(() => {
        program.line.refusal = undefined
      })
      await bill(keys)
    }
  const readKey = (keys: TransactionKeys) => keys.get('price')
  const calls: Record<string, (job: RunningJob<string>) => Promise<unknown>> = {
    commit: (job) => job.commit(billAfter(job.id, readKey)),
    caught: (job) => job.commit(billAfter(job.id, readKey)).catch(() => undefined),
    commitStep: (job) => job.commitStep('bill', billAfter(job.id, readKey)),
    status: (job) => job.commit(billAfter(job.id, (keys) => keys.cancelJob(program.jobs, 'reminder'))),
    // A timeout of the handler's own work is no failure of the cluster.
    own: (job) =>
      job.commit(() => Promise.reject(new QuorateError('timeout', 'another job is still running'))),
  }
  const { program } = await s.worker('w', (job): unknown => calls[job.id]?.(job), { ...quiet, attempts: 1 })
  const ends: string[] = []
  for (const id of Object.keys(calls)) {
    await s.complete(s.adder.jobs.add('invoice', { id }))
    const statuses = await s.complete(Array.fromAsync(s.adder.jobs.watch(id)))
    ends.push(`${id} ${statuses.at(-1)?.state} ${await s.complete(s.adder.keys.getJson('billed'))}`)
  }
  assert.deepEqual(ends, [
    'commit finished 1',
    'caught finished 2',
    'commitStep finished 3',
    'status finished 4',
    'own dead 4',
  ])
})
