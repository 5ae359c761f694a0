import { reasonsOf, type Walk } from '../values/index.ts'
import { type FieldType, familyOf, type MessageType, type ValueType } from './types.ts'

type Report = (problem: string) => void

export interface Compared {
  readonly package: string
  readonly messages: readonly MessageType[]
}

export function whyProtobufCannotRead(readerFile: Compared, writerFile: Compared): string[] {
  return reasonsOf((walk, report) => {
    if (readerFile.package !== writerFile.package)
      report(`the reader's package is "${readerFile.package}", and the writer's "${writerFile.package}"`)
    // Messages wait in a queue, so a cycle or a long chain of them needs no stack.
    const pairs = new Map<string, readonly [MessageType, MessageType]>()
    const later = (reader: MessageType, writer: MessageType): void => {
      pairs.set(`${reader.name} ${writer.name}`, [reader, writer])
    }
    const pairUp = (readers: readonly MessageType[], writers: readonly MessageType[]): void => {
      const byName = new Map(readers.map((message) => [message.localName, message]))
      for (const writer of writers.filter(({ isMapEntry }) => !isMapEntry)) {
        const reader = byName.get(writer.localName)
        if (reader === undefined) report(`the reader lacks the message ${writer.localName}`)
        else later(reader, writer)
      }
    }
    pairUp(readerFile.messages, writerFile.messages)
    for (const [reader, writer] of pairs.values()) {
      walk.enter(reader.localName)
      walk.spend(reader.fields.size + writer.fields.size + reader.nested.length + writer.nested.length)
      compareOneofs(reader, writer, report)
      compareFields(walk, reader, writer, report, later)
      walk.leave()
      pairUp(reader.nested, writer.nested)
    }
  })
}

function compareFields(
  walk: Walk,
  reader: MessageType,
  writer: MessageType,
  report: Report,
  later: (reader: MessageType, writer: MessageType) => void,
): void {
  for (const { name, number, label } of writer.fields.values())
    if (label === 'required' && !reader.fields.has(number))
      report(`the reader lacks the required field ${name}`)
  for (const wanted of reader.fields.values()) {
    const given = writer.fields.get(wanted.number)
    walk.enter(wanted.name)
    const problem = given && (typeProblem(wanted.type, given.type) ?? labelProblem(wanted, given))
    if (problem !== undefined) report(problem)
    else if (wanted.label === 'required' && given?.label !== 'required')
      report('the reader requires this field, and the writer does not')
    else if (wanted.type.kind === 'message' && given?.type.kind === 'message') later(wanted.type, given.type)
    walk.leave()
  }
}

function typeProblem(reader: ValueType, writer: ValueType): string | undefined {
  const nameOf = (type: ValueType): string =>
    type.kind === 'message' && !type.isMapEntry ? type.localName : ''
  if (familyOf(reader) === familyOf(writer) && nameOf(reader) === nameOf(writer)) return undefined
  const [wanted, given] = [reader, writer].map((type) => (familyOf(type) === 'map' ? 'map' : type.name))
  return `the reader's ${wanted} cannot read the writer's ${given}`
}

/**
 * Returns why the labels of two fields are incompatible, if they are. Repeated numbers are packed, which a reader of one number
 * cannot read.
 */
function labelProblem(reader: FieldType, writer: FieldType): string | undefined {
  if (['bytes', 'message', 'map'].includes(familyOf(reader.type)) || reader.label === writer.label)
    return undefined
  if (writer.label !== 'repeated' && (reader.label === undefined || writer.label === undefined))
    return undefined
  return `the reader's field is ${reader.label ?? 'singular'}, and the writer's ${writer.label}`
}

function compareOneofs(reader: MessageType, writer: MessageType, report: Report): void {
  /** For each oneof of the reader, a field that the writer has too. */
  const firsts = new Map<string, FieldType>()
  /** The writer's oneofs of which the reader has the name or a field. */
  const kept = new Set<string | undefined>()
  for (const { number, oneof } of reader.fields.values()) {
    const given = writer.fields.get(number)
    kept.add(oneof).add(given?.oneof)
    if (oneof === undefined || given === undefined) continue
    const first = firsts.get(oneof)
    if (first === undefined) firsts.set(oneof, given)
    else if (given.oneof === undefined || given.oneof !== first.oneof)
      report(
        `the writer can set both ${first.name} and ${given.name}, which are in the reader's oneof ${oneof}`,
      )
  }
  for (const { name, number, oneof } of writer.fields.values())
    if (oneof !== undefined && kept.has(oneof) && !reader.fields.has(number))
      report(`the reader lacks the field ${name} of the oneof ${oneof}`)
}
