import assert from 'node:assert/strict'
import test from 'node:test'
import { run } from '../../../test/support/coordination/simulated-store.ts'
import type { Lock } from './lock.ts'

test('a shared lock has several owners, and who asks for it alone waits for those before', () =>
  run(async ({ lock }, program, { scheduler }) => {
    const order: string[] = []
    const take = async (name: string, shared: boolean): Promise<Lock> => {
      const held = await lock('file', { shared })
      order.push(name)
      return held
    }
    const readers = await Promise.all([take('reader', true), take('reader', true)])
    const writer = take('writer', false)
    await scheduler.wait(100)
    const late = take('late reader', true)
    await scheduler.wait(1_000)
    assert.deepEqual(order, ['reader', 'reader'])
    await readers[0]?.release()
    await scheduler.wait(1_000)
    assert.equal(order.length, 2)
    await readers[1]?.release()
    await (await writer).release()
    await (await late).release()
    assert.deepEqual(order, ['reader', 'reader', 'writer', 'late reader'])
    assert.equal(await program.count(''), 0)
  }))

test('a semaphore never has more owners than its count, and uses all of them', () =>
  run(async ({ semaphore }, program, { scheduler }) => {
    let count = 0
    let countMax = 0
    const work = async (): Promise<void> => {
      await using permit = await semaphore('exports', 3)
      countMax = Math.max(countMax, ++count)
      await scheduler.wait(100)
      assert.ok(permit.isHeld)
      count--
    }
    await Promise.all(Array.from({ length: 20 }, work))
    assert.equal(countMax, 3)
    const held = await Promise.all([1, 2, 3].map(() => semaphore('exports', 3)))
    await assert.rejects(semaphore('exports', 3, { waitMs: 0 }), { code: 'timeout' })
    await program.delete('exports/held/', { prefix: true })
    await using next = await semaphore('exports', 3, { waitMs: 0 })
    assert.ok(held.every(({ fencingToken }) => fencingToken < next.fencingToken))
    await assert.rejects(semaphore('exports', 0), { code: 'invalid-argument' })
  }))

test('a barrier opens when all have come, and not before', () =>
  run(async ({ barrier }, program, { scheduler }) => {
    let passedCount = 0
    const pass = (): Promise<unknown> => barrier('start', 3).then(() => passedCount++)
    await assert.rejects(barrier('start', 3, { waitMs: 100 }), { code: 'timeout' })
    const early = [pass(), pass()]
    await scheduler.wait(30_000)
    assert.equal(passedCount, 0)
    await Promise.all([...early, pass()])
    // A latecomer passes, too.
    await pass()
    assert.equal(await program.count('start/here/'), 0)
  }))

test('a barrier does not open because the history was compacted', () =>
  run(async ({ barrier }, program, server) => {
    const writer = server.open('writer')
    program.responseMs = 1_000
    const early = assert.rejects(barrier('start', 2, { waitMs: 10_000 }), { code: 'timeout' })
    for (let i = 0; i < 100; i++) await writer.compact((await writer.put('other', '')).revision)
    await early
  }))

test('work is done once for a key, and its result is kept', () =>
  run(async ({ once }, _, { scheduler }) => {
    let runCount = 0
    const pay = (): Promise<{ receipt: number }> =>
      once('payments/42', async () => {
        await scheduler.wait(100)
        return { receipt: ++runCount }
      })
    const results = await Promise.all([pay(), pay(), pay()])
    assert.deepEqual(results, [{ receipt: 1 }, { receipt: 1 }, { receipt: 1 }])
    const fails = once('payments/43', async () => {
      throw new Error('no money')
    })
    await assert.rejects(fails, /no money/)
    assert.equal(await once('payments/43', async () => 'paid', { keepSeconds: 5 }), 'paid')
    await scheduler.wait(10_000)
    assert.equal(await once('payments/43', async () => 'paid again'), 'paid again')
  }))
