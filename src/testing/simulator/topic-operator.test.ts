// SIMULATION_SEED selects the runs: 1,2,3.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present } from '../../base/util/index.ts'
import {
  checkDatabaseChanges,
  type DatabasePhase,
  databasePromises,
} from './checkers/check-database-changes.ts'
import { checkGroupChanges, groupPromises, type ShareBeginning } from './checkers/check-group-changes.ts'
import {
  type AcknowledgedWrite,
  changePromises,
  checkTopicChanges,
  type SeenPartition,
} from './checkers/check-topic-changes.ts'
import { drawPlacedOptions } from './cluster/options.ts'
import { ChangeOperators } from './index.ts'
import { startQuorate } from './quorate/quorate-server.ts'
import { describeRun } from './run-result.ts'
import { simulateWith } from './simulation.ts'

/** Seed 2 loses Redis keys if changes do not reach the logs. Seed 4 has users. */
const seeds = (process.env.SIMULATION_SEED ?? '2,4').split(',').map(Number)

test('the checker of topic changes finds deleted records, lost writes and writes into a deleted topic', () => {
  const write = { partition: 0, calledAt: 11, answeredAt: 12 }
  const writes: AcknowledgedWrite[] = [
    { ...write, kind: 'record', number: 1, calledAt: 9 },
    { ...write, kind: 'record', number: 2 },
    { ...write, kind: 'commit', number: 3 },
    { ...write, kind: 'record', number: 4, answeredAt: 21 },
  ]
  const promisesAfter = (change: Partial<SeenPartition> | undefined, keepsAll = true): string[] => {
    const partitions = [{ startOffset: 5, records: [2], commit: 3, ...change }]
    const phase = { since: 10, until: 20, topic: change && { keepsAll, firstStarts: [5], partitions } }
    return checkTopicChanges({ writes, phases: [phase] }).map(({ promise }) => promise)
  }
  assert.deepEqual(promisesAfter({}), [])
  assert.deepEqual(promisesAfter({ startOffset: 9, records: [] }, false), [])
  assert.deepEqual(promisesAfter({ startOffset: 6 }), [changePromises.kept])
  assert.deepEqual(promisesAfter({ records: [] }), [changePromises.stored])
  assert.deepEqual(promisesAfter({ commit: 2 }, false), [changePromises.stored])
  assert.deepEqual(promisesAfter(undefined), [changePromises.refused])
})

test('the checker of Redis databases finds evicted, refused, surviving and misplaced keys', () => {
  const write = { key: 'new', database: 1, calledAt: 11, answeredAt: 12, isRefused: false }
  const writes = [write, { ...write, key: 'early', calledAt: 9 }, { ...write, key: 'late', answeredAt: 21 }]
  const promisesAfter = (
    change: DatabasePhase['change'],
    after: Record<string, number>,
    keepsAll = true,
  ): string[] => {
    const before = new Map(Object.entries({ a: 1, b: 2 }))
    const phase = { change, since: 10, until: 20, keepsAll, before, after: new Map(Object.entries(after)) }
    return checkDatabaseChanges({ writes, phases: [phase] }).map(({ promise }) => promise)
  }
  assert.deepEqual(promisesAfter({ kind: 'swap' }, { a: 2, b: 1, new: 1 }), [])
  assert.deepEqual(promisesAfter({ kind: 'move', key: 'a', from: 1 }, { a: 2, b: 2, new: 1 }), [])
  assert.deepEqual(promisesAfter({ kind: 'flush', database: 1 }, { b: 2, new: 1 }), [])
  assert.deepEqual(promisesAfter({ kind: 'limit' }, {}, false), [])
  assert.deepEqual(promisesAfter({ kind: 'lift' }, { a: 1, b: 2 }), [databasePromises.kept])
  assert.deepEqual(promisesAfter({ kind: 'flushAll' }, { b: 2, new: 1 }), [databasePromises.changed])
  assert.deepEqual(promisesAfter({ kind: 'flush', database: 1 }, { new: 1 }), [databasePromises.changed])
  assert.deepEqual(promisesAfter({ kind: 'swap' }, { a: 1, b: 2, new: 1 }), [databasePromises.changed])
})

test('the checker of groups finds surviving and lost offsets, and old settings', () => {
  const commits = [0, 12, 22, 32].map((calledAt, at) => ({
    group: 'g',
    number: at + 1,
    calledAt,
    answeredAt: calledAt + 1,
  }))
  const afterDeletion = (seen: number): number => {
    const deletions = [{ group: 'g', calledAt: 10, answeredAt: 20, lookedAt: 30, seen }]
    return checkGroupChanges({ commits: commits.slice(0, seen === 1 ? 2 : 4), deletions, beginnings: [] })
      .length
  }
  assert.deepEqual([0, 1, 2, 3, 4].map(afterDeletion), [1, 1, 1, 0, 0])
  const first = { offset: 0, count: 1, lockMs: 5 }
  const afterFetch = (reset: ShareBeginning['reset'], delivered: ShareBeginning['delivered']): string[] => {
    const beginnings = [{ group: 'g', reset, lockMs: 5, delivered }]
    return checkGroupChanges({ commits: [], deletions: [], beginnings }).map(({ promise }) => promise)
  }
  assert.deepEqual([...afterFetch('earliest', first), ...afterFetch('latest', undefined)], [])
  assert.deepEqual(afterFetch('earliest', { ...first, count: 2 }), [groupPromises.deleted])
  for (const wrong of [
    afterFetch('earliest', undefined),
    afterFetch('latest', first),
    afterFetch('earliest', { ...first, lockMs: 6 }),
  ])
    assert.deepEqual(wrong, [groupPromises.configured])
})

for (const seed of seeds) {
  test(`acknowledged changes hold at nodes whose catalog is late, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const drawn = drawPlacedOptions(seed, 2 + (seed % 2))
    // The Kafka clients of the operators have no login, so a run with users says little about topics and groups.
    const users = seed % 4 === 0
    const redis = {
      redisClients: 0,
      servesRedis: true,
      consistentRedis: true,
      redisCopies: 'all',
      redisMode: null,
    } as const
    const quiet = { lockClients: 0, leases: false, thinkMs: 1_000 }
    const tuning = { ...drawn.tuning, snapshotEntries: Math.max(drawn.tuning.snapshotEntries, 100) }
    const options = { ...drawn, ...redis, ...quiet, users, tuning, chaosMs: 25_000, faultEveryMs: 5_000 }
    let operators: ChangeOperators | undefined
    const result = await simulateWith(seed, startQuorate, options, (cluster, _, random) => {
      operators = new ChangeOperators(cluster, random)
      return operators
    })
    const counts = countsOf(present(operators, 'the run has topics'), users)
    t.diagnostic(`${JSON.stringify(counts)}  ${describeRun(result)}`)
    assert.deepEqual(result.violations, [])
    // The faults of a fresh seed may leave the operators no time.
    if (process.env.SIMULATION_SEED === undefined)
      assert.ok(Object.values(counts).every((count) => count > 1))
  })
}

/** What the checkers have judged. */
function countsOf(
  { topics, groups, databases, users }: ChangeOperators,
  hasUsers: boolean,
): Record<string, number> {
  const ofKafka = {
    topicChanges: topics.history.phases.length,
    topicWrites: topics.history.writes.length,
    groupDeletions: groups.history.deletions.length,
    shareBeginnings: groups.history.beginnings.length,
  }
  const ofUsers = { userChanges: users.history.prohibitions.length, userWrites: users.history.writes.length }
  const { phases, writes } = databases.history
  return { databaseChanges: phases.length, keys: writes.length, ...(hasUsers ? ofUsers : ofKafka) }
}
