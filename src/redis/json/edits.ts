// Changes the values of a draft. Each function returns the slot that the changed value has afterwards: a node keeps its slot.
import { assert, type Steps, type StringSet } from '../../base/util/index.ts'
import { childOf, lengthOf, namesOf, rootOf, runsOf } from './children.ts'
import type { Tree } from './parser.ts'
import { type Draft, type PartWriter, rootPart } from './parts.ts'
import { removeSequence, splice, writeSequence } from './sequence.ts'
import { idOf, isNode, joinInline, type Key, kindOf, nodeOf, type Slot, splitInline } from './slots.ts'

/** Returns the new slot of a value, or undefined if it leaves the value as it is. It must free what it drops of the old one. */
export type Change = (slot: Slot) => Steps<Slot | undefined>

/** A change of one value takes about as long as this many visits. The caller of a change counts them. */
export const stepsPerChange = 40

/** Stores a value, and returns its slot. An item of `tree` may be a slot already. `id` is for its outermost node. */
export function* storeTree(writer: PartWriter, tree: Tree, id?: string): Steps<Slot> {
  if (typeof tree === 'string') return tree
  const { names, items } = tree
  const own = id ?? writer.newId()
  const slots: Slot[] = []
  for (let at = 0; at < items.length; at++) {
    const item = items[at] as Tree
    const slot = typeof item === 'string' ? item : yield* storeTree(writer, item)
    if (names === undefined) slots.push(slot)
    else writer.set(own + names[at], slot)
    writer.work.pace(0)
    if (writer.work.takePause()) yield
  }
  yield* writeSequence(writer, own, names ?? slots)
  return nodeOf(own, names !== undefined)
}

/** Removes the parts of a value that is no longer in the document. */
export function* free(draft: Draft, slot: Slot): Steps<void> {
  if (!isNode(slot)) return
  for (const { names = [], slots } of runsOf(draft, slot)) {
    for (const child of slots) if (isNode(child)) yield* free(draft, child)
    for (const name of names) draft.set(idOf(slot) + name, undefined)
    if (draft.work.takePause()) yield
  }
  yield* removeSequence(draft, idOf(slot))
}

/** Frees a value, and stores another one for its place. */
export function* replaced(draft: Draft, slot: Slot, tree: Tree): Steps<Slot> {
  yield* free(draft, slot)
  return yield* storeTree(draft, tree)
}

/** Changes the value to which the keys lead from the root. Nothing happens if an earlier change has removed it. */
export function* changeAt(draft: Draft, keys: readonly Key[], change: Change): Steps<void> {
  draft.work.spend(keys.length)
  draft.work.pace(0, stepsPerChange)
  if (draft.work.takePause()) yield
  const slots = [rootOf(draft)]
  for (const key of keys) {
    const child = childOf(draft, slots.at(-1) as Slot, key)
    if (child === undefined) return
    slots.push(child)
  }
  let slot = yield* change(slots.at(-1) as Slot)
  if (slot === undefined) return
  // The value's parents change up to the first node, which keeps its slot.
  for (let level = keys.length; !isNode(slot) || slot !== slots[level]; level--) {
    if (level === 0) return draft.set(rootPart, slot)
    slot = yield* withChild(draft, slots[level - 1] as Slot, keys[level - 1] as Key, slot)
  }
}

/** Replaces a child without freeing its old value. */
export function withChild(draft: Draft, parent: Slot, key: Key, child: Slot): Steps<Slot> {
  return typeof key === 'string'
    ? withMember(draft, parent, key, child)
    : withElements(draft, parent, key, key + 1, [child])
}

/** Adds a member to an object, or replaces it without freeing its old value. */
export function* withMember(draft: Draft, object: Slot, name: string, value: Slot): Steps<Slot> {
  if (isNode(object)) {
    const isNew = draft.get(idOf(object) + name) === undefined
    draft.set(idOf(object) + name, value)
    const length = isNew ? lengthOf(draft, object) : 0
    if (isNew) yield* splice(draft, idOf(object), length, length, [name])
    return object
  }
  const { names = [], slots } = splitInline(object)
  slots[names.includes(name) ? names.indexOf(name) : names.push(name) - 1] = value
  return yield* containerOf(draft, names, slots)
}

/** Replaces the elements at the indexes [first, end) of an array, without freeing them. */
export function* withElements(
  draft: Draft,
  array: Slot,
  first: number,
  end: number,
  inserted: readonly Slot[],
): Steps<Slot> {
  assert(first >= 0 && first <= end, 'a range of elements is in order')
  if (isNode(array)) {
    yield* splice(draft, idOf(array), first, end, inserted)
    return array
  }
  const { slots } = splitInline(array)
  return yield* containerOf(draft, undefined, slots.slice(0, first).concat(inserted, slots.slice(end)))
}

/** Removes and frees the elements at the indexes [first, end) of an array. */
export function* withoutElements(draft: Draft, array: Slot, first: number, end: number): Steps<Slot> {
  if (first >= end) return array
  for (const { slots } of runsOf(draft, array, first, end)) {
    for (const slot of slots) if (isNode(slot)) yield* free(draft, slot)
    if (draft.work.takePause()) yield
  }
  return yield* withElements(draft, array, first, end, [])
}

/** Removes and frees members of an object, which must exist. The others keep their order. It reads the names once. */
export function* withoutMembers(draft: Draft, object: Slot, removed: StringSet): Steps<Slot> {
  assert(kindOf(object) === 'object', 'only an object has members')
  if (removed.size === 0) return object
  if (!isNode(object)) {
    const { names = [], slots } = splitInline(object)
    const isKept = (_: string, at: number): boolean => !removed.has(names[at] as string)
    return yield* containerOf(draft, names.filter(isKept), slots.filter(isKept))
  }
  const id = idOf(object)
  const indexes: number[] = []
  let index = 0
  for (const names of namesOf(draft, object)) {
    for (const [at, name] of names.entries()) if (removed.has(name)) indexes.push(index + at)
    if (indexes.length === removed.size) break
    index += names.length
    draft.work.spend(names.length)
    if (draft.work.takePause()) yield
  }
  assert(indexes.length === removed.size, 'each member of a node has its name')
  for (const name of removed) {
    yield* free(draft, draft.get(id + name) as Slot)
    draft.set(id + name, undefined)
    yield* splice(draft, id, indexes.at(-1) as number, (indexes.pop() as number) + 1, [])
    if (draft.work.takePause()) yield
  }
  return object
}

function* containerOf(
  draft: Draft,
  names: readonly string[] | undefined,
  items: readonly Slot[],
): Steps<Slot> {
  return joinInline(names, items) ?? (yield* storeTree(draft, { names, items }))
}
