import { type EventLog, slotCount } from '../../state/index.ts'

/** The first group has all slots until a split takes some, and always the counter for producer ids. */
export const firstGroupNumber = 1
export const allSlots: readonly number[] = [...Array(slotCount).keys()]

/** The slots that a group coordinates according to its own state. */
export function slotsOf({
  number,
  log,
}: {
  readonly number: number
  readonly log: EventLog
}): readonly number[] {
  const { slots } = log.coordinator
  if (slots !== undefined) return [...slots]
  return number === firstGroupNumber ? allSlots : []
}
