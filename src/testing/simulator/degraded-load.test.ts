import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { describeRun, simulate, startQuorate, withDegradedNodes } from './index.ts'

async function passes(seed: number, spell: string): Promise<void> {
  const options = withDegradedNodes(seed)
  const result = await simulate(seed, startQuorate, options)
  assert.deepEqual(result.violations, [], describeRun(result))
  assert.ok(
    options.faults.length === 0 && result.marks.has(spell),
    'the seed draws this spell and no other fault',
  )
}

test('a node whose shortage comes and goes hands over once, and leads again in the end', async (t) => {
  if (!isLeftOut(t)) await passes(3, 'short memory at one node, twice')
})

test('a node with a slow disk hands over under load, and leads again in the end', async (t) => {
  if (!isLeftOut(t)) await passes(13, 'slow disk at one node')
})

test('no leadership moves while all nodes are short alike', async (t) => {
  if (!isLeftOut(t)) await passes(26, 'short memory at all nodes, twice')
})

test('leaderships hardly move while all disks stall for seconds', async (t) => {
  if (!isLeftOut(t)) await passes(6, 'stalled disk at all nodes')
})
