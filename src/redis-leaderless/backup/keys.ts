import { ByteReader, present } from '../../base/util/index.ts'
import { CrdtKeyspace, type Keyspace } from '../../redis/commands/index.ts'
import { CrdtMap, readUpdate, slotOf } from '../../redis/crdt/index.ts'

/** Slots whose keys are complete. They are valid until the caller asks for the next ones. */
export interface WholeSlots {
  /** The keys of these slots. It must only be read. */
  readonly keyspace: Keyspace
  readonly slots: readonly number[]
}

/**
 * Turns the pieces of scans into keys, and holds few slots at a time. No client may write during the scans: a change of a slot
 * that a scan has passed is left out.
 */
export async function* wholeSlotsOf(
  pieces: AsyncIterable<Uint8Array>,
  nowMs: number,
): AsyncGenerator<WholeSlots, void, void> {
  const data = new CrdtMap()
  const keyspace = keyspaceForReads(data, nowMs)
  const passed = new Set<number>()
  let current: number | undefined
  for await (const piece of pieces) {
    const slots: number[] = []
    for (const reader = new ByteReader(piece); reader.remaining > 0;) {
      const update = readUpdate(reader)
      const slot = slotOf(update.key)
      if (passed.has(slot)) continue
      if (current !== undefined && slot !== current) {
        passed.add(current)
        slots.push(current)
      }
      current = slot
      data.merge(update)
    }
    yield { keyspace, slots }
    for (const slot of slots) data.drop(slot)
  }
  if (current !== undefined) yield { keyspace, slots: [current] }
}

export function keyspaceForReads(data: CrdtMap, nowMs: number): Keyspace {
  const refuse = (): never => present<never>(undefined, 'the keys of a scan are only read')
  return new CrdtKeyspace(data, { nowMs, stringSizeMax: 0, random: refuse, nextWrite: refuse, keep: refuse })
}
