/**
 * Checks linearizability by search. It is Wing and Gong's algorithm with Lowe's cache of (executed calls, state), as in
 * Porcupine. The time is exponential in the number of overlapping calls, so it suits small histories: of one key, or of parts
 * that share no key.
 *
 * A call with unknown outcome never returns. It may take effect at any time after it began, or not at all. A position is
 * therefore only worth a try if no earlier attempt reached it with a subset of its unknown calls.
 */
import { present } from '../../../base/util/index.ts'

export interface TimedCall<Input, Output> {
  readonly input: Input
  readonly calledAt: number
  /** Undefined if the outcome is unknown. */
  readonly answer: { readonly output: Output; readonly returnedAt: number } | undefined
}

export interface SequentialModel<State, Input, Output> {
  readonly initial: State
  /** Returns the next state, or undefined if this output is impossible. An undefined `output` accepts any. */
  step(state: State, input: Input, output: Output | undefined): State | undefined
  /** Returns equal strings exactly for equal states. */
  key(state: State): string
  /** Whether a call with this output never changes the state. The search then executes it as early as possible. */
  isRead(input: Input, output: Output): boolean
}

/** `unknown`: the search reached its limit. It proves nothing, so callers should treat it as a failure. */
export type LinearizabilityVerdict = 'linearizable' | 'not linearizable' | 'unknown'

export interface SearchResult {
  readonly verdict: LinearizabilityVerdict
  /** Number of model steps that were tried. */
  readonly steps: number
  /** The longest valid order found, as positions in the list of calls. */
  readonly longest: readonly number[]
}

/** Returns whether some order of the calls explains every response. The search has no limit. */
export function isLinearizable<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  calls: readonly TimedCall<Input, Output>[],
): boolean {
  return searchLinearization(model, calls, Number.POSITIVE_INFINITY).verdict === 'linearizable'
}

/**
 * Searches for an order of the calls that explains every response, with at most `stepsMax` steps of the model. Times are closed
 * intervals: calls that touch also overlap.
 */
export function searchLinearization<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  calls: readonly TimedCall<Input, Output>[],
  stepsMax: number,
): SearchResult {
  return new Search(model, calls, stepsMax).run()
}

/** In the rank of a position, each call that was executed ahead of its return costs as much as this many passed returns earn. */
const beyondWeight = 2

/** A state of the search: the calls executed so far, and the state of the model after them. */
interface Position<State> {
  /** Executed calls with a response, as indexes into the order of their returns. */
  readonly executed: PlaceSet
  /** The first index in that order that is not executed. Every later call must begin before this one returned. */
  first: number
  /** Executed calls without a response, as indexes into the order of their starts. */
  readonly executedOpen: PlaceSet
  readonly state: State
  readonly key: string
  /** Total number of executed calls, and those that this position added to `before`. */
  size: number
  readonly here: number[]
  readonly before: Position<State> | undefined
}

/**
 * Best-first search. It prefers positions that have passed the most returns with the fewest calls executed ahead. Calls are thus
 * delayed until a return needs them, and a wrong early choice is undone before all its continuations are tried.
 */
class Search<State, Input, Output> {
  readonly #model: SequentialModel<State, Input, Output>
  readonly #calls: readonly TimedCall<Input, Output>[]
  readonly #stepsMax: number
  /** Calls with a response, by return time. `#calledFrom`: the earliest start among each of them and its successors. */
  readonly #answered: readonly number[]
  readonly #calledFrom: readonly number[]
  /** Calls without a response, by start time. */
  readonly #open: readonly number[]
  readonly #tried = new TriedPositions()
  /** Positions to continue from, by rank. */
  readonly #waiting: Position<State>[][] = []
  #bestRank = -1
  #steps = 0
  #longest: Position<State> | undefined

  constructor(
    model: SequentialModel<State, Input, Output>,
    calls: readonly TimedCall<Input, Output>[],
    stepsMax: number,
  ) {
    this.#model = model
    this.#calls = calls
    this.#stepsMax = stepsMax
    const places = [...calls.keys()]
    const byCall = (left: number, right: number): number => this.#calledAt(left) - this.#calledAt(right)
    this.#answered = places
      .filter((place) => calls[place]?.answer !== undefined)
      .sort((left, right) => this.#returnedAt(left) - this.#returnedAt(right) || byCall(left, right))
    this.#open = places.filter((place) => calls[place]?.answer === undefined).sort(byCall)
    let calledFrom = Number.POSITIVE_INFINITY
    this.#calledFrom = this.#answered
      .toReversed()
      .map((place) => {
        calledFrom = Math.min(calledFrom, this.#calledAt(place))
        return calledFrom
      })
      .reverse()
  }

  run(): SearchResult {
    const { initial } = this.#model
    let verdict: LinearizabilityVerdict = 'not linearizable'
    let position: Position<State> | undefined = {
      executed: new PlaceSet(this.#answered.length),
      first: 0,
      executedOpen: new PlaceSet(this.#open.length),
      state: initial,
      key: this.#model.key(initial),
      size: 0,
      here: [],
      before: undefined,
    }
    this.#enqueue(position)
    for (position = this.#next(); position !== undefined; position = this.#next()) {
      if (position.first === this.#answered.length) {
        verdict = 'linearizable'
        break
      }
      if (this.#steps > this.#stepsMax) {
        verdict = 'unknown'
        break
      }
      this.#expand(position)
    }
    const longest: number[] = []
    for (let at = position ?? this.#longest; at !== undefined; at = at.before) longest.unshift(...at.here)
    return { verdict, steps: this.#steps, longest }
  }

  #calledAt(place: number): number {
    return this.#calls[place]?.calledAt ?? 0
  }

  #returnedAt(place: number): number {
    return this.#calls[place]?.answer?.returnedAt ?? Number.POSITIVE_INFINITY
  }

  /** Tries each call that can come next. */
  #expand(position: Position<State>): void {
    for (const i of this.#candidates(position)) {
      const place = present(this.#answered[i], 'inside')
      const next = this.#isRead(place) ? undefined : this.#step(position, place)
      if (next !== undefined) this.#enqueue({ ...next, executed: position.executed.with(i) })
    }
    const deadline = this.#deadline(position)
    for (const [i, place] of this.#open.entries()) {
      if (this.#calledAt(place) > deadline) break
      const next = position.executedOpen.has(i) ? undefined : this.#step(position, place)
      // A call without a response and without an effect need not have happened.
      if (next === undefined || next.key === position.key) continue
      this.#enqueue({
        ...next,
        executed: position.executed.copy(),
        executedOpen: position.executedOpen.with(i),
      })
    }
  }

  #deadline({ first }: Position<State>): number {
    return this.#returnedAt(this.#answered[first] ?? -1)
  }

  /** Yields calls that can come next, as indexes into the order of returns. */
  *#candidates(position: Position<State>): Generator<number> {
    const deadline = this.#deadline(position)
    for (let i = position.first; i < this.#answered.length; i++) {
      if (present(this.#calledFrom[i], 'one each') > deadline) return
      const place = present(this.#answered[i], 'inside')
      if (!position.executed.has(i) && this.#calledAt(place) <= deadline) yield i
    }
  }

  /** Executes all reads that fit, because every continuation may begin with them. Then queues the position. */
  #enqueue(position: Position<State>): void {
    const { executed } = position
    for (let isChanged = true; isChanged;) {
      while (executed.has(position.first)) position.first++
      isChanged = false
      for (const i of this.#candidates(position)) {
        const place = present(this.#answered[i], 'inside')
        if (!this.#isRead(place) || this.#step(position, place) === undefined) continue
        executed.add(i)
        position.here.push(place)
        position.size++
        // When the earliest return is passed, more calls may begin.
        isChanged ||= i === position.first
      }
    }
    if (!this.#tried.addUnlessCovered(`${executed.text()}|${position.key}`, position.executedOpen)) return
    if (position.size >= (this.#longest?.size ?? 0)) this.#longest = position
    const beyond = position.size - position.first
    const rank = Math.max(0, position.first + beyondWeight * (this.#calls.length - beyond))
    const list = this.#waiting[rank] ?? []
    this.#waiting[rank] = list
    list.push(position)
    this.#bestRank = Math.max(this.#bestRank, rank)
  }

  #next(): Position<State> | undefined {
    for (; this.#bestRank >= 0; this.#bestRank--) {
      const position = this.#waiting[this.#bestRank]?.pop()
      if (position !== undefined) return position
    }
    return undefined
  }

  #isRead(place: number): boolean {
    const { input, answer } = present(this.#calls[place], 'choices are of calls')
    return answer !== undefined && this.#model.isRead(input, answer.output)
  }

  #step(before: Position<State>, place: number): Position<State> | undefined {
    this.#steps++
    const { input, answer } = present(this.#calls[place], 'choices are of calls')
    const state = this.#model.step(before.state, input, answer?.output)
    if (state === undefined) return undefined
    return { ...before, state, key: this.#model.key(state), size: before.size + 1, here: [place], before }
  }
}

/** Positions that were tried: executed calls with a response, state, and the calls without a response that led there. */
class TriedPositions {
  readonly #needed = new Map<string, PlaceSet[]>()

  /** Records a position. Returns false if it was already reached with a subset of `needed`, which leaves more calls to use. */
  addUnlessCovered(position: string, needed: PlaceSet): boolean {
    const others = this.#needed.get(position)
    if (others === undefined) this.#needed.set(position, [needed])
    else if (others.some((other) => needed.includes(other))) return false
    else others.push(needed)
    return true
  }
}

/**
 * Splits calls into parts that share no key, not even indirectly. A history is linearizable exactly if each part is (locality of
 * Herlihy and Wing; P-compositionality of Horn and Kroening), provided that the parts share no state. The search is exponential
 * in overlapping calls, so it is much faster for parts. Calls without a key form one part.
 */
export function partitionCalls<Call>(
  calls: readonly Call[],
  keysOf: (call: Call) => readonly string[],
): Call[][] {
  const parents = new Map<string, string>()
  const rootOf = (key: string): string => {
    let root = key
    for (let parent = parents.get(root); parent !== undefined; parent = parents.get(root)) root = parent
    // Link every key on the path directly to the root, which shortens later searches.
    for (let at = key; at !== root;) {
      const parent = parents.get(at) ?? root
      parents.set(at, root)
      at = parent
    }
    return root
  }
  for (const call of calls) {
    const [first, ...others] = keysOf(call)
    if (first === undefined) continue
    for (const other of others) {
      const root = rootOf(first)
      const otherRoot = rootOf(other)
      if (otherRoot !== root) parents.set(otherRoot, root)
    }
  }
  const keyless: Call[] = []
  const parts = new Map<string, Call[]>()
  for (const call of calls) {
    const [first] = keysOf(call)
    const part = first === undefined ? keyless : (parts.get(rootOf(first)) ?? [])
    if (first !== undefined) parts.set(rootOf(first), part)
    part.push(call)
  }
  return keyless.length === 0 ? [...parts.values()] : [keyless, ...parts.values()]
}

/** A set of positions in a list. Equal sets have equal strings. */
class PlaceSet {
  readonly #words: Uint16Array

  constructor(size: number, words = new Uint16Array((size + 15) >> 4)) {
    this.#words = words
  }

  has(place: number): boolean {
    return (((this.#words[place >> 4] ?? 0) >> (place & 15)) & 1) === 1
  }

  add(place: number): void {
    const word = place >> 4
    this.#words[word] = (this.#words[word] ?? 0) | (1 << (place & 15))
  }

  copy(): PlaceSet {
    return new PlaceSet(0, this.#words.slice())
  }

  with(place: number): PlaceSet {
    const copy = this.copy()
    copy.add(place)
    return copy
  }

  includes(other: PlaceSet): boolean {
    return other.#words.every((word, i) => (word & ~(this.#words[i] ?? 0)) === 0)
  }

  text(): string {
    return String.fromCharCode(...this.#words)
  }
}

export type RegisterInput =
  | { readonly kind: 'write'; readonly value: string }
  | { readonly kind: 'read' }
  | { readonly kind: 'swap'; readonly from: string; readonly to: string }
/** A read returns the value, a compare-and-swap whether it succeeded, and a write null. */
export type RegisterOutput = string | boolean | null

/** One register with read, write and compare-and-swap. */
export function registerModel(initial: string): SequentialModel<string, RegisterInput, RegisterOutput> {
  return {
    initial,
    key: (state) => state,
    isRead: (input, output) => input.kind === 'read' || output === false,
    step: (state, input, output) => {
      switch (input.kind) {
        case 'write':
          return input.value
        case 'read':
          return output === undefined || output === state ? state : undefined
        default: {
          const succeeds = state === input.from
          if (output !== undefined && output !== succeeds) return undefined
          return succeeds ? input.to : state
        }
      }
    },
  }
}
