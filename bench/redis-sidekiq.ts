// The requests of Sidekiq 8.1 for jobs that do nothing. Ruby itself would use both cores long before a server does.
//
// Source: `atomic_push` in lib/sidekiq/client.rb, and `retrieve_work` in lib/sidekiq/fetch.rb.
import assert from 'node:assert/strict'
import { RedisClient, type RedisPlace } from '../test/support/redis-client.ts'

const queue = 'queue:default'
/** Each worker ends when it gets this in the place of a job. */
const lastJob = 'stop'

/** `threadCount` producers add jobs for `windowMs`, and as many workers take them. It resolves when the queue is empty. */
export async function measureSidekiq(
  place: RedisPlace,
  threadCount: number,
  windowMs: number,
): Promise<{ jobs: number; jobsPerSecond: number }> {
  const connectAll = (): Promise<RedisClient[]> =>
    Promise.all(Array.from({ length: threadCount }, () => RedisClient.connect(place)))
  const [producers, workers] = [await connectAll(), await connectAll()]
  const startMs = performance.now()
  let [addedCount, takenCount] = [0, 0]
  const produce = async (redis: RedisClient): Promise<void> => {
    while (performance.now() < startMs + windowMs)
      await Promise.all([
        redis.must(['SADD', 'queues', 'default']),
        redis.must(['LPUSH', queue, jobOf(++addedCount)]),
      ])
  }
  const work = async (redis: RedisClient): Promise<void> => {
    for (;;) {
      const reply = await redis.must(['BRPOP', queue, '2'])
      if (!Array.isArray(reply)) continue
      if (reply[1] === lastJob) return
      takenCount++
    }
  }
  const produceAll = async (): Promise<void> => {
    await Promise.all(producers.map(produce))
    await producers[0]?.must(['LPUSH', queue, ...workers.map(() => lastJob)])
  }
  try {
    await Promise.all([produceAll(), ...workers.map(work)])
  } finally {
    for (const redis of [...producers, ...workers]) redis.close()
  }
  assert.equal(takenCount, addedCount, 'each job is taken once')
  return { jobs: takenCount, jobsPerSecond: (1_000 * takenCount) / (performance.now() - startMs) }
}

function jobOf(number: number): string {
  const [jid, nowMs] = [`${number}`.padStart(24, '0'), Date.now()]
  const job = { retry: true, queue: 'default', class: 'Note', args: [number], jid }
  return JSON.stringify({ ...job, created_at: nowMs, enqueued_at: nowMs })
}
