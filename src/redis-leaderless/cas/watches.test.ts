// Transactions that wait for other replicas after their EXEC has arrived.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, type ShardedCluster, startSharded } from '../../../test/support/sharded-cluster.ts'
import { present } from '../../base/util/index.ts'

interface Racer {
  readonly node: number
  readonly watched: string
  readonly write: string
}

/** All clients watch their keys, and then send EXEC at the same time. */
async function countWinners(
  { scheduler, cluster }: ShardedCluster,
  racers: readonly Racer[],
): Promise<number> {
  await cluster.until(() => cluster.isEqual, 'the replicas are equal')
  const clients = []
  for (const { node, watched, write } of racers) {
    const client = await cluster.connect(present(cluster.members[node], 'a member'))
    for (const line of [`WATCH ${watched}`, 'MULTI', write])
      await scheduler.complete(client.call(...line.split(' ')))
    clients.push(client)
  }
  const replies = await scheduler.complete(Promise.all(clients.map((client) => client.call('EXEC'))))
  for (const reply of replies) assert.match(lineOf(reply), /^(\*1 [^-]|[*$]-1)/)
  return replies.filter(Array.isArray).length
}

for (const kept of ['all', 2] as const) {
  test(`the watch of a linearizable key has one winner, with ${kept} copies`, async () => {
    const nodes = await startSharded(3, { kept })
    const ask = await nodes.clientAt(nodes.cluster.members[0])
    assert.equal(await ask('SET stock 10 NX'), '+OK')
    for (const places of [[0], [0, 0, 0], [0, 1, 2], [1, 1, 2, 2]]) {
      const racers = places.map((node) => ({ node, watched: 'stock', write: 'DECR stock' }))
      assert.equal(await countWinners(nodes, racers), 1)
    }
    assert.equal(await ask('GET stock'), '6')
    assert.match(`${nodes.cluster.members.map(({ running }) => running?.warnings())}`, /WATCH/)
  })
}

test('of the transactions that share a Paxos round, only the first keeps its watch', async () => {
  const nodes = await startSharded(3, { kept: 'all' })
  const ask = await nodes.clientAt(nodes.cluster.members[0])
  assert.equal(await ask('MSETNX {shop}a 10 {shop}b 10'), ':1')
  // The first to arrive has a round of its own. All others wait for the next one.
  const racers = ['a', 'b', 'a', 'b'].map((name) => ({
    node: 0,
    watched: `{shop}${name}`,
    write: `DECR {shop}${name}`,
  }))
  assert.equal(await countWinners(nodes, racers), 2)
  assert.equal(await ask('MGET {shop}a {shop}b'), '*2 9 9')
})

test('a majority also checks the watched keys of its slot that the transaction does not use', async () => {
  const nodes = await startSharded(3, { kept: 'all' })
  const ask = await nodes.clientAt(nodes.cluster.members[0])
  assert.equal(await ask('MSETNX {duty}a 1 {duty}b 1'), ':1')
  const racers = [
    { node: 0, watched: '{duty}a', write: 'DECR {duty}b' },
    { node: 1, watched: '{duty}b', write: 'DECR {duty}a' },
  ]
  assert.equal(await countWinners(nodes, racers), 1)
})

test('a forwarded transaction keeps its watch while it waits for a read quorum', async () => {
  const nodes = await startSharded(3, { kept: 2, reads: 2, writes: 2 })
  for (const write of ['SET stock 5', 'INCRBYFLOAT stock 1']) {
    for (const node of [0, 1, 2]) {
      const racer = { node, watched: 'stock', write }
      assert.equal(await countWinners(nodes, [racer, racer]), 1)
    }
  }
})
