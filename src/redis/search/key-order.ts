// The order of keys, which breaks all ties. Unlike the order of ids, it is the same on each replica.
import type { Steps } from '../../base/util/index.ts'
import { indexesBy } from './arrays.ts'
import type { Work } from './limits.ts'
import type { Match, Part } from './snapshot.ts'

/** Some docs of a part. Without `scores`, each has the score 0. */
export interface PartMatches {
  readonly part: Part
  readonly docs: Uint16Array
  readonly scores?: Float64Array
}

/** Reads the matches of a part in the order of their keys. `order` has indexes into `docs`. */
interface Head extends PartMatches {
  readonly order: Int32Array
  at: number
  doc: number
}

/** The work of one comparison in a native sort. */
const sortUnits = 16

/** Shorter keys come first, so that `doc:9` is before `doc:10`, as it was probably written. */
export function compareKeys(one: Part, doc: number, other: Part, otherDoc: number, work: Work): number {
  const { keyRanks } = one.documents
  if (one === other && keyRanks !== undefined)
    return (keyRanks[doc] as number) - (keyRanks[otherDoc] as number)
  return one.documents.keys.compareBySize(doc, other.documents.keys, otherDoc, work)
}

/** Yields the matches in the order of their keys, and undefined for a pause. It merges the parts with a binary heap. */
export function* inKeyOrder(
  lists: readonly PartMatches[],
  work: Work,
): Generator<Match | undefined, void, void> {
  const heap: Head[] = []
  for (const list of lists) {
    if (list.docs.length === 0) continue
    const steps = orderOf(list, work)
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) yield undefined
    heap.push({ ...list, order: step.value, at: 0, doc: list.docs[step.value[0] as number] as number })
  }
  for (let at = heap.length >> 1; at-- > 0;) {
    siftDown(heap, at, work)
    if (work.spend(0)) yield undefined
  }
  for (let head = heap[0]; head !== undefined; head = heap[0]) {
    const { part, doc, docs, scores, order } = head
    yield { part, doc, score: scores?.[order[head.at] as number] ?? 0 }
    if (++head.at < order.length) head.doc = docs[order[head.at] as number] as number
    else {
      const last = heap.pop() as Head
      if (last !== head) heap[0] = last
    }
    siftDown(heap, 0, work)
    if (work.spend(0)) yield undefined
  }
}

function* orderOf({ part, docs }: PartMatches, work: Work): Steps<Int32Array> {
  const { keyRanks } = part.documents
  if (keyRanks === undefined) {
    const compare = (one: number, other: number): number =>
      compareKeys(part, docs[one] as number, part, docs[other] as number, work)
    return yield* indexesBy(docs.length, compare, work)
  }
  // A rank and an index have 16 bits each, so one number holds both.
  const pairs = new Uint32Array(docs.length)
  for (let at = 0; at < docs.length; at++) pairs[at] = ((keyRanks[docs[at] as number] as number) << 16) | at
  pairs.sort()
  for (let at = 0; at < docs.length; at++) pairs[at] = (pairs[at] as number) & 0xffff
  if (work.spend(sortUnits * docs.length)) yield
  return new Int32Array(pairs.buffer)
}

function siftDown(heap: Head[], first: number, work: Work): void {
  const head = heap[first] as Head
  for (let at = first, child = 2 * at + 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (child + 1 < heap.length && isBefore(heap[child + 1] as Head, heap[child] as Head, work)) child++
    if (isBefore(head, heap[child] as Head, work)) return
    heap[at] = heap[child] as Head
    heap[child] = head
  }
}

function isBefore(one: Head, other: Head, work: Work): boolean {
  return compareKeys(one.part, one.doc, other.part, other.doc, work) < 0
}
