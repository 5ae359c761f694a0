// Keeps each state with its operator when the text of a program changes.
//
// State belongs to the name of its stage, and an operator without a name is numbered by its place in the text. The signature
// shows most changes of that place, but not if two operators of one kind and over the same sources are exchanged, or the sides
// of a join. An outline records what the signature lacks. It is stored with the state, and each later plan is compared with it.
import { crc32c, present, utf8Encode } from '../../base/util/index.ts'
import type { Plan, ShuffleStage, Stage } from './plan.ts'
import { inputTraits, outputTraits, sideTraits, signsOfSwap, type Traits } from './traits.ts'

/** The most traits in one list, and in a whole outline, which must fit into a record. */
const traitsMax = { list: 200, outline: 40_000 } as const
const swapText = 'seem to have changed places, so one would get the state of the other'

/** The stages of a plan in their order, as JSON. */
export type Outline = readonly StageOutline[]

export interface StageOutline {
  readonly name: string
  /** The stage's line of the signature. */
  readonly line: string
  /** The names of the stages that it sends to, in the order in which its state lists them. */
  readonly receivers: readonly string[]
  /**
   * What tells the operator from similar ones. It is set only if the operator has no name, or others have its kind and its
   * sources.
   */
  readonly likeness?: Likeness | undefined
  /** The traits of the two sides of a join. They are set only if both sides come from the same stages. */
  readonly sides?: readonly [Traits, Traits] | undefined
}

interface Looks {
  readonly input: Traits
  readonly output: Traits
}

interface Likeness extends Looks {
  /** A number that is the same for all operators that could be mistaken for each other. */
  readonly family: number
  readonly isNamed: boolean
}

type Sibling = StageOutline & { readonly likeness: Likeness }

export function outlineOf({ stages, signature }: Plan): Outline {
  const lines = signature.split('\n')
  const families = familiesOf(stages, lines)
  const countMax = Math.min(traitsMax.list, Math.floor(traitsMax.outline / (4 * stages.length)))
  return stages.map((stage, i) => {
    const line = present(lines[i], 'the signature has a line for each stage')
    const outline = { name: stage.name, line, receivers: stage.receivers.map(({ name }) => name) }
    if (stage.kind === 'source') return outline
    const family = families.findIndex((members) => members.includes(stage))
    const likeness = (): Likeness => ({
      family,
      isNamed: stage.node.isNamed,
      input: inputTraits(stage, countMax),
      output: outputTraits(stage.node, countMax),
    })
    return {
      ...outline,
      likeness: stage.node.isNamed && families[family]?.length === 1 ? undefined : likeness(),
      sides: hasEqualSides(line)
        ? [sideTraits(stage, 0, countMax), sideTraits(stage, 1, countMax)]
        : undefined,
    }
  })
}

/** Whether anything in the plan could change places. */
function mayHaveSwaps(outline: Outline): boolean {
  return outline.length > 2 || outline.some(({ sides }) => sides !== undefined)
}

/**
 * Whether the outline must be recorded, because the signature does not say enough. That is so even for a single operator without
 * a name, which could later be mistaken for one that is added.
 */
export function needsOutline(outline: Outline): boolean {
  return mayHaveSwaps(outline) || outline.some(({ likeness }) => likeness !== undefined)
}

export function signatureOfOutline(outline: Outline): string {
  return outline.map(({ line }) => line).join('\n')
}

/** Whether both have the same stages with the same inputs, in any order. */
export function hasSameStages(left: Outline, right: Outline): boolean {
  const lines = new Set(left.map(({ line }) => line))
  return left.length === right.length && right.every(({ line }) => lines.has(line))
}

export function hasSameOrder(left: Outline, right: Outline): boolean {
  const orderOf = (outline: Outline): string =>
    JSON.stringify(outline.map(({ name, receivers }) => [name, receivers]))
  return orderOf(left) === orderOf(right)
}

/**
 * Returns the plan with its stages and their receivers in the order of `recorded`, which must have the same stages. The order
 * matters, because state and shuffle records know senders and receivers by their position.
 */
export function inOrderOf(recorded: Outline, plan: Plan): Plan {
  const copies = new Map<string, Stage & { senders: Stage[]; receivers: ShuffleStage[] }>(
    plan.stages.map((stage) => [stage.name, { ...stage, senders: [], receivers: [] }]),
  )
  const copyOf = (name: string) => present(copies.get(name), 'the outline has the stages of the plan')
  for (const { name, receivers } of recorded) {
    for (const receiver of receivers.map(copyOf)) {
      copyOf(name).receivers.push(receiver as ShuffleStage)
      receiver.senders.push(copyOf(name))
    }
  }
  const stages = recorded.map(({ name }) => copyOf(name))
  return { ...plan, stages, signature: signatureOfOutline(recorded) }
}

/** Returns a message that says which state would or could go to the wrong operator and what to do, or undefined if none could. */
export function mixUpBetween(recorded: Outline, outline: Outline): string | undefined {
  return swapBetween(recorded, outline) ?? doubtBetween(recorded, outline)
}

/** Returns a message that says which state would go to the wrong operator and what to do, or undefined if none would. */
export function swapBetween(recorded: Outline, outline: Outline): string | undefined {
  const past = ({ name }: StageOutline): StageOutline | undefined =>
    recorded.find((each) => each.name === name)
  for (const [left, right] of unnamedPairs(outline)) {
    const [leftPast, rightPast] = [past(left)?.likeness, past(right)?.likeness]
    if (leftPast === undefined || rightPast === undefined) continue
    if (signsBetween([leftPast, rightPast], [left.likeness, right.likeness]) > 0) {
      const advice = `restore their order, or give each the name of its state, as in { name: '${right.name}' }`
      return `${left.name} and ${right.name} ${swapText}; ${advice}`
    }
  }
  for (const stage of outline) {
    const before = past(stage)?.sides
    if (before !== undefined && stage.sides !== undefined && signsOfSwap(before, stage.sides) > 0)
      return `the two sides of ${stage.name} ${swapText}; restore their order`
  }
  return undefined
}

/**
 * Like `signsOfSwap`, for two operators. The input decides what a state means, so the output counts only if the input tells
 * nothing.
 */
export function signsBetween(before: readonly [Looks, Looks], now: readonly [Looks, Looks]): number {
  const signs = (part: keyof Looks): number =>
    signsOfSwap([before[0][part], before[1][part]], [now[0][part], now[1][part]])
  return signs('input') || signs('output')
}

/**
 * Returns a message about two operators whose swap could not be detected, because their handlers differ at most in the variables
 * that they capture. Returns undefined if there is no such pair.
 */
export function doubtAbout(outline: Outline): string | undefined {
  const looksOf = (stage: Sibling): string =>
    JSON.stringify([stage.line.slice(stage.name.length), stage.likeness.input, destinationOf(stage, outline)])
  for (const [left, right] of unnamedPairs(outline)) {
    if (looksOf(left) !== looksOf(right)) continue
    const risk = 'if they changed places, each would get the state of the other'
    return `${left.name} and ${right.name} look the same: ${risk}; name them, as in { name: '${left.name}' }`
  }
  return undefined
}

/**
 * Returns a message about two unnamed operators that have both changed, unless the destinations of their results show that they
 * have kept their places.
 */
function doubtBetween(recorded: Outline, outline: Outline): string | undefined {
  const pastIfChanged = ({ name, likeness }: Sibling): StageOutline | undefined =>
    recorded.find(
      (past) => past.name === name && past.likeness && `${past.likeness.input}` !== `${likeness.input}`,
    )
  for (const [left, right] of unnamedPairs(outline)) {
    const [leftPast, rightPast] = [pastIfChanged(left), pastIfChanged(right)]
    if (leftPast === undefined || rightPast === undefined) continue
    const before = [destinationOf(leftPast, recorded), destinationOf(rightPast, recorded)] as const
    if (signsOfSwap(before, [destinationOf(left, outline), destinationOf(right, outline)]) < 0) continue
    const advice = `change one at a time, or give each the name of its state, as in { name: '${left.name}' }`
    return `${left.name} and ${right.name} have both changed, and may have changed places; ${advice}`
  }
  return undefined
}

/** Returns the traits of everything that gets the results of a stage, up to the next operators with names. */
function destinationOf(stage: StageOutline, outline: Outline): Traits {
  const traits: number[] = []
  const reached = new Set([stage])
  for (const { name, likeness, receivers } of reached) {
    if (name !== stage.name && likeness?.isNamed !== false) traits.push(crc32c(utf8Encode(name)))
    else {
      traits.push(...(likeness?.output ?? []))
      for (const each of outline) if (receivers.includes(each.name)) reached.add(each)
    }
  }
  return [...new Set(traits)].sort((left, right) => left - right)
}

/**
 * Yields the pairs of unnamed operators of one family. Named ones need no check: by a name, the user says which state is meant.
 */
function* unnamedPairs(outline: Outline): Generator<readonly [Sibling, Sibling]> {
  const unnamed = outline.filter((stage): stage is Sibling => stage.likeness?.isNamed === false)
  for (const [i, left] of unnamed.entries())
    for (const right of unnamed.slice(i + 1))
      if (left.likeness.family === right.likeness.family) yield [left, right]
}

/** The groups of operators that have the same kind and, however far back, the same sources. */
function familiesOf(stages: readonly Stage[], lines: readonly string[]): Stage[][] {
  const sources = new Map<Stage, string[]>()
  const families = new Map<string, Stage[]>()
  for (const [i, stage] of stages.entries()) {
    const names =
      stage.kind === 'source' ? [stage.name] : stage.senders.flatMap((each) => sources.get(each) ?? [])
    sources.set(stage, [...new Set(names)].sort())
    const [kind] = lines[i]?.slice(stage.name.length).split(' of ') ?? []
    const key = `${kind} of ${sources.get(stage)}`
    families.set(key, [...(families.get(key) ?? []), stage])
  }
  return [...families.values()]
}

function hasEqualSides(line: string): boolean {
  const sendersTo = (port: number): string[] =>
    line.split(' ').flatMap((word) => (word.endsWith(`>${port}`) ? word.slice(0, -2) : []))
  return sendersTo(0).join() === sendersTo(1).join()
}
