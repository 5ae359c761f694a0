// The conversions, the order and the sizes of values.
import type { Steps } from '../../base/util/index.ts'
import { parseFloatArgument } from '../commands/index.ts'
import { formatGeneral } from '../lua/index.ts'
import type { Entry, Selection, Value } from './contract.ts'
import { type Budget, bytesPerUnit } from './limits.ts'

/** The values of a row. Each property has its slot, which is an index into them. */
export type Values = (Value | undefined)[]

/** The work of formatting a fraction, in the units of `Budget`. */
export const formatUnits = 24
const significantDigits = 12
/** A longer string is not taken for a number, so that a conversion has a bounded cost. */
const numeralBytesMax = 400
const slotBytes = 8
const headerBytes = 16
const listBytes = 48
/** The sizes of lists from this size on are cached, because measuring them again could not pause. */
const cachedBytesMin = 16 * 1024
const listSizes = new WeakMap<readonly unknown[], number>()

export function isList(value: Value | undefined): value is readonly Value[] {
  return Array.isArray(value)
}

export function isSelection(value: Value | undefined): value is Selection {
  return typeof value === 'object' && value !== null && 'first' in value
}

/** Returns the value that steps compute with. */
export function operandOf<Other extends Value | undefined>(
  value: Selection | Other,
): Exclude<Other, Selection> | Selection['first'] {
  return isSelection(value) ? value.first : (value as Exclude<Other, Selection>)
}

export function itemsOf(value: readonly Value[] | Entry): readonly Value[] {
  return isList(value) ? value : value.map
}

/** Returns the number that a value is or spells, or undefined. */
export function numberOf(value: Value | undefined): number | undefined {
  if (typeof value === 'number') return value
  if (isSelection(value)) return numberOf(value.first)
  return typeof value === 'string' && value.length <= numeralBytesMax ? parseFloatArgument(value) : undefined
}

/** Returns the text of a number in a reply: all digits of a 64-bit integer, and otherwise 12 significant digits. */
export function formatNumber(number: number): string {
  if (Number.isSafeInteger(number)) return `${number}`
  if (Number.isInteger(number) && Math.abs(number) < 2 ** 63) return `${BigInt(number)}`
  return Number.isNaN(number) ? 'nan' : formatGeneral(number, significantDigits, false)
}

export function isTrue(value: Value): boolean {
  if (typeof value === 'number') return value !== 0
  if (isSelection(value)) return isTrue(value.first)
  return value !== null && (typeof value === 'string' ? value : itemsOf(value)).length > 0
}

/** Compares by a total order: null, numbers, NaN, strings by their bytes, and lists by their items. */
export function compareValues(one: Value, other: Value, budget: Budget): number {
  if (typeof one === 'number' && typeof other === 'number') {
    if (one < other) return -1
    return one > other ? 1 : Number(Number.isNaN(one)) - Number(Number.isNaN(other))
  }
  if (typeof one === 'string' && typeof other === 'string') {
    budget.spend(Math.min(one.length, other.length) / bytesPerUnit)
    return one < other ? -1 : one === other ? 0 : 1
  }
  if (isSelection(one) || isSelection(other)) return compareValues(operandOf(one), operandOf(other), budget)
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null)
    return rankOf(one) - rankOf(other)
  const [items, otherItems] = [itemsOf(one), itemsOf(other)]
  for (let at = 0; at < items.length && at < otherItems.length; at++) {
    budget.spend(1)
    const order = compareValues(items[at] as Value, otherItems[at] as Value, budget)
    if (order !== 0) return order
  }
  return items.length - otherItems.length
}

function rankOf(value: Value): number {
  if (value === null) return 0
  return typeof value === 'number' ? 1 : typeof value === 'string' ? 2 : 3
}

/** Returns a string that is equal for equal values only. A number differs from the string that spells it. */
export function identityOf(value: Value, budget: Budget): string {
  budget.spend(typeof value === 'string' ? 1 + value.length / bytesPerUnit : 2)
  if (typeof value === 'string') return `${value.length}:${value}`
  if (typeof value === 'number' || value === null) return `${value};`
  if (isSelection(value)) return identityOf(value.first, budget)
  let identity = '['
  for (const item of itemsOf(value)) identity += identityOf(item, budget)
  return `${identity}]`
}

/** Returns the approximate memory of a value and of the reference to it. A shared value counts each time. */
export function sizeOf(value: Value | undefined): number {
  if (typeof value === 'string') return slotBytes + headerBytes + value.length
  if (typeof value === 'number') return slotBytes + headerBytes
  if (value === undefined || value === null) return slotBytes
  if (isSelection(value)) return sizeOf(value.first) + sizeOf(value.text)
  const items = itemsOf(value)
  return listSizes.get(items) ?? remember(items, sizeOfRow(items))
}

export function sizeOfRow(values: readonly (Value | undefined)[]): number {
  let size = listBytes
  for (const value of values) size += sizeOf(value)
  return size
}

/** Measures a new list in steps, so that `sizeOf` is quick for it. */
export function* measureList(items: readonly Value[], budget: Budget): Steps<void> {
  let size = listBytes
  for (const item of items) {
    const itemSize = sizeOf(item)
    size += itemSize
    budget.pace(1 + Math.min(itemSize, cachedBytesMin) / bytesPerUnit)
    if (budget.takePause()) yield
  }
  remember(items, size)
}

function remember(items: readonly Value[], size: number): number {
  if (size >= cachedBytesMin) listSizes.set(items, size)
  return size
}
