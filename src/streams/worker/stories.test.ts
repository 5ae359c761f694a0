// Workers on whole nodes, in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkOrders, type Order, orderProgram, windowMs } from '../../../test/support/kafka/order-program.ts'
import { StreamHost, wallOf } from '../../../test/support/kafka/stream-programs.ts'
import { counting, Story } from '../../../test/support/kafka/stream-story.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import {
  commitOffsets,
  committedOffsets,
  configureTopic,
  deleteGroup,
  deleteRecords,
  deleteTopic,
  findOffsets,
  offsetAt,
  setPartitionCount,
  TransactionalProducer,
} from '../../kafka/client/index.ts'
import { zeroUuid } from '../../kafka/codec/index.ts'
import { planOf, program } from '../program/index.ts'

function story(name: string, partitions: number, tell: (story: Story) => Promise<void>): void {
  test(name, async (t) => {
    if (!isLeftOut(t)) await tell(await Story.begin(partitions))
  })
}

const shuffle = { topic: 'count.counts.shuffle', partition: 0 }
const changelog = { topic: 'count.counts.changelog', partition: 0 }
const input = { topic: 'words', partition: 0 }

story(
  'windows close although a partition is silent, and from 2 to 5 workers no order is lost or counted twice',
  1,
  async (s) => {
    const orders = s.user.topic<Order>('orders')
    await s.do(orders.create({ partitions: 5 }))
    const hosts = [0, 1].map(() => s.start(orderProgram(2_000)))
    const beganMs = wallOf(s.cluster)
    for (let id = 0; id < 60; id++) {
      await s.do(
        orders.publish({ id, customer: `c${id % 11}`, atMs: wallOf(s.cluster) }, { partition: id % 4 }),
      )
      await s.cluster.pass(200)
      if ([15, 20, 25].includes(id)) hosts.push(s.start(orderProgram(2_000)))
    }
    const { watermarkMs = 0 } = await s.status(hosts[0] ?? assert.fail())
    assert.ok(
      (await s.user.read('windows')).length > 0,
      `no window has closed; the watermark is at ${watermarkMs - beganMs}`,
    )
    for (const host of hosts) {
      const running = (await s.status(host)).tasks.filter(({ here }) => here === 'running')
      assert.deepEqual(running.map(({ stage }) => stage).sort(), [
        'count-1',
        'from-orders',
        'process-1',
        'totals',
      ])
    }
    // Now all are silent, and the clock closes the last window.
    await s.cluster.pass(2 * windowMs)
    assert.equal(await checkOrders(s.user.read), 0)
  },
)

story('a worker warns of the first late record, and counts all', 1, async (s) => {
  const orders = s.user.topic<Order>('orders')
  await s.do(orders.create({ partitions: 1 }))
  const warnings: string[] = []
  const host = s.start(orderProgram(Infinity), { warn: (text) => void warnings.push(text) })
  for (const [id, atMs] of [100_000, 0, 1].entries()) {
    await s.do(orders.publish({ id, customer: 'ada', atMs }))
    await s.catchUp(host)
    assert.equal(warnings.length, Math.min(id, 1))
  }
  assert.match(warnings.join(), /^program shop: count-1 has got a late record/)
  assert.equal((await s.status(host)).lateRecords, 2)
})

story('a task that stays, or returns to a state directory, reads no changelog again', 2, async (s) => {
  const words = Array.from({ length: 400 }, (_, i) => `${i}`.padEnd(900, '.'))
  await s.publish(words.join(' '))
  const first = await s.runOnce()
  const restarted = s.start(counting(), {}, first)
  await s.cluster.pass(1_000)
  const second = s.start()
  await s.cluster.pass(2_000)
  assert.ok(second.receivedBytes > 150_000, `the new worker has read only ${second.receivedBytes} bytes`)
  await s.do(second.worker?.stop() ?? assert.fail())
  await s.publish(words.slice(0, 2).join(' '))
  await s.catchUp(restarted)
  assert.ok(restarted.receivedBytes < 80_000, `the old worker has read ${restarted.receivedBytes} bytes`)
  assert.deepEqual(await s.counts(), Object.fromEntries(words.map((word, i) => [word, i < 2 ? 2 : 1])))
})

story(
  'a worker whose handler hangs loses its tasks, and its handler does no harm when it goes on',
  1,
  async (s) => {
    const hung = Promise.withResolvers<boolean>()
    const stalled = s.start(
      counting((word) => word !== 'b' || hung.promise),
      { handlerTimeoutMs: 2_000 },
    )
    await s.publish('a b c')
    await s.cluster.until(() => stalled.warnings.length > 0, 'it notices')
    assert.match(
      stalled.warnings.join(),
      /a handler has taken 2000 ms, before offset 2 in partition 0 of words/,
    )
    const other = s.start()
    await s.catchUp(other)
    hung.resolve(true)
    await s.cluster.pass(2_000)
    await s.publish('b')
    await s.catchUp(stalled)
    assert.deepEqual(await s.counts(), { a: 1, b: 2, c: 1 })
    assert.ok(
      (await s.status(stalled)).tasks.some(({ here }) => here === 'running'),
      'it has joined again',
    )
  },
)

test('a worker that cannot commit leaves its tasks to others, and takes them again when it is the last', async (t) => {
  if (isLeftOut(t)) return
  const s = new Story(await WiredBrokers.start(1, 2))
  const { cluster } = s
  const near = await s.admin((client) => client.coordinator('copy'))
  const far = near === 2 ? 3 : 2
  const copy = program('copy')
  copy.stream<string>('words').to('copies')
  const on = (id: number): string =>
    `numPartitions: -1, replicationFactor: -1, assignments: [{partitionIndex: 0, brokerIds: [${id}]}]`
  const compacted = `${on(near)}, configs: [{name: cleanup.policy, value: compact}]`
  assert.equal(await cluster.create('words', on(near)), 'none')
  assert.equal(await cluster.create('copies', on(far)), 'none')
  assert.equal(await cluster.create(planOf(copy).stages[0]?.changelog ?? '', compacted), 'none')
  const hosts = [0, 1].map(() => s.start(copy, { handlerTimeoutMs: 20_000 }))
  await cluster.pass(5_000)
  if ((await s.status(hosts[0] ?? assert.fail())).tasks[0]?.here === undefined) hosts.reverse()
  const [owner = assert.fail(), other = assert.fail()] = hosts
  const copies = async (): Promise<string> => (await s.user.read('copies')).map(({ value }) => value).join()

  cluster.network.partition([cluster.nodeOf(far).name], [owner.machine.name], 'both')
  await s.publish('a')
  await cluster.eventually(async () => (await copies()) === 'a', 'the other worker commits', 60_000)
  assert.match(owner.warnings.join('\n'), /gives up its tasks for a while: it cannot commit/)

  cluster.network.heal()
  await s.do(other.worker?.stop() ?? assert.fail())
  await s.publish('b')
  await cluster.eventually(async () => (await copies()) === 'a,b', 'the first worker is back', 15_000)
})

test('a worker that cannot reach a leader leaves its tasks to others, unless they can do no better', async (t) => {
  if (isLeftOut(t)) return
  const s = new Story(await WiredBrokers.start(1, 2))
  const { cluster } = s
  const near = await s.admin((client) => client.coordinator('copy'))
  const far = near === 2 ? 3 : 2
  const seen: string[] = []
  const copy = program('copy')
  copy
    .stream<string>('words', { idleMs: Number.POSITIVE_INFINITY })
    .filter((word) => seen.push(word))
    .to('copies')
  const on = (...brokers: number[]): string => {
    const places = brokers.map((id, i) => `{partitionIndex: ${i}, brokerIds: [${id}]}`)
    return `numPartitions: -1, replicationFactor: -1, assignments: [${places}]`
  }
  const compacted = `${on(near, near)}, configs: [{name: cleanup.policy, value: compact}]`
  assert.equal(await cluster.create('words', on(far, near)), 'none')
  assert.equal(await cluster.create('copies', on(near)), 'none')
  assert.equal(await cluster.create(planOf(copy).stages[0]?.changelog ?? '', compacted), 'none')
  const start = (): StreamHost => s.start(copy, { handlerTimeoutMs: 2_000 })
  const cut = ({ machine }: StreamHost): void =>
    cluster.network.partition([cluster.nodeOf(far).name], [machine.name], 'both')
  const leaveCount = (): number =>
    hosts.flatMap(({ warnings }) => warnings).filter((text) => text.includes('gives up its tasks')).length
  const [first, second] = [start(), start()]
  const hosts = [first, second]
  await cluster.pass(5_000)
  if ((await s.status(first)).tasks[0]?.here === undefined) hosts.reverse()
  const [owner = first, other = second] = hosts

  cut(owner)
  await s.publish('a')
  await cluster.until(() => leaveCount() > 0, 'the owner leaves', 120_000)
  await cluster.pass(3_000)
  assert.equal((await s.user.read('copies')).length, 1)

  cut(other)
  await cluster.pass(100_000)
  await s.publish('b', 1)
  await cluster.pass(1_000)
  assert.deepEqual([seen, leaveCount()], [['a', 'b'], 1], 'the last member stays')

  cluster.network.heal()
  const isBack = async (): Promise<boolean> =>
    (await s.status(owner)).tasks.some(({ here }) => here === 'running')
  await cluster.eventually(isBack, 'the owner joins again')
  cluster.crash(cluster.nodeOf(far))
  await cluster.pass(100_000)
  assert.equal(leaveCount(), 1, 'nobody leaves when a leader is replaced')
})

story('a slow handler holds up only its partition, and few of its records wait in memory', 8, async (s) => {
  const blocked = Promise.withResolvers<boolean>()
  const host = s.start(counting((word) => word === 'quick' || blocked.promise))
  for (let i = 0; i < 10; i++) await s.publish('x'.repeat(900_000))
  await s.publish('quick', 1)
  await s.cluster.pass(2_000)
  assert.deepEqual(await s.counts(), { quick: 1 })
  assert.ok(host.receivedBytes < 4_000_000, `it has fetched ${host.receivedBytes} bytes`)
  blocked.resolve(false)
  await s.catchUp(host)
})

story(
  'while no commit succeeds, a worker stops processing, and after a minute without brokers it goes on',
  1,
  async (s) => {
    let count = 0
    const copy = program('copy')
    const grow = (word: string): string => {
      if (++count === 1) s.cluster.node(0).machine.pause()
      return word.padEnd(count < 30 && s.cluster.node(0).machine.isPaused ? 900_000 : 0)
    }
    copy.stream<string>('words').map(grow).to('copies')
    const words = Array.from({ length: 100 }, (_, i) => `${i}`)
    await s.publish(words.join(' '))
    const host = s.start(copy)
    await s.cluster.pass(5_000)
    assert.ok(count > 0 && count <= 20, `it has processed ${count} records`)
    s.cluster.crash(s.cluster.node(0))
    await s.cluster.pass(60_000)
    await s.cluster.startAll()
    await s.catchUp(host)
    assert.deepEqual((await s.user.read<string>('copies')).map(({ value }) => value).sort(), words.sort())
    assert.match(host.warnings.join(), /program copy: it goes on from its last commit/)
  },
)

story('a record that fails stops the worker before it, or is counted as a dead letter', 1, async (s) => {
  const picky = (word: string): boolean => word !== 'bad' || assert.fail('no such word')
  await s.publish('a bad a')
  await s.fails(
    s.start(counting(picky)),
    'invalid-argument',
    /offset 1 of partition 0 of words: no such word/,
  )
  await s.runOnce(counting(picky, { onError: 'dead-letter' }))
  assert.deepEqual(await s.counts(), { a: 2 })
  assert.equal((await s.status(s.start())).deadLetters, 1)
})

story(
  'deleted input is an error until the offset is moved forward, and lost offsets change no count',
  1,
  async (s) => {
    await s.publish('a a')
    await s.runOnce()
    await s.admin((client) => deleteGroup(client, 'count'))
    await s.publish('a')
    await s.runOnce()
    await s.publish('lost a')
    await s.admin((client) => deleteRecords(client, [{ ...input, topicId: zeroUuid, offset: 4 }]))
    await s.fails(
      s.start(),
      'offset-out-of-range',
      /has no offset 3: records were deleted before they were processed/,
    )
    await s.admin((client) => commitOffsets(client, 'count', [{ ...input, offset: 1 }]))
    await s.fails(s.start(), 'invalid-argument', /moved back from 3, so records would count twice/)
    await s.admin((client) => commitOffsets(client, 'count', [{ ...input, offset: 4 }]))
    await s.runOnce()
    assert.deepEqual(await s.counts(), { a: 4 })
  },
)

story('a changelog that has lost records is an error, and a reset begins again', 1, async (s) => {
  await s.publish('a b')
  await s.runOnce()
  const setPolicy = (policy: string): Promise<void> =>
    s.admin((client) => configureTopic(client, changelog.topic, new Map([['cleanup.policy', policy]])))
  await setPolicy('delete')
  await s.fails(s.start(), 'invalid-argument', /needs cleanup.policy=compact, not delete/)
  await s.admin((client) => deleteRecords(client, [{ ...changelog, topicId: zeroUuid, offset: 1 }]))
  await setPolicy('compact')
  await s.fails(s.start(), 'data-damaged', /partition 0 of count.counts.changelog has lost records/)
  await s.admin((client) => deleteTopic(client, changelog.topic))
  await s.fails(s.start(), 'invalid-argument', /its topic count.counts.changelog was deleted/)
  await s.do(
    s.user.topic(changelog.topic).create({ partitions: 1, settings: { 'cleanup.policy': 'compact' } }),
  )
  await s.fails(s.start(), 'data-damaged', /has lost records/)
  await s.reset()
  await s.publish('a')
  await s.runOnce()
  assert.deepEqual(await s.counts(), { a: 2, b: 1 })
})

story(
  'a changed program, other partition counts and a new topic with the old name are errors',
  1,
  async (s) => {
    const changed = program('count')
    changed
      .stream<string>('words')
      .groupBy((word) => word)
      .sum(() => 2, { name: 'counts' })
      .to('counts')
    await s.publish('a')
    await s.runOnce()
    await s.fails(s.start(changed), 'invalid-argument', /its operators have changed/)
    await s.fails(s.start(counting(), { partitions: 2 }), 'invalid-argument', /is to have 2 partitions/)
    const running = s.start()
    await s.catchUp(running)
    await assert.rejects(s.reset(changed), /has members/)
    await s.do(running.worker?.stop() ?? assert.fail())
    await s.admin((client) => deleteTopic(client, 'words'))
    await s.fails(s.start(), 'topic-not-found', /there is no topic words/)
    await s.do(s.user.topic('words').create({ partitions: 1 }))
    await s.publish('b b')
    await s.fails(s.start(), 'invalid-argument', /words was deleted and created again/)
    await s.admin((client) => setPartitionCount(client, 'words', 2))
    await s.publish('b', 1)
    await s.fails(s.start(), 'invalid-argument', /words was deleted and created again/)
    assert.ok(!(await s.topicNames()).includes('count.more-words.changelog'))
    assert.deepEqual(await s.counts(), { a: 1 })
  },
)

story(
  'any worker answers a query, but not one that has lost the task; processed shuffle records are deleted',
  1,
  async (s) => {
    const hosts = [0, 1].map(() => s.start(counting(), { purgeIntervalMs: 3_000 }))
    await s.publish('a a')
    for (const host of hosts) await s.catchUp(host)
    const get = (host: StreamHost, key: string): Promise<unknown> =>
      host.worker?.get('counts', key, 1_000) ?? assert.fail()
    for (const host of hosts)
      assert.deepEqual(await s.do(Promise.all([get(host, 'a'), get(host, 'b')])), ['2', undefined])
    if ((await s.status(hosts[0] ?? assert.fail())).tasks[1]?.here === undefined) hosts.reverse()
    const [owner = assert.fail(), other = assert.fail()] = hosts
    owner.machine.pause()
    await assert.rejects(s.do(get(other, 'a')), {
      code: 'timeout',
      message: /no worker has answered for partition 0 of the table counts/,
    })
    await s.publish('a')
    await s.catchUp(other)
    const asked = get(owner, 'a')
    owner.machine.resume()
    assert.equal(await s.do(asked), '3')
    await s.do(owner.worker?.stop() ?? assert.fail())
    await assert.rejects(get(owner, 'a'), { code: 'stopped' })
    const [first = 0] = await s.admin((client) => findOffsets(client, [shuffle], offsetAt.start))
    assert.ok(first > 0)
  },
)

test('a worker goes on with a shuffle record that is too much work for one call', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(1)
  const large = program('count')
  large
    .stream<string>('words')
    .flatMap((word) => Array<string>(20).fill(word))
    .groupBy((word) => word)
    .aggregate({ initial: () => '.'.repeat(100_000), add: (text) => `${text}.` })
    .map((text) => text.length - 100_000)
    .to('counts')
  await story.publish('a b a')
  await story.runOnce(large)
  assert.deepEqual(await story.counts(), { a: 40, b: 20 })
})

story(
  'a worker that was paused before its commit cannot commit after it has lost its tasks',
  1,
  async (s) => {
    await s.publish('a')
    const paused: StreamHost = s.start(counting(() => paused.machine.pause() ?? true))
    await s.cluster.until(() => paused.machine.isPaused, 'it has the record')
    const other = s.start()
    await s.catchUp(other)
    paused.machine.resume()
    await s.cluster.pass(2_000)
    await s.catchUp(paused)
    assert.deepEqual(await s.counts(), { a: 1 })
  },
)

story('a restore reads the commits behind the open transaction of a dead worker', 1, async (s) => {
  await s.publish('a')
  const first = await s.runOnce()
  const dead = new StreamHost(s.cluster)
  async function* parts() {
    const record = { partition: 0, key: Uint8Array.of(0xff), value: 'never committed' }
    yield [{ delivery: { topic: changelog.topic, codec: 0, timeoutMs: 1_000 }, record }]
    dead.machine.kill()
  }
  const client = await dead.link.client()
  void new TransactionalProducer({ client, id: 'dead', isShared: false })
    .commitParts(parts())
    .catch(() => undefined)
  await s.cluster.until(() => !dead.machine.isRunning, 'the transaction is open')
  await s.publish('a')
  await s.runOnce(counting(), first)
  await s.publish('a')
  await s.runOnce()
  assert.deepEqual(await s.counts(), { a: 3 })
})

story(
  'thousands of queries are answered together, and none from a store that lacks a commit',
  1,
  async (s) => {
    const hosts = [s.start(), s.start()]
    await s.publish('a')
    const getAll = (count: number): Promise<unknown[]> =>
      s.do(
        Promise.all(
          hosts.flatMap(({ worker }) => Array.from({ length: count }, () => worker?.get('counts', 'a', 400))),
        ),
      )
    for (const host of hosts) await s.catchUp(host)
    assert.deepEqual(new Set(await getAll(2_000)), new Set(['1']))
    // As if the task had a new owner, of which the old one has not heard.
    await s.admin(async (client) => {
      const positions = (await committedOffsets(client, 'count')).map((each) => ({
        ...each,
        metadata: each.metadata?.replace('"owners":[', '"owners":[["new",99],') ?? '',
      }))
      const offsets = { group: 'count', generation: -1, memberId: '', positions }
      await new TransactionalProducer({ client, id: 'new', isShared: false }).commit({ records: [], offsets })
    })
    await assert.rejects(getAll(1), { code: 'timeout' })
  },
)
