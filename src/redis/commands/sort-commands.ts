import {
  eachInSteps,
  endsStep,
  mapInSteps,
  type Steps,
  someInSteps,
  sortInSteps,
} from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { ScoreOrder } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { firstKey, stores, targetOf } from './event-rules.ts'
import { type Args, hasOption } from './facts.ts'
import { tooMuchWritten } from './journal.ts'
import { fitsName, type Keyspace, type ListView } from './keyspace.ts'
import { parseFloatArgument, parseIndex } from './numbers.ts'
import { itemsOf, reversedItemsOf } from './pages.ts'
import { ReplyList } from './reply-list.ts'

const sorting = {
  group: 'generic',
  flags: ['dangerous', 'keyPatterns'],
  keys: [1, 1, 1],
  hasMovableKeys: true,
  findKeys,
  listKeys,
} as const

export const sortCommands: Readonly<Record<string, Command>> = {
  SORT: {
    categories: ['list', 'set', 'sortedset'],
    ...sorting,
    arity: -2,
    keyFlags: ['RO access', 'OW update'],
    isWrite: true,
    mayGrow: (args) => hasOption(args, 1, /^store$/i),
    merge: 'none',
    events: stores('l', 'sortstore', (args) => targetOf(args, 2, /^store$/i), firstKey),
    run: (keyspace, args) => sort(keyspace, args, true),
  },
  SORT_RO: {
    categories: ['list', 'set', 'sortedset'],
    ...sorting,
    arity: -2,
    run: (keyspace, args) => sort(keyspace, args, false),
  },
}

interface SortOptions {
  /** The BY pattern: it names the keys whose values are compared instead of the elements. */
  readonly by: string | undefined
  readonly isReverse: boolean
  /** Compare as strings, not as numbers. */
  readonly isAlpha: boolean
  readonly limit: readonly [offset: number, count: number]
  /** The GET patterns. */
  readonly shown: readonly string[]
  /** The STORE key. */
  readonly target: string | undefined
}

/** Bounds the values that the GET patterns return. Otherwise a short request could fill the memory. */
const shownCountMax = 5_000_000
/** Bounds the total size of the key names that the patterns expand to. */
const namedBytesMax = 512 * 1024 * 1024

/** A sort with a small LIMIT collects at least this many items before it drops the highest. */
const heldCountMin = 512

type SortedType = 'list' | 'set' | 'sortedSet'

interface Item {
  readonly element: string
  readonly sortKey: string | undefined
  readonly number: number
}

/** Parses the options of SORT. `args` are the arguments after the key. */
function readSortOptions(args: readonly string[], mayStore: boolean): SortOptions | Refusal {
  let options: SortOptions = {
    by: undefined,
    isReverse: false,
    isAlpha: false,
    limit: [0, -1],
    shown: [],
    target: undefined,
  }
  const shown: string[] = []
  for (let i = 0; i < args.length; i++) {
    const option = (args[i] as string).toUpperCase()
    const [value, second] = args.slice(i + 1, i + 3)
    if (option === 'ASC' || option === 'DESC') options = { ...options, isReverse: option === 'DESC' }
    else if (option === 'ALPHA') options = { ...options, isAlpha: true }
    else if (option === 'LIMIT' && second !== undefined) {
      const limit = [value as string, second].map(parseIndex)
      if (!limit.every((number) => number !== undefined)) return errors.notInteger
      options = { ...options, limit: [limit[0] as number, limit[1] as number] }
      i += 2
    } else if (value === undefined) return errors.syntax
    else {
      i++
      if (option === 'BY') options = { ...options, by: value }
      else if (option === 'GET') shown.push(value)
      else if (option === 'STORE' && mayStore) options = { ...options, target: value }
      else return errors.syntax
    }
  }
  return { ...options, shown }
}

/** Returns the source and the target. Undefined if the request is malformed, or has a pattern by which it can read any key. */
function findKeys([, key = '', ...args]: Args): Args | undefined {
  const options = readSortOptions(args, true)
  if ('error' in options || options.by?.includes('*') || options.shown.some((one) => one.includes('*')))
    return undefined
  return options.target === undefined ? [key] : [key, options.target]
}

/** Returns the source and the target for COMMAND GETKEYS, even if the request has patterns. */
function listKeys(args: Args): Args {
  const store = args.findLastIndex((arg, at) => at > 1 && /^store$/i.test(arg))
  return [args[1] ?? '', ...(store < 0 ? [] : args.slice(store + 1, store + 2))]
}

function* sort(keyspace: Keyspace, [key = '', ...args]: readonly string[], mayStore: boolean): Steps<Reply> {
  const options = readSortOptions(args, mayStore)
  if ('error' in options) return options
  const { by, target, shown } = options
  const type = keyspace.typeOf(key) ?? 'list'
  if (type !== 'list' && type !== 'set' && type !== 'sortedSet') return errors.wrongType
  if (target !== undefined && !keyspace.isOnlyWriter) return errors.noLists
  if (keyspace.count(key, type) * (by?.length ?? 0) > namedBytesMax) return errors.tooMuchWork
  const chosen = yield* choose(keyspace, key, type, options)
  if ('error' in chosen) return chosen
  if (chosen.length * shown.length > shownCountMax) return { error: 'ERR value is out of range' }
  const patternBytes = shown.reduce((sum, { length }) => sum + length, 0)
  const namedBytes = chosen.reduce((sum, element) => sum + shown.length * element.length + patternBytes, 0)
  if (namedBytes > namedBytesMax) return errors.tooMuchWork
  const list = new ReplyList()
  const patterns = shown.length === 0 ? ['#'] : shown
  for (const element of chosen) {
    if (yield* someInSteps(patterns, (pattern) => list.add(lookUp(keyspace, pattern, element) ?? null))) break
    yield
  }
  const { reply } = list
  return target === undefined || 'error' in reply
    ? reply
    : yield* store(keyspace, target, reply as (string | null)[])
}

function* store(keyspace: Keyspace, target: string, values: readonly (string | null)[]): Steps<Reply> {
  if (!fitsName(target, values.length)) return errors.keyTooLong
  const bytes = values.reduce((sum, sortKey) => sum + (sortKey?.length ?? 0), 0)
  if (keyspace.journal.isTooMuch(bytes)) return { error: tooMuchWritten().message }
  yield* keyspace.remove(target)
  yield* eachInSteps(values, (sortKey) => keyspace.pushElement(target, 'RIGHT', sortKey ?? ''))
  return values.length
}

/** The elements within the limit, in their order. */
function* choose(
  keyspace: Keyspace,
  key: string,
  type: SortedType,
  options: SortOptions,
): Steps<readonly string[] | Refusal> {
  const { by, isReverse, isAlpha, limit } = options
  const count = keyspace.count(key, type)
  const first = Math.min(count, Math.max(0, limit[0]))
  const end = limit[1] < 0 ? count : Math.min(count, first + limit[1])
  // A BY pattern without a star names the same key for all elements, and so means that nothing is sorted.
  if (by?.includes('*') === false) {
    // A set is sorted anyway, because scripts and STORE need an order that does not depend on the node.
    if (type === 'set')
      return (yield* lowest(keyspace.fields(key, type), String, compareStrings, end)).slice(first)
    const view = type === 'list' ? keyspace.elements(key) : membersOf(keyspace.order(key))
    const elements = isReverse ? reversedItemsOf(view, count - end, count - first) : itemsOf(view, first, end)
    return yield* mapInSteps(elements, String)
  }
  let hasOnlyNumbers = true
  const read = (element: string): Item => {
    const item = itemOf(keyspace, element, options)
    hasOnlyNumbers &&= isAlpha || !Number.isNaN(item.number)
    return item
  }
  const order = (one: Item, other: Item): number => compare(one, other, options) * (isReverse ? -1 : 1)
  const items = yield* lowest(elementsOf(keyspace, key, type), read, order, end)
  if (!hasOnlyNumbers) return { error: "ERR One or more scores can't be converted into double" }
  return yield* mapInSteps(items.slice(first), ({ element }) => element)
}

function elementsOf(keyspace: Keyspace, key: string, type: SortedType): Iterable<string> {
  if (type === 'set') return keyspace.fields(key, type)
  if (type === 'list') return keyspace.elements(key)
  return itemsOf(membersOf(keyspace.order(key)), 0, keyspace.count(key, type))
}

function membersOf(order: ScoreOrder): Pick<ListView, 'slice'> {
  return { slice: (first, end) => order.slice(first, end).map(({ member }) => member) }
}

/** Returns the first `count` items of a stable sort. Its memory depends on `count`, not on the number of elements. */
function* lowest<One>(
  elements: Iterable<string>,
  read: (element: string) => One,
  order: (one: One, other: One) => number,
  count: number,
): Steps<readonly One[]> {
  const heldCountMax = Math.max(2 * count, heldCountMin)
  let held: One[] = []
  let readCount = 0
  for (const element of elements) {
    if (held.push(read(element)) === heldCountMax) held = (yield* sortInSteps(held, order)).slice(0, count)
    if (endsStep(++readCount, element)) yield
  }
  return (yield* sortInSteps(held, order)).slice(0, count)
}

function itemOf(keyspace: Keyspace, element: string, { by, isAlpha }: SortOptions): Item {
  const sortKey = by === undefined ? element : lookUp(keyspace, by, element)
  const number =
    isAlpha || sortKey === undefined ? 0 : sortKey === '' ? 0 : (parseFloatArgument(sortKey) ?? Number.NaN)
  return { element, sortKey, number }
}

function compare(one: Item, other: Item, { isAlpha }: SortOptions): number {
  if (isAlpha) return compareStrings(one.sortKey, other.sortKey)
  return one.number === other.number
    ? compareStrings(one.element, other.element)
    : one.number < other.number
      ? -1
      : 1
}

/** A missing string comes first. */
function compareStrings(one: string | undefined, other: string | undefined): number {
  if (one === other) return 0
  return one === undefined || (other !== undefined && one < other) ? -1 : 1
}

/**
 * Returns the value that a pattern names for an element: `#` the element, `name:*` a string, `name:*->field` a field of a hash.
 */
function lookUp(keyspace: Keyspace, pattern: string, element: string): string | undefined {
  if (pattern === '#') return element
  const star = pattern.indexOf('*')
  if (star < 0) return undefined
  const arrow = pattern.indexOf('->', star + 1)
  const hasField = arrow >= 0 && arrow + 2 < pattern.length
  const key = pattern.slice(0, star) + element + pattern.slice(star + 1, hasField ? arrow : pattern.length)
  if (keyspace.typeOf(key) !== (hasField ? 'hash' : 'string')) return undefined
  return hasField ? keyspace.field(key, pattern.slice(arrow + 2)) : keyspace.string(key)
}
