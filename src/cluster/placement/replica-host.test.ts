import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { present, QuorateError } from '../../base/util/index.ts'
import type { Placement } from './contract.ts'
import { movedTo, placementChange } from './placement-table.ts'

test('a seeded replica that could not start is dropped when its group moves away', async (t) => {
  const cluster = new PlacedCluster(3, ['--listen-redis-urls='])
  const { scheduler } = cluster
  await cluster.startAll()
  await cluster.createTopic(12)
  await cluster.ask((control) => control.configure({ isPaused: true }))
  await cluster.untilRest()
  const { catalog, placements } = cluster.wired('n1').cluster
  const change = (number: number, edit: (placement: Placement) => Placement): Promise<number> => {
    const next = edit(present(placements.get(number), 'the group is placed'))
    const changes = [placementChange(next, placements.versionOf(number))]
    return scheduler.complete(catalog.commit(changes, { timeoutMs: 5_000 }))
  }
  const name = present(
    ['n1', 'n2'].find((one) => !cluster.wired(one).cluster.replicas.get(1)?.group.isSettledLeader),
    'the parent has a follower',
  )
  const { platform, config } = cluster.wired(name)
  const { disk } = platform
  const events = new Set<string>()
  cluster.logged = (node, event) => void events.add(`${node.name} ${event}`)
  const makeDirectory = disk.makeDirectory.bind(disk)
  t.mock.method(disk, 'makeDirectory', (path: string) =>
    events.has(`${name} group-seeded`) && path.endsWith('/topics/100')
      ? Promise.reject(new QuorateError('disk-full', 'no space'))
      : makeDirectory(path),
  )
  const hasSeed = async (): Promise<boolean> => {
    const files = await scheduler.complete(disk.list(`${config.dataDirectory}/snapshots`))
    return files.some((file) => file.startsWith('00000064-'))
  }

  const { id, partitions } = present(cluster.wired('n1').broker.topic('orders'), 'the topic exists')
  const part = { topics: [{ id, name: 'orders', partitions: [partitions.indexOf(1)] }] }
  await change(1, (parent) => ({ ...parent, split: { child: 100, part } }))
  await cluster.until(
    () => events.has(`${name} event-group-not-started`) && placements.get(100) !== undefined,
    'the child is placed, and one replica cannot start',
  )
  assert.equal(await hasSeed(), true)

  await change(100, (child) => {
    const others = child.voters.filter((voter) => voter !== cluster.idOf(name))
    return { ...movedTo(child, others, 'reassignment'), copies: 2, isPinned: true }
  })
  await cluster.until(() => events.has(`${name} replica-dropped`), 'the replica is dropped', 30_000)
  assert.equal(await hasSeed(), false)
})
