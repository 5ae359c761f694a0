import { present, QuorateError } from '../../base/util/index.ts'
import type { Graph, KeyedNode, Outlet, SourceNode, Step } from './graph.ts'
import { type Grid, panesOf } from './windows.ts'

const topicLengthMax = 249
const everyMillisecond: Grid = { stepMs: 1, offsetMs: 0 }
/** This grid is fine enough for a table, which needs the watermark only to forget tombstones. */
const hourly: Grid = { stepMs: 3_600_000, offsetMs: 0 }

interface StageBase {
  /** The name, which is unique in its plan. For a table, it is the name in queries. */
  readonly name: string
  /** The stage's only input. The stage has a task for each partition. */
  readonly topic: string
  /** The compacted topic with the stage's state. It has as many partitions as the input had at the first start. */
  readonly changelog: string
  readonly receivers: readonly ShuffleStage[]
}

export interface SourceStage extends StageBase {
  readonly kind: 'source'
  readonly node: SourceNode
}

export interface ShuffleStage extends StageBase {
  readonly kind: 'shuffle'
  readonly node: KeyedNode
  readonly senders: readonly Stage[]
  /** True if the stage stores rows that `readRow` can find. */
  readonly isTable: boolean
  /** The grid to which senders round their watermarks down, so that they send none that would change nothing. */
  readonly grid: Grid
}

export type Stage = SourceStage | ShuffleStage

export interface Plan {
  /** The prefix of the internal topics. */
  readonly name: string
  /** The stages, each after its senders. */
  readonly stages: readonly Stage[]
  /** The program's calls of `to`. */
  readonly sinks: readonly { readonly topic: string; readonly isTable: boolean }[]
  readonly lateTopic: string | undefined
  /** The topic for records that fail. Without it, such a record stops the job. */
  readonly deadLetterTopic: string | undefined
  /** The topics of the sinks, of late records and of dead letters. */
  readonly outputs: readonly string[]
  /** A line for each stage. State and shuffle records fit only a plan with the same text. */
  readonly signature: string
}

/** Compiles a graph into stages. `name` is the prefix of shuffle topics and changelogs. Error `invalid-argument`. */
export function compile(graph: Graph, name: string): Plan {
  if (graph.sources.length === 0) throw refusal(`the program ${graph.name} reads no topic`)
  const receiverOf = new Map<KeyedNode, ShuffleStage & { senders: Stage[] }>()
  const steps = new Map<Stage, Step[]>()
  const common = (stage: string, own: Step[]): Omit<StageBase, 'topic'> => ({
    name: stage,
    changelog: `${name}.${stage}.changelog`,
    receivers: [
      ...new Set(
        own.flatMap((step) => (step.kind === 'send' ? present(receiverOf.get(step.to), 'receiver') : [])),
      ),
    ],
  })
  for (const node of graph.keyed.toReversed()) {
    const own = stepsOf([...node.next, ...node.late])
    const base = common(node.name, own)
    checkChanges(node, base.receivers)
    const isTable = node.operator.kind === 'table' || node.operator.kind === 'aggregate'
    const topic = `${name}.${node.name}.shuffle`
    const grid = gridOf(node, base.receivers)
    const stage = { kind: 'shuffle' as const, ...base, topic, node, senders: [], isTable, grid }
    receiverOf.set(node, stage)
    steps.set(stage, own)
  }
  for (const node of graph.sources.toReversed()) {
    const own = stepsOf(node.next)
    const { topic } = node
    steps.set({ kind: 'source', ...common(`from-${topic}`, own), topic, node }, own)
  }
  const stages = [...steps.keys()].reverse()
  for (const stage of stages)
    for (const { node } of stage.receivers) receiverOf.get(node)?.senders.push(stage)

  const sinks = [...steps.values()].flat().filter((step) => step.kind === 'sink')
  const hasLate = graph.keyed.some((node) => canBeLate(node) && node.late.length === 0)
  const lateTopic = hasLate ? `${graph.name}.late` : undefined
  const deadLetterTopic = graph.onError === 'dead-letter' ? `${graph.name}.dead` : undefined
  const outputs = [
    ...new Set([...sinks.map(({ topic }) => topic), lateTopic ?? [], deadLetterTopic ?? []].flat()),
  ]
  checkNames(stages)
  const signature = stages.map((stage) => signatureOf(stage, steps)).join('\n')
  return { name, stages, sinks, lateTopic, deadLetterTopic, outputs, signature }
}

/** The changelogs and shuffle topics of a plan with this signature and name. */
export function stageTopicsOf(signature: string, name: string): string[] {
  return signature.split('\n').flatMap((line) => {
    const prefix = `${name}.${line.slice(0, line.indexOf(':'))}`
    return line.includes(' of ') ? [`${prefix}.shuffle`, `${prefix}.changelog`] : [`${prefix}.changelog`]
  })
}

/** Whether a sender's records can move the watermark of a receiver. The table of a lookup can only hold it back. */
export function setsTime(sender: Stage, { node }: ShuffleStage): boolean {
  const outlet = sender.kind === 'source' ? sender.node.next : [...sender.node.next, ...sender.node.late]
  const isOfStream = (step: Step): boolean => step.kind === 'send' && step.to === node && step.port === 1
  return node.operator.kind !== 'lookup' || stepsOf(outlet).some(isOfStream)
}

/**
 * Whether the source is a table with event times of its own. Such times may not show which of two records was written later: they
 * can be equal, and a tombstone has none.
 */
export function isTimedTable({ isTable, time }: SourceNode): boolean {
  return isTable && time !== undefined
}

/** Whether the operator can reject a record as late. A table cannot: it takes every change, however old. */
function canBeLate(node: KeyedNode): boolean {
  return node.operator.kind === 'window' || (node.isOrdered && !emitsChanges(node))
}

export function emitsChanges({ operator: { kind } }: KeyedNode): boolean {
  return kind === 'table' || kind === 'aggregate' || kind === 'table-join'
}

/** Refuses an aggregation of a table's changes, because which values a table skips depends on when its task commits. */
function checkChanges(node: KeyedNode, receivers: readonly ShuffleStage[]): void {
  const aggregate = emitsChanges(node) && receivers.find((stage) => 'fold' in stage.node.operator)
  if (aggregate)
    throw refusal(
      `${aggregate.name} aggregates the changes() of ${node.name}, which may skip values; use groupBy of the table`,
    )
}

function gridOf({ operator, isOrdered }: KeyedNode, receivers: readonly ShuffleStage[]): Grid {
  if (operator.kind === 'window') return panesOf(operator.windows)
  const needsTime = isOrdered || operator.kind === 'process' || receivers.some(({ grid }) => grid !== hourly)
  return needsTime ? everyMillisecond : hourly
}

/** All steps that a record can reach without a shuffle. */
export function stepsOf(outlet: Outlet): Step[] {
  const found = new Set(outlet)
  for (const step of found) {
    if ('next' in step) for (const next of step.next) found.add(next)
    if ('rest' in step) for (const next of step.rest) found.add(next)
  }
  return [...found]
}

function checkNames(stages: readonly Stage[]): void {
  const names = new Set<string>()
  for (const { name, changelog } of stages) {
    if (names.has(name)) throw refusal(`two operators have the name ${name}`)
    if (changelog.length > topicLengthMax)
      throw refusal(`the name of the topic ${changelog} has more than ${topicLengthMax} characters`)
    names.add(name)
  }
}

function signatureOf(stage: Stage, steps: ReadonlyMap<Stage, Step[]>): string {
  if (stage.kind === 'source') return `${stage.name}: ${stage.node.isTable ? 'table' : 'stream'}`
  const { operator, isOrdered } = stage.node
  const words: (string | number)[] = [operator.kind]
  if ('fold' in operator) words.push(operator.fold.name, operator.fold.merge ? 'combined' : 'uncombined')
  if ('join' in operator) words.push(operator.join)
  if ('gapMs' in operator) words.push(operator.gapMs)
  if ('withinMs' in operator) words.push(operator.withinMs)
  if ('windows' in operator)
    words.push(operator.windows.sizeMs, operator.windows.stepMs, operator.windows.offsetMs)
  if (isOrdered) words.push('ordered')
  const inputs = stage.senders.flatMap((sender) =>
    (steps.get(sender) ?? []).flatMap((step) =>
      step.kind === 'send' && step.to === stage.node ? `${sender.name}>${step.port}` : [],
    ),
  )
  return `${stage.name}: ${words.join(' ')} of ${inputs.sort().join(' ')}`
}

function refusal(text: string): QuorateError {
  return new QuorateError('invalid-argument', text)
}
