import assert from 'node:assert/strict'
import test from 'node:test'
import { type NodeId, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import { VoterLiveness } from './voters.ts'

function open(reachable: readonly NodeId[]) {
  const [scheduler, random] = [new Scheduler(), new SeededRandom(1)]
  const network = new SimulatedNetwork({ scheduler, random })
  const core = { current: reachable, reads: [] as NodeId[], skipped: [] as NodeId[] }
  const voters = new VoterLiveness(
    {
      isLost: false,
      reachable: () => reachable,
      skip: (id = 0n) => void core.skipped.push(id),
      async at(id) {
        core.reads.push(id)
        if (!core.current.includes(id)) throw new QuorateError('no-leader', 'it is behind')
        return undefined as never
      },
    },
    new SimulatedMachine({ name: 'a', scheduler, network, random }).boot().time,
  )
  return { scheduler, core, voters }
}

test('the watches of a voter share its probes, which end with the last watch', async () => {
  const { scheduler, core, voters } = open([1n, 2n])
  const told: string[] = []
  const stops = ['a', 'b'].map((name) => voters.onBehind(1n, () => told.push(name)))
  await scheduler.run(2_500)
  assert.deepEqual([core.reads, told], [[1n, 1n], []])
  core.current = [2n]
  await scheduler.run(1_000)
  assert.deepEqual([core.skipped, told], [[1n], ['a', 'b']])
  for (const stop of stops) stop()
  core.reads = []
  await scheduler.run(5_000)
  assert.deepEqual(core.reads, [])
})

test('the only reachable voter is not probed, because it cannot be behind another', async () => {
  const { scheduler, core, voters } = open([1n])
  const stop = voters.onBehind(1n, () => assert.fail())
  await scheduler.run(5_000)
  stop()
  assert.deepEqual(core.reads, [])
})
