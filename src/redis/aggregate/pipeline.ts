// Plans the steps of a pipeline as sections, and runs them. A section passes one row after the other through its stages. It ends
// with a sort or a GROUPBY, which needs all its rows before the next section can begin, or with the result.
import { assert, SeededRandom, type Steps, stepsOf, unreachable } from '../../base/util/index.ts'
import type { Fields, Options, Pipeline, Refusal, Result, Source, Value } from './contract.ts'
import { checkExpressionSize, compileExpression, type Evaluate } from './expressions.ts'
import { Groups } from './groups.ts'
import { Budget, bytesPerUnit, refusalOf, refused, shown, stepCountMax } from './limits.ts'
import { planReducer, type Context as ReducerContext } from './reducers.ts'
import { ResultRows } from './result.ts'
import { type Row, Scope, type Stage, unlessRefusal } from './scope.ts'
import { orderBy, TopRows } from './sorting.ts'
import { refusalOfStep, type Step } from './step-parser.ts'
import { isTrue } from './values.ts'
import { checkArgumentCount } from './words.ts'

interface Section<Doc> {
  readonly stages: Stage<Doc>[]
  /** Returns the rows for the next section. The last section has none. */
  readonly finish?: () => Steps<Row<Doc>[]>
}

type StepOf<Kind> = Extract<Step, { kind: Kind }>

/** Returns the pipeline of the steps, or the refusal of the first step that is wrong. */
export function planPipeline<Doc>(
  steps: readonly Step[],
  source: Source<Doc>,
  options: Options,
): Pipeline<Doc> | Refusal {
  if (steps.length > stepCountMax)
    return refusalOf(refused(`An aggregation can have at most ${stepCountMax} steps`))
  const plan = new Plan(source, options)
  const ordered = withJoinedLimits(steps)
  for (const [place, step] of ordered.entries()) {
    try {
      plan.add(step, ordered.slice(place + 1))
    } catch (error) {
      return refusalOfStep(error, step.at)
    }
  }
  plan.addResult()
  return plan
}

/**
 * Joins the SORTBY and LIMIT steps that have only LOAD and APPLY between them, as Redis does, because clients write the steps in
 * the order of their calls. The sort comes first, and of MAX and LIMIT the later one gives the count.
 */
function withJoinedLimits(steps: readonly Step[]): Step[] {
  const ordered: Step[] = []
  let isSorted = false
  for (const step of steps) {
    const at = ordered.findLastIndex(dropsOrMovesRows)
    const before = ordered[at]
    if (step.kind === 'sort' && before?.kind === 'limit' && !isSorted) {
      // `LIMIT 0 0` asks only for the total.
      const count = before.count > 0 && Number.isFinite(step.countMax) ? step.countMax : before.count
      ordered.splice(at, 1)
      ordered.push(withoutMax(step), { ...before, count })
    } else {
      if (step.kind === 'limit' && before?.kind === 'limit') ordered.splice(at, 1)
      if (step.kind === 'limit' && before?.kind === 'sort') ordered[at] = withoutMax(before)
      ordered.push(step)
    }
    if (step.kind === 'sort' || step.kind === 'group') isSorted = step.kind === 'sort'
  }
  return ordered
}

function withoutMax(step: StepOf<'sort'>): Step {
  return { ...step, countMax: Number.POSITIVE_INFINITY }
}

function dropsOrMovesRows({ kind }: Step): boolean {
  return kind !== 'apply' && kind !== 'load'
}

/** Returns how many of the first rows the steps can use. */
function rowsNeededBy(steps: readonly Step[]): number {
  const step = steps.find(dropsOrMovesRows)
  return step?.kind === 'limit' ? step.offset + step.count : Number.POSITIVE_INFINITY
}

class Plan<Doc> implements Pipeline<Doc> {
  readonly #options: Options
  readonly #budget: Budget
  readonly #random: SeededRandom
  readonly #sections: Section<Doc>[] = []
  readonly #documentScope: Scope<Doc>
  readonly #result = new ResultRows()
  #section: Section<Doc> = { stages: [] }
  #scope: Scope<Doc>
  #argumentCount = 0
  #expressionBytes = 0
  /** Counts the rows that reach the first SORTBY or LIMIT after the last FILTER or GROUPBY. They are the total of the reply. */
  #total: { count: number } | undefined
  #needsMatches = true
  #hasRun = false

  constructor(source: Source<Doc>, options: Options) {
    this.#options = options
    this.#budget = new Budget(options.limits)
    this.#random = new SeededRandom(options.seed)
    this.#documentScope = this.#newScope(source)
    this.#scope = this.#documentScope
  }

  /** Throws `Refused`. */
  add(step: Step, laterSteps: readonly Step[]): void {
    this.#argumentCount += step.end - step.at
    checkArgumentCount(this.#argumentCount)
    if (step.kind === 'filter' || step.kind === 'group') this.#total = undefined
    if (step.kind === 'sort' || step.kind === 'limit') this.#countTotalHere()
    switch (step.kind) {
      case 'load':
        this.#scope.load(step.loads)
        break
      case 'apply':
        this.#addApply(step)
        break
      case 'filter':
        this.#addFilter(step)
        break
      case 'limit':
        this.#addLimit(step)
        break
      case 'sort':
        this.#addSort(step, rowsNeededBy(laterSteps))
        break
      case 'group':
        this.#addGroup(step)
        break
      default:
        unreachable(step, 'a step has a known kind')
    }
  }

  addResult(): void {
    this.#countTotalHere()
    const [budget, result, { source, loadsAll, slots }] = [this.#budget, this.#result, this.#scope]
    const properties = this.#scope.useAll()
    this.#section.stages.push(function* ({ doc, values }) {
      const row: Value[] = []
      for (const [name, slot] of properties) if (values[slot] !== undefined) row.push(name, values[slot])
      budget.pace(4 + properties.length)
      if (loadsAll && source !== undefined) {
        const fields = unlessRefusal(yield* stepsOf<Fields | Refusal>(source.allFields(doc as Doc)))
        for (const [name, value] of fields) {
          if (!slots.has(name)) row.push(name, value)
          budget.pace(4 + (typeof value === 'string' ? value.length / bytesPerUnit : 0))
          if (budget.takePause()) yield
        }
      }
      // The copy has no spare capacity, which would be most of a short row's memory.
      yield* result.add(row.slice(), budget)
    })
    this.#sections.push(this.#section)
  }

  *run(matches: Iterable<Doc | undefined>): Steps<Result | Refusal> {
    assert(!this.#hasRun, 'a pipeline runs once')
    this.#hasRun = true
    const budget = this.#budget
    try {
      let rows: Iterable<Row<Doc> | undefined> = this.#rowsOf(matches)
      // A section is dropped when it has run, and its rows when the next one has.
      for (let section = this.#sections.shift(); section !== undefined; section = this.#sections.shift()) {
        const inputBytes = budget.heldBytes()
        yield* pass(rows, section.stages, budget)
        budget.hold(-inputBytes)
        rows = section.finish === undefined ? [] : yield* section.finish()
      }
    } catch (error) {
      return refusalOf(error)
    }
    this.#result.total = this.#total?.count ?? 0
    return this.#result
  }

  *#rowsOf(matches: Iterable<Doc | undefined>): Iterable<Row<Doc> | undefined> {
    const { slotCount } = this.#documentScope
    for (const doc of matches) {
      this.#budget.pace(1 + slotCount / 8)
      yield doc === undefined ? undefined : { doc, values: new Array(slotCount) }
      if (!this.#needsMatches) return
    }
  }

  #addApply({ expression, name }: StepOf<'apply'>): void {
    const evaluate = this.#compile(expression)
    const slot = this.#scope.define(name)
    const budget = this.#budget
    this.#section.stages.push(({ values }) => {
      values[slot] = evaluate(values, budget)
      return true
    })
  }

  #addFilter({ expression }: StepOf<'filter'>): void {
    const evaluate = this.#compile(expression)
    const budget = this.#budget
    this.#section.stages.push(({ values }) => isTrue(evaluate(values, budget)))
  }

  #addLimit({ offset, count }: StepOf<'limit'>): void {
    // A LIMIT on the matches ends the search, so the total is then only a lower bound. `LIMIT 0 0` asks for the total.
    const endsSearch = this.#sections.length === 0 && count > 0
    let seen = 0
    this.#section.stages.push(() => {
      if (++seen === offset + count && endsSearch) this.#needsMatches = false
      return seen > offset && seen <= offset + count
    })
  }

  #addSort({ keys, countMax }: StepOf<'sort'>, neededCount: number): void {
    const slots = keys.map(({ name, isDescending }) => {
      const slot = this.#scope.use(name)
      if (slot === undefined) throw refused(`Property \`${shown(name)}\` not loaded nor in schema`)
      return { slot, isDescending }
    })
    const top = new TopRows<Row<Doc>>(
      orderBy(slots, this.#budget),
      Math.min(countMax, neededCount),
      this.#budget,
    )
    this.#endSection(
      (row) => top.add(row),
      () => top.finish(),
    )
  }

  #addGroup({ properties, reductions }: StepOf<'group'>): void {
    const scope = this.#scope
    const keySlots = properties.map((name) => {
      const slot = scope.use(name)
      if (slot === undefined) throw refused(`No such property \`${shown(name)}\``)
      return slot
    })
    const context: ReducerContext = {
      slotOf: (name) => scope.use(name),
      allSlots: () => scope.useAll(),
      budget: this.#budget,
      random: this.#random,
    }
    const reducers = reductions.map((reduction) => planReducer(reduction, context))
    const groups = new Groups(keySlots, reducers, this.#budget)
    this.#endSection(
      ({ values }) => groups.add(values),
      () => groups.finish(),
    )
    this.#scope = this.#newScope(undefined)
    for (const name of [...properties, ...reductions.map(({ name }) => name)]) {
      if (this.#scope.slots.has(name)) throw refused(`Property \`${shown(name)}\` specified more than once`)
      this.#scope.define(name)
    }
  }

  #compile(expression: string): Evaluate {
    this.#expressionBytes += expression.length
    checkExpressionSize(this.#expressionBytes)
    const scope = this.#scope
    const evaluate = compileExpression(expression, {
      slotOf: (name) => scope.use(name),
      slotOfTerms: () => scope.useTerms(),
      parameter: this.#options.parameter,
    })
    return (values, budget) => {
      budget.pace(expression.length / 4)
      return evaluate(values, budget)
    }
  }

  #countTotalHere(): void {
    if (this.#total !== undefined) return
    const total = { count: 0 }
    this.#total = total
    this.#section.stages.push(() => {
      total.count++
      return true
    })
  }

  #endSection(keep: (row: Row<Doc>) => Steps<void> | undefined, finish: () => Steps<Row<Doc>[]>): void {
    this.#section.stages.push(keep)
    this.#sections.push({ stages: this.#section.stages, finish })
    this.#section = { stages: [] }
  }

  #newScope(source: Source<Doc> | undefined): Scope<Doc> {
    return new Scope(source, this.#budget, (stage) => this.#section.stages.push(stage))
  }
}

/** Passes each row through the stages until one drops it. An `undefined` among the rows is a pause. */
function* pass<Doc>(
  rows: Iterable<Row<Doc> | undefined>,
  stages: readonly Stage<Doc>[],
  budget: Budget,
): Steps<void> {
  for (const row of rows) {
    if (row === undefined) {
      yield
      continue
    }
    for (let at = 0; at < stages.length; at++) {
      const outcome = (stages[at] as Stage<Doc>)(row)
      if (typeof outcome === 'object') yield* outcome
      budget.pace(1)
      if (budget.takePause()) yield
      if (outcome === false) break
    }
  }
}
