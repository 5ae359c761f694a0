import assert from 'node:assert/strict'
import { test } from 'node:test'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  decodePlacement,
  encodePlacement,
  everywhere,
  type MemberReport,
  nextPlacement,
  type Placement,
  Replicas,
} from './index.ts'

const layoutOf = (count: number, ...ids: readonly bigint[]): Placement['now'] => ({
  count,
  members: ids.map((id) => ({ id, zone: '' })),
})
const reportsOf = (ids: readonly bigint[], reports: Partial<MemberReport> = {}): readonly MemberReport[] =>
  ids.map((id) => ({ id, zone: '', wanted: 3, isSettled: true, ...reports }))
const four = [1n, 2n, 3n, 4n]
const placed: Placement = { version: 2, now: layoutOf(3, ...four) }

test('a rebalance begins when all nodes ask for the same replication factor', () => {
  const some = reportsOf([1n, 2n, 3n])
  assert.equal(nextPlacement(everywhere, four, some), everywhere)
  assert.equal(nextPlacement(everywhere, four, [...some, ...reportsOf([4n], { wanted: 2 })]), everywhere)
  assert.deepEqual(nextPlacement(everywhere, four, reportsOf(four)), {
    version: 1,
    now: 'all',
    next: placed.now,
  })
  assert.deepEqual(nextPlacement(placed, four, reportsOf(four, { wanted: 'all' })), {
    ...placed,
    version: 3,
    next: 'all',
  })
})

test('a rebalance ends when every node is settled, and not before', () => {
  const moving: Placement = { version: 1, now: 'all', next: placed.now }
  const some = reportsOf([1n, 2n, 3n])
  assert.equal(nextPlacement(moving, four, some), moving)
  assert.equal(nextPlacement(moving, four, [...some, ...reportsOf([4n], { isSettled: false })]), moving)
  assert.deepEqual(nextPlacement(moving, four, reportsOf(four)), placed)
  assert.equal(nextPlacement(placed, four, reportsOf(four)), placed)
})

test('a draining node gives up its slots, unless too few others would remain', () => {
  const drained = { ...placed, version: 3, next: layoutOf(3, 1n, 2n, 3n) }
  assert.deepEqual(nextPlacement(placed, four, reportsOf(four), [4n]), drained)
  assert.equal(nextPlacement(placed, four, reportsOf(four), [3n, 4n]), placed)
})

test('nodes that join together get their shares in one rebalance, each once it has reported', () => {
  const present = [...four, 5n, 6n, 7n]
  const moving = nextPlacement(placed, present, reportsOf([1n, 5n, 6n], { wanted: 'all' }))
  assert.deepEqual(moving, { version: 3, now: placed.now, next: layoutOf(3, ...four, 5n, 6n) })
  assert.deepEqual(nextPlacement(moving, present, reportsOf(present)).next, layoutOf(3, ...present))
})

test('the data of a lost node gets new replicas, and a rebalance to a lost node is abandoned', () => {
  assert.deepEqual(nextPlacement(placed, [1n, 2n, 3n], []).next, layoutOf(3, 1n, 2n, 3n))
  const moving: Placement = { ...placed, next: layoutOf(3, ...four, 5n) }
  assert.deepEqual(nextPlacement(moving, four, reportsOf(four)), { version: 3, now: placed.now })
})

test('a node that starts in another zone gets another share', () => {
  const { next } = nextPlacement(placed, four, reportsOf([4n], { zone: 'east' }))
  assert.deepEqual(next !== 'all' && next?.members.at(-1), { id: 4n, zone: 'east' })
})

test('during a rebalance, the old replicas serve, and both the old and the new ones vote', () => {
  const ids = [...four, 5n, 6n]
  const members = { ids, removed: [] }
  const replicas = new Replicas(
    { version: 1, now: layoutOf(3, 1n, 2n, 3n), next: layoutOf(3, 4n, 5n, 6n) },
    members,
  )
  const { serving, all, sets } = replicas.of(7)
  assert.deepEqual(serving.toSorted(), [1n, 2n, 3n])
  assert.deepEqual(all.toSorted(), ids)
  assert.deepEqual(
    sets.map((set) => set.toSorted()),
    [
      [1n, 2n, 3n],
      [4n, 5n, 6n],
    ],
  )
  assert(replicas.stores(4n, 7) && !replicas.serves(4n, 7))
})

test('a replica counts until it is known to be removed, and a slot without replicas belongs to all', () => {
  const placement: Placement = { version: 1, now: layoutOf(2, 1n, 2n) }
  const servingOf = (removed: readonly bigint[]): readonly bigint[] =>
    new Replicas(placement, { ids: [3n, 4n], removed }).of(0).serving.toSorted()
  assert.deepEqual(servingOf([]), [1n, 2n])
  assert.deepEqual(servingOf([1n]), [2n])
  assert.deepEqual(servingOf([1n, 2n]), [3n, 4n])
})

test('a placement is JSON, and other text is refused', () => {
  const placement: Placement = { version: 3, now: 'all', next: layoutOf(2, 255n) }
  const text = '{"version":3,"now":"all","next":{"count":2,"members":[{"id":"00000000000000ff","zone":""}]}}'
  assert.equal(utf8Decode(encodePlacement(placement)), text)
  assert.deepEqual(decodePlacement(utf8Encode(text)), placement)
  for (const bad of ['', 'null', '{"version":1}', text.replace('2', '0'), text.replace('ff', 'f')]) {
    assert.throws(() => decodePlacement(utf8Encode(bad)), { code: 'frame-malformed' }, bad)
  }
})
