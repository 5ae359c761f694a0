// The registry on whole nodes, in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { record, root } from '../../../test/support/memory-registry.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { present } from '../../base/util/index.ts'
import { answer } from './answers.ts'
import { Registry, refusalOf } from './registry.ts'

interface Reply {
  readonly status: number
  readonly id?: number
}

function registryOf({ wired }: StoryNode): Registry {
  const { catalog, platform, access } = present(wired, 'the node runs')
  return new Registry({
    catalog,
    time: platform.time,
    accessVersion: () => access.control.version,
    answer: async (request) => answer(request),
  })
}

function clientOf(node: StoryNode): (subject: string, schema?: string) => Promise<Reply> {
  const registry = registryOf(node)
  return async (subject, schema) => {
    const path = `/subjects/${subject}/versions`
    const request = schema
      ? { method: 'POST', path, body: JSON.stringify({ schema }) }
      : { method: 'GET', path: `${path}/latest` }
    const { status, body } = await registry
      .confirm()
      .then(() => registry.run(request, root))
      .catch((error: unknown) => present(refusalOf(error), String(error)).reply)
    return { status, id: JSON.parse([...body].join('')).id }
  }
}

test('on voters and a data node, no id is given twice and no check is skipped, also with a voter down', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  await cluster.startAll()
  await cluster.addDataNodes(['d1'], ['--roles=kafka', '--listen-redis-urls='])
  const ids: unknown[] = []
  const round = async (name: string): Promise<void> => {
    const clients = cluster.nodes.filter(({ wired }) => wired !== undefined).map(clientOf)
    // Each of these types is valid as the first version, and none can follow another.
    const types = ['boolean', 'int', 'string', 'null']
    const rivals = await Promise.all(clients.map((call, i) => call(name, record(name, `a:${types[i]}`))))
    assert.deepEqual(rivals.map(({ status }) => status).sort(), [200, ...clients.slice(1).map(() => 409)])
    ids.push(rivals.find(({ status }) => status === 200)?.id)
    const lanes = clients.map(async (call, i) => {
      for (let n = 0; n < 25; n++) {
        const subject = `${name}_${i}_${n}`
        const registered = await call(subject, record(subject))
        assert.equal(registered.status, 200)
        ids.push(registered.id)
        assert.deepEqual(await clients.at(i - 1)?.(subject), registered, 'another node has it at once')
      }
    })
    await Promise.all(lanes)
  }
  await cluster.scheduler.complete(round('whole'))
  const leaderOf = (): StoryNode | undefined =>
    cluster.nodes.slice(0, 3).find(({ wired }) => wired?.node.group.isSettledLeader)
  cluster.crash(present(leaderOf(), 'a voter leads'))
  await cluster.until(() => leaderOf() !== undefined, 'another voter leads')
  await cluster.scheduler.complete(round('degraded'))
  assert.deepEqual(
    ids.toSorted((left, right) => Number(left) - Number(right)),
    ids.map((_, i) => i + 1),
  )

  cluster.crash(present(leaderOf(), 'a voter leads'))
  const survivors = cluster.nodes.filter(({ wired }) => wired !== undefined)
  const stale = await cluster.scheduler.complete(
    Promise.all(survivors.map((node) => clientOf(node)('whole'))),
  )
  assert.deepEqual(
    stale.map(({ status }) => status),
    [500, 500],
  )
})

test('an abandoned change of the compatibility level does not undo a later one', async () => {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  const { scheduler, network } = cluster
  await cluster.startAll()
  // The change goes to the leader, which proposes it again in the next term. A follower's lost message would only time out.
  const node = present(
    cluster.nodes.find(({ wired }) => wired?.node.group.isSettledLeader),
    'one leads',
  )
  const others = cluster.nodes.filter((each) => each !== node)
  const other = present(others[0], 'a majority is left')
  const set = (at: StoryNode, compatibility: string, guard?: WriteGuard): Promise<unknown> =>
    registryOf(at).run(
      { method: 'PUT', path: '/config', body: JSON.stringify({ compatibility }) },
      root,
      guard,
    )
  network.partition(
    [node.name],
    others.map(({ name }) => name),
    'both',
  )
  let hasLeft = false
  const guard = WriteGuard.ofCall(present(node.wired, 'it runs').platform.time, { hasLeft: () => hasLeft })
  const refused = assert.rejects(set(node, 'NONE', guard), /its client has given up/)
  await scheduler.run(4_000)
  hasLeft = true
  await scheduler.complete(set(other, 'FULL'))
  network.heal()
  await scheduler.complete(refused)
  const { body } = await scheduler.complete(registryOf(other).run({ method: 'GET', path: '/config' }, root))
  assert.match([...body].join(''), /"FULL"/)
})
