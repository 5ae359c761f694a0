import { eachInSteps, mapInSteps, type Steps, someInSteps, sortInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { firstKey, stores, targetOf } from './event-rules.ts'
import { type Args, hasOption } from './facts.ts'
import { tooMuchWritten } from './journal.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { parseFloatArgument, parseIndex } from './numbers.ts'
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

interface Item {
  readonly element: string
  readonly sortKey: string | undefined
  readonly number: number
}

/** `args`: those after the key. */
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

/** With a pattern, the request can read any key. */
function findKeys([, key = '', ...args]: Args): Args | undefined {
  const options = readSortOptions(args, true)
  if ('error' in options || options.by?.includes('*') || options.shown.some((one) => one.includes('*')))
    return undefined
  return options.target === undefined ? [key] : [key, options.target]
}

/** The source and the target, whatever patterns there are. */
function listKeys(args: Args): Args {
  const store = args.findLastIndex((arg, at) => at > 1 && /^store$/i.test(arg))
  return [args[1] ?? '', ...(store < 0 ? [] : args.slice(store + 1, store + 2))]
}

function* sort(keyspace: Keyspace, [key = '', ...args]: readonly string[], mayStore: boolean): Steps<Reply> {
  const options = readSortOptions(args, mayStore)
  if ('error' in options) return options
  const { by, target, shown } = options
  const elements = yield* elementsOf(keyspace, key, options)
  if (elements === undefined) return errors.wrongType
  if (target !== undefined && !keyspace.isOnlyWriter) return errors.noLists
  if (elements.length * (by?.length ?? 0) > namedBytesMax) return errors.tooMuchWork
  let items = yield* mapInSteps(elements, (element) => itemOf(keyspace, element, options))
  // A pattern without a star is the same for all: it means that the order does not matter.
  const isSorted = by === undefined || by.includes('*')
  if (isSorted && !options.isAlpha && items.some(({ number }) => Number.isNaN(number))) {
    return { error: "ERR One or more scores can't be converted into double" }
  }
  if (isSorted)
    items = yield* sortInSteps(
      items,
      (one, other) => compare(one, other, options) * (options.isReverse ? -1 : 1),
    )
  const chosen = cut(items, options.limit)
  if (chosen.length * shown.length > shownCountMax) return { error: 'ERR value is out of range' }
  const patternBytes = shown.reduce((sum, { length }) => sum + length, 0)
  const namedBytes = chosen.reduce(
    (sum, { element }) => sum + shown.length * element.length + patternBytes,
    0,
  )
  if (namedBytes > namedBytesMax) return errors.tooMuchWork
  const list = new ReplyList()
  const patterns = shown.length === 0 ? ['#'] : shown
  for (const { element } of chosen) {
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

/** Undefined if the key has another type. */
function* elementsOf(
  keyspace: Keyspace,
  key: string,
  { by, isReverse }: SortOptions,
): Steps<readonly string[] | undefined> {
  switch (keyspace.typeOf(key)) {
    case undefined:
      return []
    case 'list': {
      const elements = yield* mapInSteps(keyspace.elements(key), String)
      return by?.includes('*') === false && isReverse ? elements.reverse() : elements
    }
    case 'set': {
      const members = yield* mapInSteps(keyspace.fields(key, 'set'), String)
      // Scripts and STORE need an order that does not depend on the node.
      return by?.includes('*') === false ? yield* sortInSteps(members, compareStrings) : members
    }
    case 'sortedSet': {
      const members = yield* mapInSteps(keyspace.order(key), ({ member }) => member)
      return by?.includes('*') === false && isReverse ? members.reverse() : members
    }
  }
  return undefined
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

function cut(items: readonly Item[], [offset, count]: SortOptions['limit']): readonly Item[] {
  const first = Math.max(0, offset)
  return items.slice(first, count < 0 ? items.length : first + count)
}

/** `#` is the element, `name:*` a string, and `name:*->field` a field of a hash. */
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
