import assert from 'node:assert/strict'
import test from 'node:test'
import {
  disturb,
  run,
  type SimulatedProgram,
  SimulatedStore,
} from '../../../test/support/coordination/simulated-store.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { createCoordination } from './recipes.ts'

test('items are taken in order, and each by one program', () =>
  run(async ({ queue }, program, { scheduler }) => {
    const mails = queue<{ to: string }>('mails')
    const takers = Array.from({ length: 4 }, async () => {
      const seen: string[] = []
      for (let i = 0; i < 5; i++) {
        const job = await mails.take()
        assert.deepEqual([job.attempt, job.isHeld], [1, true])
        seen.push(job.item.to)
        await scheduler.wait(20)
        await job.done()
      }
      return seen
    })
    const names = Array.from({ length: 20 }, (_, i) => `user ${String(i).padStart(2, '0')}`)
    for (const to of names) await mails.add({ to })
    const seen = await Promise.all(takers)
    assert.deepEqual(seen.flat().sort(), names)
    for (const part of seen) assert.deepEqual(part, [...part].sort())
    assert.equal(await program.count(''), 0)
    await assert.rejects(mails.take({ waitMs: 0 }), { code: 'timeout' })
  }))

test('an item comes back when its program dies or gives it back, and cannot be finished late', () =>
  run(async ({ queue }, _, server) => {
    const worker = server.open('worker')
    const jobs = queue<string>('jobs')
    await jobs.add('first')
    await jobs.add('second')
    const lost = await createCoordination(worker.environment).queue<string>('jobs').take({ ttlSeconds: 3 })
    assert.equal(lost.item, 'first')
    worker.machine.pause()
    const second = await jobs.take()
    assert.equal(second.item, 'second')
    const again = await jobs.take()
    assert.deepEqual([again.item, again.attempt], ['first', 2])
    assert.ok(again.fencingToken > lost.fencingToken)
    worker.machine.resume()
    await assert.rejects(lost.done(), { code: 'lease-not-found' })
    await again.release()
    const last = await jobs.take()
    assert.deepEqual([last.item, last.attempt], ['first', 3])
    await last.done()
    await second.done()
    await assert.rejects(jobs.take({ waitMs: 100 }), { code: 'timeout' })
  }))

test('every item is finished once while programs are paused and cut off', async () => {
  for (let seed = 1; seed <= (isThorough ? 10 : 1); seed++) {
    const server = new SimulatedStore(seed)
    const { scheduler, random } = server
    const programs = ['a', 'b', 'c'].map((name) => server.open(name))
    const finished: number[] = []
    let lostCount = 0
    const work = async (program: SimulatedProgram): Promise<void> => {
      const jobs = createCoordination(program.environment).queue<number>('jobs')
      while (scheduler.now < 200_000) {
        try {
          await using job = await jobs.take({ ttlSeconds: 2, waitMs: 5_000 })
          await new Promise<void>((resolve) => program.machine.process.after(2_000 * random.unit(), resolve))
          await job.done()
          finished.push(job.item)
        } catch (error) {
          if (isQuorateError(error, 'lease-not-found')) lostCount++
          else if (!isQuorateError(error, 'timeout', 'outcome-unknown')) throw error
        }
      }
    }
    const adder = createCoordination(server.open('adder').environment).queue<number>('jobs')
    for (let i = 0; i < 60; i++) await scheduler.complete(adder.add(i))
    await scheduler.complete(
      Promise.all([...programs.map(work), disturb(server, programs, 150_000)]),
      300_000,
    )
    assert.equal(new Set(finished).size, finished.length, `seed ${seed}: an item was finished twice`)
    // The response to `done` can be lost.
    assert.ok(finished.length > 50, `seed ${seed}: only ${finished.length} items were finished`)
    assert.ok(lostCount > 0, `seed ${seed}: no item was lost`)
    const { count } = await scheduler.complete(programs[0]?.list('jobs/') ?? Promise.reject())
    assert.equal(count, 0, `seed ${seed}: keys are left`)
  }
})

test('an entry into the line that arrives after its retry blocks neither a queue nor a semaphore', (t) =>
  run(async ({ queue, semaphore }, program) => {
    const jobs = queue<string>('jobs')
    await jobs.add('first')
    await jobs.add('second')
    const takers = [() => jobs.take({ waitMs: 1_000 }), () => semaphore('two', 2, { waitMs: 1_000 })]
    for (const take of takers) {
      const transaction = t.mock.method(program, 'transaction')
      transaction.mock.mockImplementationOnce(() => Promise.reject(new QuorateError('outcome-unknown', '')))
      await take()
      transaction.mock.restore()
      await program.transaction(transaction.mock.calls[0]?.arguments[0] ?? assert.fail())
      await take()
    }
  }))
