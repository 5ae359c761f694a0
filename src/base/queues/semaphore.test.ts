import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { Semaphore } from './index.ts'

test('a semaphore runs at most its count of actions, and the others in the order of their calls', async () => {
  const semaphore = new Semaphore(2)
  const running = new Map<string, () => void>()
  const run = (name: string): Promise<void> =>
    semaphore.run(() => new Promise((resolve) => running.set(name, resolve)))
  const finish = async (name: string): Promise<string> => {
    running.get(name)?.()
    running.delete(name)
    await setImmediate()
    return [...running.keys()].join()
  }
  const runs = ['a', 'b', 'c', 'd'].map(run)
  assert.deepEqual([[...running.keys()].join(), semaphore.waitingCount], ['a,b', 2])
  assert.equal(await finish('b'), 'a,c')
  runs.push(run('late'))
  assert.equal(await finish('a'), 'c,d')
  assert.equal(await finish('c'), 'd,late')
  for (const name of ['d', 'late']) await finish(name)
  await Promise.all(runs)
})

test('an action that fails releases the semaphore', async () => {
  const semaphore = new Semaphore(1)
  await assert.rejects(semaphore.run(() => Promise.reject(new Error('failed'))))
  const next = semaphore.run(async () => 'next')
  assert.equal(semaphore.waitingCount, 0)
  assert.equal(await next, 'next')
})
