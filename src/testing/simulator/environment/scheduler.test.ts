import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../../base/util/index.ts'
import { Scheduler } from './scheduler.ts'

test('events run in order of time and then of creation, and cancelled ones do not run', async () => {
  const scheduler = new Scheduler()
  const seen: string[] = []
  scheduler.at(5, () => seen.push(`late at ${scheduler.now}`))
  scheduler.at(1, () => seen.push('first'))
  scheduler.at(1, () => seen.push('second'))
  scheduler.cancel(scheduler.at(2, () => seen.push('never')))
  scheduler.at(3, () => scheduler.after(1, () => seen.push(`nested at ${scheduler.now}`)))
  await scheduler.run(10)
  assert.deepEqual(seen, ['first', 'second', 'nested at 4', 'late at 5'])
  assert.equal(scheduler.now, 10)
})

test('an event that is created for the current time runs after those that were already due then', async () => {
  const scheduler = new Scheduler()
  const seen: string[] = []
  const note = (name: string) => () => void seen.push(name)
  scheduler.at(1, () => {
    seen.push('first')
    scheduler.after(0, () => {
      seen.push('third')
      scheduler.after(0, note('sixth'))
      scheduler.at(0.5, note('seventh'))
    })
    scheduler.cancel(scheduler.after(0, note('never')))
    scheduler.after(0, note('fourth'))
    scheduler.after(0, note('fifth'))
  })
  scheduler.at(1, note('second'))
  scheduler.at(2, note('last'))
  assert.equal(await scheduler.runUntil(() => seen.length === 4, 10), true)
  await scheduler.run(1)
  assert.deepEqual(seen, ['first', 'second', 'third', 'fourth', 'fifth', 'sixth', 'seventh', 'last'])
})

test('random insertions and removals keep the heap sorted', async () => {
  const random = new SeededRandom(3)
  const scheduler = new Scheduler()
  const times: number[] = []
  for (let i = 0; i < 500; i++) scheduler.at(random.between(0, 100), () => times.push(scheduler.now))
  await scheduler.run(100)
  assert.deepEqual(
    times,
    times.toSorted((left, right) => left - right),
  )
  assert.equal(times.length, 500)
})

test('three interleaved async functions always run in the same order', async () => {
  const run = async (seed: number): Promise<string> => {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    let order = ''
    const work = async (name: string): Promise<void> => {
      for (let round = 0; round < 20; round++) {
        await scheduler.wait(random.between(0, 3))
        order += name
        await undefined
        await scheduler.wait(0)
        order += name.toUpperCase()
      }
    }
    await scheduler.complete(Promise.all([work('a'), work('b'), work('c')]))
    return `${order} ${scheduler.digest}`
  }
  const orders = new Set<string>()
  for (let i = 0; i < 200; i++) orders.add(await run(5))
  assert.equal(orders.size, 1)
  assert.notEqual(await run(6), [...orders][0])
})

test('an event and the awaits that follow from it are one step', async () => {
  const scheduler = new Scheduler()
  const seen: string[] = []
  const deep = async (depth: number): Promise<void> => {
    if (depth > 0) await deep(depth - 1)
  }
  void scheduler.wait(1).then(async () => {
    await deep(1000)
    seen.push('chain')
  })
  scheduler.at(1, () => seen.push('next event'))
  await scheduler.run(2)
  assert.deepEqual(seen, ['chain', 'next event'])
})

test('`complete` returns the outcome, and fails if the promise does not settle in time', async () => {
  const scheduler = new Scheduler()
  assert.equal(await scheduler.complete(scheduler.wait(5).then(() => 'x')), 'x')
  await assert.rejects(
    scheduler.complete(scheduler.wait(1).then(() => Promise.reject(new Error('no')))),
    /no/,
  )
  await assert.rejects(scheduler.complete(new Promise(() => undefined), 100), /did not settle within 100/)
})

test('an error in an event ends the run, and a noted value changes the digest', async () => {
  const scheduler = new Scheduler()
  const before = scheduler.digest
  scheduler.note(1)
  assert.notEqual(scheduler.digest, before)
  scheduler.at(1, () => {
    throw new Error('broken invariant')
  })
  await assert.rejects(scheduler.run(2), /broken invariant/)
})
