// The probes of a data node, in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { ProbeCounts, runChecks, unhealthyReason } from './probes.ts'

const flags = ['--listen-redis-urls=']

async function open(voterCount: number) {
  const cluster = new WiredCluster(voterCount, flags)
  await cluster.startAll()
  const [data] = await cluster.addDataNodes(['d1', 'd2'], flags)
  const { health } = present(data?.wired, 'it runs')
  const { scheduler } = cluster
  const failedChecks = async (): Promise<string[]> => {
    const names = ['serializable_read', 'linearizable_read']
    const { text } = await scheduler.complete(runChecks(health, 'readyz', names, new ProbeCounts()))
    return names.filter((name) => text.includes(`[-]${name}`))
  }
  const reason = (query = ''): Promise<string> =>
    scheduler.complete(unhealthyReason(health, new URLSearchParams(query)))
  return { cluster, health, failedChecks, reason }
}

test('a data node reports the reads that its voters can serve', async () => {
  const { cluster, health, failedChecks, reason } = await open(3)
  const state = async (): Promise<unknown> => {
    await cluster.scheduler.run(7_000)
    return [await failedChecks(), await reason(), health.grpc.get('')]
  }
  cluster.crash(cluster.node(0))
  assert.deepEqual(await state(), [[], '', 'serving'])
  cluster.crash(cluster.node(1))
  assert.deepEqual(await state(), [['linearizable_read'], 'RAFT NO LEADER', 'serving'])
  cluster.crash(cluster.node(2))
  assert.deepEqual(await state(), [
    ['serializable_read', 'linearizable_read'],
    'RAFT NO LEADER',
    'not-serving',
  ])
  assert.equal(present(health.dataNode, 'it is a data node').checkPeers(), undefined)
  await cluster.startAll()
  assert.deepEqual(await state(), [[], '', 'serving'])
})

test('/health of a data node fails while the voters have no space for writes', async (t) => {
  const { cluster, reason } = await open(1)
  assert.equal(await reason(), '')
  t.mock.getter(present(cluster.node(0).wired, 'it runs').quota, 'isExceeded', () => true)
  assert.deepEqual([await reason(), await reason('exclude=NOSPACE')], ['ALARM NOSPACE', ''])
})
