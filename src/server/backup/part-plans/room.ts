// Whether the nodes can hold a part.
import type { CheckedNode, Checkup, NodeFacts } from '../../checkup/index.ts'
import { sizeText } from './plan.ts'

/** The nodes that would store a part, and how many of them store each byte. */
export interface Room {
  readonly copies: number
  /** `freeBytes` is infinite for a node that does not report it. */
  readonly nodes: readonly { readonly name: string; readonly freeBytes: number }[]
}

export interface Rooms {
  /** The free space on the disks, above their reserve. */
  readonly topics: Room
  /** The free space within both the quota and the file system of each voter. */
  readonly keys: Room
}

const unlimited = Number.POSITIVE_INFINITY
const unknown: Room = { copies: 0, nodes: [] }

/** Without a checkup, everything fits. */
export function roomsOf(checkup: Checkup | undefined): Rooms {
  if (checkup === undefined) return { topics: unknown, keys: unknown }
  const voters = checkup.nodes.filter(({ role }) => role === 'voter')
  const forKeys = ({ store, volume }: NodeFacts): number =>
    Math.min((store.quotaBytes || unlimited) - store.usedBytes, volume?.freeBytes ?? unlimited)
  return { topics: roomForTopics(checkup, voters), keys: roomOf(voters, voters.length, forKeys) }
}

function roomForTopics({ nodes, placement }: Checkup, voters: readonly CheckedNode[]): Room {
  const onDisk = ({ budget }: NodeFacts): number =>
    budget ? budget.freeBytes - budget.reserveBytes : unlimited
  if (!placement.isActive) return roomOf(voters, voters.length, onDisk)
  const groups = placement.groups.filter(({ role }) => role === 'kafka')
  // The number of copies is not decided yet.
  if (groups.length === 0) return roomOf(nodes, 1, onDisk)
  const names = new Set(groups.flatMap((group) => group.voters))
  const holders = nodes.filter(({ name }) => names.has(name))
  const copies = groups.reduce((least, group) => Math.min(least, group.copies), holders.length)
  return roomOf(holders, copies, onDisk)
}

function roomOf(nodes: readonly CheckedNode[], copies: number, freeOf: (facts: NodeFacts) => number): Room {
  const rooms = nodes.map(({ name, facts }) => ({
    name,
    freeBytes: typeof facts === 'string' ? unlimited : freeOf(facts),
  }))
  return { copies, nodes: rooms }
}

/** Returns a text about the missing space, or undefined if all copies fit. No node holds two copies of a byte. */
export function shortageOf({ copies, nodes }: Room, bytes: number): string | undefined {
  const usable = nodes.reduce((sum, { freeBytes }) => sum + Math.min(Math.max(freeBytes, 0), bytes), 0)
  if (usable >= copies * bytes) return undefined
  const short = nodes.filter(({ freeBytes }) => freeBytes < bytes)
  const rooms = short.map(({ name, freeBytes }) => `${name} has room for ${sizeText(Math.max(freeBytes, 0))}`)
  return `it needs ${sizeText(bytes)}${copies > 1 ? ` in each of ${copies} copies` : ''}, and ${rooms.join(', ')}`
}
