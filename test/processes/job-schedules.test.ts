// A queue with the most and the largest schedules has a description of 16 MiB, which each client must take.
import assert from 'node:assert/strict'
import test from 'node:test'
import { jobLimits } from '../../src/etcd/jobs/index.ts'
import { connect } from '../../src/index.ts'
import type { QueueReport } from '../../src/server/console/queue-data.ts'
import { isLeftOut } from '../support/slow.ts'
import { planCluster, runToEnd } from './harness.ts'

test('each client reads a queue whose schedules are at their limits', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1, [])
  await cluster.start()
  const { endpoint } = cluster.node(0)
  await using client = connect(endpoint)
  const reports = client.jobs<string>('reports')
  const data = 'x'.repeat(jobLimits.scheduleBytes - 2)
  const names = Array.from({ length: jobLimits.schedules }, (_, at) =>
    `${at}`.padStart(jobLimits.textLength, '0'),
  )
  await reports.pause()
  await Promise.all(names.map((name) => reports.schedule(name, data, { everyMs: 86_400_000 })))

  const schedules = await reports.schedules()
  assert.ok(schedules.length === names.length && schedules.every((each) => each.data === data))
  assert.equal((await reports.settings()).isPaused, true)

  const describe = async (...flags: string[]): Promise<string> => {
    const line = ['jobs', 'describe', 'reports', `--endpoints=${endpoint}`, ...flags]
    const { code, stdout, stderr } = await runToEnd(line)
    assert.equal(code, 0, stderr)
    return stdout
  }
  assert.equal((await describe()).match(/every day/g)?.length, names.length)
  assert.equal(JSON.parse(await describe('--json')).schedules.length, names.length)

  const page = await fetch(`http://${endpoint}/page/queue?queue=reports&schedule=${names.length - 1}`)
  const { settings } = ((await page.json()) as QueueReport).queue ?? assert.fail('the console has no queue')
  const { items } = 'value' in settings ? settings.value.schedules : assert.fail(settings.problem)
  assert.deepEqual(
    items.map(({ name }) => name),
    names.slice(-1),
  )

  const body = JSON.stringify({ queue: 'reports', with_settings: true })
  const response = await fetch(`http://${endpoint}/v3/quorate/jobs/describe`, { method: 'POST', body })
  const { queues } = (await response.json()) as { queues: [{ schedules: { data: string }[] }] }
  const encoded = btoa(JSON.stringify(data))
  assert.equal(queues[0].schedules.filter((each) => each.data === encoded).length, names.length)
})
