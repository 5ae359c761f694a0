import { assert } from '../../base/util/index.ts'

export interface RingMember {
  readonly id: string
  /** The failure domain, such as a data center. '' for unknown. */
  readonly zone: string
}

interface Point {
  readonly position: number
  readonly member: RingMember
}

/** How many replicas of a slot have their own zone, and how many must share one. */
interface ZoneCounts {
  readonly apart: number
  readonly shared: number
}

/** The number of virtual nodes of each member. With fewer, the load would be uneven. */
const pointsPerMember = 256

/**
 * Returns the function from a slot to its preference list, which is shorter than `replicationFactor` if there are too few nodes.
 */
export function ringOf(
  members: readonly RingMember[],
  replicationFactor: number,
): (slot: number) => readonly RingMember[] {
  assert(replicationFactor > 0, 'a slot has at least one replica')
  const points: Point[] = members.flatMap((member) =>
    Array.from({ length: pointsPerMember }, (_, index) => ({
      position: positionOf(`${member.id}#${index}`),
      member,
    })),
  )
  points.sort((one, other) => one.position - other.position || (one.member.id < other.member.id ? -1 : 1))
  const zones = new Set(members.map((member) => (member.zone === '' ? member : member.zone)))
  const apart = Math.min(replicationFactor, zones.size)
  const counts = { apart, shared: Math.min(replicationFactor, members.length) - apart }
  return (slot) => choose(points, positionOf(`slot ${slot}`), counts)
}

function choose(
  points: readonly Point[],
  position: number,
  { apart, shared }: ZoneCounts,
): readonly RingMember[] {
  const chosen: RingMember[] = []
  /** Nodes in a zone that already has a replica. */
  const spare: RingMember[] = []
  const first = firstAt(points, position)
  for (let i = 0; i < points.length && (chosen.length < apart || spare.length < shared); i++) {
    const { member } = points[(first + i) % points.length] as Point
    if (chosen.includes(member) || spare.includes(member)) continue
    const isFree = member.zone === '' || chosen.every(({ zone }) => zone !== member.zone)
    if (isFree) chosen.push(member)
    else if (spare.length < shared) spare.push(member)
  }
  return [...chosen, ...spare]
}

/** The index of the first point at `position` or after it. */
function firstAt(points: readonly Point[], position: number): number {
  let [low, high] = [0, points.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((points[middle] as Point).position < position) low = middle + 1
    else high = middle
  }
  return low
}

/** Hashes a text to a position on the ring. FNV-1a alone would leave similar strings close together, so its result is mixed. */
function positionOf(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad)
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97)
  return (hash ^ (hash >>> 15)) >>> 0
}
