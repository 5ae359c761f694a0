/** Schema resolution: which part of a reader's schema takes a part of the writer's. The check and the decoder share it. */
import { isQuorateError } from '../../base/util/index.ts'
import { reasonsOf, Walk } from '../values/index.ts'
import { defaultBytes } from './encode.ts'
import { type AvroType, type Field, lastName, nameOf, type RecordType } from './types.ts'

/** The limit for encoding one default. Defaults can contain defaults, so a short schema can have a huge one. */
const defaultStepsMax = 10_000
const promotions: Partial<Record<AvroType['kind'], readonly string[]>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string'],
}

export const unclearAliases = 'aliases make it unclear which field of the writer this is'

/** The type or branch of `reader` that takes the values of `writer`, which is no union. */
export function matchOf(walk: Walk, reader: AvroType, writer: AvroType): AvroType | undefined {
  if (reader.kind !== 'union') return matches(walk, reader, writer) ? reader : undefined
  const same = reader.branches[reader.indexes.get(nameOf(writer)) ?? -1]
  if (same?.kind === writer.kind) return same
  const fitting = reader.branches.filter((branch) => matches(walk, branch, writer))
  return (
    fitting.find((branch) => 'aliases' in branch && branch.aliases.includes(nameOf(writer))) ?? fitting[0]
  )
}

function matches(walk: Walk, reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) return promotions[writer.kind]?.includes(reader.kind) === true
  if (!('name' in reader && 'name' in writer)) return true
  walk.spend(1 + reader.aliases.length)
  return lastName(reader.name) === lastName(writer.name) || reader.aliases.includes(writer.name)
}

/** Returns why two types that match would still give a wrong value, or undefined if they would not. */
export function conflictOf(reader: AvroType, writer: AvroType): string | undefined {
  if (reader.kind === 'fixed' && writer.kind === 'fixed' && reader.size !== writer.size)
    return `the reader takes ${reader.size} bytes, and the writer has ${writer.size}`
  const [wanted, given] = [reader.decimal, writer.decimal]
  const isOtherDecimal =
    wanted && given && (wanted.scale !== given.scale || wanted.precision < given.precision)
  const [a, b] = [reader.attributes.logicalType, writer.attributes.logicalType]
  const isOtherUnit = typeof a === 'string' && typeof b === 'string' && a !== b
  const isDecimalAsText = (wanted ?? given) && (reader.kind === 'string' || writer.kind === 'string')
  return isOtherDecimal || isOtherUnit || isDecimalAsText ? mismatch(reader, writer) : undefined
}

export function mismatch(reader: AvroType, writer: AvroType): string {
  return `the reader's ${describe(reader)} cannot read the writer's ${describe(writer)}`
}

/** The fields of `writer` that have the name or an alias of `field`. More than one is a conflict. */
export function sourcesOf(field: Field, writer: RecordType): Field[] {
  return [...new Set([field.name, ...field.aliases])].flatMap((name) => writer.fields.get(name) ?? [])
}

export function whyAvroCannotRead(readerRoot: AvroType, writerRoot: AvroType): string[] {
  return reasonsOf((walk, report) => {
    // Records wait in a queue, so a cycle or a long chain of them needs no stack.
    const pairs = new Map<string, readonly [RecordType, RecordType]>()
    const compare = (wanted: AvroType, writer: AvroType): void => {
      walk.spend(1)
      if (writer.kind === 'union') {
        for (const branch of writer.branches) compare(wanted, branch)
        return
      }
      const reader = matchOf(walk, wanted, writer)
      const conflict = reader && conflictOf(reader, writer)
      if (reader === undefined || conflict !== undefined) report(conflict ?? mismatch(wanted, writer))
      else if ('items' in reader && 'items' in writer) compare(reader.items, writer.items)
      else if (reader.kind === 'record' && writer.kind === 'record')
        pairs.set(`${reader.name} ${writer.name}`, [reader, writer])
      else if (reader.kind === 'enum' && writer.kind === 'enum' && reader.default === undefined) {
        walk.spend(writer.symbols.length / 16)
        const lost = writer.symbols.find((symbol) => !reader.indexes.has(symbol))
        if (lost !== undefined) report(`the reader's enum ${reader.name} lacks ${lost}, and has no default`)
      }
    }
    compare(readerRoot, writerRoot)
    for (const [reader, writer] of pairs.values()) {
      const taken = new Set<Field>()
      for (const field of reader.fields.values()) {
        walk.enter(`${lastName(reader.name)}.${field.name}`)
        walk.spend(field.aliases.length)
        const [source, second] = sourcesOf(field, writer)
        if (source === undefined) {
          const problem = defaultProblem(walk, field)
          if (problem !== undefined) report(`the writer lacks this field, and the reader ${problem}`)
        } else if (second === undefined && !taken.has(source)) compare(field.type, source.type)
        else report(unclearAliases)
        if (source !== undefined) taken.add(source)
        walk.leave()
      }
    }
  })
}

function defaultProblem(walk: Walk, field: Field): string | undefined {
  if (field.default === undefined) return 'has no default for it'
  const inner = new Walk(defaultStepsMax)
  try {
    defaultBytes(inner, field)
    return undefined
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return `has an invalid default for it: ${error.message}`
  } finally {
    walk.spend(inner.steps)
  }
}

function describe(type: AvroType): string {
  if (type.kind === 'union') return `union of ${type.branches.slice(0, 10).map(nameOf).join(', ')}`
  if (type.decimal !== undefined) return `decimal(${type.decimal.precision}, ${type.decimal.scale})`
  const { logicalType } = type.attributes
  if (typeof logicalType === 'string') return `${type.kind} (${logicalType.slice(0, 40)})`
  return 'name' in type ? `${type.kind} ${type.name}` : type.kind
}
