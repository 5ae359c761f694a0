import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import { type RingMember, ringOf } from './ring.ts'

const slotCount = 16_384
const membersOf = (count: number, zoneCount = 1): RingMember[] =>
  Array.from({ length: count }, (_, index) => ({
    id: `member ${index}`,
    zone: zoneCount === 1 ? '' : `${index % zoneCount}`,
  }))

test('ten nodes have about equally many slots', () => {
  const loads = new Map<string, number>()
  for (const [first] of placeSlots(membersOf(10), slotCount, 1)) {
    assert(first !== undefined)
    loads.set(first.id, (loads.get(first.id) ?? 0) + 1)
  }
  assert.equal(loads.size, 10)
  assert(Math.max(...loads.values()) < (1.25 * slotCount) / 10, [...loads.values()].join(' '))
})

test('a node that joins takes a small share from each of the others, and nothing else moves', () => {
  const before = placeSlots(membersOf(10), slotCount, 3)
  const after = placeSlots(membersOf(11), slotCount, 3)
  const givers = new Set<string>()
  let moved = 0
  for (const [slot, copies] of after.entries()) {
    const old = before[slot] as readonly RingMember[]
    const ids = copies.map(({ id }) => id)
    const left = old.filter(({ id }) => !ids.includes(id))
    if (!ids.includes('member 10')) assert.deepEqual(left, [])
    for (const { id } of left) givers.add(id)
    moved += left.length
  }
  assert(Math.abs(moved / (3 * slotCount) - 1 / 11) < 0.02, `${moved} copies moved`)
  assert.equal(givers.size, 10)
})

test('replicas are distinct nodes, and in distinct zones if there are enough', () => {
  for (const copies of placeSlots(membersOf(9, 3), slotCount, 3)) {
    assert.equal(new Set(copies.map(({ zone }) => zone)).size, 3)
  }
  for (const copies of placeSlots(membersOf(4, 2), slotCount, 3)) {
    assert.equal(new Set(copies.map(({ id }) => id)).size, 3)
    assert.equal(new Set(copies.map(({ zone }) => zone)).size, 2)
  }
  assert.equal(placeSlots(membersOf(2), 1, 3)[0]?.length, 2)
  assert.deepEqual(placeSlots([], 1, 3), [[]])
})

test('the order of the nodes does not matter, even for two that have the same point', () => {
  const members = [1021, 1270, 0].map((index) => ({ id: `member ${index}`, zone: '' }))
  assert(new Set(pointsOf(members).map(({ position }) => position)).size < 3 * 256)
  const reversed = placeSlots(members.toReversed(), slotCount, 2)
  for (const [slot, copies] of placeSlots(members, slotCount, 2).entries()) {
    assert.equal(idsOf(copies), idsOf(reversed[slot] ?? []), `slot ${slot}`)
  }
})

test('a slot has the replicas that a walk around the whole ring finds, also at a point and behind the last one', () => {
  // The last node has points at the very positions of some slots.
  const members = [...membersOf(3), { id: 'member 2447', zone: '' }]
  const points = pointsOf(members)
  const lastPosition = Math.max(...points.map(({ position }) => position))
  const met = { atPoint: 0, behindLast: 0 }
  for (const [slot, copies] of placeSlots(members, slotCount, 3).entries()) {
    const position = positionOf(`slot ${slot}`)
    const distances = members.map(() => Number.POSITIVE_INFINITY)
    for (const point of points) {
      distances[point.index] = Math.min(distances[point.index] ?? 0, (point.position - position) >>> 0)
    }
    const distanceOf = (member: RingMember): number => distances[members.indexOf(member)] ?? 0
    const nearest = members.toSorted((one, other) => distanceOf(one) - distanceOf(other))
    assert.equal(idsOf(copies), idsOf(nearest.slice(0, 3)), `slot ${slot}`)
    met.atPoint += Number(distances.includes(0))
    met.behindLast += Number(position > lastPosition)
  }
  assert(met.atPoint > 0 && met.behindLast > 0, JSON.stringify(met))
})

test('of a million keys, none of ten nodes has a quarter more than the mean', (t) => {
  if (isLeftOut(t)) return
  const placed = placeSlots(membersOf(10), slotCount, 1)
  const loads = new Map<RingMember | undefined, number>()
  for (let i = 0; i < 1_000_000; i++) {
    const member = placed[slotOf(`session:${i}`)]?.[0]
    loads.set(member, (loads.get(member) ?? 0) + 1)
  }
  assert(Math.max(...loads.values()) <= 125_000, [...loads.values()].join(' '))
})

function idsOf(members: readonly RingMember[]): string {
  return members.map(({ id }) => id).join()
}

/** `index` is that of the node. */
function pointsOf(
  members: readonly RingMember[],
): readonly { readonly index: number; readonly position: number }[] {
  return members.flatMap(({ id }, index) =>
    Array.from({ length: 256 }, (_, point) => ({ index, position: positionOf(`${id}#${point}`) })),
  )
}

/** A copy of the hash. It may never change, because nodes of different builds must find the same replicas. */
function positionOf(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad)
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97)
  return (hash ^ (hash >>> 15)) >>> 0
}

function placeSlots(
  members: readonly RingMember[],
  count: number,
  copyCount: number,
): readonly (readonly RingMember[])[] {
  const ring = ringOf(members, copyCount)
  return Array.from({ length: count }, (_, slot) => ring(slot))
}
