import { assert } from '../../base/util/index.ts'

/** The records from `first` up to `end`, which is not included. All of them have the same state. */
export interface OffsetRange<State> {
  readonly first: number
  readonly end: number
  readonly state: State
}

/**
 * A state for each record of a stretch of a partition. Neighbours with the same state are one range, so the work and the memory
 * depend on the number of changes between them, and not on the length of the stretch.
 */
export class OffsetRanges<State> implements Iterable<OffsetRange<State>> {
  readonly #isSame: (left: State, right: State) => boolean
  #ranges: OffsetRange<State>[] = []
  #end: number

  /** Creates an empty stretch that begins at `first`. */
  constructor(first: number, isSame: (left: State, right: State) => boolean) {
    this.#end = first
    this.#isSame = isSame
  }

  /** The first offset after the stretch. */
  get end(): number {
    return this.#end
  }

  [Symbol.iterator](): Iterator<OffsetRange<State>> {
    return this.#ranges.values()
  }

  append(end: number, state: State): void {
    if (end <= this.#end) return
    const last = this.#ranges.at(-1)
    const isJoined = last !== undefined && this.#isSame(last.state, state)
    if (isJoined) this.#ranges[this.#ranges.length - 1] = { ...last, end }
    else this.#ranges.push({ first: this.#end, end, state })
    this.#end = end
  }

  /** The ranges with records from `first` up to `end`, cut to these records. */
  within(first: number, end: number): OffsetRange<State>[] {
    const found: OffsetRange<State>[] = []
    for (let i = this.#indexOf(first); i < this.#ranges.length; i++) {
      const range = this.#ranges[i]
      if (range === undefined || range.first >= end) break
      found.push({ ...range, first: Math.max(range.first, first), end: Math.min(range.end, end) })
    }
    return found
  }

  /** Gives the records from `first` up to `end` new states. `next` is called once for each range. */
  update(first: number, end: number, next: (state: State) => State): void {
    const from = Math.max(0, this.#indexOf(first) - 1)
    const changed: OffsetRange<State>[] = []
    const add = (range: OffsetRange<State>): void => {
      const last = changed.at(-1)
      if (range.first >= range.end) return
      if (last !== undefined && this.#isSame(last.state, range.state))
        changed[changed.length - 1] = { ...last, end: range.end }
      else changed.push(range)
    }
    let to = from
    // The loop includes one more range on each side, which must be joined if it has the new state.
    for (let isLast = false; !isLast && to < this.#ranges.length; to++) {
      const range = this.#ranges[to]
      assert(range !== undefined, 'the index is within the ranges')
      const middle = { first: Math.max(range.first, first), end: Math.min(range.end, end) }
      if (middle.first < middle.end) {
        add({ ...range, end: middle.first })
        add({ ...middle, state: next(range.state) })
        add({ ...range, first: middle.end })
      } else add(range)
      isLast = range.first >= end
    }
    this.#ranges.splice(from, to - from, ...changed)
  }

  /** Forgets all records before `first`. */
  removeBefore(first: number): void {
    const kept = this.#indexOf(first)
    if (kept > 0) this.#ranges.splice(0, kept)
    const [range] = this.#ranges
    if (range !== undefined && range.first < first) this.#ranges[0] = { ...range, first }
    this.#end = Math.max(this.#end, first)
  }

  /** Index of the first range with records from `offset` on. */
  #indexOf(offset: number): number {
    let low = 0
    let high = this.#ranges.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#ranges[middle]?.end ?? 0) <= offset) low = middle + 1
      else high = middle
    }
    return low
  }
}
