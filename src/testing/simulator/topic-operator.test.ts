// SIMULATION_SEED selects the runs: 1,2,3.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present } from '../../base/util/index.ts'
import {
  type AcknowledgedWrite,
  changePromises,
  checkTopicChanges,
  type SeenPartition,
} from './check-topic-changes.ts'
import { TopicOperator } from './index.ts'
import { drawPlacedOptions } from './options.ts'
import { startQuorate } from './quorate-server.ts'
import { describeRun } from './run-result.ts'
import { simulateWith } from './simulation.ts'

/** Seed 1 loses records in both ways if changes do not reach the logs. */
const seeds = (process.env.SIMULATION_SEED ?? '1').split(',').map(Number)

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

for (const seed of seeds) {
  test(`acknowledged changes of a topic hold at nodes whose catalog is late, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const drawn = drawPlacedOptions(seed, 2 + (seed % 2))
    // The client of the changed topic has no login, so a run with users tests only how they bear a late catalog.
    const users = seed % 5 === 0
    const quiet = {
      redisClients: 0,
      consistentRedis: false,
      redisMode: null,
      lockClients: 0,
      leases: false,
      thinkMs: 1_000,
    }
    const tuning = { ...drawn.tuning, snapshotEntries: Math.max(drawn.tuning.snapshotEntries, 100) }
    const options = { ...drawn, ...quiet, users, tuning, chaosMs: 25_000, faultEveryMs: 5_000 }
    let operator: TopicOperator | undefined
    const result = await simulateWith(seed, startQuorate, options, (cluster, _, random) => {
      operator = new TopicOperator(cluster, random)
      return operator
    })
    const { writes, phases } = present(operator, 'the run has topics').history
    t.diagnostic(`${phases.length} changes, ${writes.length} writes  ${describeRun(result)}`)
    assert.deepEqual(result.violations, [])
    // The faults of a fresh seed may leave the operator no time.
    if (process.env.SIMULATION_SEED === undefined) assert.ok(phases.length > 3 && writes.length > 50)
  })
}
