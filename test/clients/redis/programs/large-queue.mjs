// Operations of BullMQ on a whole queue. Each is one script, however many jobs there are.
import assert from 'node:assert/strict'
import { Queue } from 'bullmq'
import { Redis } from 'ioredis'

const bulkSize = 1_000

/** Fills and empties a queue in each way. `noted` gets the name and the duration of each operation. */
export async function emptyLargeQueues(url, jobCount, noted) {
  const queue = new Queue('large', { connection: { url } })
  const redis = new Redis(url)
  const timed = async (name, run) => {
    const beganMs = performance.now()
    const result = await run()
    noted(name, Math.round(performance.now() - beganMs))
    return result
  }
  const fill = async () => {
    for (let first = 0; first < jobCount; first += bulkSize)
      await queue.addBulk(
        Array.from({ length: bulkSize }, (_, at) => ({ name: 'job', data: { number: first + at } })),
      )
    assert.equal(await queue.count(), jobCount)
  }
  const assertEmpty = async () => {
    assert.equal(await queue.count(), 0)
    assert.deepEqual(await redis.keys('bull:large:[0-9]*'), [])
  }
  try {
    await timed('addBulk', fill)
    await timed('pause', () => queue.pause())
    assert.deepEqual([await queue.isPaused(), await queue.count()], [true, jobCount])
    await timed('resume', () => queue.resume())
    await timed('drain', () => queue.drain())
    await assertEmpty()
    await fill()
    assert.equal((await timed('clean', () => queue.clean(0, 0, 'wait'))).length, jobCount)
    await assertEmpty()
    await fill()
    await timed('obliterate', () => queue.obliterate())
    assert.deepEqual(await redis.keys('bull:large:*'), [])
  } finally {
    redis.disconnect()
    await queue.close()
  }
}
