// The commands that remove values: JSON.DEL and JSON.CLEAR.
import { present, type Steps, StringMap, StringSet, sortInSteps } from '../../base/util/index.ts'
import { childOf, lengthOf, rootOf } from './children.ts'
import { replaced, stepsPerChange, withChild, withoutElements, withoutMembers } from './edits.ts'
import { type Draft, rootPart } from './parts.ts'
import { changeEach, defaultPath, find, findExisting, pathIn, type Run, refusing } from './requests.ts'
import { keysOf, type Match } from './selection.ts'
import { isContainer, isNode, type Key, kindOf, type Slot } from './slots.ts'

/** What is removed within an array or object, by the text of each key: the child itself, or something within it. */
type Marks = StringMap<Marks | 'removed'>

/** JSON.DEL. It counts the outermost values that it removes. As in Redis, a key whose root has lost its last child is deleted. */
export const remove: Run = refusing(function* (store, [key = '', text = defaultPath]) {
  const found = yield* find(store, key, pathIn(text))
  if (found === undefined || found.matches.length === 0) return 0
  const { draft, path, matches } = found
  if (path.segments.length === 0) {
    store.remove(key)
    return 1
  }
  const [before, tally] = [rootOf(draft), { count: 0 }]
  const root = yield* pruned(draft, before, yield* marksOf(draft, matches), tally)
  if (root !== before) draft.set(rootPart, root)
  if (lengthOf(draft, root) === 0) store.remove(key)
  else yield* draft.save(store, key)
  return tally.count
})

/** JSON.CLEAR empties arrays and objects, and sets numbers to 0. It counts the values that were not so already. */
export const clear: Run = refusing(function* (store, [key = '', text = defaultPath]) {
  const found = yield* findExisting(store, key, text)
  const { draft } = found
  let count = 0
  yield* changeEach(found, () => {
    return function* (slot) {
      const kind = kindOf(slot)
      if (isContainer(slot) ? lengthOf(draft, slot) === 0 : kind !== 'number' || Number(slot) === 0)
        return undefined
      count++
      return yield* replaced(draft, slot, kind === 'number' ? '0' : kind === 'array' ? '[]' : '{}')
    }
  })
  yield* draft.save(store, key)
  return count
})

function* marksOf(draft: Draft, matches: readonly Match[]): Steps<Marks> {
  const all: Marks = new StringMap()
  for (const match of matches) {
    let marks: Marks | 'removed' = all
    for (const [level, key] of keysOf(match).entries()) {
      if (marks === 'removed') break
      const below: Marks | 'removed' =
        level === match.depth - 1 ? 'removed' : (marks.get(`${key}`) ?? new StringMap())
      marks.set(`${key}`, below)
      marks = below
    }
    draft.work.spend(stepsPerChange + match.depth)
    if (draft.work.takePause()) yield
  }
  return all
}

/** Removes what is marked within an array or object, and returns its new slot. */
function* pruned(draft: Draft, container: Slot, marks: Marks, tally: { count: number }): Steps<Slot> {
  const [names, indexes] = [new StringSet(), [] as number[]]
  let slot = container
  for (const [text, below] of marks) {
    const key: Key = text.startsWith('"') ? text : Number(text)
    if (below !== 'removed') {
      const child = yield* pruned(draft, present(childOf(draft, slot, key), 'a match exists'), below, tally)
      if (!isNode(child)) slot = yield* withChild(draft, slot, key, child)
    } else if (typeof key === 'string') names.add(key)
    else indexes.push(key)
    draft.work.pace(0)
    if (draft.work.takePause()) yield
  }
  tally.count += names.size + indexes.length
  if (names.size > 0) return yield* withoutMembers(draft, slot, names)
  // The last elements go first, so that the other indexes stay right. Neighbours go together.
  const sorted = indexes.length > 1 ? yield* sortInSteps(indexes, (one, other) => other - one) : indexes
  for (let at = 0; at < sorted.length;) {
    const end = (sorted[at] as number) + 1
    let first = end
    for (; sorted[at] === first - 1; at++) first--
    slot = yield* withoutElements(draft, slot, first, end)
  }
  return slot
}
