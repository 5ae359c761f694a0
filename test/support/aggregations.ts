// Runs pipelines of FT.AGGREGATE on documents that are plain objects.
import { finish, type Steps } from '../../src/base/util/index.ts'
import {
  type Options,
  planPipeline,
  type Refusal,
  type Result,
  readStep,
  type Source,
  type Step,
  type Value,
} from '../../src/redis/aggregate/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'

export type Doc = Readonly<Record<string, Value>>

/** The schema has the attributes whose names have one letter. The field `key` is the key, and `terms` has the matched terms. */
export const plainSource: Source<Doc> = {
  computed: [],
  attribute: (name) => (name.length === 1 ? (doc) => doc[name] : undefined),
  field: (name) => (doc) => (Object.hasOwn(doc, name) ? doc[name] : undefined),
  allFields: (doc) => Object.entries(doc),
  key: (doc) => String(doc.key),
  matchedTerms: (doc) => (doc.terms ?? []) as string[],
}

export interface Setting extends Partial<Options> {
  readonly source?: Partial<Source<Doc>>
}

/** A string of arguments is split at its spaces. */
export function* aggregateInSteps(
  written: string | readonly string[],
  docs: Iterable<Doc | undefined>,
  { source, ...options }: Setting = {},
): Steps<Result | Refusal> {
  const args = typeof written === 'string' ? written.split(' ').filter((word) => word !== '') : written
  const steps: Step[] = []
  for (let at = 0; at < args.length;) {
    const read = readStep(args, at) ?? { error: `ERR Unknown argument ${at + 1}` }
    if ('error' in read) return read
    steps.push(read.step)
    at = read.end
  }
  const pipeline = planPipeline(
    steps,
    { ...plainSource, ...source },
    { parameter: () => undefined, seed: 1, ...options },
  )
  return 'error' in pipeline ? pipeline : yield* pipeline.run(docs)
}

/** Returns the total and the rows as in RESP2, or the text of the error. */
export function aggregate(...args: Parameters<typeof aggregateInSteps>): readonly Reply[] | string {
  const result = finish(aggregateInSteps(...args))
  return 'error' in result
    ? result.error
    : (finish(result.read(Number.POSITIVE_INFINITY, 2)) as readonly Reply[])
}
