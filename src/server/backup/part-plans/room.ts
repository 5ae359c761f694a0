// Whether the nodes can hold a part.
import type { Checkup } from '../../checkup/index.ts'
import { sizeText } from './plan.ts'

/** The nodes that would store a part, and how many of them store each byte. */
export interface Room {
  readonly copies: number
  /** A node that does not tell its room has infinite. */
  readonly nodes: readonly { readonly name: string; readonly freeBytes: number }[]
}

export interface Rooms {
  /** On the disks, above the reserve. */
  readonly topics: Room
}

const unknown: Room = { copies: 0, nodes: [] }

/** Without a checkup, everything fits. */
export function roomsOf(checkup: Checkup | undefined): Rooms {
  if (checkup === undefined) return { topics: unknown }
  const { nodes, placement } = checkup
  const voters = nodes.filter(({ role }) => role === 'voter')
  const groups = placement.isActive ? placement.groups.filter(({ role }) => role === 'kafka') : []
  const names = new Set(groups.flatMap((group) => group.voters))
  const holders = groups.length > 0 ? nodes.filter(({ name }) => names.has(name)) : nodes
  const onDisk = (placement.isActive ? holders : voters).map(({ name, facts }) => {
    const budget = typeof facts === 'string' ? undefined : facts.budget
    return { name, freeBytes: budget ? budget.freeBytes - budget.reserveBytes : Number.POSITIVE_INFINITY }
  })
  const copies = groups.reduce((least, group) => Math.min(least, group.copies), onDisk.length)
  // Without a group, the number of copies is not decided yet.
  return { topics: { copies: placement.isActive && groups.length === 0 ? 1 : copies, nodes: onDisk } }
}

/** Undefined if the copies fit. No node holds two copies of a byte. */
export function shortageOf({ copies, nodes }: Room, bytes: number): string | undefined {
  const usable = nodes.reduce((sum, { freeBytes }) => sum + Math.min(Math.max(freeBytes, 0), bytes), 0)
  if (usable >= copies * bytes) return undefined
  const short = nodes.filter(({ freeBytes }) => freeBytes < bytes)
  const rooms = short.map(({ name, freeBytes }) => `${name} has room for ${sizeText(Math.max(freeBytes, 0))}`)
  return `it needs ${sizeText(bytes)}${copies > 1 ? ` in each of ${copies} copies` : ''}, and ${rooms.join(', ')}`
}
