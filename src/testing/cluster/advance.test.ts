import assert from 'node:assert/strict'
import test from 'node:test'
import { withRedis } from '../../../test/support/redis-client.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { connect } from '../../index.ts'
import { program, startWorker } from '../../streams.ts'
import { startTestCluster } from '../../testing.ts'

const [hourMs, dayMs] = [3_600_000, 86_400_000]
const quiet = { onError: () => undefined }

test('delays, retries and schedules happen at their times, and a job sees the keys of its time', async () => {
  await using cluster = await startTestCluster()
  await using client = connect(`localhost:${cluster.endpoints[0]?.split(':')[1]}`)
  const [reminders, mails] = [client.jobs<string>('reminders'), cluster.client.jobs<string>('mails')]
  const startMs = cluster.now()
  const events: string[] = []
  const note = (text: string): unknown =>
    events.push(`${Math.floor((cluster.now() - startMs) / hourMs)} h: ${text}`)
  await mails.work(
    ({ attempt }) => {
      note(`attempt ${attempt}`)
      assert.equal(attempt, 3)
    },
    { ...quiet, backoffMs: hourMs, backoffMsMax: hourMs },
  )
  await reminders.work(async ({ data }) => {
    note(`${data} finds ${await client.getText('session')}`)
    if (data === 'second') await mails.add('mail')
  })
  await client.put('session', 'ada', { ttlSeconds: 5 * 3_600 })
  const pay = (result: string) => client.once('payment', async () => result, { keepSeconds: 3_600 })
  await pay('first')
  await reminders.addAll([
    { data: 'first', delayMs: 2 * hourMs },
    { data: 'second', delayMs: 10 * hourMs, id: 'a', keepMs: hourMs },
    { data: 'too late', delayMs: 25 * hourMs },
  ])
  await cluster.advance(dayMs)
  assert.deepEqual(events, [
    '2 h: first finds ada',
    '10 h: second finds undefined',
    '10 h: attempt 1',
    '11 h: attempt 2',
    '12 h: attempt 3',
  ])
  assert.equal(await pay('second'), 'second')
  assert.deepEqual([await reminders.get('a'), (await reminders.counts()).delayed], [undefined, 1])

  const days: number[] = []
  const reports = client.jobs('reports')
  await reports.work(({ scheduledMs = 0 }) =>
    days.push(Math.floor(cluster.now() / dayMs) - scheduledMs / dayMs),
  )
  await reports.schedule('daily', {}, { cron: '@daily' })
  await cluster.advance(5 * dayMs)
  assert.deepEqual(days, [0, 0, 0, 0, 0])
  await cluster.advance(5 * dayMs, { stepMs: Number.POSITIVE_INFINITY })
  assert.equal(days.length, 6)
})

test('delays end without a worker, and a restore empties the queues of a program that goes on', async () => {
  await using cluster = await startTestCluster()
  await using client = connect(cluster.endpoints)
  const empty = await cluster.save()
  const jobs = client.jobs<string, string>('reminders', { results: true })
  await jobs.addAll(
    [...Array<number>(1_500).fill(hourMs), dayMs].map((delayMs) => ({ data: 'old', delayMs })),
  )
  await cluster.advance(2 * hourMs)
  assert.deepEqual(await jobs.counts(), { pending: 1_500, delayed: 1, dead: 0 })
  await jobs.pause()
  await jobs.work(({ data }) => data, quiet)
  await cluster.client.jobs('reminders').work(() => assert.fail('its client has ended'))
  await cluster.restore(empty)
  assert.deepEqual(await jobs.counts(), { pending: 0, delayed: 0, dead: 0 })
  const { id } = await jobs.add('new', { delayMs: hourMs })
  await cluster.advance(2 * hourMs)
  assert.equal(await jobs.result(id), 'new')
})

test('a handler that awaits the result of a job with a retry does not hold the clock', async () => {
  await using cluster = await startTestCluster()
  const [parents, children] = ['parents', 'children'].map((name) =>
    cluster.client.jobs<string, string>(name, { results: true }),
  )
  assert.ok(parents !== undefined && children !== undefined)
  await children.work(({ attempt }) => (attempt < 3 ? assert.fail('busy') : 'done'), {
    ...quiet,
    backoffMs: hourMs,
  })
  await parents.work(async () => await children.result((await children.add('part')).id))
  await parents.add('whole', { id: 'a' })
  await cluster.advance(5 * hourMs, { timeoutMs: 10_000 })
  assert.equal((await parents.get('a'))?.result, 'done')
})

test('sleeps, timeouts of events and children happen at their times', async () => {
  await using cluster = await startTestCluster()
  const [orders, parts] = [
    cluster.client.jobs<string, number[]>('orders', { results: true }),
    cluster.client.jobs('parts'),
  ]
  const startMs = cluster.now()
  const day = (): number => Math.floor((cluster.now() - startMs) / dayMs)
  await parts.work((job) => job.sleep('make', 4 * dayMs))
  await orders.work(async (job) => {
    await job.sleep('cool off', dayMs)
    const days = [await job.step('first', day)]
    await job.waitForEvent('paid', { timeoutMs: 2 * dayMs })
    days.push(await job.step('second', day))
    await job.children('parts', parts, [{ data: 1 }, { data: 2 }])
    return [...days, day()]
  })
  await orders.add('order', { id: 'a', keepMs: 30 * dayMs })
  await cluster.advance(10 * dayMs)
  assert.deepEqual((await orders.get('a'))?.result, [1, 3, 7])
})

test('a step that does not end, and a wrong one, name the cause', async () => {
  await using cluster = await startTestCluster()
  const jobs = cluster.client.jobs('exports')
  const released = Promise.withResolvers<void>()
  await jobs.work(() => released.promise)
  await jobs.add({})
  const stuck = { code: 'timeout', message: /after 0 ms of its way: for 300 ms, .* the queue exports/ }
  await assert.rejects(cluster.advance(1_000, { timeoutMs: 300 }), stuck)
  released.resolve()
  await assert.rejects(cluster.advance(-1), /the clock cannot go back/)
  await assert.rejects(cluster.advance(Number.NaN), /ms must be a number of milliseconds/)
  await assert.rejects(cluster.advance(1, { step: 1 } as object), /no field "step"/)
  assert.ok(Math.abs(cluster.now() - Date.now()) < 1_000)
})

test('a rate limit and a pause hold while the clock advances, and a saved state has its time', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster()
  const jobs = cluster.client.jobs('mails')
  let count = 0
  await jobs.setRateLimit({ count: 2, perMs: hourMs })
  await jobs.addAll(Array.from({ length: 9 }, () => ({ data: {} })))
  for (const _ of [1, 2]) await jobs.work(() => count++, { concurrency: 3 })
  await cluster.advance(2.5 * hourMs)
  assert.equal(count, 6)
  await jobs.pause()
  await cluster.advance(dayMs)
  assert.equal(count, 6)

  const [saved, savedMs] = [await cluster.save(), cluster.now()]
  await cluster.advance(dayMs)
  await cluster.restore(saved)
  await using copy = await startTestCluster({ from: saved })
  for (const each of [cluster, copy]) assert.equal(Math.floor((each.now() - savedMs) / hourMs), 0)
})

for (const redisMode of ['consistent', 'always-writable'] as const)
  test(`on three nodes, ${redisMode} Redis data, keys and records expire, and locks and the leader stay`, async (t) => {
    if (isLeftOut(t)) return
    await using cluster = await startTestCluster({ nodes: 3, redisMode })
    const { client, nodes } = cluster
    const leader = await cluster.leader()
    const [follower = assert.fail(), other = assert.fail()] = nodes.filter((node) => node !== leader)
    const redis = (line: string) =>
      withRedis({ host: '127.0.0.1', redisPort: Number(new URL(follower.redisUrl).port) }, (each) =>
        each.must(line),
      )
    const topic = client.topic<string>('clicks')
    await topic.create({ partitions: 1, settings: { 'retention.ms': 7 * dayMs } })
    await topic.publish('old')
    await client.put('session', 'ada', { ttlSeconds: 3_600 })
    await client.put('token', 'ada', { ttlSeconds: 100 * 86_400 })
    for (const line of ['SET short ada EX 3600', 'SET long ada EX 8640000']) await redis(line)
    const lock = await client.lock('report', { ttlSeconds: 600 })
    const { term } = leader.status().group

    await cluster.advance(30 * dayMs)
    await redis('SET new ada EX 60')
    assert.deepEqual([await client.getText('session'), await client.getText('token')], [undefined, 'ada'])
    assert.deepEqual(await redis('MGET short long new'), [null, 'ada', 'ada'])
    assert.equal(Math.round(Number(await redis('TTL long')) / 86_400), 70)
    await topic.publish('new')
    for await (const { value, timeMs } of topic.consume()) {
      assert.deepEqual([value, timeMs > Date.now() + 29 * dayMs], ['new', true])
      break
    }
    assert.deepEqual(
      [lock.isHeld, await client.count('report/'), leader.status().group.term],
      [true, 1, term],
    )

    await cluster.crash(other)
    await cluster.advance(72 * dayMs)
    await cluster.restart(other)
    assert.deepEqual([await other.client.get('token'), await redis('GET long')], [undefined, null])
    for (const node of nodes)
      assert.deepEqual(
        node.status().warnings.filter((text) => /clock|Redis/.test(text)),
        [],
      )
  })

test('a window that closes by the clock has its result, through two shuffles', async (t) => {
  if (isLeftOut(t)) return
  await using cluster = await startTestCluster()
  const { client } = cluster
  const orders = client.topic<{ customer: string }>('orders')
  await orders.create({ partitions: 2 })
  const shop = program('shop')
  const customers = shop
    .stream<{ customer: string }>('orders', { closeByClock: true })
    .groupBy(({ customer }) => customer)
    .window({ sizeMs: dayMs, offsetMs: (cluster.now() - hourMs) % dayMs })
    .count()
    .groupBy(() => 'all')
    .sum(({ value }) => value)
  const worker = await startWorker(client, shop, { stateDirectory: false })
  for (const customer of ['ada', 'bob', 'ada']) await orders.publish({ customer })
  await cluster.advance(hourMs)
  assert.equal(await worker.get(customers, 'all'), undefined)
  await cluster.advance(dayMs)
  assert.deepEqual([await worker.get(customers, 'all'), (await worker.status()).lateRecords], [3, 0])
})
