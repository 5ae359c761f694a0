import assert from 'node:assert/strict'
import test from 'node:test'
import { finish } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { CrdtKeyspace } from '../../redis/commands/index.ts'
import { CrdtMap, casActor } from '../../redis/crdt/index.ts'
import { type Batch, batchOf, type Database, Request } from '../../redis/server/index.ts'
import { CasRequests } from './index.ts'

/** A node whose proposals are always chosen. */
function open(memberCount: number | (() => number)): (line: string) => Promise<readonly Reply[]> | undefined {
  const data = new CrdtMap()
  let timestamp = 0
  const keyspace = new CrdtKeyspace(data, {
    nowMs: 1_000,
    stringSizeMax: 100,
    isOnlyWriter: true,
    random: () => 0,
    nextWrite: () => ({ actor: casActor, timestamp: ++timestamp }),
    keep: () => undefined,
  } as ConstructorParameters<typeof CrdtKeyspace>[1])
  const cas = new CasRequests({
    paxos: { run: async ({ run }) => run(keyspace, data) },
    data,
    acceptors: { isEmpty: false, isClaimed: () => false },
    memberCount: typeof memberCount === 'number' ? () => memberCount : memberCount,
    reachesMajority: () => true,
  })
  const dryRun = ({ requests }: Batch, database: Database) => ({
    replies: requests.map((request) => finish(database.start(request))),
    publish: async () => undefined,
  })
  return (line) => {
    const requests = line.split('; ').map((request) => new Request(request.split(' ')))
    const batch = batchOf(requests, requests.length > 1)
    return cas.isNeeded(batch) ? cas.run(batch, { dryRun, watchedKeys: [], isWatchBroken: false }) : undefined
  }
}

test('a majority decides about strings that were written with NX, until they are removed', async () => {
  const run = open(3)
  for (const line of ['SET lock ada', 'SET lock nx', 'GET lock', 'SETNX lock', 'EVAL read 1 lock'])
    assert.equal(run(line), undefined, line)
  assert.deepEqual(await run('SET lock ada XX'), [null])
  assert.deepEqual(await run('set lock ada px 100 nx'), [{ status: 'OK' }])
  assert.deepEqual(await run('SET lock bob NX'), [null])
  assert.deepEqual(await run('GET {lock}:other; GET lock; DEL lock'), [null, 'ada', 1])
  assert.equal(run('GET lock'), undefined)
  assert.deepEqual(await run('SETNX lock eve'), [1])
  assert.match(JSON.stringify(await run('MGET lock other')), /CROSSSLOT/)
})

test('a script is decided by a majority if it names a key that others have taken', async () => {
  const run = open(3)
  await run('SETNX lock ada')
  assert.notEqual(run('EVAL read 1 lock'), undefined)
  // Others may have changed a key that was not asked for.
  assert.match(JSON.stringify(await run('GET lock; KEYS *')), /must name all of its keys/)
})

test('a single member decides alone', () => {
  assert.equal(open(1)('SET lock ada NX'), undefined)
})

test('the last member of a cluster keeps using Paxos for linearizable keys, for nodes that join later', async () => {
  let memberCount = 3
  const run = open(() => memberCount)
  await run('SETNX lock ada')
  memberCount = 1
  assert.deepEqual(await run('DEL lock'), [1])
  assert.equal(run('SETNX lock bob'), undefined)
})
