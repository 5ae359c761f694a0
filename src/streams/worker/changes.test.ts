// Programs that gain and lose operators.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type StreamHost, wallOf } from '../../../test/support/kafka/stream-programs.ts'
import { Story } from '../../../test/support/kafka/stream-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { committedOffsets, deleteGroup, deleteTopic, setPartitionCount } from '../../kafka/client/index.ts'
import { type Program, program } from '../program/index.ts'
import { type Change, changesOf, countingChanges, type Entry, earlierFingerprints } from './history.ts'

/** Each operator counts all words, and has an output of its name. */
function counts(...names: string[]): Program {
  const count = program('count')
  const words = count.stream<string>('words').groupBy(() => 'all')
  for (const name of names) words.count({ name }).to(name)
  return count
}

async function lastCounts(s: Story, ...names: string[]): Promise<unknown[]> {
  const values: unknown[] = []
  for (const name of names) values.push((await s.user.read(name)).at(-1)?.value)
  return values
}

const stop = (s: Story, host: StreamHost): Promise<void> => s.do(host.worker?.stop() ?? assert.fail())

test('a new operator begins at the committed offsets with one warning, and the others keep their state', async () => {
  const s = await Story.begin(2)
  await s.publish('a b c')
  const first = await s.runOnce(counts('old'))
  await s.publish('d', 1)
  const second = await s.runOnce(counts('added', 'old'), first)
  assert.match(second.warnings.join(), /it has gained added; what is new begins empty/)
  await s.publish('e')
  assert.deepEqual((await s.runOnce(counts('old', 'added'))).warnings, [])
  assert.deepEqual(await lastCounts(s, 'old', 'added'), [5, 2])
})

test('a rollback removes the operator, whose state with its gap is never used again', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  for (const names of [['old'], ['old', 'added']]) {
    await s.publish('a b')
    await s.runOnce(counts(...names))
  }
  await s.publish('c')
  const own = ['count.added.changelog', 'count.added.shuffle']
  assert.match(
    (await s.runOnce(counts('old'))).warnings.join(),
    new RegExp(`lost added; the topics ${own.join(', ')}`),
  )
  const offsets = await s.admin((client) => committedOffsets(client, 'count'))
  assert.deepEqual(offsets.map(({ topic }) => topic).sort(), ['count.old.shuffle', 'words'])

  await s.publish('d')
  for (const name of own) {
    await s.fails(s.start(counts('old', 'added')), 'invalid-argument', /added was removed earlier/)
    await s.admin((client) => deleteTopic(client, name))
  }
  await s.runOnce(counts('old', 'added'))
  assert.deepEqual(await lastCounts(s, 'old', 'added'), [6, 1])
  await s.runOnce(counts('added'))
  await s.reset(counts('added'))
  assert.deepEqual(await s.topicNames(), ['added', 'old', 'words'])
})

test('in a rolling deploy, the version that starts second is refused and changes nothing', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(2)
  const running = /workers with other operators are running; stop them first/
  await s.publish('a')
  const old = s.start(counts('old'))
  await s.catchUp(old)
  const before = await s.topicNames()
  await s.fails(s.start(counts('old', 'added')), 'invalid-argument', running)
  assert.deepEqual(await s.topicNames(), before)

  // These wait for the end of the old worker.
  const hosts = [s.start(counts('old', 'added')), s.start(counts('added', 'old'))]
  await s.cluster.pass(3_000)
  await stop(s, old)
  await s.publish('b c', 1)
  for (const host of hosts) await s.catchUp(host)
  await s.fails(s.start(counts('old')), 'invalid-argument', running)
  for (const host of hosts) await stop(s, host)
  await s.publish('d')
  await s.runOnce(counts('old', 'added'))
  assert.deepEqual(await lastCounts(s, 'old', 'added'), [4, 3])
})

test('a worker that was away during a change stops, and leaves no gap in the new operator', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.publish('a')
  const old = s.start(counts('old'))
  await s.catchUp(old)
  s.cluster.network.partition([s.cluster.node(0).name], [old.machine.name], 'both')
  await s.publish('b')
  await s.runOnce(counts('old', 'added'))
  await s.publish('c')
  s.cluster.network.heal()
  await s.fails(old, 'invalid-argument', /its operators or its partition counts have changed/)
  await s.runOnce(counts('old', 'added'))
  assert.deepEqual(await lastCounts(s, 'old', 'added'), [3, 2])
})

test('a changed program goes on without offsets and with a grown source, but not without a changelog', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  await s.publish('a')
  await s.runOnce(counts('one', 'two'))
  await s.admin((client) => setPartitionCount(client, 'words', 2))
  await s.admin((client) => deleteGroup(client, 'count'))
  await s.publish('b', 1)
  const host = s.start(counts('added', 'two', 'one'))
  await s.catchUp(host)
  await s.admin((client) => setPartitionCount(client, 'words', 3))
  await s.publish('c', 2)
  await s.cluster.eventually(async () => (await s.status(host)).tasks.length === 6, 'it has the new task')
  await s.catchUp(host)
  assert.equal(await s.do(host.worker?.get('added', 'all', 7_000) ?? assert.fail()), '2')
  await stop(s, host)
  assert.deepEqual(await lastCounts(s, 'one', 'two', 'added'), [3, 3, 2])
  await s.admin((client) => deleteTopic(client, 'count.added.shuffle'))
  await s.fails(s.start(counts('added', 'two', 'one')), 'invalid-argument', /added.shuffle was deleted/)
})

test('a program with an unnamed count gains a named one, and a join with a new table', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(1)
  const shop = (isGrown: boolean): Program => {
    const count = program('count')
    const words = count.stream<string>('words', { idleMs: 1_000 })
    words
      .groupBy(() => 'all')
      .count()
      .to('all')
    if (!isGrown) return count
    const grouped = words.groupBy((word) => word)
    grouped.count({ name: 'each' }).to('each')
    grouped
      .join(count.table('rows', { time: () => 0, idleMs: 1_000 }), (_, row) => row, { name: 'joined' })
      .to('joined')
    return count
  }
  await s.do(s.user.topic('rows').create({ partitions: 2 }))
  await s.do(s.user.topic<string>('rows').publish('row', { key: 'a' }))
  await s.publish('a a')
  await s.runOnce(shop(false))
  await s.publish('a')
  const host = s.start(shop(true))
  await s.catchUp(host)
  await s.cluster.eventually(async () => (await s.user.read('joined')).length > 0, 'the join has a result')
  await stop(s, host)
  await s.publish('a')
  await s.runOnce(shop(false))
  assert.deepEqual(await lastCounts(s, 'all', 'each', 'joined'), [4, 1, 'row'])
})

test('a window that takes the position of a removed receiver still gets its late records one by one', async (t) => {
  if (isLeftOut(t)) return
  const s = await Story.begin(2)
  const windows = (sizes: Record<string, number>): Program => {
    const count = program('count')
    const words = count.stream<string>('words', { delayMs: 0, idleMs: 1_000 }).groupBy(() => 'all')
    for (const [name, sizeMs] of Object.entries(sizes)) words.window({ sizeMs }).count({ name }).to(name)
    return count
  }
  const timeMs = wallOf(s.cluster) - 60_000
  const words = s.user.topic<string>('words')
  await s.do(words.publish('a', { partition: 0, timeMs: timeMs + 30_000 }))
  const host = s.start(windows({ years: 1e12, seconds: 1_000 }))
  await s.catchUp(host)
  await s.cluster.pass(5_000)
  await stop(s, host)
  await s.do(words.publishAll(['b', 'c'].map((value) => ({ value, partition: 1, timeMs }))))
  await s.runOnce(windows({ seconds: 1_000 }))
  assert.deepEqual(
    (await s.user.read('count.late')).map(({ value }) => value),
    ['b', 'c'],
  )
})

test('of two changes of one version the first counts, and a stage goes on only from versions that had it', () => {
  const entry = (number: number, from: string, fingerprint: string, added: string[], state = 's'): Entry => {
    const change: Change = { number, from: { state, fingerprint: from }, fingerprint, added, retired: [] }
    return { state, outline: [], change }
  }
  const line = [entry(1, 'a', 'ab-1', ['b']), entry(2, 'ab-1', 'a-2', []), entry(3, 'a-2', 'ab-3', ['b'])]
  const rivals = [
    entry(1, 'a', 'ac-1', ['c']),
    entry(2, 'ab-1', 'abc-2', ['c']),
    entry(3, 'abc-2', 'x-3', []),
  ]
  const entries = line.flatMap((each, i) => [each, rivals[i] ?? assert.fail(), each])
  const changes = changesOf(countingChanges(entries))
  assert.deepEqual(changes, changesOf(line))
  assert.deepEqual(earlierFingerprints(changes, 'a'), ['a', 'ab-1', 'a-2'])
  assert.deepEqual(earlierFingerprints(changes, 'b'), [])

  const afterReset = entry(1, 'a', 'ac-1', ['c'], 'other')
  assert.deepEqual(countingChanges([...entries, afterReset]), [afterReset])
})
