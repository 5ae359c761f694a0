import { refuseOptions } from '../../sdk/api/index.ts'
import { booleanValue, describe, invalid, oneOf, optional, readFields } from '../../sdk/arguments/index.ts'
import {
  compile,
  type Fold,
  type Graph,
  type Handler,
  type JoinKind,
  type KeyedNode,
  type Operator,
  type Outlet,
  type Plan,
  type Step,
} from '../plan/index.ts'
import type { Program, ProgramOptions } from './contract.ts'
import {
  type Callable,
  callable,
  duration,
  encodingFields,
  folds,
  nameField,
  plainName,
  readEncoding,
  readName,
  readSource,
  readWindows,
  wrapping,
} from './options.ts'
import { foldOfShares, retractor, type Share } from './retractions.ts'
import { plusAmount } from './sums.ts'

/**
 * The key of a program's plan. It is a global symbol, so that a command finds it also in a program with its own copy of this
 * package.
 */
const planKey = Symbol.for('quorate.streams.plan')

/** What stands behind a stream or table of the API. */
interface Part {
  readonly kind: 'stream' | 'grouped stream' | 'table'
  readonly builder: Builder
  readonly outlet: Outlet
  /** For a table, the operators that its rows have passed. */
  readonly tables: readonly KeyedNode[]
}

const parts = new WeakMap<object, Part>()

/** Begins a program. Workers with the same name share the work, and the name is the prefix of the program's internal topics. */
export function program(name: string, options?: ProgramOptions): Program {
  const { onError, requireNames } = readFields('program', options, {
    onError: oneOf(['stop', 'dead-letter']),
    requireNames: booleanValue,
  })
  const graph = { name: plainName(name, 'the name of a program'), onError, sources: [], keyed: [] }
  const builder = new Builder(graph, requireNames)
  const built = {
    name,
    stream: (topic: unknown, given?: unknown) => streamOf(builder, builder.source(topic, given, false).next),
    table(topic: unknown, given?: unknown) {
      const source = builder.source(topic, given, true)
      return storedTableOf(
        builder,
        builder.keyed({ kind: 'table' }, source.name ?? source.topic, [source.next]),
        [],
      )
    },
    [planKey]: (prefix: string) => builder.plan(prefix),
  }
  // The cast is needed because the types of values exist only in the contract.
  return built as unknown as Program
}

export function isProgram(value: unknown): value is Program {
  return typeof value === 'object' && value !== null && planKey in value
}

/**
 * Compiles a program, which cannot be changed afterwards. `name` is the prefix of the internal topics. Error `invalid-argument`.
 */
export function planOf(given: Program, name?: string): Plan {
  if (!isProgram(given)) throw invalid(`a program must be the result of program(), not ${describe(given)}`)
  return (given as unknown as { [planKey](prefix: string): Plan })[planKey](name ?? given.name)
}

class Builder {
  readonly #graph: Graph
  readonly #requiresNames: boolean
  readonly #counts = new Map<string, number>()
  #isSealed = false

  constructor(graph: Graph, requiresNames: boolean) {
    this.#graph = graph
    this.#requiresNames = requiresNames
  }

  source(topic: unknown, options: unknown, isTable: boolean): ReturnType<typeof readSource> {
    this.#checkOpen()
    const source = readSource(topic, options, isTable)
    if (this.#graph.sources.some((other) => other.topic === source.topic))
      throw invalid(`the program reads ${source.topic} already; use that stream or table again`)
    this.#graph.sources.push(source)
    return source
  }

  add(outlet: Outlet, step: Step): void {
    this.#checkOpen()
    outlet.push(step)
  }

  /** Returns the outlet of the new step. */
  step(outlet: Outlet, kind: 'map' | 'filter' | 'flatMap' | 'key', handler: Handler): Outlet {
    const next: Outlet = []
    this.add(outlet, { kind, handler, next })
    return next
  }

  keyed(
    operator: Operator,
    name: string | undefined,
    inputs: readonly Outlet[],
    isOrdered = false,
  ): KeyedNode {
    const word = 'fold' in operator ? operator.fold.name : 'join' in operator ? 'join' : operator.kind
    if (name === undefined) this.#counts.set(word, (this.#counts.get(word) ?? 0) + 1)
    const node = {
      name: name ?? `${word}-${this.#counts.get(word)}`,
      isNamed: name !== undefined,
      operator,
      isOrdered,
      next: [],
      late: [],
    }
    if (this.#requiresNames && !node.isNamed)
      throw invalid(`the program ${this.#graph.name} has requireNames, but ${node.name} has no option name`)
    for (const [port, input] of inputs.entries())
      this.add(input, { kind: 'send', to: node, port: port as 0 | 1 })
    this.#graph.keyed.push(node)
    return node
  }

  register<Api extends object>(
    api: Api,
    kind: Part['kind'],
    outlet: Outlet,
    tables: Part['tables'] = [],
  ): Api {
    parts.set(api, { kind, builder: this, outlet, tables })
    return api
  }

  partOf(given: unknown, kind: Part['kind'], call: string): Part {
    const part = parts.get(given as object)
    if (part?.kind !== kind)
      throw invalid(`${call} needs a ${kind}, not ${part ? `a ${part.kind}` : describe(given)}`)
    if (part.builder !== this) throw invalid(`${call} has got a ${kind} of another program`)
    return part
  }

  plan(name: string): Plan {
    const plan = compile(this.#graph, name)
    this.#isSealed = true
    return plan
  }

  #checkOpen(): void {
    if (this.#isSealed)
      throw invalid(`the program ${this.#graph.name} has been started, and cannot be changed`)
  }
}

function streamOf(builder: Builder, outlet: Outlet): object {
  const stepOf = (kind: 'map' | 'filter' | 'flatMap') => (handler: unknown, options?: unknown) => {
    refuseOptions(kind, options)
    return streamOf(builder, builder.step(outlet, kind, callable(handler, `the argument of ${kind}`)))
  }
  const keyed = (key: Handler | undefined): Outlet =>
    key === undefined ? outlet : builder.step(outlet, 'key', key)
  const api = {
    map: stepOf('map'),
    filter: stepOf('filter'),
    flatMap: stepOf('flatMap'),
    branch(tests: unknown, options?: unknown) {
      refuseOptions('branch', options)
      if (typeof tests !== 'object' || tests === null || 'rest' in tests)
        throw invalid('branch needs an object with a test for each name other than "rest"')
      let rest = outlet
      const branches = Object.entries(tests).map(([name, test]) => {
        const step = {
          kind: 'branch' as const,
          name,
          test: callable(test, `branch: ${name}`),
          next: [],
          rest: [],
        }
        builder.add(rest, step)
        rest = step.rest
        return [name, streamOf(builder, step.next)]
      })
      return { ...Object.fromEntries(branches), rest: streamOf(builder, rest) }
    },
    merge(...others: unknown[]) {
      const next: Outlet = []
      for (const each of [outlet, ...others.map((other) => builder.partOf(other, 'stream', 'merge').outlet)])
        builder.add(each, { kind: 'merge', next })
      return streamOf(builder, next)
    },
    groupBy(key?: unknown, options?: unknown) {
      refuseOptions('groupBy', options)
      return groupedOf(builder, keyed(optional(callable)(key, 'the argument of groupBy')))
    },
    to(topic: unknown, options?: unknown) {
      const { key } = readFields('to', options, { ...encodingFields, key: optional(callable) })
      const step = { kind: 'sink' as const, isTable: false, ...readEncoding('to', topic, options) }
      builder.add(keyed(key), step)
    },
  }
  return builder.register(api, 'stream', outlet)
}

function timedOf(builder: Builder, node: KeyedNode, outlet: Outlet = node.next): object {
  const late = (options?: unknown): object => {
    refuseOptions('late', options)
    return streamOf(builder, node.late)
  }
  return Object.assign(streamOf(builder, outlet), { late })
}

function groupedOf(builder: Builder, outlet: Outlet): object {
  const windowed = (operatorOf: (fold: Fold) => Operator, isOrdered: boolean): object =>
    folds((fold, name) => timedOf(builder, builder.keyed(operatorOf(fold), name, [outlet], isOrdered)))
  const lookup = (join: JoinKind) => (table: unknown, handler: unknown, options?: unknown) => {
    const other = builder.partOf(table, 'table', 'a join without within()')
    const joined = joinedBy(handler)
    const name = readName('join', options)
    const node = builder.keyed({ kind: 'lookup', join }, name, [other.outlet, outlet], true)
    for (const each of other.tables) each.isOrdered = true
    return timedOf(builder, node, builder.step(node.next, 'map', joined))
  }
  const api = {
    ...folds((fold, name) =>
      storedTableOf(builder, builder.keyed({ kind: 'aggregate', fold }, name, [outlet]), []),
    ),
    latest: (options?: unknown) =>
      storedTableOf(builder, builder.keyed({ kind: 'table' }, readName('latest', options), [outlet]), []),
    window(options: unknown) {
      const windows = readWindows(options)
      return windowed((fold) => ({ kind: 'window', fold, windows }), false)
    },
    session(options: unknown) {
      const { gapMs } = readFields('session', options, { gapMs: duration(1) })
      return windowed((fold) => ({ kind: 'session', fold, gapMs }), true)
    },
    process(given: unknown, options?: unknown) {
      refuseOptions('process', options, 'its first argument has the settings')
      const readers = { onRecord: callable, onTimer: optional(callable), order: oneOf(['time', 'arrival']) }
      const { name, ...processor } = readFields('process', given, { ...readers, ...nameField })
      return timedOf(
        builder,
        builder.keyed({ kind: 'process', processor }, name, [outlet], processor.order === 'time'),
      )
    },
    join: lookup('inner'),
    leftJoin: lookup('left'),
    within(distanceMs: unknown, options?: unknown) {
      refuseOptions('within', options)
      const withinMs = duration(0)(distanceMs, 'the argument of within')
      return joins((join, given, joined, name) => {
        const other = builder.partOf(given, 'grouped stream', 'a join with within()')
        const node = builder.keyed(
          { kind: 'stream-join', join, withinMs },
          name,
          [outlet, other.outlet],
          true,
        )
        return timedOf(builder, node, builder.step(node.next, 'map', joined))
      })
    },
  }
  return builder.register(api, 'grouped stream', outlet)
}

function storedTableOf(builder: Builder, node: KeyedNode, before: readonly KeyedNode[]): object {
  return Object.assign(tableOf(builder, node.next, [...before, node]), { name: node.name })
}

function tableOf(builder: Builder, outlet: Outlet, tables: readonly KeyedNode[]): object {
  /** Returns the table with `change` applied to each value. Tombstones pass unchanged. */
  const mapped = (from: Outlet, all: readonly KeyedNode[], change: Handler): object =>
    tableOf(
      builder,
      builder.step(
        from,
        'map',
        wrapping([change], (value, record) => (value === undefined ? value : change(value, record))),
      ),
      all,
    )
  const api = {
    map(given: unknown, options?: unknown) {
      refuseOptions('map', options)
      const change = callable(given, 'the argument of map')
      return mapped(
        outlet,
        tables,
        wrapping([change], (value, { key }) => change(value, key)),
      )
    },
    filter(given: unknown, options?: unknown) {
      refuseOptions('filter', options)
      const handler = callable(given, 'the argument of filter')
      const test: Handler = (value, { key }) => value !== undefined && handler(value, key)
      const next: Outlet = []
      const rest: Outlet = [{ kind: 'map', handler: () => undefined, next }]
      builder.add(outlet, { kind: 'branch', name: 'filter', test: wrapping([handler], test), next, rest })
      return tableOf(builder, next, tables)
    },
    ...joins((join, given, joined, name) => {
      const other = builder.partOf(given, 'table', 'the join of a table')
      const node = builder.keyed({ kind: 'table-join', join }, name, [outlet, other.outlet])
      return mapped(node.next, [...tables, ...other.tables, node], joined)
    }),
    groupBy(given: unknown, none?: unknown) {
      refuseOptions('groupBy', none)
      const groupOf = callable(given, 'the argument of groupBy')
      const total = (word: 'count' | 'sum', amountOf: Callable, options: unknown): object => {
        const name = readName(word, options)
        const shareOf: Handler = async (value, { key }) =>
          value === undefined
            ? value
            : [await groupOf(value, key), 1, await plusAmount(0, amountOf(value, key))]
        const rows = builder.keyed({ kind: 'process', processor: retractor }, name && `${name}-rows`, [
          builder.step(outlet, 'map', wrapping([groupOf, amountOf], shareOf)),
        ])
        const node = builder.keyed({ kind: 'aggregate', fold: foldOfShares(word) }, name, [
          builder.step(rows.next, 'key', (share) => (share as Share)[0]),
        ])
        return tableOf(builder, node.next, [...tables, node])
      }
      return {
        count: (options?: unknown) => total('count', () => 1, options),
        sum: (amount: unknown, options?: unknown) =>
          total('sum', callable(amount, 'the amount of sum'), options),
      }
    },
    store: (options?: unknown) =>
      storedTableOf(builder, builder.keyed({ kind: 'table' }, readName('store', options), [outlet]), tables),
    changes(options?: unknown) {
      refuseOptions('changes', options)
      return streamOf(builder, outlet)
    },
    to(topic: unknown, options?: unknown) {
      readFields('to', options, encodingFields)
      builder.add(outlet, { kind: 'sink', isTable: true, ...readEncoding('to', topic, options) })
    },
  }
  return builder.register(api, 'table', outlet, tables)
}

function joins(
  build: (kind: JoinKind, other: unknown, joined: Handler, name: string | undefined) => object,
): object {
  const joinOf = (kind: JoinKind) => (other: unknown, handler: unknown, options?: unknown) =>
    build(kind, other, joinedBy(handler), readName('join', options))
  return { join: joinOf('inner'), leftJoin: joinOf('left'), outerJoin: joinOf('outer') }
}

function joinedBy(given: unknown): Handler {
  const join = callable(given, 'the second argument of a join')
  return wrapping([join], (pair, { key }) => join((pair as unknown[])[0], (pair as unknown[])[1], key ?? ''))
}
