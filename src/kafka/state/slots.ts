import { crc32c, utf8Encode } from '../../base/util/index.ts'

/** Ids of consumer groups and transactional ids hash to this many slots. It is a part of the format. */
export const slotCount = 64

/** A transaction number that is at least this contains the slot of its transaction. */
const slottedNumberMin = 2 ** 52

export function slotOf(id: string): number {
  return crc32c(utf8Encode(id)) % slotCount
}

/**
 * The number of a transaction that begins at `index` of a log that has only some slots. Logs advance at different speeds, so
 * numbers are ordered only within a slot. Each is larger than the plain indexes from the time when one group had all slots.
 */
export function slottedNumber(slot: number, index: number): number {
  return slottedNumberMin + index * slotCount + slot
}

/** Returns the slot in a transaction number. Undefined if the transaction began while one group had all slots. */
export function slotOfNumber(transaction: number): number | undefined {
  return transaction < slottedNumberMin ? undefined : transaction % slotCount
}
