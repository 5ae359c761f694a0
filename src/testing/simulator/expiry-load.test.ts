import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { describeRun, drawOptions, type SimulationOptions, simulate, startQuorate } from './index.ts'

/** Runs little else than the load of expiry. */
async function passes(drawn: SimulationOptions, nodes: number): Promise<void> {
  const quiet = { faults: [], clients: 0, chaosMs: 0, leases: false, lockClients: 0, redisExtras: [] }
  const whole = { members: false, healsMajority: false, rot: false, users: false, dataMembers: 0 }
  const tuning = { ...drawn.tuning, heartbeatMs: 100, electionMs: 1_000 }
  const options = { ...drawn, ...quiet, ...whole, nodes, tuning, checksExpiry: true }
  const result = await simulate(1, startQuorate, options)
  assert.deepEqual(result.violations, [], describeRun(result))
  assert.ok((result.marks.get('all stalled') ?? 0) >= 2, 'the servers stalled repeatedly')
  assert.ok(result.marks.has('lease has a deadline'))
}

test('leases and TTLs end within their bounds on one node', () =>
  passes({ ...drawOptions(1), groups: 0, partitions: 0 }, 1))

test('leases and TTLs end within their bounds on three nodes, also those of Redis', async (t) => {
  if (!isLeftOut(t)) await passes(drawOptions(1, 1, true), 3)
})
