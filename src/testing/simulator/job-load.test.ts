import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { checkReceipts, receiptPromises } from './checkers/index.ts'
import { describeRun, drawOptions, type SimulationOptions, simulateTwice, startQuorate } from './index.ts'

test('the checker of receipts notices a lost, a repeated and an overtaking commit', () => {
  const added = [
    { id: 'a', key: 'k' },
    { id: 'b', key: 'k' },
  ]
  const broken = (receipts: string): string[] =>
    checkReceipts(added, receipts.split(',')).map(({ promise }) => promise)
  assert.deepEqual(broken('a step,a,b step,b'), [])
  assert.deepEqual(broken('a step,a,b step'), [receiptPromises.once])
  assert.deepEqual(broken('a step,a step,a,b step,b'), [receiptPromises.once])
  assert.deepEqual(broken('a step,b step,a,b'), [receiptPromises.order])
})

test('jobs commit once and in order through crashes, snapshots and lost locks, and the run repeats', async (t) => {
  if (isLeftOut(t)) return
  const drawn = drawOptions(1)
  const options: SimulationOptions = {
    ...drawn,
    ...{ nodes: 3, clients: 1, groups: 0, partitions: 0, redisClients: 0, lockClients: 0, jobWorkers: 2 },
    ...{ members: false, users: false, checksExpiry: false, chaosMs: 15_000, faultEveryMs: 1_500 },
    faults: ['crash', 'crashAll', 'pause', 'partition', 'absence'],
    tuning: { ...drawn.tuning, snapshotEntries: 20 },
  }
  const result = await simulateTwice(1, startQuorate, options)
  assert.deepEqual(result.violations, [], describeRun(result))
  for (const mark of ['job committed', 'job lock lost']) assert.ok(result.marks.has(mark), mark)
})
