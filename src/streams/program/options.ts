import { refuseOptions } from '../../sdk/api/index.ts'
import {
  booleanValue,
  describe,
  integer,
  invalid,
  optional,
  type Reader,
  readFields,
} from '../../sdk/arguments/index.ts'
import { readFormat, readSchema } from '../../sdk/topics/index.ts'
import type { Encoding, Fold, Handler, SourceNode, Windows, Wrapper } from '../plan/index.ts'
import { plus, plusAmount, rounded, type Sum } from './sums.ts'

/** A hundred years. */
const durationMsMax = 3_155_760_000_000
const windowsPerRecordMax = 1_000

export type Callable = (...values: unknown[]) => unknown

export function callable(given: unknown, name: string): Callable {
  if (typeof given === 'function') return given as Callable
  throw invalid(`${name} must be a function, not ${describe(given)}`)
}

/** Notes which functions of the program `wrapper` calls: their text tells operators apart. */
export function wrapping<Made extends Wrapper = Handler>(
  wrapped: readonly Wrapper[],
  wrapper: NoInfer<Made>,
): Made {
  return Object.assign(wrapper, { wrapped })
}

/**
 * Reads the name of a program or an operator. It must have no dot, because dots separate the parts of an internal topic's name.
 */
export function plainName(given: unknown, name: string): string {
  if (typeof given === 'string' && /^[\w-]{1,100}$/.test(given)) return given
  throw invalid(`${name} must have 1 to 100 letters, digits, "_" or "-"`)
}

export function topicName(given: unknown, name: string): string {
  if (typeof given === 'string' && /^[\w.-]{1,249}$/.test(given)) return given
  throw invalid(`${name} must be the name of a topic: 1 to 249 letters, digits, ".", "_" or "-"`)
}

export function duration(leastMs: number, defaultMs?: number): Reader<number> {
  return (given, name) => {
    const ms = given === undefined ? defaultMs : given
    if (typeof ms === 'number' && Number.isInteger(ms) && ms >= leastMs && ms <= durationMsMax) return ms
    throw invalid(
      `${name} must be whole milliseconds from ${leastMs} to a hundred years, not ${describe(given)}`,
    )
  }
}

function durationOrNever(leastMs: number, defaultMs: number): Reader<number> {
  return (given, name) =>
    given === Number.POSITIVE_INFINITY ? given : duration(leastMs, defaultMs)(given, name)
}

export const nameField: { readonly name: Reader<string | undefined> } = { name: optional(plainName) }

export function readName(what: string, options: unknown): string | undefined {
  return readFields(what, options, nameField).name
}

/** These readers only make `readFields` accept the two options. `readEncoding` reads them. */
export const encodingFields: Readonly<Record<'format' | 'schema', Reader<undefined>>> = {
  format: () => undefined,
  schema: () => undefined,
}

export function readEncoding(
  what: string,
  given: unknown,
  options: unknown,
): Encoding & { readonly topic: string } {
  const topic = topicName(given, `${what}: topic`)
  const codec = readFormat((options as { format?: unknown } | undefined)?.format, `${what}: format`)
  const schema = readSchema(what, topic, options)
  return { topic, codec, schema }
}

export function readSource(
  topic: unknown,
  options: unknown,
  isTable: boolean,
): SourceNode & { name: string | undefined } {
  const what = isTable ? 'table' : 'stream'
  const common = {
    ...encodingFields,
    time: optional(callable),
    delayMs: duration(0, 5_000),
    idleMs: durationOrNever(1, 10_000),
    closeByClock: booleanValue,
    aheadMsMax: durationOrNever(0, 600_000),
  }
  const { format, schema, ...fields } = isTable
    ? readFields(what, options, { ...common, ...nameField })
    : { ...readFields(what, options, common), name: undefined }
  const encoding = readEncoding(what, topic, options)
  const given = (options as { format?: unknown } | undefined)?.format
  const isJson = (given ?? 'json') === 'json' && encoding.schema === undefined
  return { ...fields, ...encoding, isTable, isJson, next: [] }
}

export function readWindows(options: unknown): Windows {
  const fields = readFields('window', options, {
    sizeMs: duration(1),
    stepMs: optional(duration(1)),
    offsetMs: integer,
  })
  const { sizeMs, stepMs = sizeMs, offsetMs } = fields
  if (stepMs > sizeMs) throw invalid('window: stepMs is above sizeMs, so some records would be in no window')
  if (sizeMs > stepMs * windowsPerRecordMax)
    throw invalid(`window: a record would be in more than ${windowsPerRecordMax} windows; raise stepMs`)
  return { sizeMs, stepMs, offsetMs: offsetMs % stepMs }
}

/** Returns the four methods that aggregate. Each passes its fold to `build`, which makes the operator. */
export function folds<Result>(build: (fold: Fold, name: string | undefined) => Result): {
  count(options?: unknown): Result
  sum(amount: unknown, options?: unknown): Result
  reduce(combine: unknown, options?: unknown): Result
  aggregate(aggregation: unknown): Result
} {
  const numeric = { initial: () => 0, merge: plus as Fold['merge'] }
  return {
    count: (options) =>
      build({ name: 'count', ...numeric, add: (total) => (total as number) + 1 }, readName('count', options)),
    sum(given, options) {
      const amountOf: Handler = callable(given, 'the amount of sum')
      const add = wrapping<Fold['add']>([amountOf], (total, value, record) =>
        plusAmount(total as Sum, amountOf(value, record)),
      )
      return build({ name: 'sum', ...numeric, add, result: rounded }, readName('sum', options))
    },
    // `reduce` has no `merge`, and so is not combined before the shuffle, because its function need not be associative.
    reduce(given, options) {
      const combine = callable(given, 'the function of reduce')
      const add = wrapping<Fold['add']>([combine], (total, value) =>
        total === undefined ? value : combine(total, value),
      )
      return build(
        { name: 'reduce', initial: () => undefined, add, merge: undefined },
        readName('reduce', options),
      )
    },
    aggregate(given, options?: unknown) {
      refuseOptions('aggregate', options, 'its first argument has the settings')
      const readers = { initial: callable, add: callable, merge: optional(callable), ...nameField }
      const { name, ...functions } = readFields('aggregate', given, readers)
      return build({ name: 'aggregate', ...functions }, name)
    },
  }
}
