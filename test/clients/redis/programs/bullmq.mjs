// BullMQ keeps its queues in hashes, lists, sorted sets and streams, and changes them only in scripts.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import test from 'node:test'
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq'
import { newName, nextUrl } from './connection.mjs'

const nextNode = () => ({ connection: { url: nextUrl(), maxRetriesPerRequest: null } })

/** Runs `use` with a queue and what it opens for it, and closes all of that. */
async function withQueue(use) {
  const queue = new Queue(newName('queue'), nextNode())
  const opened = [queue]
  const open = (one) => {
    opened.unshift(one)
    return one
  }
  const startWorker = (work, options) => open(new Worker(queue.name, work, { ...nextNode(), ...options }))
  try {
    await use(queue, startWorker, open)
  } finally {
    for (const one of opened) await one.close()
  }
}

test('BullMQ: workers share the jobs, and each job runs once', () =>
  withQueue(async (queue, startWorker, open) => {
    const events = open(new QueueEvents(queue.name, nextNode()))
    await events.waitUntilReady()
    const done = []
    const work = async ({ data }) => {
      done.push(data.number)
      return data.number * 2
    }
    startWorker(work, { concurrency: 5 })
    startWorker(work)
    const numbers = Array.from({ length: 50 }, (_, number) => number)
    const results = new Map()
    const all = Promise.withResolvers()
    events.on('completed', ({ jobId, returnvalue }) => {
      if (results.set(jobId, returnvalue).size === numbers.length) all.resolve()
    })
    const jobs = await queue.addBulk(numbers.map((number) => ({ name: 'double', data: { number } })))
    await all.promise
    assert.deepEqual(
      jobs.map(({ id }) => results.get(id)),
      numbers.map((number) => number * 2),
    )
    assert.deepEqual(
      done.sort((one, other) => one - other),
      numbers,
    )
    assert.equal((await queue.getJobCounts('completed')).completed, 50)
  }))

test('BullMQ: a job that fails is tried again, and then is failed', () =>
  withQueue(async (queue, startWorker) => {
    const worker = startWorker(async ({ name, attemptsMade }) => {
      if (name === 'hopeless' || attemptsMade < 2) throw new Error(`attempt ${attemptsMade}`)
      return 'done'
    })
    const completed = once(worker, 'completed')
    await queue.add('stubborn', {}, { attempts: 3, backoff: { type: 'exponential', delay: 5 } })
    const [job, result] = await completed
    assert.deepEqual([result, job.attemptsMade], ['done', 3])
    const failed = once(worker, 'failed')
    const { id } = await queue.add('hopeless', {})
    assert.equal((await failed)[1].message, 'attempt 0')
    assert.equal(await queue.getJobState(id), 'failed')
  }))

test('BullMQ: urgent jobs come first, and delayed ones after their time', () =>
  withQueue(async (queue, startWorker) => {
    const addedMs = Date.now()
    await queue.add('late', {}, { delay: 300 })
    await queue.add('low', {}, { priority: 10 })
    await queue.add('high', {}, { priority: 1 })
    await queue.add('first', {})
    assert.deepEqual(await queue.getJobCounts('delayed', 'prioritized', 'waiting'), {
      delayed: 1,
      prioritized: 2,
      waiting: 1,
    })
    const order = []
    const all = Promise.withResolvers()
    let lateMs = 0
    startWorker(async ({ name }) => {
      if (name === 'late') lateMs = Date.now() - addedMs
      else order.push(name)
      if (lateMs > 0 && order.length === 3) all.resolve()
    })
    await all.promise
    assert.ok(lateMs >= 300, `${lateMs} ms`)
    assert.deepEqual(order, ['first', 'high', 'low'])
  }))

test('BullMQ: a schedule makes one job after the other until it is removed', () =>
  withQueue(async (queue, startWorker) => {
    const thrice = Promise.withResolvers()
    let count = 0
    startWorker(async () => {
      if (++count === 3) thrice.resolve()
    })
    await queue.upsertJobScheduler('tick', { every: 50 }, { name: 'tick' })
    await thrice.promise
    assert.equal(await queue.removeJobScheduler('tick'), true)
    assert.deepEqual(await queue.getJobSchedulers(), [])
  }))

test('BullMQ: a parent runs after its children, with their results', () =>
  withQueue(async (queue, startWorker, open) => {
    const sum = Promise.withResolvers()
    const work = async (job) => {
      if (job.name === 'child') return job.data.number
      sum.resolve(Object.values(await job.getChildrenValues()).reduce((all, one) => all + one))
    }
    startWorker(work)
    startWorker(work)
    const children = [1, 2, 4].map((number) => ({ name: 'child', queueName: queue.name, data: { number } }))
    await open(new FlowProducer(nextNode())).add({ name: 'parent', queueName: queue.name, children })
    assert.equal(await sum.promise, 7)
  }))
