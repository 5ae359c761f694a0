import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { connect } from '../../index.ts'
import { startTestCluster } from '../../testing.ts'
import type { OneJobReport, QueueDetails, QueueReport, RemovalStep } from './queue-data.ts'

/** A node with access control and 250 dead letters in the queue mail. The user stranger has no permission. */
async function startConsole(t: test.TestContext) {
  const cluster = await startTestCluster()
  t.after(() => cluster.close())
  const url = `http://${cluster.endpoints[0]}`
  const call = async (path: string, body: object): Promise<{ token: string }> =>
    (await fetch(`${url}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) })).json() as never
  for (const name of ['root', 'stranger']) await call('user/add', { name, password: 'secret' })
  await call('user/grant', { user: 'root', role: 'root' })
  await call('enable', {})
  const client = connect(cluster.endpoints, { user: 'root', password: 'secret' })
  t.after(() => client.close())
  const mail = client.jobs<string>('mail')
  const addLetters = async (data: readonly string[]): Promise<void> => {
    const { dead } = await mail.stats()
    await mail.addAll(data.map((each) => ({ data: each })))
    await using _ = await mail.work(() => assert.fail('refused'), {
      attempts: 1,
      concurrency: 50,
      onError() {},
    })
    await eventually(
      'dead letters',
      async () => (await mail.stats()).dead === dead + data.length || undefined,
    )
  }
  await addLetters(Array.from({ length: 250 }, (_, i) => `${i}`.repeat(300)))
  const visit = async (name: string) => {
    const { token } = await call('authenticate', { name, password: 'secret' })
    return async <Report>(path: string, method = 'GET'): Promise<Report> => {
      const response = await fetch(`${url}/page/${path}`, {
        method,
        headers: { authorization: token, origin: url },
      })
      const body = (await response.json()) as Report & { message: string }
      return response.ok ? body : assert.fail(body.message)
    }
  }
  return { url, mail, addLetters, visit }
}

const jobsOf = ({ jobs }: QueueDetails) => ('value' in jobs ? jobs.value : assert.fail(jobs.problem))

test('letters are removed in steps, but no more than were counted and none that came later', async (t) => {
  if (isLeftOut(t)) return
  const { mail, addLetters, visit } = await startConsole(t)
  const ask = await visit('root')
  const { queue = assert.fail() } = await ask<QueueReport>('queue?queue=mail&list=dead')
  const remove = (query: string) => ask<RemovalStep>(`queue/delete?queue=mail&${query}`, 'POST')
  const { number } = jobsOf(queue).items[3] ?? assert.fail()
  assert.deepEqual(await remove(`number=${number}`), { removedCount: 1, isDone: true })
  assert.deepEqual(await remove(`number=${number}`), { removedCount: 0, isDone: true })
  await addLetters(['late'])
  const until = Math.ceil(queue.readMs)
  assert.deepEqual(await remove(`count=9&until=${until}`), { removedCount: 9, isDone: true })
  assert.deepEqual(await remove(`count=241&until=${until}`), { removedCount: 200, isDone: false })
  assert.deepEqual(await remove(`count=41&until=${until}`), { removedCount: 40, isDone: true })
  assert.deepEqual(await Array.fromAsync(mail.deadLetters(), ({ data }) => data), ['late'])
  await assert.rejects(remove('count=1'), /must name the dead letters/)
  await assert.rejects(ask('queue/pause?queue=other', 'POST'), /There is no such queue/)
})

test('a list has the beginnings of the data, a job has all of it, and a stranger gets neither', async (t) => {
  if (isLeftOut(t)) return
  const { url, visit } = await startConsole(t)
  const [ask, askAsStranger] = [await visit('root'), await visit('stranger')]
  const pageOf = async (after = '') =>
    jobsOf((await ask<QueueReport>(`queue?queue=mail&list=dead&after=${after}`)).queue ?? assert.fail())
  const { items, position, total } = await pageOf((await pageOf()).next)
  assert.deepEqual([items.length, position, total], [25, 25, 250])
  const { id, data, dataBytes } = items[0] ?? assert.fail()
  assert.equal(data?.length, 201)
  const { job } = await ask<OneJobReport>(`queue/job?queue=mail&job=${id}`)
  assert.deepEqual([job?.data?.length, job?.failures.length, job?.mayRepair], [dataBytes, 1, true])
  assert.deepEqual(await ask('queue/job?queue=mail&job=other'), {})
  assert.deepEqual(await ask('queue?queue=no%20name'), {})

  assert.deepEqual(await askAsStranger('queue?queue=mail'), {})
  assert.deepEqual(await askAsStranger('queues/names'), { names: [], total: 0 })
  await assert.rejects(askAsStranger(`queue/job?queue=mail&job=${id}`), /permission denied/)
  await assert.rejects(
    askAsStranger(`queue/retry?queue=mail&number=${job?.number}`, 'POST'),
    /permission denied/,
  )
  for (const path of ['page/queues', 'page/queue?queue=mail', 'metrics'])
    assert.doesNotMatch(await (await fetch(`${url}/${path}`)).text(), /mail/, path)
})
