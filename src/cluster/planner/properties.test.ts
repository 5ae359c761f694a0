import assert from 'node:assert/strict'
import test from 'node:test'
import { isIdle, mebibyte, PlannedCluster } from '../../../test/support/planned-cluster.ts'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { type NodeId, SeededRandom } from '../../base/util/index.ts'
import { defaultCopies } from './new-groups.ts'

const seeds = isThorough ? 30 : 2

/** Sizes differ by a factor of up to `spread`. The load follows the size in half of the clusters. */
function clusterOf(
  random: SeededRandom,
  shape: { nodes: number; groups: number; zones?: number; spread: number },
): PlannedCluster {
  const cluster = new PlannedCluster()
  for (let at = 0; at < shape.nodes; at++)
    cluster.addNode(`n${at}`, { zone: shape.zones ? `z${at % shape.zones}` : '' })
  const isProportional = random.chance(0.5)
  for (let count = 0; count < shape.groups; count++) {
    const size = shape.spread ** random.unit()
    const load = 100 * (isProportional ? size : shape.spread ** random.unit())
    cluster.addGroup({ bytes: 50 * mebibyte * size, load, units: 16 })
  }
  cluster.settle()
  cluster.begun.length = 0
  return cluster
}

function bytesOn(cluster: PlannedCluster, id: NodeId): number {
  return cluster.heldBy(id).reduce((sum, { bytes }) => sum + bytes, 0)
}

function meanBytes(cluster: PlannedCluster): number {
  return cluster.nodes.reduce((sum, { id }) => sum + bytesOn(cluster, id), 0) / cluster.nodes.length
}

test('from three nodes to six, at most 1.2 times the minimum moves, and no node keeps over 1.25 times the mean', () => {
  for (let seed = 0; seed < seeds; seed++) {
    const random = new SeededRandom(seed)
    const cluster = clusterOf(random, { nodes: 3, groups: 12, spread: random.pick([1, 2, 10, 100]) })
    const isTogether = random.chance(0.5)
    for (const name of ['d1', 'd2', 'd3']) {
      cluster.addNode(name)
      if (!isTogether) cluster.step()
    }
    // Moves end in any order, and the planner fails over now and then.
    cluster.settle(() => {
      if (random.chance(0.01)) cluster.balancing = undefined
      return random.chance(0.4)
    })
    const mean = meanBytes(cluster)
    const moved = cluster.begun.reduce((sum, { bytes }) => sum + bytes, 0) / (3 * mean)
    const fullest = Math.max(...cluster.nodes.map(({ id }) => bytesOn(cluster, id))) / mean
    assert.ok(moved <= 1.2 && fullest <= 1.25, `seed ${seed}: moved ${moved}, fullest ${fullest}`)
    const led = cluster.nodes.map(({ id }) => cluster.groups.filter(({ leader }) => leader === id).length)
    assert.ok(Math.max(...led) <= Math.ceil(cluster.groups.length / 6) + 1, `seed ${seed}: leaders ${led}`)
  }
})

test('a cluster at rest moves nothing, although its measures have noise', () => {
  for (let seed = 0; seed < seeds; seed++) {
    const random = new SeededRandom(seed)
    const cluster = clusterOf(random, { nodes: 3, groups: 24, zones: random.pick([0, 2, 3]), spread: 10 })
    for (let at = random.between(1, 8); at > 0; at--)
      cluster.addNode(`d${at}`, { zone: cluster.nodes[at % 3]?.zone ?? '' })
    const noisy = (value: number, share: number): number => value * (1 + share * (2 * random.unit() - 1))
    cluster.measured = (group) => ({
      ...group,
      bytes: noisy(group.bytes, 0.05),
      load: noisy(group.load, 0.2),
    })
    cluster.settle()
    for (let round = 0; round < 50; round++) assert.ok(isIdle(cluster.step()), `seed ${seed}, round ${round}`)
  }
})

test('splits end although a group that cannot split keeps its nodes uneven', () => {
  for (let seed = 0; seed < 4 * seeds; seed++) {
    const random = new SeededRandom(seed)
    const cluster = new PlannedCluster()
    const nodeCount = random.between(4, 8)
    for (let at = 0; at < nodeCount; at++) cluster.addNode(`n${at}`)
    const measure = random.pick(['bytes', 'load'] as const)
    const heavy = measure === 'bytes' ? random.pick([0.25, 100]) * mebibyte : 5_000
    cluster.addGroup({
      [measure]: heavy,
      ...random.pick([{ role: 'redis' } as const, { isPinned: true }, {}]),
    })
    for (const share of [0, 0.001, 0.03]) cluster.addGroup({ [measure]: share * heavy, units: 1_024 })
    cluster.settle()
    assert.ok(cluster.groups.length <= 2 * nodeCount + 1, `seed ${seed}: ${cluster.groups.length} groups`)
  }
})

test('among 100 nodes, a new one gets its share of 1,000 groups and nothing else moves', (t) => {
  if (isLeftOut(t)) return
  const cluster = clusterOf(new SeededRandom(1), { nodes: 99, groups: 1_000, zones: 3, spread: 4 })
  const added = cluster.addNode('new', { zone: 'z0' })
  cluster.settle()
  assert.deepEqual(new Set(cluster.begun.map(({ to }) => to)), new Set([added]))
  assert.ok(Math.abs(bytesOn(cluster, added) / meanBytes(cluster) - 1) < 0.1)
  assert.ok(Math.abs(cluster.heldBy(added).length - 30) <= 5, `${cluster.heldBy(added).length} replicas`)
})

test('whatever happens to the nodes, no node has more than two moves, and the end has all copies in different zones', () => {
  for (let seed = 0; seed < seeds; seed++) {
    const random = new SeededRandom(seed)
    const cluster = clusterOf(random, { nodes: 9, groups: 20, zones: 3, spread: 10 })
    for (let round = 0; round < 40; round++) {
      const { id } = random.pick(cluster.nodes)
      if (random.chance(0.2)) cluster.changeNode(id, { silentMs: random.pick([0, 0, 10_000, 400_000]) })
      if (random.chance(0.1)) cluster.changeNode(id, { isDraining: random.chance(0.5) })
      if (random.chance(0.05)) cluster.addNode(`d${round}`, { zone: `z${round % 3}` })
      const isLive = (voter: NodeId): boolean =>
        cluster.nodes.some((node) => node.id === voter && node.silentMs === 0)
      for (const { group, to, voters } of cluster.step().moves) {
        const former = cluster.group(group).move?.former ?? []
        const targets = cluster.groups.filter(
          ({ move }) => move?.joining[0] === to && move?.former.filter(isLive).length !== 1,
        )
        assert.ok(
          new Set(voters).size === 3 && former.filter(isLive).length >= 2 && isLive(to ?? 0n),
          `seed ${seed}`,
        )
        assert.ok(targets.filter(({ move }) => move?.former.some(isLive)).length <= 2, `seed ${seed}`)
      }
      cluster.finish(() => random.chance(0.3))
    }
    for (const { id } of cluster.nodes) cluster.changeNode(id, { silentMs: 0, isDraining: false })
    assert.deepEqual(cluster.settle().waiting, [], `seed ${seed}`)
    for (const { voters } of cluster.groups)
      assert.equal(
        new Set(cluster.nodes.filter(({ id }) => voters.includes(id)).map(({ zone }) => zone)).size,
        3,
        `seed ${seed}`,
      )
  }
})

test('members change their numbers of processes one by one, and each keeps one copy of every group', () => {
  for (let seed = 0; seed < seeds; seed++) {
    const random = new SeededRandom(seed)
    const cluster = clusterOf(random, { nodes: 3, groups: 12, spread: 10 })
    const members = cluster.nodes.map(({ id }) => id)
    for (let round = 0; round < 6; round++) {
      const [partOf, count] = [random.pick(members), random.between(0, 4)]
      const retired = cluster.nodes.filter((node) => node.partOf === partOf)
      for (const { id } of retired) cluster.changeNode(id, { isDraining: true })
      for (let at = 0; at < count; at++) cluster.addNode(`p${round}-${at}`, { partOf })
      cluster.changeNode(partOf, { roles: count === 0 ? ['kafka'] : [] })
      cluster.addGroup()
      assert.deepEqual(cluster.settle().waiting, [], `seed ${seed}`)
      assert.deepEqual(
        retired.flatMap(({ id }) => cluster.heldBy(id)),
        [],
        `seed ${seed}`,
      )
      const memberOf = (id: NodeId): NodeId => cluster.nodes.find((node) => node.id === id)?.partOf ?? id
      for (const { voters } of cluster.groups)
        assert.deepEqual(voters.map(memberOf).sort(), members, `seed ${seed}`)
    }
  }
})

test('every plan keeps the invariants that it asserts, however odd the cluster is', () => {
  for (let seed = 0; seed < 50 * seeds; seed++) {
    const random = new SeededRandom(seed)
    const cluster = new PlannedCluster()
    const rarely = (): boolean => random.chance(0.1)
    const ids = Array.from({ length: random.between(1, 9) }, (_, at) =>
      cluster.addNode(`n${at}`, {
        zone: random.pick(['', 'a', 'b']),
        host: random.pick(['', '', 'x']),
        partOf: random.pick([undefined, undefined, 1n]),
        roles: rarely() ? ['kafka'] : ['kafka', 'redis'],
        isDraining: rarely(),
        isLeaving: rarely(),
        silentMs: random.pick([0, 0, 0, 0, 10_000, 400_000]),
        diskBytes: random.pick([undefined, 100 * mebibyte, 500 * mebibyte]),
      }),
    )
    for (let count = random.between(1, 12); count > 0; count--) {
      const voters = [...new Set([random.pick(ids), ...ids.filter(() => random.chance(0.4))])]
      const copies = random.pick([1, 2, 3, 3, 5])
      cluster.addGroup({
        role: random.pick(['kafka', 'redis'] as const),
        voters,
        broken: voters.filter(rarely),
        copies,
        copiesMax: copies + random.between(0, 2),
        bytes: random.pick([0, 10, 90]) * mebibyte,
        load: random.pick([0, 5_000]),
        units: random.pick([1, 4]),
        isPinned: rarely(),
        isHeld: rarely(),
        isSplitting: rarely(),
      })
    }
    cluster.nodes = cluster.nodes.filter(() => !rarely())
    for (let round = 0; round < 4; round++) {
      assert.doesNotThrow(() => cluster.step(), `seed ${seed}`)
      cluster.finish(() => random.chance(0.5))
    }
  }
})

test('the default number of copies follows the voters, but does not fall while one is replaced', () => {
  const rangeOf = (voters: number, nodes: number): number[] => Object.values(defaultCopies(voters, nodes))
  assert.deepEqual(
    [rangeOf(1, 2), rangeOf(1, 3), rangeOf(2, 2), rangeOf(3, 6)],
    [
      [1, 3],
      [3, 3],
      [2, 3],
      [3, 3],
    ],
  )
  assert.deepEqual(
    [rangeOf(4, 6), rangeOf(5, 6), rangeOf(5, 3)],
    [
      [4, 5],
      [5, 5],
      [3, 5],
    ],
  )
})
