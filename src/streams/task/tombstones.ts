import { crc32c } from '../../base/util/index.ts'
import { bytesOf, GreatestTime, type State } from './state.ts'

/** The number of slots. It is part of the stored format. */
const slotCount = 65_536

export interface Tombstone {
  readonly timeMs: number
  /** The tombstone's sender, `@`, and the timestamp of its record. */
  readonly other: string
}

interface Slot {
  /** The key's tombstone. Undefined if the slot has that of another key, or none. */
  readonly tombstone: Tombstone | undefined
  /** The greatest timestamp of the tombstones that other keys have displaced from the slot. */
  readonly lostMs: number
}

/**
 * The tombstones of a table that the watermark has passed. A producer can deliver an older row to another partition at any time,
 * but state needs a bound. So each key has one of a fixed number of slots, where its tombstone stays until another takes it.
 */
export class ExpiredTombstones {
  readonly #state: State
  /** The greatest timestamp of all these tombstones. A row that was written later needs no lookup of its slot. */
  readonly #greatest: GreatestTime

  constructor(state: State) {
    this.#state = state
    this.#greatest = new GreatestTime(state, 'f')
  }

  add(key: string, { timeMs, other }: Tombstone, writtenMs: number): void {
    const [lost = -1, written = -1, , , owner] = this.#fieldsOf(key)
    const own = JSON.stringify(key)
    const lostMs = owner === own ? lost : Math.max(Number(lost), Number(written))
    this.#state.set(slotOf(key), [lostMs, writtenMs, timeMs, other, own].join('\t'))
    this.#greatest.raise(writtenMs)
  }

  /** Returns the key's slot for a record with this timestamp, or undefined if the record is younger than all tombstones. */
  find(key: string, writtenMs: number): Slot | undefined {
    if (writtenMs > this.#greatest.timeMs) return undefined
    const [lost = -1, , time, other = '', owner] = this.#fieldsOf(key)
    const tombstone = owner === JSON.stringify(key) ? { timeMs: Number(time), other } : undefined
    return { tombstone, lostMs: Number(lost) }
  }

  #fieldsOf(key: string): string[] {
    return this.#state.get(slotOf(key))?.split('\t') ?? []
  }
}

function slotOf(key: string): string {
  return `f${(crc32c(bytesOf(key)) % slotCount).toString(16)}`
}
