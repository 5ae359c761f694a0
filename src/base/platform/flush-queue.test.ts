import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { flushSoon, holdingWrites } from './flush-queue.ts'

/** Two callbacks in one turn of the event loop, as for two sockets that are ready. Returns the order of their work. */
async function eventsOf(wrap: typeof holdingWrites<string>): Promise<string[]> {
  const events: string[] = []
  const handle = wrap((name) => {
    events.push(`handle ${name}`)
    flushSoon({ flush: () => events.push(`flush ${name}`) })
  })
  for (const name of ['a', 'b']) setImmediate(handle, name)
  await nextTurn()
  await nextTurn()
  return events
}

test('replies to received data wait until the other sockets are read', async () => {
  assert.deepEqual(await eventsOf(holdingWrites), ['handle a', 'handle b', 'flush a', 'flush b'])
})

test('other output leaves before the next callback, also after a handler has thrown', async () => {
  const failing = holdingWrites<string>((text) => assert.fail(text))
  assert.throws(() => failing('boom'), /boom/)
  assert.deepEqual(await eventsOf((handle) => handle), ['handle a', 'flush a', 'handle b', 'flush b'])
})
