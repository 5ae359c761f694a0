/**
 * Runs a parsed regular expression as an automaton (Thompson, "Regular expression search algorithm", 1968). It follows all
 * alternatives at once and remembers each transition, so a character usually costs one lookup and at most one visit of each node.
 */
import { QuorateError } from '../../base/util/index.ts'

export type Part =
  | { readonly kind: 'character'; has(character: string): boolean }
  | { readonly kind: 'start' | 'end' }
  | { readonly kind: 'sequence' | 'alternatives'; readonly parts: readonly Part[] }
  | { readonly kind: 'repeat'; readonly part: Part; readonly min: number; readonly max: number }

/** A node without a test leads to all of `next` at once. */
interface Node {
  readonly id: number
  readonly test: Extract<Part, { kind: 'character' | 'start' | 'end' }> | undefined
  readonly next: Node[]
}

/** All nodes at which the automaton is after the same characters. */
interface State {
  readonly nodes: readonly Node[]
  readonly isMatch: boolean
  readonly next: Map<string, State>
}

/** Of a pattern whose repetitions are written out. */
const partsMax = 10_000
/** The remembered states are forgotten after this many steps, which bounds their memory. */
const rememberedStepsMax = 1_000_000

export function refusal(why: string): QuorateError {
  return new QuorateError('invalid-argument', `this regular expression is not supported: ${why}`)
}

export class PatternMachine {
  readonly #goal: Node = { id: 0, test: undefined, next: [] }
  readonly #first: Node
  readonly #states = new Map<string, State>()
  #start: State | undefined
  #nodeCount = 1
  #partCount = 0
  #stepsLeft: number
  #rememberedSteps = 0

  /** `stepsMax` is for all names together; a known transition is no step. Error: `invalid-argument`. */
  constructor(pattern: Part, stepsMax: number) {
    this.#first = this.#build(pattern, this.#goal)
    this.#stepsLeft = stepsMax
  }

  /** Whether the whole name matches. Error `invalid-argument`: the steps are used up. */
  matches(name: string): boolean {
    if (this.#start === undefined || this.#rememberedSteps > rememberedStepsMax) {
      this.#states.clear()
      this.#rememberedSteps = 0
      this.#start = this.#stateAt([this.#first], true)
    }
    let state = this.#start
    for (let i = 0; i < name.length && (state.isMatch || state.nodes.length > 0); i++) {
      const character = name.charAt(i)
      state = state.next.get(character) ?? this.#learn(state, character)
    }
    return state.isMatch
  }

  /** The node at which `part` begins, if `after` follows it. */
  #build(part: Part, after: Node): Node {
    if (++this.#partCount > partsMax) throw refusal('its repetitions make it too large')
    switch (part.kind) {
      case 'sequence':
        return part.parts.reduceRight((next, each) => this.#build(each, next), after)
      case 'alternatives':
        return this.#node(part.parts.map((each) => this.#build(each, after)))
      case 'repeat':
        return this.#buildRepeat(part, after)
      default:
        return this.#node([after], part)
    }
  }

  #buildRepeat({ part, min, max }: Extract<Part, { kind: 'repeat' }>, after: Node): Node {
    let first = this.#node([after])
    if (max === Infinity) first.next.push(this.#build(part, first))
    else for (let i = min; i < max; i++) first = this.#node([this.#build(part, first), after])
    for (let i = 0; i < min; i++) first = this.#build(part, first)
    return first
  }

  #node(next: Node[], test?: Node['test']): Node {
    return { id: this.#nodeCount++, test, next }
  }

  #learn(state: State, character: string): State {
    this.#count(state.nodes.length)
    const passed = state.nodes.flatMap(({ test, next }) =>
      test?.kind === 'character' && test.has(character) ? next : [],
    )
    const next = this.#stateAt(passed, false)
    state.next.set(character, next)
    return next
  }

  #stateAt(from: readonly Node[], isStart: boolean): State {
    const nodes = [...this.#reach(from, { isStart, isEnd: false })].filter(
      ({ test }) => test?.kind === 'character',
    )
    const isMatch = this.#reach(from, { isStart, isEnd: true }).has(this.#goal)
    const key = `${isMatch} ${nodes.map(({ id }) => id).sort((left, right) => left - right)}`
    const state = this.#states.get(key) ?? { nodes, isMatch, next: new Map() }
    this.#states.set(key, state)
    return state
  }

  /** The nodes to which these lead without a character. */
  #reach(from: readonly Node[], place: { readonly isStart: boolean; readonly isEnd: boolean }): Set<Node> {
    const reached = new Set(from)
    for (const { test, next } of reached) {
      const isOpen =
        test === undefined || (test.kind === 'start' && place.isStart) || (test.kind === 'end' && place.isEnd)
      if (isOpen) for (const node of next) reached.add(node)
    }
    this.#count(reached.size + 1)
    return reached
  }

  #count(steps: number): void {
    this.#rememberedSteps += steps
    this.#stepsLeft -= steps
    if (this.#stepsLeft < 0) throw refusal('it needs too many steps for the names of this cluster')
  }
}
