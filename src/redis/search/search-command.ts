// FT.SEARCH: its own options, and its reply.
import type { Steps } from '../../base/util/index.ts'
import { formatDouble, type Reply } from '../codec/index.ts'
import { Arguments, badArgument } from './arguments.ts'
import type { Document, Reader } from './contract.ts'
import { Execution } from './execution.ts'
import { beyondLimit, limits, lookupUnits, Refused, Work } from './limits.ts'
import { allProperties, locate, propertyAt } from './properties.ts'
import { type Order, type Ranked, rank } from './ranking.ts'
import { Request, withTimeout } from './request.ts'
import type { Location } from './schema.ts'
import type { Snapshot } from './snapshot.ts'

/** A property of RETURN. `name` is what the reply calls it. */
interface Returned {
  readonly property: string
  readonly name: string
  readonly location: Location | undefined
}

/** The names and values of a result, alternating. */
type Content = readonly (string | null)[]

interface SearchOptions {
  offset: number
  count: number
  order: Order | undefined
  /** Undefined for the whole document. */
  returned: readonly Returned[] | undefined
  readonly flags: Set<string>
}

const flags = ['NOCONTENT', 'WITHSCORES', 'WITHSORTKEYS', 'WITHPAYLOADS']
const nothing: Content = []
const distanceDigitCount = 12
/** The estimated memory of an item of a reply, without its characters. */
const itemBytes = 32
/** The work of parsing one byte of a JSON path. */
const pathByteUnits = 32

export function* search(snapshot: Snapshot, texts: readonly string[], reader: Reader): Steps<Reply> {
  const args = new Arguments(texts)
  const request = new Request(args, snapshot.definition)
  const options: SearchOptions = {
    offset: 0,
    count: 10,
    order: undefined,
    returned: undefined,
    flags: new Set(),
  }
  while (args.hasMore()) {
    if (args.at > limits.argumentCount) throw beyondLimit('A query', limits.argumentCount, 'arguments')
    const option = args.keyword('FT.SEARCH')
    if (flags.includes(option)) options.flags.add(option)
    else if (option === 'LIMIT') readLimit(args, options)
    else if (option === 'SORTBY') options.order = readOrder(args)
    else if (option === 'RETURN') options.returned = yield* readReturned(args.list(option), snapshot)
    else if (option === 'FILTER') request.readRange(args)
    else if (option === 'GEOFILTER') request.readCircle(args)
    else request.readOption(args, option)
  }
  return yield* withTimeout(answer(new Execution(snapshot, reader), request, options), request, reader)
}

function readLimit(args: Arguments, options: SearchOptions): void {
  options.offset = args.integer('LIMIT')
  options.count = args.integer('LIMIT')
  if (options.count === 0 && options.offset > 0)
    throw new Refused('The `offset` of the LIMIT must be 0 when `num` is 0')
  if (options.offset + options.count > limits.resultCount)
    throw new Refused(`LIMIT exceeds maximum of ${limits.resultCount}`)
}

function readOrder(args: Arguments): Order {
  const property = args.text('SORTBY').replace(/^@/, '')
  return { property, isDescending: !args.takes('ASC') && args.takes('DESC') }
}

function* readReturned(list: readonly string[], { definition }: Snapshot): Steps<Returned[]> {
  const args = new Arguments(list)
  const work = new Work()
  const returned = new Map<string, Returned>()
  while (args.hasMore()) {
    const property = args.text('RETURN')
    const name = args.takes('AS') ? args.text('RETURN') : property
    if (name.length > limits.patternBytes) throw badArgument('RETURN', 'A name is too long')
    if (!returned.has(name)) returned.set(name, { property, name, location: locate(definition, property) })
    if (work.spend(lookupUnits + pathByteUnits * property.length)) yield
  }
  return [...returned.values()]
}

function* answer(execution: Execution, request: Request, options: SearchOptions): Steps<Reply> {
  const { offset, count, order, returned, flags } = options
  const { version } = execution.reader
  const { definition } = execution.snapshot
  const { payloadField } = definition
  yield* execution.prepare(request, count > 0 && (order === undefined || flags.has('WITHSCORES')))
  const { total, ranked } = yield* rank(execution, order, offset + count)
  const hasContent = !flags.has('NOCONTENT') && returned?.length !== 0
  const needsDocument =
    flags.has('WITHPAYLOADS') ||
    (hasContent && (returned?.some(({ property }) => !execution.distances.has(property)) ?? true))
  const [hasScores, hasPayloads, hasSortKeys] = ['WITHSCORES', 'WITHPAYLOADS', 'WITHSORTKEYS'].map((flag) =>
    flags.has(flag),
  )
  const listed = returned ?? impliedProperties(execution, order)
  const results: Reply[] = version === 2 ? [total] : []
  let items = results
  const add = (name: string, item: Reply): unknown =>
    version === 2 ? items.push(item) : items.push({ status: name }, item)
  let bytes = 0
  for (let at = offset; at < ranked.length; at++) {
    const match = ranked[at] as Ranked
    const key = match.part.documents.keys.at(match.doc)
    const document = needsDocument ? execution.load(match, key) : undefined
    let content =
      hasContent && listed.length > 0
        ? yield* valuesOf(execution, match, document, listed, request.dialect)
        : nothing
    if (hasContent && returned === undefined && document !== undefined) {
      const all = yield* allProperties(document, definition, request.dialect)
      content = content.length === 0 ? all : content.concat(all)
    }
    if (version === 3) items = []
    add('id', key)
    if (hasScores) add('score', { double: match.score })
    if (hasPayloads)
      add('payload', (document && payloadField && (yield* propertyAt(document, payloadField))) ?? null)
    if (hasSortKeys) add('sortkey', sortKeyOf(match))
    // RESP2 has a list for a map, and lists of strings are written fastest.
    if (hasContent) add('extra_attributes', version === 2 ? content : { map: content })
    if (version === 3) {
      add('values', [])
      results.push({ map: items })
    }
    bytes += itemBytes + key.length
    for (const text of content) bytes += itemBytes + (text?.length ?? 0)
    if (bytes > limits.replyBytes) throw beyondLimit('A reply', limits.replyBytes, 'bytes')
    if (execution.work.spend(lookupUnits * (4 + (needsDocument ? 8 : 0) + content.length))) yield
  }
  if (version === 2) return results
  return statusMap({
    attributes: [],
    format: { status: 'STRING' },
    results,
    total_results: total,
    warning: [],
  })
}

/** Returns a map whose names are simple strings, as Redis sends them. */
export function statusMap(entries: Readonly<Record<string, Reply>>, ...more: readonly Reply[]): Reply {
  return { map: [...Object.entries(entries).flatMap(([status, value]) => [{ status }, value]), ...more] }
}

function sortKeyOf({ value }: Ranked): Reply {
  if (value === undefined) return null
  return typeof value === 'number' ? `#${formatDouble(value)}` : `$${value}`
}

/** Returns those of the listed properties that a match has. */
function* valuesOf(
  execution: Execution,
  match: Ranked,
  document: Document | undefined,
  listed: readonly Returned[],
  dialect: number,
): Steps<Content> {
  const content: (string | null)[] = []
  for (const { property, name, location } of listed) {
    const value =
      computedValueOf(execution, match, property) ??
      (document && location && (yield* propertyAt(document, location, dialect)))
    if (value !== undefined) content.push(name, value)
    if (execution.work.spend(lookupUnits + (value?.length ?? 0) / 16)) yield
  }
  return content
}

/** Returns the key or a distance of a match, or undefined if the property is neither. */
function computedValueOf(
  { distances }: Execution,
  { part, doc }: Ranked,
  property: string,
): string | undefined {
  if (property === '__key') return part.documents.keys.at(doc)
  const distance = distances.get(property)?.[part.number]?.get(doc)
  return distance === undefined ? undefined : formatDouble(Number(distance.toPrecision(distanceDigitCount)))
}

/** Returns what a reply has before the whole document: the distances, and the sorted property unless the document has it. */
function impliedProperties({ distances, snapshot }: Execution, order: Order | undefined): Returned[] {
  const implied: Returned[] = [...distances.keys()].map((name) => ({
    property: name,
    name,
    location: undefined,
  }))
  const field = order && snapshot.definition.fields.get(order.property)
  if (field !== undefined && (field.name !== field.identifier || field.path !== undefined))
    implied.push({ property: field.name, name: field.name, location: field })
  return implied
}
