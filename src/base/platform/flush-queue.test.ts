import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { flushSoon, gatheringReads, holdingWrites } from './flush-queue.ts'
import { createNodeTime } from './time.ts'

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

test('gathered reads keep their bytes and their order, whatever their number and size', async () => {
  const sent = Array.from({ length: 300 }, (_, at) => `${at} `.repeat(at % 100 === 10 ? 5_000 : 500))
  const received: string[] = []
  const read = gatheringReads((bytes) => received.push(new TextDecoder().decode(bytes)))
  const shared = new Uint8Array(64 * 1024)
  for (const text of sent) read(shared.subarray(0, new TextEncoder().encodeInto(text, shared).written))
  assert.ok(received.length < sent.length)
  await nextTurn()
  assert.ok(received.join() === sent.join())
})

test('a turn begins after the gathered reads, also if it was asked for before them', async () => {
  let count = 0
  const turn = createNodeTime().yieldTurn()
  gatheringReads(() => count++)(Uint8Array.of(1))
  await turn
  assert.equal(count, 1)
})
