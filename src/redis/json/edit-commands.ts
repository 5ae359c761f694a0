// The commands that change each match of one kind: numbers, booleans, strings and arrays.
import type { JsonKind } from '../../base/text/index.ts'
import { present, type Steps, stepsOf } from '../../base/util/index.ts'
import { isList, type Reply } from '../codec/index.ts'
import { childOf, lengthOf } from './children.ts'
import { storeTree, withElements, withoutElements } from './edits.ts'
import { Refused, stringBytesMax } from './limits.ts'
import { type Parsed, parseJson } from './parser.ts'
import type { DocumentStore, Draft } from './parts.ts'
import { textOf } from './printer.ts'
import {
  type Args,
  changeEach,
  checkDepth,
  defaultPath,
  errors,
  type Found,
  findExisting,
  indexIn,
  pathIn,
  type Run,
  refusing,
  save,
  wrongCount,
  wrongKind,
} from './requests.ts'
import {
  contentsOf,
  floatText,
  integerMin,
  isInteger,
  numberReply,
  signedMax,
  unsignedMax,
} from './scalars.ts'
import { kindOf, type Slot } from './slots.ts'

/** The new slot of a value, or undefined if it stays as it is, and the reply about it. */
type Edited = readonly [slot: Slot | undefined, reply: Reply]

interface Arithmetic {
  /** Returns undefined if the result is certainly no integer of 64 bits. */
  integers(one: bigint, other: bigint): bigint | undefined
  floats(one: number, other: number): number
}

export const increment: Run = arithmetic({
  integers: (one, other) => one + other,
  floats: (one, other) => one + other,
})
export const multiply: Run = arithmetic({
  integers: (one, other) => one * other,
  floats: (one, other) => one * other,
})
export const power: Run = arithmetic({
  integers: (base, exponent) =>
    exponent < 0n || (exponent > 64n && base * base > 1n) ? undefined : powerOf(base, exponent),
  floats: (base, exponent) => base ** exponent,
})

export const toggle: Run = refusing(function* (store, [key = '', text = '']) {
  const found = yield* findExisting(store, key, text)
  const replies = yield* editEach(found, 'boolean', (slot) => {
    const toggled = slot === 'true' ? 'false' : 'true'
    return [toggled, found.path.isLegacy ? toggled : Number(slot !== 'true')]
  })
  yield* save(store, found)
  return replyOf(found, replies, { error: 'ERR Path does not exist or not a bool' })
})

export const appendString: Run = refusing(function* (store, args) {
  const [text, value] = args.length === 2 ? [defaultPath, args[1]] : [args[1], args[2]]
  const { tree: tail } = yield* parseJson(value as string)
  const found = yield* findExisting(store, args[0] as string, text as string)
  const replies = yield* editEach(found, 'string', (slot) => {
    if (typeof tail !== 'string' || kindOf(tail) !== 'string') throw new Refused(wrongKind('string').error)
    if (slot.length + tail.length - 2 > stringBytesMax)
      throw new Refused('ERR A string of a document can have at most 16 MiB')
    const joined = slot.slice(0, -1) + tail.slice(1)
    return [joined, contentsOf(joined).length]
  })
  yield* save(store, found)
  return replyOf(found, replies, { error: 'ERR Path does not exist or not a string' })
})

export const append: Run = refusing(function* (store, args) {
  return args.length < 3 ? wrongCount('arrappend') : yield* insertAt(store, args, undefined, args.slice(2))
})

export const insert: Run = refusing(function* (store, args) {
  return yield* insertAt(store, args, indexIn(args[2] as string), args.slice(3))
})

export const pop: Run = refusing(function* (
  store,
  [key = '', text = defaultPath, indexText = '-1', ...rest],
) {
  if (/^format$/i.test(text) && rest.length > 0) return errors.noFormat
  const wanted = indexIn(indexText)
  const found = yield* findExisting(store, key, text)
  const { draft } = found
  const replies = yield* editEach(found, 'array', function* (array) {
    const length = lengthOf(draft, array)
    if (length === 0) return [undefined, null]
    const index = nearestIndex(wanted, length)
    const element = yield* textOf(
      draft,
      present(childOf(draft, array, index), 'an array has each of its indexes'),
    )
    return [yield* withoutElements(draft, array, index, index + 1), element]
  })
  yield* draft.save(store, key)
  return replyOf(found, replies, errors.noArray)
})

export const trim: Run = refusing(function* (store, [key = '', text = '', startText = '', stopText = '']) {
  const [start, stop] = [indexIn(startText), indexIn(stopText)]
  const found = yield* findExisting(store, key, text)
  const { draft } = found
  const replies = yield* editEach(found, 'array', function* (array) {
    const length = lengthOf(draft, array)
    const end = length === 0 ? 0 : nearestIndex(stop, length) + 1
    const first = Math.min(end, start < 0 ? Math.max(0, length + start) : start)
    if (end - first === length) return [undefined, length]
    return [
      yield* withoutElements(draft, yield* withoutElements(draft, array, end, length), 0, first),
      end - first,
    ]
  })
  yield* draft.save(store, key)
  return replyOf(found, replies, errors.noArray)
})

/** Returns the reply of an arithmetic command in RESP2, where it is JSON text. `reply` is that in RESP3. */
export function numbersInResp2(reply: readonly Reply[], pathText: string): Reply {
  if (!pathIn(pathText).isLegacy) return `[${reply.map(numberTextOf).join()}]`
  const last = reply.findLast((number) => number !== null)
  return last === undefined
    ? { error: 'ERR Path does not exist or does not contains a number' }
    : numberTextOf(last)
}

function numberTextOf(reply: Reply): string {
  if (typeof reply !== 'object' || reply === null || isList(reply)) return `${reply}`
  return 'double' in reply ? (floatText(reply.double) as string) : (reply as { bigNumber: string }).bigNumber
}

/** Returns a command whose reply is that of RESP3: a list with each new number, whichever syntax the path has. */
function arithmetic(operation: Arithmetic): Run {
  return refusing(function* (store, [key = '', text = '', operandText = '']) {
    const { tree: operand } = yield* parseJson(operandText)
    const found = yield* findExisting(store, key, text)
    const replies = yield* editEach(found, 'number', (slot) => {
      if (typeof operand !== 'string' || kindOf(operand) !== 'number')
        throw new Refused('ERR bad input number')
      const result = computed(operation, slot, operand)
      return [result, numberReply(result)]
    })
    yield* save(store, found)
    return replies.map((reply) => reply ?? null)
  })
}

/** Two integers give an exact integer or an error. It must be below 2^63, as in Redis, unless one of them is not. */
function computed({ integers, floats }: Arithmetic, one: string, other: string): string {
  if (!isInteger(one) || !isInteger(other)) {
    const text = floatText(floats(Number(one), Number(other)))
    if (text === undefined) throw new Refused('ERR result is not a number')
    return text
  }
  const [left, right] = [BigInt(one), BigInt(other)]
  const result = integers(left, right)
  const resultMax = left > signedMax || right > signedMax ? unsignedMax : signedMax
  if (result === undefined || result < integerMin || result > resultMax)
    throw new Refused('ERR numeric overflow')
  return `${result}`
}

/** Returns a power. An exponent above 64 has a base of -1, 0 or 1, for which it only matters whether it is odd. */
function powerOf(base: bigint, exponent: bigint): bigint {
  return base ** (exponent > 64n ? 2n + (exponent % 2n) : exponent)
}

/** Inserts values in front of an index of each array, or at its end. */
function* insertAt(
  store: DocumentStore,
  [key = '', text = '']: Args,
  index: number | undefined,
  texts: Args,
): Steps<Reply> {
  const values: Parsed[] = []
  for (const value of texts) if (values.push(yield* parseJson(value)) > 1) yield
  const found = yield* findExisting(store, key, text)
  const { draft } = found
  const replies = yield* editEach(found, 'array', function* (array, depth) {
    const length = lengthOf(draft, array)
    const at = index === undefined ? length : index < 0 ? length + index : index
    if (at < 0 || at > length) throw new Refused('ERR index out of bounds')
    const slots = yield* storeAll(draft, values, depth + 1)
    return [yield* withElements(draft, array, at, at, slots), length + slots.length]
  })
  yield* save(store, found)
  return replyOf(found, replies, errors.noArray)
}

function* storeAll(draft: Draft, values: readonly Parsed[], depth: number): Steps<Slot[]> {
  const slots: Slot[] = []
  for (const value of values) {
    checkDepth(depth, value.depth)
    slots.push(yield* storeTree(draft, value.tree))
    draft.work.spend(1)
    if (draft.work.takePause()) yield
  }
  return slots
}

/** Edits each match of this kind in the draft. Returns the reply about each match, and undefined for one of another kind. */
function* editEach(
  found: Found,
  kind: JsonKind,
  edit: (slot: Slot, depth: number) => Edited | Steps<Edited>,
): Steps<(Reply | undefined)[]> {
  const replies = new Array<Reply | undefined>(found.matches.length).fill(undefined)
  yield* changeEach(found, (match, at) => {
    if (kindOf(match.slot) !== kind) return undefined
    return function* (slot) {
      const [changed, reply] = yield* stepsOf(edit(slot, match.depth))
      replies[at] = reply
      found.draft.work.spend(0, slot.length + (typeof reply === 'string' ? reply.length : 0))
      return changed
    }
  })
  return replies
}

/** Returns a list for a JSONPath. For an older path it returns the reply about the last edited match, or else `otherwise`. */
function replyOf({ path }: Found, replies: readonly (Reply | undefined)[], otherwise: Reply): Reply {
  if (!path.isLegacy) return replies.map((reply) => reply ?? null)
  const last = replies.findLastIndex((reply) => reply !== undefined)
  return last < 0 ? otherwise : (replies[last] as Reply)
}

/** Returns the index of the element that is nearest to `index`, which counts from the end if it is negative. */
function nearestIndex(index: number, length: number): number {
  return Math.max(0, index < 0 ? length + index : Math.min(index, length - 1))
}
