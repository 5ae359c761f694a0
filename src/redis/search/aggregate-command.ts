// FT.AGGREGATE: it gives the matches of a query to the pipeline of redis/aggregate, and keeps the rows of a cursor.
import type { Steps } from '../../base/util/index.ts'
import {
  planPipeline,
  type Result,
  readStep,
  type Source,
  type Step,
  type Value,
} from '../aggregate/index.ts'
import type { Reply } from '../codec/index.ts'
import { Arguments } from './arguments.ts'
import type { Cursor, Reader } from './contract.ts'
import { Execution } from './execution.ts'
import { Hits } from './hits.ts'
import { inKeyOrder, type PartMatches } from './key-order.ts'
import { accepted, beyondLimit, limits, orRefusal, refusalOf } from './limits.ts'
import { allProperties, arraysDialect, locate, operandAt, selectionAt } from './properties.ts'
import { columnValue, loadSortValue } from './ranking.ts'
import { Request, withTimeout } from './request.ts'
import type { Field, Location } from './schema.ts'
import type { Match, Snapshot } from './snapshot.ts'

interface CursorOptions {
  count: number
  idleMsMax: number
}

/** As in Redis. The idle time is also the most that MAXIDLE can choose. */
const cursorDefaults: Readonly<CursorOptions> = { count: 1_000, idleMsMax: 300_000 }
/** RANDOM_SAMPLE must choose the same rows on each replica. */
const sampleSeed = 1

export function* aggregate(
  snapshot: Snapshot,
  texts: readonly string[],
  reader: Reader,
): Steps<{ readonly reply: Reply } | { readonly cursor: Cursor }> {
  const args = new Arguments(texts)
  const request = new Request(args, snapshot.definition)
  const steps: Step[] = []
  let isScored = false
  let cursor: CursorOptions | undefined
  while (args.hasMore()) {
    if (args.at > limits.argumentCount) throw beyondLimit('A query', limits.argumentCount, 'arguments')
    const read = accepted(readStep(texts, args.at))
    if (read !== undefined) {
      if (steps.push(read.step) % 16 === 0) yield
      args.at = read.end
    } else if (args.takes('ADDSCORES')) isScored = true
    else if (args.takes('WITHCURSOR')) cursor = readCursorOptions(args)
    else request.readOption(args, args.keyword('FT.AGGREGATE'))
  }
  const result = yield* withTimeout(
    run(new Execution(snapshot, reader), request, steps, isScored),
    request,
    reader,
  )
  if (cursor !== undefined) return { cursor: cursorOf(result, cursor) }
  return { reply: yield* result.read(Number.POSITIVE_INFINITY, reader.version) }
}

function readCursorOptions(args: Arguments): CursorOptions {
  const options = { ...cursorDefaults }
  for (;;) {
    if (args.takes('COUNT')) options.count = args.integer('COUNT', 1)
    else if (args.takes('MAXIDLE'))
      options.idleMsMax = Math.min(args.integer('MAXIDLE', 1), cursorDefaults.idleMsMax)
    else return options
  }
}

function cursorOf(result: Result, options: CursorOptions): Cursor {
  return {
    idleMsMax: options.idleMsMax,
    get bytes() {
      return result.sizeBytes()
    },
    get isDone() {
      return result.rowsLeft() === 0
    },
    read(count, version) {
      options.count = count || options.count
      return result.read(options.count, version)
    },
  }
}

function* run(
  execution: Execution,
  request: Request,
  steps: readonly Step[],
  isScored: boolean,
): Steps<Result> {
  yield* execution.prepare(request, isScored)
  const options = { parameter: (name: string) => request.parameters.get(name), seed: sampleSeed }
  const pipeline = accepted(planPipeline(steps, sourceOf(execution, request.dialect, isScored), options))
  return accepted(yield* pipeline.run(matchesOf(execution)))
}

/** Yields the matches in the order of their keys, and undefined for a pause. That order decides ties and the rounding of sums. */
function* matchesOf(execution: Execution): Generator<Match | undefined, void, void> {
  const hits = Hits.take(execution.snapshot.parts)
  const lists: PartMatches[] = []
  for (const part of execution.snapshot.parts) {
    for (const _ of execution.match(part, hits)) yield undefined
    lists.push({ part, docs: hits.docs.slice(0, hits.count), scores: hits.scores.slice(0, hits.count) })
  }
  hits.release()
  yield* inKeyOrder(lists, execution.work)
}

function sourceOf(execution: Execution, dialect: number, isScored: boolean): Source<Match> {
  const { definition } = execution.snapshot
  const hasSelections = definition.on === 'json' && dialect >= arraysDialect
  function* loaded(match: Match, location: Location, singleStandsAlone = false): Steps<Value | undefined> {
    const document = execution.load(match)
    if (document === undefined) return undefined
    return yield* hasSelections
      ? selectionAt(document, location, singleStandsAlone)
      : operandAt(document, location)
  }
  function* allFields(match: Match): Steps<(readonly [string, Value])[]> {
    const document = execution.load(match)
    const all = document === undefined ? [] : yield* allProperties(document, definition, dialect)
    return Array.from({ length: all.length / 2 }, (_, at) => [
      all[2 * at] as string,
      all[2 * at + 1] as string,
    ])
  }
  const attribute = (field: Field) => (match: Match) => {
    // As in Redis, a single SORTABLE value is an array only after LOAD.
    if (hasSelections) return orRefusal(loaded(match, field, field.flags.has('SORTABLE')))
    const value = columnValue(field, match.part, match.doc)
    return value === null ? orRefusal(loadSortValue(execution, match, field)) : value
  }
  const computed: Source<Match>['computed'][number][] = [...execution.distances].map(([name, selection]) => [
    name,
    ({ part, doc }) => selection[part.number]?.get(doc),
  ])
  if (isScored) computed.push(['__score', ({ score }) => score])
  return {
    computed,
    attribute(name) {
      const field = definition.fields.get(name)
      return field && attribute(field)
    },
    field(identifier) {
      try {
        const field = definition.fields.get(identifier)
        if (field?.type === 'NUMERIC' && definition.on === 'hash') return attribute(field)
        const location = locate(definition, identifier)
        return (match) => location && orRefusal(loaded(match, location))
      } catch (error) {
        return refusalOf(error)
      }
    },
    allFields: (match) => orRefusal(allFields(match)),
    key: ({ part, doc }) => part.documents.keys.at(doc),
    matchedTerms: (match) => execution.matchedWords(match),
  }
}
