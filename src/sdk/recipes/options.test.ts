import assert from 'node:assert/strict'
import test from 'node:test'
import { run } from '../../../test/support/coordination/simulated-store.ts'

/** Calls a method as plain JavaScript may. */
function call(target: object, name: string, ...given: unknown[]): unknown {
  return Reflect.apply(Reflect.get(target, name), target, given)
}

test('a released function that ignores an option still works, and warns once', async (t) => {
  const emitted = t.mock.method(process, 'emitWarning', () => undefined)
  await run(async (recipes, program) => {
    const queue = recipes.queue<number>('mail')
    for (const item of [1, 2]) await call(queue, 'add', item, { delayMs: 5_000, priority: undefined })
    await Promise.all([3].map(queue.add))
    const job = await queue.take()
    assert.equal(job.item, 1)
    await call(job, 'done', new Event('abort'))
    await recipes.runTransaction(async (keys) => {
      call(keys, 'put', 'a/1', 'x', { leese: 1n })
      call(keys, 'delete', 'a/', { prefix: true })
    })
    assert.notEqual(await program.environment.store.get('a/1'), undefined)
  })
  assert.deepEqual(
    emitted.mock.calls.map((made) => made.arguments[0]),
    [
      'queue.add ignores the option "delayMs"; for delays and retries, use jobs() in place of queue()',
      'runTransaction: put ignores the option "leese"; did you mean "lease"?',
      'runTransaction: delete ignores the option "prefix"; it takes no options',
    ],
  )
})
