// Finds the values that a path matches, in the order of Redis.
import type { Steps } from '../../base/util/index.ts'
import { childOf, indexIn, lengthOf, rootOf, runsOf } from './children.ts'
import { isSame, orderOf } from './comparisons.ts'
import { heldCountMax, Refused } from './limits.ts'
import type { Draft } from './parts.ts'
import { type Condition, invalidPath, type Operand, type Query, type Segment } from './path-parser.ts'
import { Patterns } from './patterns.ts'
import { isContainer, isNode, type Key, kindOf, type Slot } from './slots.ts'

/** A value with its place in the document. */
export interface Match {
  readonly slot: Slot
  /** Undefined for the root. */
  readonly parent: Match | undefined
  /** The value's key in its parent. An index is not negative. */
  readonly key: Key
  /** The number of arrays and objects around the value. */
  readonly depth: number
}

type Comparison = Extract<Condition, { kind: 'comparison' }>

/** Looking up an index reads a page on each level of the array, which takes about this many steps. */
const stepsPerIndex = 10

/** Returns the matches of a path. One value can be among them several times. Throws `Refused` if that is too much work. */
export function select(draft: Draft, { segments }: Query): Steps<Match[]> {
  const root = { slot: rootOf(draft), parent: undefined, key: 0, depth: 0 }
  return new Selection(draft, root).from(root, segments)
}

/** Returns the keys that lead from the root to a match. */
export function keysOf(match: Match): Key[] {
  const keys = new Array<Key>(match.depth)
  for (let at = match; at.parent !== undefined; at = at.parent) keys[at.depth - 1] = at.key
  return keys
}

function add(found: Match[], match: Match): void {
  if (found.push(match) > heldCountMax)
    throw new Refused('ERR A path can have at most 10 million matches. Ask for less at a time.')
}

class Selection {
  readonly #draft: Draft
  readonly #root: Match
  #patterns: Patterns | undefined

  constructor(draft: Draft, root: Match) {
    this.#draft = draft
    this.#root = root
  }

  *from(start: Match, segments: readonly Segment[]): Steps<Match[]> {
    const { work } = this.#draft
    let matches = [start]
    for (let at = 0; at < segments.length && matches.length > 0; at++) {
      const found: Match[] = []
      for (const match of matches) {
        work.visit(1)
        if (isContainer(match.slot)) yield* this.#apply(segments[at] as Segment, match, found)
        if (work.takePause()) yield
      }
      matches = found
    }
    return matches
  }

  /** Adds what the segment selects in an array or object to `found`. */
  *#apply(segment: Segment, parent: Match, found: Match[]): Steps<void> {
    const draft = this.#draft
    if (segment.kind === 'keys') {
      for (const key of segment.keys) {
        const child = this.#childOf(parent, key)
        if (child !== undefined) add(found, child)
        if (draft.work.takePause()) yield
      }
      return
    }
    if (segment.kind === 'descendants') add(found, parent)
    const [first, end, step] = this.#rangeOf(segment, parent.slot)
    let index = first
    for (const { names, slots } of runsOf(draft, parent.slot, first, end)) {
      for (let at = 0; at < slots.length; at++, index++) {
        const slot = slots[at] as Slot
        const child = { slot, parent, key: names?.[at] ?? index, depth: parent.depth + 1 }
        draft.work.visit(1, slot.length)
        if (segment.kind === 'descendants') {
          if (isContainer(slot)) yield* this.#apply(segment, child, found)
        } else if (
          segment.kind === 'filter'
            ? yield* this.#holds(segment.condition, child)
            : (index - first) % step === 0
        )
          add(found, child)
      }
      if (draft.work.takePause()) yield
    }
  }

  #childOf(parent: Match, key: Key): Match | undefined {
    const draft = this.#draft
    const own =
      typeof key === 'number' && kindOf(parent.slot) === 'array' ? indexIn(draft, parent.slot, key) : key
    const slot = childOf(draft, parent.slot, own)
    const stepCount = typeof key === 'number' && isNode(parent.slot) ? stepsPerIndex : 1
    draft.work.visit(stepCount, slot?.length ?? 0)
    return slot === undefined ? undefined : { slot, parent, key: own, depth: parent.depth + 1 }
  }

  /** Returns the indexes of the children that a segment looks at. */
  #rangeOf(segment: Segment, slot: Slot): readonly [first: number, end: number, step: number] {
    if (segment.kind !== 'slice') return [0, Number.POSITIVE_INFINITY, 1]
    const length = kindOf(slot) === 'array' ? lengthOf(this.#draft, slot) : 0
    const within = (index: number): number =>
      Math.max(0, Math.min(length, index < 0 ? length + index : index))
    this.#draft.work.visit(stepsPerIndex)
    return [within(segment.first), within(segment.end), segment.step]
  }

  *#holds(condition: Condition, current: Match): Steps<boolean> {
    this.#draft.work.visit(2)
    if (this.#draft.work.takePause()) yield
    switch (condition.kind) {
      case 'any':
      case 'all': {
        const decisive = condition.kind === 'any'
        for (const one of condition.conditions)
          if ((yield* this.#holds(one, current)) === decisive) return decisive
        return !decisive
      }
      case 'not':
        return !(yield* this.#holds(condition.condition, current))
      case 'exists':
        return (yield* this.#valuesOf(condition.operand, current)).length > 0
      case 'comparison':
        return (yield* this.#hasPair(condition, current)) !== (condition.operator === '!=')
    }
  }

  /** Whether some value of the left operand and some value of the right one pass the comparison. For `!=`: are equal. */
  *#hasPair(comparison: Comparison, current: Match): Steps<boolean> {
    const draft = this.#draft
    const { operator } = comparison
    const [lefts, rights] = [
      yield* this.#valuesOf(comparison.left, current),
      yield* this.#valuesOf(comparison.right, current),
    ]
    for (const { slot: left } of lefts) {
      for (const { slot: right } of rights) {
        draft.work.visit(1, left.length + right.length)
        const isDeep = isContainer(left) && (operator === '==' || operator === '!=')
        if (isDeep ? yield* isSame(draft, left, right) : this.#passes(comparison, left, right)) return true
        if (draft.work.takePause()) yield
      }
    }
    return false
  }

  #passes({ operator, right: operand }: Comparison, left: Slot, right: Slot): boolean {
    if (operator === '=~') {
      if (kindOf(left) !== 'string' || kindOf(right) !== 'string') return false
      this.#patterns ??= new Patterns(this.#draft.work)
      const isFound = this.#patterns.test(right, left)
      if (isFound === undefined && operand.kind === 'literal')
        throw invalidPath(operand.position, 'the regular expression is invalid')
      return isFound === true
    }
    const order = orderOf(left, right)
    if (order === 0) return operator.endsWith('=')
    return order < 0 ? operator.startsWith('<') : order > 0 && operator.startsWith('>')
  }

  *#valuesOf(operand: Operand, current: Match): Steps<readonly { readonly slot: Slot }[]> {
    if (operand.kind === 'literal') return [operand]
    return yield* this.from(operand.kind === 'root' ? this.#root : current, operand.segments)
  }
}
