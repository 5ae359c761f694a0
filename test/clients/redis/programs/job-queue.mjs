// A queue of BullMQ with the calls of Quorate's, for bench/compare/jobs.ts and test/clients/job-scenarios.ts.
import { Queue, QueueEvents, Worker } from 'bullmq'

const ranks = { high: 1, normal: 2, low: 3 }
const states = { waiting: ['waiting', 'prioritized'], running: ['active'], delayed: ['delayed'] }
const ends = { active: 'running', completed: 'finished', failed: 'dead' }

/** As in Quorate, a finished job leaves nothing behind, unless its id has to stay in use. */
const optionsOf = ({ id, delayMs = 0, priority, replace }) => ({
  delay: delayMs,
  removeOnComplete: id === undefined,
  ...(replace ? { deduplication: { id, replace } } : { jobId: id }),
  ...(priority && { priority: ranks[priority] }),
})

/** `shared` has the options of all jobs, such as `attempts`, which Quorate's workers have instead. */
export function openQueue(name, { host, redisPort }, shared = {}) {
  const connection = { host, port: redisPort }
  const queue = new Queue(name, { connection, defaultJobOptions: shared })
  let events
  return {
    add: (data, options = {}) => queue.add('job', data, optionsOf(options)),
    addAll: (jobs) =>
      queue.addBulk(jobs.map((job) => ({ name: 'job', data: job.data, opts: optionsOf(job) }))),
    work: async (handler, { concurrency = 1 } = {}) => {
      const run = async (job) =>
        handler({
          data: job.data,
          attempt: job.attemptsMade + 1,
          progress: (value) => job.updateProgress(value),
        })
      const worker = new Worker(name, run, { connection, concurrency })
      await worker.waitUntilReady()
      return { stop: () => worker.close() }
    },
    get: async (id) => {
      const [job, state] = [await queue.getJob(id), await queue.getJobState(id)]
      return job && { state: ends[state] ?? 'waiting', progress: job.progress, error: job.failedReason }
    },
    result: async (id) => {
      // By default it reads only the events after its first read, which can begin after it says that it is ready.
      events ??= new QueueEvents(name, { connection, lastEventId: '0-0' })
      await events.waitUntilReady()
      return await (await queue.getJob(id)).waitUntilFinished(events)
    },
    cancel: (id) => queue.remove(id),
    postpone: async (id, delayMs) => (await queue.getJob(id)).changeDelay(delayMs),
    list: async (state, { limit = 100, after = '0' } = {}) => {
      const start = Number(after)
      const jobs = await queue.getJobs(states[state], start, start + limit - 1, true)
      return { jobs, next: jobs.length < limit ? undefined : `${start + limit}` }
    },
    counts: async () => ({
      pending: await queue.getJobCountByTypes('waiting', 'active'),
      delayed: await queue.getDelayedCount(),
    }),
    stats: async () => ({
      waiting: await queue.getJobCountByTypes(...states.waiting),
      running: await queue.getActiveCount(),
      delayed: await queue.getDelayedCount(),
      dead: await queue.getFailedCount(),
      workers: await queue.getWorkersCount(),
    }),
    drain: ({ delayed = false } = {}) => queue.drain(delayed),
    pause: () => queue.pause(),
    resume: () => queue.resume(),
    setConcurrency: (limit) => queue.setGlobalConcurrency(limit),
    setRateLimit: ({ count, perMs }) => queue.setGlobalRateLimit(count, perMs),
    retryDeadLetters: () => queue.retryJobs(),
    close: () => Promise.all([queue.close(), events?.close()]),
  }
}
