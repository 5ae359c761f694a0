// Traits are what tells two operators of one kind apart: the text of the handlers around them, the names of branches, and their
// sinks.
import { crc32c, utf8Encode } from '../../base/util/index.ts'
import type { KeyedNode, Operator, Outlet, Step, Wrapper } from './graph.ts'
import { type ShuffleStage, stepsOf } from './plan.ts'

/** A list of hashes. Each handler adds one for its whole text and one for each word, so an edited handler keeps most of them. */
export type Traits = readonly number[]

/** Splits the text of a handler into words. A property keeps its dot, and a quoted word its quote. */
const wordPattern = /[.'"`]?[\w$]+|[!<=>]=+|\S/g
/** Matches short variable names, which are ignored because minifiers assign them anew in each build. */
const shortVariable = /^[a-z_$]{1,2}$/i

/** The parts of a program's text from which traits are made. */
interface Excerpt {
  readonly labels: string[]
  readonly handlers: Wrapper[]
}

/** Returns the traits of all that decides an operator's state: the steps that lead to it, and its own handlers. */
export function inputTraits(stage: ShuffleStage, countMax: number): Traits {
  const { labels, handlers } = excerptBefore(stage, undefined)
  return traitsOf({ labels, handlers: [...handlers, ...handlersOf(stage.node.operator)] }, countMax)
}

/** Returns the traits of the steps that lead to one side of a join. */
export function sideTraits(stage: ShuffleStage, port: 0 | 1, countMax: number): Traits {
  return traitsOf(excerptBefore(stage, port), countMax)
}

/** Returns the traits of the steps and sinks that take an operator's results. */
export function outputTraits({ next, late }: KeyedNode, countMax: number): Traits {
  const excerpt: Excerpt = { labels: [], handlers: [] }
  for (const step of stepsOf([...next, ...late])) {
    if (step.kind === 'sink') excerpt.labels.push(`to ${step.topic}`)
    if (step.kind === 'branch') excerpt.handlers.push(step.test)
    if ('handler' in step) excerpt.handlers.push(step.handler)
  }
  return traitsOf(excerpt, countMax)
}

/**
 * Returns the evidence that two things have changed places: above 0 if they have more traits in common with each other's past
 * than with their own, and below 0 if fewer. It is never above 0 if only one of them has changed.
 */
export function signsOfSwap(before: readonly [Traits, Traits], now: readonly [Traits, Traits]): number {
  const common = (left: Traits, right: Traits): number => left.filter((each) => right.includes(each)).length
  const crossed = common(before[0], now[1]) + common(before[1], now[0])
  return crossed - common(before[0], now[0]) - common(before[1], now[1])
}

/** Collects the steps that lead to one port of a stage, or to both if `port` is undefined. */
function excerptBefore({ node, senders }: ShuffleStage, port: 0 | 1 | undefined): Excerpt {
  const excerpt: Excerpt = { labels: [], handlers: [] }
  const seen = new Map<Step, boolean>()
  const leadsThere = (outlet: Outlet): boolean =>
    outlet.filter((step) => seen.get(step) ?? seen.set(step, visit(step)).get(step)).length > 0
  const visit = (step: Step): boolean => {
    if (step.kind === 'sink') return false
    if (step.kind === 'send') return step.to === node && (port ?? step.port) === step.port
    const isOnWay = leadsThere(step.next)
    if (isOnWay && 'handler' in step) excerpt.handlers.push(step.handler)
    if (step.kind !== 'branch') return isOnWay
    if (isOnWay) {
      excerpt.labels.push(`branch ${step.name}`)
      excerpt.handlers.push(step.test)
    }
    const isRestOnWay = leadsThere(step.rest)
    if (isRestOnWay) excerpt.labels.push(`rest of ${step.name}`)
    return isOnWay || isRestOnWay
  }
  for (const sender of senders) {
    leadsThere(sender.node.next)
    if (sender.kind === 'shuffle' && leadsThere(sender.node.late)) excerpt.labels.push('late')
  }
  return excerpt
}

function handlersOf(operator: Operator): Wrapper[] {
  if ('fold' in operator) {
    const { name, initial, add, merge } = operator.fold
    return name === 'aggregate' ? [initial, add, merge ?? []].flat() : [add]
  }
  if ('processor' in operator) return [operator.processor.onRecord, operator.processor.onTimer ?? []].flat()
  return []
}

/** Hashes an excerpt into at most `countMax` traits. Single words come last, so the limit drops them first. */
function traitsOf({ labels, handlers }: Excerpt, countMax: number): Traits {
  const texts = handlers.flatMap(unwrapped).map((handler) => String(handler).match(wordPattern) ?? [])
  const wholes = texts.map((words) => words.join(' '))
  // Each repetition of a word is a trait of its own, so a word in a shared handler does not hide the same word in another
  // handler.
  const uses = new Map<string, number>()
  const words = texts
    .flat()
    .filter((word) => !shortVariable.test(word))
    .map((word) => `${word} ${uses.set(word, (uses.get(word) ?? 0) + 1).get(word)}`)
  return [...new Set([...labels, ...wholes, ...words])]
    .slice(0, countMax)
    .map((text) => crc32c(utf8Encode(text)))
    .sort((left, right) => left - right)
}

function unwrapped(handler: Wrapper): Wrapper[] {
  return handler.wrapped?.flatMap(unwrapped) ?? [handler]
}
