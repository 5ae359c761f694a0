// Reads the children of an array or object, whether it is text or a node. A member of a node is the part `id` + name.
import { present } from '../../base/util/index.ts'
import { type Draft, rootId, rootPart } from './parts.ts'
import { countOf, entriesOf, entryAt } from './sequence.ts'
import { idOf, isContainer, isNode, type Key, kindOf, type Run, type Slot, splitInline } from './slots.ts'

export function rootOf(draft: Draft): Slot {
  return present(draft.get(rootPart), 'a document has a root')
}

/** Returns the number of children of an array or object. */
export function lengthOf(draft: Draft, slot: Slot): number {
  return isNode(slot) ? countOf(draft, idOf(slot)) : splitInline(slot).slots.length
}

/** Returns the index that a path means. As in Redis, a negative one counts from the end, and stops at the first element. */
export function indexIn(draft: Draft, array: Slot, index: number): number {
  return index < 0 ? Math.max(0, lengthOf(draft, array) + index) : index
}

/** Returns a child of any value, or undefined if it has none with this key. */
export function childOf(draft: Draft, slot: Slot, key: Key): Slot | undefined {
  if (kindOf(slot) !== (typeof key === 'string' ? 'object' : 'array')) return undefined
  if (typeof key === 'number') {
    const index = indexIn(draft, slot, key)
    return isNode(slot) ? entryAt(draft, idOf(slot), index) : splitInline(slot).slots[index]
  }
  if (isNode(slot)) return draft.get(idOf(slot) + key)
  if (!slot.includes(key)) return undefined
  const { names = [], slots } = splitInline(slot)
  return slots[names.indexOf(key)]
}

/** Returns the value to which the first `count` keys lead from the root, or undefined if there is none. */
export function valueAt(draft: Draft, keys: readonly Key[], count: number = keys.length): Slot | undefined {
  const member = count > 0 && typeof keys[0] === 'string' ? draft.get(rootId + keys[0]) : undefined
  let slot: Slot | undefined = member ?? rootOf(draft)
  for (let at = member === undefined ? 0 : 1; at < count && slot !== undefined; at++)
    slot = childOf(draft, slot, keys[at] as Key)
  return slot
}

/** Returns the children at the indexes [first, end), in short runs. A scalar has none. The value must not change meanwhile. */
export function runsOf(
  draft: Draft,
  slot: Slot,
  first = 0,
  end: number = Number.POSITIVE_INFINITY,
): Iterable<Run> {
  if (!isContainer(slot) || first >= end) return []
  if (isNode(slot)) return runsOfNode(draft, slot, first, end)
  const { names, slots } = splitInline(slot)
  draft.work.pace(slot.length)
  return [{ names: names?.slice(first, end), slots: slots.slice(first, end) }]
}

function* runsOfNode(draft: Draft, node: Slot, first: number, end: number): Iterable<Run> {
  const id = idOf(node)
  const memberOf = (name: string): Slot => present(draft.get(id + name), 'each name of a node has its member')
  for (const entries of entriesOf(draft, id, first, end))
    yield kindOf(node) === 'array'
      ? { names: undefined, slots: entries }
      : { names: entries, slots: entries.map(memberOf) }
}

/** Returns the names of an object's members, in short runs. */
export function namesOf(draft: Draft, object: Slot): Iterable<readonly string[]> {
  return isNode(object)
    ? entriesOf(draft, idOf(object), 0, Number.POSITIVE_INFINITY)
    : [splitInline(object).names ?? []]
}
