// Decides whether a program can gain or lose operators and keep the state of the others.
//
// That state stays right if each stage that stays has the same operator and the same senders. So stages come and go only
// downstream of those that stay, or with sources of their own. A stage that stays merely gains or loses receivers.
import { mixUpBetween, type Outline, type StageOutline, signsBetween } from './outline.ts'
import { emitsChanges, type Plan } from './plan.ts'

/** Matches the names that unnamed operators get from their place in the program's text. */
const numbered = /^(?:count|sum|reduce|aggregate|table|process|join)-\d+$/

/** The stages that a program gains and loses. In an allowed change, one of the two lists is empty. */
export interface StageChange {
  readonly added: Outline
  readonly removed: Outline
}

export function changeBetween(recorded: Outline, outline: Outline): StageChange {
  return {
    added: outline.filter(({ name }) => stageIn(recorded, name) === undefined),
    removed: recorded.filter(({ name }) => stageIn(outline, name) === undefined),
  }
}

/** Returns why the state of `recorded` does not fit the plan, whose outline is `outline`, or undefined if it fits. */
export function obstacleToChange(recorded: Outline, outline: Outline, plan: Plan): string | undefined {
  const { added, removed } = changeBetween(recorded, outline)
  if (added.length > 0 && removed.length > 0) {
    const advice = 'keep the old names, or remove in one version and add in the next'
    return `${namesOf(removed)} would be replaced by ${namesOf(added)}, which looks like a new name; ${advice}`
  }
  const unnamed = [...added, ...removed].find(({ name }) => numbered.test(name))
  if (unnamed !== undefined)
    return `${unnamed.name} is ${added.length > 0 ? 'new' : 'gone'}, but only an operator with a name of its own can come and go`
  for (const stage of plan.stages) {
    if (stage.kind === 'source' || stageIn(recorded, stage.name) !== undefined) continue
    const table = stage.senders.find(
      (sender) => sender.kind === 'shuffle' && emitsChanges(sender.node) && stageIn(recorded, sender.name),
    )
    if (table !== undefined)
      return `${stage.name} is new, and would miss the rows that ${table.name} has already`
  }
  for (const { name, line } of outline) {
    const before = stageIn(recorded, name)?.line ?? line
    if (before !== line) return `"${before}" has become "${line}"`
  }
  return takenPlace(recorded, outline) ?? mixUpBetween(recorded, outline)
}

/**
 * Returns the stages of `outline`: first those that stay, in their recorded order so that senders keep their numbers, then the
 * new ones.
 */
export function carriedOver(recorded: Outline, outline: Outline): Outline {
  const { added } = changeBetween(recorded, outline)
  const kept = recorded.flatMap(({ name, receivers }) => {
    const stage = stageIn(outline, name)
    if (stage === undefined) return []
    const all = new Set([...receivers, ...stage.receivers])
    return { ...stage, receivers: [...all].filter((each) => stage.receivers.includes(each)) }
  })
  return [...kept, ...added]
}

/** Returns the programs of one or two stages from which this one can have grown. Such a program may have no recorded outline. */
export function smallPartsOf(outline: Outline): Outline[] {
  const partOf = (...stages: StageOutline[]): Outline =>
    stages.map(({ name, line, receivers }) => ({
      name,
      line,
      receivers: receivers.filter((each) => stageIn(stages, each)),
    }))
  return outline
    .filter(isSource)
    .flatMap((source) => outline.map((stage) => (stage === source ? partOf(source) : partOf(source, stage))))
}

export function isSource({ line }: StageOutline): boolean {
  return !line.includes(' of ')
}

export function namesOf(stages: Outline): string {
  return stages.map(({ name }) => name).join(', ')
}

/**
 * Returns a message if an unnamed operator may get the state of another one. That happens when an operator gains or loses its
 * name, because its number then passes to another operator of its kind.
 */
function takenPlace(recorded: Outline, outline: Outline): string | undefined {
  const { added, removed } = changeBetween(recorded, outline)
  const nothing = { input: [], output: [] }
  for (const { name, likeness: now } of outline) {
    if (now === undefined || now.isNamed) continue
    const past = stageIn(recorded, name)?.likeness
    const own = added.length > 0 ? now : past
    for (const { name: other, likeness } of [...added, ...removed]) {
      if (likeness === undefined || likeness.family !== own?.family) continue
      const [otherPast, otherNow] = added.length > 0 ? [nothing, likeness] : [likeness, nothing]
      const looksTheSame = `${own.input} ${own.output}` === `${likeness.input} ${likeness.output}`
      if (past === undefined || looksTheSame || signsBetween([past, otherPast], [now, otherNow]) > 0)
        return `${name} could be taken for ${other}; give the operator that has its state the name { name: '${name}' }`
    }
  }
  return undefined
}

function stageIn(outline: Outline, name: string): StageOutline | undefined {
  return outline.find((stage) => stage.name === name)
}
