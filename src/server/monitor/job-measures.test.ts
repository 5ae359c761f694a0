import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually, runToEnd } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { startTestCluster } from '../../testing.ts'

const sample = /^quorate_jobs_([a-z]+)\{queue="mails"(?:,priority="(\w+)")?\} (\d+)$/gm
const of = (priority: string, counts: Record<string, number>): Record<string, number> =>
  Object.fromEntries(Object.entries(counts).map(([metric, count]) => [`${priority} ${metric}`, count]))

test('the nodes together count each job of a queue once, and its workers', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster({ nodes: 3 })
  const mails = cluster.client.jobs<string>('mails')
  const shows = (expected: Record<string, number>) =>
    eventually('the metrics of the queue', async () => {
      const texts = await Promise.all(
        cluster.endpoints.map(async (at) => (await fetch(`http://${at}/metrics`)).text()),
      )
      const sums: Record<string, number> = {}
      for (const [, metric, priority = '', value] of texts.join('').matchAll(sample)) {
        const name = `${priority} ${metric}`.trim()
        sums[name] = (sums[name] ?? 0) + Number(value)
      }
      assert.deepEqual(sums, expected)
      return true
    })
  await mails.addAll([
    { data: 'now' },
    { data: 'urgent', priority: 'high' },
    { data: 'overdue', delayMs: 50 },
    { data: 'later', delayMs: 3_600_000 },
  ])
  await shows({
    ...of('high', { waiting: 1, running: 0, workers: 0 }),
    ...of('normal', { waiting: 1, running: 0, workers: 0 }),
    delayed: 2,
    overdue: 1,
  })
  const released = Promise.withResolvers<void>()
  await mails.work(() => released.promise)
  await shows({
    ...of('high', { waiting: 0, running: 1, workers: 1 }),
    ...of('normal', { waiting: 2, running: 0, workers: 1 }),
    delayed: 1,
    overdue: 0,
  })
  released.resolve()
})

test('a due schedule without a worker shows in the metrics, the command and the console', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster({ nodes: 3 })
  const mails = cluster.client.jobs<string>('mails')
  const [endpoint] = cluster.endpoints
  const read = async (url: string): Promise<string> => (await fetch(`http://${url}`)).text()
  const shows = async (count: number): Promise<void> => {
    await eventually('the due schedules', async () => {
      const texts = await Promise.all(cluster.endpoints.map((at) => read(`${at}/metrics`)))
      assert.deepEqual(texts.join('').match(/^quorate_jobs_due_schedules.*/gm), [
        `quorate_jobs_due_schedules{queue="mails"} ${count}`,
      ])
      assert.equal(JSON.parse(await read(`${endpoint}/page/queues`)).queues[0].isStalled, count > 0)
      return true
    })
    const { stdout } = await runToEnd(['jobs', 'list', '--json', `--endpoints=${endpoint}`])
    assert.equal(JSON.parse(stdout).isStalled, count > 0)
  }
  // They fill more than one page.
  for (let i = 0; i < 30; i++) await mails.schedule(`leap ${i}`, 'later', { cron: '0 0 29 2 *' })
  await cluster.client.put('mails.jobs/control/schedules/foreign', Uint8Array.of(0xff))
  await shows(0)
  await mails.schedule('often', 'soon', { everyMs: 100 })
  await shows(1)
})
