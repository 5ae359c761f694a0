// The commands that put a value at a path: JSON.SET, JSON.MSET and JSON.MERGE.
import { type Steps, StringMap, StringSet } from '../../base/util/index.ts'
import { ok, type Reply } from '../codec/index.ts'
import { childOf, valueAt } from './children.ts'
import { checkWhole, writeWhole } from './documents.ts'
import { type Change, replaced, stepsPerChange, storeTree, withMember, withoutMembers } from './edits.ts'
import { documentBytesMax, Refused } from './limits.ts'
import { type Branch, type Parsed, parseJson, parseScalar, type Tree } from './parser.ts'
import { type DocumentStore, Draft, rootId, rootPart, type StoredParts } from './parts.ts'
import { type Path, parsePath } from './path-parser.ts'
import {
  type Args,
  changeEach,
  checkDepth,
  errors,
  pathIn,
  type Run,
  refusing,
  save,
  wrongCount,
} from './requests.ts'
import type { Precision } from './scalars.ts'
import { type Match, select } from './selection.ts'
import { idOf, isNode, type Key, kindOf, type Slot, splitInline } from './slots.ts'

/** Where a value goes: in place of the matches, or with `name` into the one match as a new member. */
interface Target {
  readonly matches: readonly Match[]
  readonly name?: string
}

interface SetOptions {
  readonly condition?: 'NX' | 'XX'
  readonly precision?: Precision
}

const notAtRoot = { error: 'ERR new objects must be created at the root' }
const setInSteps = refusing(setAny)

/** JSON.SET. The usual request replaces a member of a node by a scalar, which is one write and needs no steps. */
export const set: Run = (store, args) => {
  const key = args[0] as string
  const path = args.length === 3 ? parsePath(args[1] as string) : undefined
  const keys = path === undefined || 'error' in path ? undefined : path.keys
  const parts = keys === undefined || keys.length === 0 ? undefined : store.partsOf(key)
  const value = parts === undefined ? undefined : parseScalar(args[2] as string)
  const name = value === undefined ? undefined : replaceablePart(parts as StoredParts, keys as Key[], value)
  if (name === undefined) return setInSteps(store, args)
  store.setPart(key, name, value)
  return ok
}

/** As in Redis, all paths are looked up before the first value is written. */
export const setMany: Run = refusing(function* (store, args) {
  if (args.length % 3 !== 0) return wrongCount('mset')
  const drafts = new StringMap<Draft>()
  const writes: { readonly draft: Draft; readonly target: Target | 'whole'; readonly value: Parsed }[] = []
  for (let at = 0; at < args.length; at += 3) {
    const [key, path] = [args[at] as string, pathIn(args[at + 1] as string)]
    const value = yield* parseJson(args[at + 2] as string)
    const parts = store.partsOf(key)
    if (parts === undefined && path.segments.length > 0) return notAtRoot
    const draft = drafts.get(key) ?? new Draft(parts)
    drafts.set(key, draft)
    writes.push({ draft, target: path.segments.length === 0 ? 'whole' : yield* targetOf(draft, path), value })
    yield
  }
  for (const { draft, target, value } of writes) {
    if (target === 'whole') {
      draft.clear()
      draft.set(rootPart, yield* storeTree(draft, value.tree, rootId))
    } else yield* put(draft, target, value, 'replace')
    yield
  }
  for (const [key, draft] of drafts) yield draft.check(store, key)
  for (const [key, draft] of drafts) {
    yield* draft.save(store, key)
    yield
  }
  return ok
})

export const merge: Run = refusing(function* (store, [key = '', pathText = '', text = '', ...rest]) {
  if (rest.length > 0) return errors.syntax
  const [path, value] = [pathIn(pathText), yield* parseJson(text)]
  const parts = store.partsOf(key)
  if (parts === undefined) return path.segments.length > 0 ? notAtRoot : yield* setWhole(store, key, value)
  const draft = new Draft(parts)
  const target = yield* targetOf(draft, path)
  if (target.matches.length === 0) return null
  yield* put(draft, target, value, 'merge')
  yield* save(store, { draft, key })
  return ok
})

/** Returns the name of the part that has the value at these keys, if `value` can simply overwrite it. */
function replaceablePart(parts: StoredParts, keys: readonly Key[], value: Slot): string | undefined {
  const last = keys[keys.length - 1]
  if (typeof last !== 'string' || (parts.bytes ?? 0) + value.length > documentBytesMax) return undefined
  let name = rootId + last
  let old = keys.length === 1 ? parts.get(name) : undefined
  if (old === undefined) {
    const parent = valueAt(new Draft(parts), keys, keys.length - 1)
    if (parent === undefined || !isNode(parent)) return undefined
    name = idOf(parent) + last
    old = parts.get(name)
  }
  return old === undefined || isNode(old) ? undefined : name
}

function* setAny(store: DocumentStore, args: Args): Steps<Reply> {
  const key = args[0] as string
  const { condition, precision } = readOptions(args)
  const [path, value] = [pathIn(args[1] as string), yield* parseJson(args[2] as string, precision)]
  const parts = store.partsOf(key)
  if (parts === undefined && condition === 'XX') return null
  if (path.segments.length === 0)
    return parts !== undefined && condition === 'NX' ? null : yield* setWhole(store, key, value)
  if (parts === undefined) return notAtRoot
  const draft = new Draft(parts)
  const target = yield* targetOf(draft, path, condition)
  if (target.matches.length === 0) return null
  yield* put(draft, target, value, 'replace')
  yield* save(store, { draft, key })
  return ok
}

function readOptions(args: Args): SetOptions {
  let options: SetOptions = {}
  for (let at = 3; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    if ((option === 'NX' || option === 'XX') && options.condition === undefined)
      options = { ...options, condition: option }
    else if (option === 'FPHA' && options.precision === undefined) {
      const precision = args[++at]?.toUpperCase()
      if (precision === undefined) throw new Refused(wrongCount('set').error)
      if (!/^(?:FP16|BF16|FP32|FP64)$/.test(precision)) throw new Refused('ERR invalid FPHA type')
      options = { ...options, precision: precision as Precision }
    } else throw new Refused((option === 'FORMAT' ? errors.noFormat : errors.syntax).error)
  }
  return options
}

function* setWhole(store: DocumentStore, key: string, value: Parsed): Steps<Reply> {
  checkWhole(store, key, value)
  yield* writeWhole(store, key, value)
  return ok
}

/** Returns the values to replace, or else the object that gets a new member. Only a path of single keys can add one. */
function* targetOf(draft: Draft, path: Path, condition?: 'NX' | 'XX'): Steps<Target> {
  const matches = yield* select(draft, path)
  if (condition === 'XX' || (condition === undefined && matches.length > 0)) return { matches }
  if (path.keys === undefined) throw new Refused('ERR wrong static path')
  if (matches.length > 0) return { matches: [] }
  const name = path.keys.at(-1)
  if (typeof name !== 'string') throw new Refused('ERR array index out of range')
  const parents = yield* select(draft, { segments: path.segments.slice(0, -1), keys: undefined })
  return { matches: parents.filter(({ slot }) => kindOf(slot) === 'object'), name }
}

/** Writes a value at its target. As in Redis, a merge changes an outer match before those within it. */
function put(
  draft: Draft,
  { matches, name }: Target,
  { tree, depth }: Parsed,
  how: 'replace' | 'merge',
): Steps<void> {
  const changeOf = (match: Match): Change => {
    checkDepth(match.depth + Number(name !== undefined), depth)
    if (name === undefined) return (slot) => (how === 'merge' ? merged : replaced)(draft, slot, tree)
    return function* (object) {
      // An earlier value of JSON.MSET may have replaced the object, or added this member.
      if (kindOf(object) !== 'object') return undefined
      const value = yield* replaced(draft, childOf(draft, object, name) ?? 'null', tree)
      return yield* withMember(draft, object, name, value)
    }
  }
  return changeEach({ draft, matches }, changeOf, how === 'merge' ? 'as matched' : 'deepest first')
}

/** Applies a merge patch of RFC 7396: an object is merged member by member, in which null removes. Anything else replaces. */
function* merged(draft: Draft, slot: Slot, patch: Tree): Steps<Slot> {
  const { names, items } = branchOf(patch)
  if (names === undefined) return yield* replaced(draft, slot, patch)
  let object = kindOf(slot) === 'object' ? slot : yield* replaced(draft, slot, '{}')
  const removed = new StringSet()
  for (const [at, name] of names.entries()) {
    const [child, item] = [childOf(draft, object, name), items[at] as Tree]
    if (item !== 'null') {
      const changed = yield* merged(draft, child ?? 'null', item)
      if (changed !== child || !isNode(changed)) object = yield* withMember(draft, object, name, changed)
    } else if (child !== undefined) removed.add(name)
    draft.work.spend(stepsPerChange)
    if (draft.work.takePause()) yield
  }
  return yield* withoutMembers(draft, object, removed)
}

/** Returns the members of an object. Any other value has no `names`. */
function branchOf(tree: Tree): Branch {
  if (typeof tree !== 'string') return tree
  const { names, slots } = splitInline(kindOf(tree) === 'object' ? tree : '[]')
  return { names, items: slots }
}
