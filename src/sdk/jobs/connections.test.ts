// Jobs through an embedded node and through gRPC, in real time.
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { connect, openQuorate } from '../../index.ts'
import { startTestCluster } from '../../testing.ts'

test('a program that awaits 10,500 results leaves the watches of the node to others', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster()
  await using other = connect(cluster.endpoints)
  const jobs = cluster.client.jobs<number, number>('doubles', { results: true })
  const numbers = Array.from({ length: 10_500 }, (_, at) => at)
  const added = await jobs.addAll(numbers.map((data) => ({ data })))
  const results = Promise.all(added.map(({ id }) => jobs.result(id)))
  // The watches of a program take effect in their order.
  await assert.rejects(jobs.result('missing'), { code: 'job-not-found' })
  const events = other.watch('key')
  const event = events.next()
  await other.put('key', 'value')
  assert.equal((await event).done, false)
  await other
    .jobs<number, number>('doubles', { results: true })
    .work(({ data }) => 2 * data, { concurrency: 500 })
  assert.deepEqual(
    await results,
    numbers.map((number) => 2 * number),
  )
})

test('a worker and a wait for a result go on at another node, and the job runs once', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster({ nodes: 3 })
  const jobs = cluster.client.jobs<string, string>('exports', { results: true })
  const [begun, held] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const ran: string[] = []
  await jobs.work(
    async ({ data, signal }) => {
      ran.push(data)
      begun.resolve()
      if (data === 'long') await held.promise
      return `${data} ${signal.aborted}`
    },
    { concurrency: 2 },
  )
  const result = jobs.result((await jobs.add('long')).id)
  await begun.promise
  for (const node of cluster.nodes) {
    await cluster.crash(node)
    assert.equal(await jobs.result((await jobs.add(node.name)).id), `${node.name} false`)
    await cluster.restart(node)
  }
  for (const node of cluster.nodes) {
    cluster.isolate(node)
    assert.equal(await jobs.result((await jobs.add(node.name)).id), `${node.name} false`)
    cluster.heal()
  }
  held.resolve()
  assert.deepEqual([await result, ran.join(' ')], ['long false', 'long n1 n2 n3 n1 n2 n3'])
})

test('a node with a low limit for requests gets many large jobs in smaller ones', async () => {
  await using cluster = await startTestCluster({ flags: { 'max-request-bytes': '100000' } })
  const jobs = cluster.client.jobs<string>('uploads')
  await jobs.addAll(Array.from({ length: 20 }, () => ({ data: 'x'.repeat(30_000) })))
  await assert.rejects(jobs.add('x'.repeat(200_000)), { code: 'request-too-large' })
  assert.equal((await jobs.counts()).pending, 20)
})

test('closing sends the adds that wait, stops the workers, and ends the waits', async () => {
  await using cluster = await startTestCluster()
  const client = connect(cluster.endpoints)
  const [jobs, own] = [client.jobs('mails'), cluster.client.jobs('mails')]
  await own.add('later', { id: 'later', delayMs: 3_600_000 })
  const waiting = assert.rejects(jobs.result('later'), { code: 'stopped' })
  await jobs.work(() => undefined)
  const adding = client.jobs('others').add('last')
  await Promise.all([client.close(), waiting, adding])
  assert.deepEqual(
    [(await own.stats()).workers, (await cluster.client.jobs('others').counts()).pending],
    [0, 1],
  )
  await assert.rejects(jobs.add('too late'), { code: 'stopped' })
})

test('a handler has the asynchronous context of `work`, and not that of `add`', async () => {
  await using node = await openQuorate()
  const user = new AsyncLocalStorage<string>()
  const jobs = node.jobs<string, string | undefined>('mails', { results: true })
  await user.run('worker', () => jobs.work(() => user.getStore()))
  assert.equal(await user.run('ada', async () => await jobs.result((await jobs.add('hello')).id)), 'worker')
})

test('a client of brokers has no jobs', async () => {
  await using cluster = await startTestCluster()
  await using client = connect({ brokers: cluster.brokers })
  assert.throws(() => client.jobs('mails'), {
    code: 'unimplemented',
    message: /a client of brokers has no jobs/,
  })
})
