// BullMQ's producers and workers, one of each for every URL, which record what they were told.
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, Worker } from 'bullmq'
import { Cluster, Redis } from 'ioredis'

/** The braces keep all keys of the queue in one slot of Redis Cluster. */
export const queueName = '{jobs}'

const addressOf = (url) => ({ host: new URL(url).hostname, port: Number(new URL(url).port) })
const patient = { maxRetriesPerRequest: null }
const connectors = {
  sentinel: (urls) =>
    new Redis({ ...patient, sentinels: urls.map(addressOf), name: 'primary', failoverDetector: true }),
  cluster: (urls) => new Cluster(urls.map(addressOf), { redisOptions: patient, slotsRefreshInterval: 500 }),
  plain: (urls, host) => new Redis(urls[host % urls.length], patient),
}

/** See `JobLoad` in ../job-history.ts. */
export function openJobLoad(system, urls, { lockMs, concurrency, delayMs }) {
  const history = { lockMs, added: [], runs: [], errors: new Map() }
  const noteError = ({ message }) => {
    const kind = message.replace(/ script: .*/, '').replace(/[\d.:]*\d/g, 'N')
    history.errors.set(kind, (history.errors.get(kind) ?? 0) + 1)
  }
  const connections = []
  const connect = (host) => {
    connections.push((connectors[system] ?? connectors.plain)(urls, host).on('error', noteError))
    return { connection: connections.at(-1) }
  }
  const hosts = [0, 1, 2]
  const queues = hosts.map((host) => new Queue(queueName, connect(host)).on('error', noteError))
  const runOf = new WeakMap()
  let completed = 0
  const workers = hosts.map((host) => {
    const work = async (job) => {
      const run = {
        id: job.id,
        attempt: job.attemptsStarted,
        askedAt: job.processedOn,
        startedAt: Date.now(),
      }
      history.runs.push(run)
      runOf.set(job, run)
    }
    const stalls = { lockDuration: lockMs, stalledInterval: lockMs / 4, maxStalledCount: 100 }
    return new Worker(queueName, work, { ...connect(host), ...stalls, concurrency, drainDelay: 1 })
      .on('error', noteError)
      .on('completed', (job) => {
        runOf.get(job).completedAt = Date.now()
        completed++
      })
  })
  let count = 0
  const add = async (host) => {
    // With an id of its own, a job that ioredis sends again after a lost connection is still one job.
    const [id, calledAt] = [`job-${++count}`, Date.now()]
    await queues[host].add('job', {}, { jobId: id, delay: count % 2 === 0 ? delayMs : 0 })
    history.added.push({ id, calledAt, returnedAt: Date.now() })
  }
  return {
    history,
    completed: () => completed,
    produce: async (producers, pauseMs, isOver) => {
      const run = async (_, producer) => {
        while (!isOver()) {
          await add(producer % hosts.length).catch(noteError)
          if (pauseMs > 0) await sleep(pauseMs)
        }
      }
      await Promise.all(Array.from({ length: producers }, run))
    },
    unfinished: () => queues[0].getJobCountByTypes('waiting', 'active', 'delayed'),
    close: async () => {
      await Promise.all([
        ...workers.map((worker) => worker.close(true)),
        ...queues.map((queue) => queue.close()),
      ])
      for (const connection of connections) connection.disconnect()
    },
  }
}
