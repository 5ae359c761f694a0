import { ByteReader, ByteWriter, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { GroupLocation } from './contract.ts'

/** All groups that one node leads. */
export interface Announcement {
  readonly from: NodeId
  /** A random number that differs in each run of the process. */
  readonly run: number
  /** A counter that orders the announcements of a run. */
  readonly sequence: number
  readonly groups: ReadonlyMap<number, GroupLocation>
}

const idBytes = 8

/**
 * Shape: u64 from | u32 run | varint sequence | varint count | count times (varint group | varint term | ids voters |
 * ids learners | ids lagging); ids = varint count | count times u64
 */
export function encodeAnnouncement({ from, run, sequence, groups }: Announcement): Uint8Array {
  const writer = new ByteWriter()
  writer.u64(from)
  writer.u32(run)
  writer.varint(sequence)
  writer.varint(groups.size)
  for (const [number, { term, voters, learners, lagging }] of groups) {
    writer.varint(number)
    writer.varint(term)
    for (const ids of [voters, learners, lagging]) {
      writer.varint(ids.length)
      for (const id of ids) writer.u64(id)
    }
  }
  return writer.copy()
}

/** Decodes an announcement. Error `frame-malformed`. */
export function decodeAnnouncement(bytes: Uint8Array): Announcement {
  const reader = new ByteReader(bytes)
  const readIds = (): NodeId[] => {
    const length = reader.varint()
    if (length * idBytes > reader.remaining)
      throw new QuorateError('frame-malformed', 'an announcement ends within a list of nodes')
    return Array.from({ length }, () => reader.u64())
  }
  const [from, run, sequence] = [reader.u64(), reader.u32(), reader.varint()]
  const groups = new Map<number, GroupLocation>()
  for (let count = reader.varint(); count > 0; count--) {
    const [number, term] = [reader.varint(), reader.varint()]
    groups.set(number, { leader: from, term, voters: readIds(), learners: readIds(), lagging: readIds() })
  }
  return { from, run, sequence, groups }
}
