// Queues with jobs in every state: done, waiting, delayed, waiting for a retry, cancelled and dead.
import assert from 'node:assert/strict'
import type { Client, Job, JobCounts, JobStatus, Jobs } from '../../src/index.ts'
import { eventually } from '../processes/harness.ts'
import { withClient } from './library.ts'
import type { Sample } from './sample.ts'

const hourMs = 3_600_000
const waiting = ['waiting 1', 'waiting 2']

const ids = ['done', 'dead', 'cancelled', 'delayed', 'waiting']

export const jobs: Sample = {
  write: (server, library) =>
    withClient(server, library, async (client) => {
      const mails = client.jobs<string>('mails')
      const add = async (data: string, delayMs?: number): Promise<void> => {
        const { id } = await mails.add(data, { delayMs })
        await client.put(`job-ids/${data}`, id)
      }
      for (const data of ['done', 'dead', 'retried']) await add(data)
      await add('delayed', hourMs)
      const handle = ({ data }: Job<string>): void => {
        if (data !== 'done') throw new Error(`the job "${data}" fails`)
      }
      const worker = await mails.work(handle, {
        backoffMs: hourMs,
        retryIf: (_, { data }) => data === 'retried',
        onError: () => undefined,
      })
      await untilCounts(mails, { pending: 0, delayed: 2, dead: 1 })
      await worker.stop()
      for (const data of waiting) await add(data)
    }),

  read: (server, library) =>
    withClient(server, library, async (client) => {
      const mails = client.jobs<string>('mails')
      const dead = []
      for await (const { id, data, error } of mails.deadLetters()) dead.push({ id, data, error })
      return { counts: await mails.counts(), dead }
    }),

  resume: (server, library) =>
    withClient(server, library, async (client) => {
      const mails = client.jobs<string>('mails')
      const idsOfRuns = new Map<string, string>()
      assert.equal(await mails.retryDeadLetters(), 1)
      const worker = await mails.work(({ id, data }) => idsOfRuns.set(data, id))
      await untilCounts(mails, { pending: 0, delayed: 2, dead: 0 })
      await worker.stop()
      // Handlers use the id as an idempotency key, so it must be the one that `add` returned.
      const added = new Map<string, string | undefined>()
      for (const data of ['dead', ...waiting]) added.set(data, await client.getText(`job-ids/${data}`))
      assert.deepEqual(idsOfRuns, added)
    }),
}

/** The queue also has a schedule and a rate limit, and is paused. */
export const jobsWithIds: Sample = {
  write: (server, library) =>
    withClient(server, library, async (client) => {
      const bills = client.jobs<string>('bills')
      for (const id of ['done', 'dead']) await bills.add(id, { id })
      const handle = ({ id }: Job<string>): void => assert.equal(id, 'done')
      const worker = await bills.work(handle, { attempts: 1, onError: () => undefined })
      await untilCounts(bills, { pending: 0, delayed: 0, dead: 1 })
      await worker.stop()
      for (const id of ['cancelled', 'waiting']) await bills.add(id, { id })
      await bills.add('delayed', { id: 'delayed', delayMs: hourMs })
      await bills.cancel('cancelled')
      await bills.schedule('rare', 'scheduled', { cron: '0 3 29 2 *', timeZone: 'Europe/Oslo' })
      await bills.setRateLimit({ count: 100, perMs: 1_000 })
      await bills.pause()
    }),

  read: (server, library) =>
    withClient(server, library, async (client) => {
      const bills = client.jobs<string>('bills')
      const statuses = await Promise.all(ids.map((id) => bills.get(id).then(withPresentState)))
      assert.deepEqual(
        statuses.map((status) => status?.state),
        ['finished', 'dead', 'cancelled', 'delayed', 'waiting'],
      )
      return { statuses, schedules: await bills.schedules(), settings: await bills.settings() }
    }),

  resume: (server, library) =>
    withClient(server, library, async (client) => {
      const bills = client.jobs<string>('bills')
      for (const id of ['done', 'delayed', 'waiting'])
        assert.equal((await bills.add('again', { id })).isNew, false, id)
      assert.equal(await bills.retryDeadLetters(), 1)
      await bills.resume()
      const runs: string[] = []
      const worker = await bills.work(({ id, data }) => runs.push(`${id}: ${data}`))
      await untilCounts(bills, { pending: 0, delayed: 1, dead: 0 })
      await worker.stop()
      assert.deepEqual(runs.sort(), ['dead: dead', 'waiting: waiting'])
      assert.equal((await bills.get('waiting'))?.state, 'finished')
    }),
}

const exportsOf = (client: Client) => client.jobs<string, string, number>('exports', { results: true })

/** The queue also has priorities, a postponed and a replaced job, and a limit on concurrency. */
export const jobsWithResults: Sample = {
  write: (server, library) =>
    withClient(server, library, async (client) => {
      const exports = exportsOf(client)
      await exports.setConcurrency(1)
      await exports.add('done', { id: 'done' })
      const worker = await exports.work(({ data, progress }) => {
        progress(50)
        return `${data}.csv`
      })
      await exports.result('done')
      await untilCounts(exports, { pending: 0, delayed: 0, dead: 0 })
      await worker.stop()
      for (const priority of ['low', 'normal', 'high'] as const)
        await exports.add(priority, { id: priority, priority })
      await exports.add('replacement', { id: 'normal', replace: true })
      await exports.add('postponed', { id: 'postponed' })
      await exports.postpone('postponed', hourMs)
    }),

  read: (server, library) =>
    withClient(server, library, async (client) => {
      const exports = exportsOf(client)
      const statuses = await Promise.all(
        ['done', 'low', 'normal', 'high', 'postponed'].map((id) => exports.get(id).then(withPresentState)),
      )
      const settings = await exports.settings()
      assert.deepEqual(
        [await exports.result('done'), statuses[0]?.progress, settings.concurrency],
        ['done.csv', 50, 1],
      )
      return { statuses, settings }
    }),

  resume: (server, library) =>
    withClient(server, library, async (client) => {
      const exports = exportsOf(client)
      const runs: string[] = []
      const worker = await exports.work(({ data }) => {
        runs.push(data)
        return `${data}.pdf`
      })
      await untilCounts(exports, { pending: 0, delayed: 1, dead: 0 })
      await worker.stop()
      assert.deepEqual(runs, ['high', 'replacement', 'low'])
      assert.equal(await exports.result('normal'), 'replacement.pdf')
    }),
}

/** Up to 0.3.0, a delayed job had the state `waiting` and a `dueMs`. */
function withPresentState<Status extends JobStatus>(status: Status | undefined): Status | undefined {
  return status?.state === 'waiting' && status.dueMs !== undefined ? { ...status, state: 'delayed' } : status
}

function untilCounts(queue: Pick<Jobs<string>, 'counts'>, wanted: JobCounts): Promise<boolean> {
  return eventually('settled jobs', async () => {
    assert.deepEqual(await queue.counts(), wanted)
    return true
  })
}
