import assert from 'node:assert/strict'
import { test } from 'node:test'
import { keyCountAt, lineOf, startSharded } from '../../../test/support/sharded-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present } from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'

const keysOf = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => `key:${index}`)
const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, number) => sum + number, 0)

test('a node that joins gets a small share from each of the others, and resumes after a crash', async (t) => {
  if (isLeftOut(t)) return
  const { scheduler, cluster, clientAt } = await startSharded(9)
  const [keys, text] = [keysOf(5_000), 'x'.repeat(500)]
  const client = await clientAt(cluster.members[0])
  assert.equal(await client(['MSET', ...keys.flatMap((key) => [key, text])]), '+OK')
  await cluster.until(() => cluster.isEqual, 'the keepers have the same')
  const before = cluster.members.map(keyCountAt)
  await scheduler.complete(cluster.add())
  const added = present(cluster.members.at(-1), 'one was added')
  while (keyCountAt(added) < 700) await scheduler.run(10)
  assert(!cluster.isPlaced && keyCountAt(added) < 1_200, 'the move is under way')
  cluster.crash(added)
  assert.equal(await client('DBSIZE'), ':5000')
  // Bytes that are still on their way to the old process do not count.
  await scheduler.run(30_000)
  await scheduler.complete(cluster.start(added))
  const kept = keyCountAt(added)
  let bytes = 0
  cluster.asked = (to, question) => {
    if (to === added.id && question[1] === rpcKinds.sharedData) bytes += question.length
  }
  await cluster.until(() => cluster.isPlaced && cluster.isEqual, 'the move is over')
  const after = cluster.members.map(keyCountAt)
  const part = keyCountAt(added)
  assert(Math.abs(part / (3 * keys.length) - 1 / 10) < 0.02, `it has ${part} keys`)
  assert.equal(sumOf(after), 3 * keys.length)
  assert(
    before.every((count, at) => Number(after[at]) < count),
    `${before} -> ${after}`,
  )
  // Each of the three old replicas may send a key.
  assert(kept > 600 && bytes < 3 * (part - kept) * 560 + 50_000, `${bytes} bytes for ${part - kept} keys`)
})

test('the replicas of a key are in different zones, and all nodes get everything again if they ask for it', async () => {
  const { cluster, clientAt, placeOf } = await startSharded(6, { kept: 'all' })
  const keys = keysOf(30)
  await (await clientAt(cluster.members[0]))(['MSET', ...keys.flatMap((key) => [key, key])])
  const restartWith = async (kept: 'all' | number): Promise<void> => {
    cluster.copies = { ...cluster.copies, kept }
    for (const member of cluster.members) cluster.crash(member)
    await cluster.startAll()
    await cluster.until(() => cluster.isEqual, 'each key is with its keepers')
  }
  cluster.zoneOf = (id) => `zone ${id % 2n}`
  await restartWith(2)
  assert.equal(sumOf(cluster.members.map(keyCountAt)), 2 * keys.length)
  for (const key of keys)
    assert.deepEqual(
      placeOf(key)
        .replicas.map(({ id }) => id % 2n)
        .sort(),
      [0n, 1n],
    )
  await restartWith('all')
  assert.deepEqual(cluster.members.map(keyCountAt), Array(6).fill(keys.length))
})

test('a node that starts with an old catalog still knows which slots it has handed off', async () => {
  const { scheduler, cluster } = await startSharded(4)
  const member = present(cluster.members[3], 'the last member')
  cluster.crash(member)
  member.known = 1
  await scheduler.complete(cluster.start(member))
  assert.deepEqual(member.running?.store.placement, cluster.newest.placement)
})

test('new replicas know a proposal that only the old ones had accepted', async () => {
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(3, { kept: 2 })
  const locks = keysOf(20)
  const client = await clientAt(cluster.members[0])
  for (const key of locks) assert.equal(await client(`SET ${key} me NX`), '+OK')
  // Until then, the replicas would finish open proposals by themselves.
  await scheduler.run(10_000)
  // The owner of a lock has changed: all replicas have accepted that, and no commit has arrived or will be made up for.
  for (const key of locks) {
    const { replicas } = placeOf(key)
    const { data } = present(replicas[0]?.running, 'it runs').store
    const timestamp = Number(data.key(key)?.register('string', '').values[0]?.timestamp) + 1
    const register = {
      seen: [{ actor: 0, through: timestamp }],
      values: [{ actor: 0, timestamp, value: 'you' }],
    }
    const value = [{ key, part: 'string', field: '', register }] as const
    const proposal = { ballot: { counter: 1_000, proposer: 1 }, earlier: [], value }
    for (const { running } of replicas)
      running?.store.handleProposer({ kind: 'accept', slot: slotOf(key), proposal })
  }
  for (let count = 0; count < 5; count++) await scheduler.complete(cluster.add())
  await cluster.until(() => cluster.isPlaced, 'the move is over')
  assert(locks.some((key) => placeOf(key).replicas.every(({ hasJoined }) => hasJoined)))
  for (const key of locks) assert.equal(await client(`SET ${key} third NX GET`), 'you', key)
})

for (const kept of ['all', 2] as const) {
  test(`no answered write and no number is lost when running members are replaced at once (${kept} copies)`, async () => {
    const { scheduler, cluster } = await startSharded(3, { kept })
    let [count, number] = [0, 0]
    for (const old of [...cluster.members]) {
      await scheduler.complete(cluster.add())
      const client = await cluster.connect(old)
      const writing = (async () => {
        for (let reply = ''; reply !== '-LOST';) {
          reply = lineOf(await client.call('SADD', 'set', `${count}`))
          if (/^:/.test(reply)) count++
        }
      })()
      const counter = await cluster.connect(old)
      const next = async (): Promise<void> => {
        await counter.call('SET', 'number', '0', 'NX')
        const reply = await counter.call('INCR', 'number')
        if (typeof reply !== 'number') return next()
        assert(reply > number, `${reply} after ${number}`)
        number = reply
      }
      await scheduler.complete(next())
      const drain = (): Promise<void> => cluster.drain(old).catch(drain)
      await scheduler.complete(drain())
      await scheduler.run(50)
      cluster.remove(old)
      await scheduler.complete(writing)
    }
    await cluster.until(() => cluster.isPlaced && cluster.isEqual, 'the new members have the same')
    const client = await cluster.connect(present(cluster.members[0], 'a new member'))
    const items = Array.from({ length: count }, (_, item) => `${item}`)
    const found = await scheduler.complete(client.call('SMISMEMBER', 'set', ...items))
    assert(count > 20)
    assert.deepEqual(found, Array(count).fill(1))
    assert(Number(await scheduler.complete(client.call('INCR', 'number'))) > number)
  })
}

test('a node is not removed while the others cannot take its data, unless it is down', async () => {
  const { scheduler, cluster, clientAt } = await startSharded(4, { kept: 'all' })
  const [, , , leaving] = cluster.members
  const client = await clientAt(leaving)
  assert(leaving !== undefined)
  cluster.cut([leaving], cluster.members.slice(1))
  assert.equal(await client('SET a 1'), '+OK')
  await assert.rejects(scheduler.complete(cluster.drain(leaving)), { code: 'cluster-unhealthy' })
  cluster.cut([leaving], cluster.members)
  assert.equal(await client('SET a 2'), '+OK')
  cluster.crash(leaving)
  await scheduler.complete(cluster.drain(leaving))
})

test('the others keep a tombstone while a node still has an older hint for its slot', async (t) => {
  if (isLeftOut(t)) return
  const { scheduler, cluster, clientAt, placeOf } = await startSharded(4)
  const { replicas, others } = placeOf('a')
  const { store, antiEntropy } = present(others[0]?.running, 'one member does not keep it')
  const near = await clientAt(replicas[0])
  store.execute(['SET', 'a', 'old'])
  // It cannot drop the slot while it takes writes there without a pause.
  let isWriting = true
  const write = (): void => {
    antiEntropy.changed({ key: '{a}other', part: 'string', field: '' })
    if (isWriting) scheduler.after(2, write)
  }
  write()
  await scheduler.run(500)
  assert.equal(await near('DEL a'), ':1')
  await scheduler.run(50_000)
  isWriting = false
  await cluster.until(() => cluster.isEqual, 'the member has dropped the slot')
  assert.equal(await near('GET a'), '$-1')
})
