import { Order } from './order.ts'

/** An entry of a stream. */
export interface StreamEntry {
  /** Encoded as in `m1700000000000a0`: a letter gives the digit count of each number, so ids sort as strings. */
  readonly id: string
  readonly value: string
}

/** The entries by their ids. */
export type StreamEntries = Pick<Order<StreamEntry>, 'count' | 'at' | 'slice' | 'find' | 'countBefore'>

const entryField = /^([a-t][0-9]{1,20}){2}$/

/** Whether the field of a stream is that of an entry. */
export function isEntryField(field: string): boolean {
  return entryField.test(field)
}

export function orderEntries<One extends StreamEntry>(): Order<One> {
  return new Order<One>((one, other) => (one.id < other.id ? -1 : one.id > other.id ? 1 : 0), [])
}
