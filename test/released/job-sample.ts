// A queue with jobs in every state: done, waiting, delayed, waiting for a retry, and dead.
import assert from 'node:assert/strict'
import type { Job } from '../../src/index.ts'
import { eventually } from '../processes/harness.ts'
import { withClient } from './library.ts'
import type { Sample } from './sample.ts'

const hourMs = 3_600_000
const waiting = ['waiting 1', 'waiting 2']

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
      await eventually('settled jobs', async () => {
        assert.deepEqual(await mails.counts(), { pending: 0, delayed: 2, dead: 1 })
        return true
      })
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
      await eventually('finished jobs', async () => {
        assert.deepEqual(await mails.counts(), { pending: 0, delayed: 2, dead: 0 })
        return true
      })
      await worker.stop()
      // Handlers use the id as an idempotency key, so it must be the one that `add` returned.
      const added = new Map<string, string | undefined>()
      for (const data of ['dead', ...waiting]) added.set(data, await client.getText(`job-ids/${data}`))
      assert.deepEqual(idsOfRuns, added)
    }),
}
