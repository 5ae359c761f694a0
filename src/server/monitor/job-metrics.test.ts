import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually, runToEnd } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { startTestCluster } from '../../testing.ts'

const read = async (url: string): Promise<string> => (await fetch(`http://${url}`)).text()

test('the nodes together count each job of a queue once, and its workers', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster({ nodes: 3 })
  const mails = cluster.client.jobs<string>('mails')
  const sample = /^quorate_jobs_(\w+)\{queue="mails"(?:,priority="(\w+)")?\} ([1-9]\d*)$/gm
  const shows = (expected: readonly string[]) =>
    eventually('the metrics of the queue', async () => {
      const text = (await Promise.all(cluster.endpoints.map((at) => read(`${at}/metrics`)))).join('')
      const found = Array.from(text.matchAll(sample), (match) => match.slice(1).filter(Boolean).join(' '))
      assert.deepEqual(found, expected)
      assert.equal(text.match(/^quorate_jobs_used_bytes [1-9]/gm)?.length, 3)
      assert.equal(text.match(/^quorate_jobs_quota_bytes 2147483648$/gm)?.length, 3)
      return true
    })
  await mails.addAll([
    { data: 'sleep', priority: 'high' },
    { data: 'fail' },
    { data: 'hold' },
    { data: 'last', priority: 'low' },
    { data: 'later', delayMs: 3_600_000 },
  ])
  await shows(['waiting normal 2', 'waiting high 1', 'waiting low 1', 'delayed 1'])
  const released = Promise.withResolvers<void>()
  await mails.work(
    (job) => {
      if (job.data === 'fail') throw new Error('refused')
      return job.data === 'sleep' ? job.sleep('nap', 3_600_000) : released.promise
    },
    { attempts: 1, onError: () => undefined },
  )
  await shows(['waiting low 1', 'running 1', 'delayed 1', 'sleeping 1', 'dead_letters 1', 'workers 1'])
  released.resolve()
})

test('a due schedule without a worker shows in the metrics, the command and the console', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster({ nodes: 3 })
  const mails = cluster.client.jobs<string>('mails')
  const [endpoint] = cluster.endpoints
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
  await mails.schedule('leap', 'later', { cron: '0 0 29 2 *' })
  await shows(0)
  await mails.schedule('often', 'soon', { everyMs: 100 })
  await shows(1)
})

test('among very many queues, the scrapes find those that need attention, and keep them until they are well', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster()
  const queueOf = (number: number) => cluster.client.jobs<number>(`q${number}`)
  const stalled = Array.from({ length: 20 }, (_, i) => 100 * i)
  await Promise.all(Array.from({ length: 2_500 }, (_, i) => queueOf(i).resume()))
  await Promise.all(stalled.map((number) => queueOf(number).add(0)))
  const scrape = async (): Promise<number[]> => {
    const text = await read(`${cluster.endpoints[0]}/metrics`)
    assert.match(text, /^quorate_jobs_queues 2500$/m)
    const names = text.matchAll(/^quorate_jobs_workers\{queue="q(\d+)"/gm)
    return Array.from(names, ([, number]) => Number(number)).sort((one, other) => one - other)
  }
  assert.ok((await scrape()).length < stalled.length, 'one scrape does not read all queues')
  await scrape()
  assert.deepEqual(await scrape(), stalled)
  await queueOf(0).drain()
  assert.deepEqual(await scrape(), stalled.slice(1))
})
