// The commands that tell something about each match of a path.
import type { JsonKind } from '../../base/text/index.ts'
import { type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { lengthOf, namesOf, runsOf } from './children.ts'
import { isSame } from './comparisons.ts'
import { storeTree } from './edits.ts'
import { parseJson } from './parser.ts'
import type { DocumentStore, Draft } from './parts.ts'
import { textOf } from './printer.ts'
import {
  type Args,
  defaultPath,
  errors,
  find,
  indexIn,
  pathIn,
  type Run,
  refusing,
  wrongCount,
  wrongKind,
} from './requests.ts'
import { contentsOf, isInteger, numberReply } from './scalars.ts'
import { isContainer, kindOf, type Slot } from './slots.ts'

/** A read. Its replies for what is missing differ between the commands, as they do in Redis. */
interface Reading {
  /** The kind of value that the command is about. Another one gives null for a JSONPath, and this reply for an older path. */
  readonly only?: readonly [JsonKind, Reply]
  readonly withoutKey: readonly [jsonPath: Reply, legacy: Reply]
  /** The reply to an older path without a match. */
  readonly withoutMatch: Reply
  show(draft: Draft, slot: Slot): Reply | Steps<Reply>
}

/** An item of a reply takes this many steps, for the memory that it holds. */
const stepsPerItem = 4

export const stringLength: Run = reader({
  only: ['string', wrongKind('string')],
  withoutKey: [errors.noKey, null],
  withoutMatch: errors.noPath,
  show: (_, slot) => contentsOf(slot).length,
})

export const arrayLength: Run = reader({
  only: ['array', errors.noArray],
  withoutKey: [errors.noKey, null],
  withoutMatch: errors.noPath,
  show: lengthOf,
})

export const objectLength: Run = reader({
  only: ['object', wrongKind('object')],
  withoutKey: [errors.noObject, null],
  withoutMatch: null,
  show: lengthOf,
})

export const objectKeys: Run = reader({
  only: ['object', errors.noObject],
  withoutKey: [errors.noKey, null],
  withoutMatch: null,
  *show(draft, slot) {
    const all: string[] = []
    for (const names of namesOf(draft, slot)) {
      for (const name of names) {
        all.push(contentsOf(name))
        draft.work.spend(stepsPerItem, name.length)
      }
      if (draft.work.takePause()) yield
    }
    return all
  },
})

export const resp: Run = reader({ withoutKey: [null, null], withoutMatch: errors.noPath, show: asReply })

/** JSON.DEBUG MEMORY. It tells the size of the compact text, because a value has no memory of its own. */
export const memory: Run = reader({
  withoutKey: [[], 0],
  withoutMatch: errors.noPath,
  *show(draft, slot) {
    const { length } = yield* textOf(draft, slot)
    draft.work.spend(1, length)
    return length
  },
})

const types: Reading = {
  withoutKey: [null, null],
  withoutMatch: null,
  show: (_, slot) => (kindOf(slot) === 'number' && isInteger(slot) ? 'integer' : kindOf(slot)),
}

/** JSON.TYPE in RESP3, where the reply is wrapped in one more list. */
export const type: Run = refusing(function* (store, args) {
  return [yield* read(store, args, types)]
})

export const arrayIndex: Run = refusing(function* (store, args) {
  if (args.length > 5) return wrongCount('arrindex')
  const { tree } = yield* parseJson(args[2] as string)
  const [start, stop] = [indexIn(args[3] ?? '0'), indexIn(args[4] ?? '0')]
  let wanted: Slot | undefined
  return yield* read(store, args, {
    only: ['array', wrongKind('array')],
    withoutKey: [errors.noPath, errors.noPath],
    withoutMatch: errors.noPath,
    *show(draft, array) {
      // The value is stored only in the draft, which is never saved.
      wanted ??= yield* storeTree(draft, tree)
      const length = lengthOf(draft, array)
      // As in Redis, a start beyond the end means the last element, and a stop of 0 means no limit.
      let index = Math.max(0, start < 0 ? length + start : Math.min(start, length - 1))
      for (const { slots } of runsOf(draft, array, index, stop > 0 ? stop : length + stop)) {
        for (const slot of slots) {
          if (isContainer(wanted) ? yield* isSame(draft, slot, wanted) : slot === wanted) return index
          index++
        }
        draft.work.spend(
          1,
          slots.reduce((sum, { length }) => sum + length, 0),
        )
        if (draft.work.takePause()) yield
      }
      return -1
    },
  })
})

function reader(reading: Reading): Run {
  return refusing((store, args) => read(store, args, reading))
}

/** Returns a list with an item for each match of a JSONPath, or the reply about the first match of an older path. */
function* read(store: DocumentStore, [key = '', text = defaultPath]: Args, reading: Reading): Steps<Reply> {
  const path = pathIn(text)
  const found = yield* find(store, key, path)
  if (found === undefined) return reading.withoutKey[Number(path.isLegacy)] as Reply
  const { draft, matches } = found
  const [kind, otherwise = null] = reading.only ?? []
  const replies: Reply[] = []
  for (const { slot } of matches) {
    const fits = kind === undefined || kindOf(slot) === kind
    const reply = fits ? yield* stepsOf(reading.show(draft, slot)) : null
    if (path.isLegacy) return fits ? reply : otherwise
    replies.push(reply)
    draft.work.spend(1)
    if (draft.work.takePause()) yield
  }
  return path.isLegacy ? reading.withoutMatch : replies
}

/** Returns a value in the form of JSON.RESP: an array or object is a list that begins with its opening bracket. */
function* asReply(draft: Draft, slot: Slot): Steps<Reply> {
  const kind = kindOf(slot)
  draft.work.spend(stepsPerItem, slot.length)
  if (draft.work.takePause()) yield
  if (kind === 'null') return null
  if (kind === 'boolean') return { status: slot }
  if (kind === 'number') return numberReply(slot)
  if (kind === 'string') return contentsOf(slot)
  const items: Reply[] = [{ status: kind === 'array' ? '[' : '{' }]
  for (const { names, slots } of runsOf(draft, slot)) {
    for (const [at, child] of slots.entries()) {
      if (names !== undefined) items.push(yield* asReply(draft, names[at] as string))
      items.push(yield* asReply(draft, child))
    }
  }
  return items
}
