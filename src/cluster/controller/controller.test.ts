// The production controller on whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { PlacementView } from './view.ts'

/** Five voters with 20 groups of one partition, which have three replicas each. */
async function fiveVoters(flags: readonly string[] = []): Promise<PlacedCluster> {
  const cluster = new PlacedCluster(5, flags)
  await cluster.startAll()
  await cluster.createTopic(20)
  await cluster.write()
  await cluster.ask((control) => control.configure({ replicas: 3 }))
  await cluster.untilRest()
  cluster.events.length = 0
  return cluster
}

function replicasIn({ nodes }: PlacementView): number[] {
  return nodes.map(({ replicas }) => replicas)
}

test('five voters keep three replicas of each group, evenly, and then rest', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await fiveVoters()
  const view = await cluster.untilRest()
  assert.deepEqual(replicasIn(view), [12, 12, 12, 12, 12])
  assert.deepEqual(
    view.nodes.map(({ leaders }) => leaders),
    [4, 4, 4, 4, 4],
  )
  assert.ok(view.groups.every(({ liveCopies }) => liveCopies === 3))
  await cluster.checkRecords()
  assert.deepEqual(cluster.events, [])
})
