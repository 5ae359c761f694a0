// Stored schemas: their imports, their form in replies, and the routes /schemas.
import { present } from '../../base/util/index.ts'
import { type SchemaSource, schemaLimits } from '../values/index.ts'
import { denial, may } from './permissions.ts'
import { errorCodes, Refusal } from './refusal.ts'
import { type Call, invalidSchema, isSet, pageOf, readGuid, shown, withoutContext } from './request.ts'
import type { Schema, Store, Version } from './store.ts'

/** The default limit for a list of schemas, as in Confluent's registry. */
const listedMax = 1_000

/** A schema with all that it imports. */
export interface Resolved {
  /** A key that differs if the schema or one of its imports does. */
  readonly key: string
  /** The size of all the texts together, in bytes. */
  readonly size: number
  source(): SchemaSource
}

export function resolve(store: Store, schema: Schema): Resolved {
  const { importsMax, textBytesMax } = schemaLimits
  const seen = new Set<string>()
  const imported: (Schema & { readonly name: string })[] = []
  const visit = ({ references }: Schema): void => {
    for (const { name, subject, version } of references) {
      if (seen.has(name)) continue
      if (seen.add(name).size > importsMax) throw invalidSchema(`it imports more than ${importsMax} schemas`)
      const found = store.versions(subject).find((each) => each.version === version)
      const inner = store.schema(present(found, 'a referenced version stays').id)
      if (inner.type !== schema.type)
        throw invalidSchema(`the reference ${shown(name)} has the type ${inner.type}`)
      visit(inner)
      imported.push({ ...inner, name })
    }
  }
  visit(schema)
  const importedSize = imported.reduce((sum, { size }) => sum + size, 0)
  // The parser has the exact limit. This one only bounds the size of the request to it.
  if (importedSize > 2 * textBytesMax) throw invalidSchema(`it imports more than ${textBytesMax} bytes`)
  const source = (): SchemaSource => ({
    type: schema.type,
    text: schema.text(),
    imports: imported.map(({ name, text }) => ({ name, text: text() })),
  })
  const names = [schema, ...imported].map(({ id = '', guid }) => `${id}/${guid}`)
  return { key: [schema.type, ...names].join(), size: schema.size + importedSize, source }
}

/** The fields that all replies with a schema have. Its text is in the format that the query asks for. */
export function describe(call: Call, schema: Schema): { readonly schema: string } {
  const format = call.query.get('format')?.trim() ?? ''
  if (format === '') return fieldsOf(schema, schema.text())
  const { key, source } = resolve(call.store, schema)
  const { text, problem } = call.ask(`format ${key}`, () => ({ kind: 'format', source: source(), format }))
  if (problem !== undefined) throw new Refusal(errorCodes.invalidSchema, problem)
  return fieldsOf(schema, present(text, 'the answer has the text'))
}

export function describeVersion(
  call: Call,
  subject: string,
  { version, id, isDeleted }: Version,
  schema: Schema = call.store.schema(id),
): { readonly schema: string } {
  const place = { subject, version, id, deleted: isDeleted }
  return { ...place, ...describe(call, schema) }
}

function fieldsOf({ guid, type, references }: Schema, text: string): { readonly schema: string } {
  const fields = { guid, schemaType: type, ...(references.length > 0 && { references }) }
  return { ...fields, schema: text }
}

export function getSchema(call: Call, idText: string): { readonly schema: string } {
  const { store, query } = call
  const id = readableId(call, idText)
  const subject = withoutContext(query.get('subject') ?? '')
  const own = may(call.caller, 'describe', subject)
    ? store.versions(subject).findLast((each) => each.id === id)
    : undefined
  const more = {
    ...(own && { subject, version: own.version }),
    ...(isSet(call, 'fetchMaxId') && { maxId: store.lastId }),
  }
  return { ...more, ...describe(call, store.schema(id)) }
}

export function getSchemaByGuid(call: Call, guid: string): object {
  const wanted = readGuid(guid)
  const ids = wanted === undefined ? [] : call.store.idsWith(wanted)
  const id = ids.find((each) => isReadable(call, each)) ?? ids[0]
  if (id === undefined) throw notFound(guid)
  return describe(call, call.store.schema(readableId(call, String(id))))
}

export function listVersionsOfSchema(call: Call, idText: string): object {
  return pageOf(call, usesOf(call, idText))
}

export function listSubjectsOfSchema(call: Call, idText: string): object {
  return pageOf(call, [...new Set(usesOf(call, idText).map(({ subject }) => subject))])
}

/** Returns a function for each item of the list, so that they are made one by one: together they can be large. */
export function listSchemas(call: Call): (() => object)[] {
  const { store } = call
  const [withDeleted, isLatestOnly] = [isSet(call, 'deleted'), isSet(call, 'latestOnly')]
  const all = visibleSubjects(call).flatMap((subject) => {
    const versions = store.versions(subject).filter(({ isDeleted }) => withDeleted || !isDeleted)
    return versions.slice(isLatestOnly ? -1 : 0).map((version) => ({ subject, version }))
  })
  return pageOf(call, all, listedMax).map(({ subject, version: { version, id, isDeleted } }) => {
    const schema = store.schema(id)
    return () => ({ subject, version, id, deleted: isDeleted, ...fieldsOf(schema, schema.text()) })
  })
}

/** Returns the subjects that have the prefix of the query, and that the caller may see. */
export function visibleSubjects({ store, caller, query }: Call): string[] {
  const prefix = withoutContext(query.get('subjectPrefix') ?? '')
  return store.subjects(prefix).filter((subject) => may(caller, 'describe', subject))
}

function usesOf(call: Call, idText: string): { subject: string; version: number }[] {
  const { store, caller } = call
  const [id, withDeleted] = [readableId(call, idText), isSet(call, 'deleted')]
  return store
    .subjectsWith(id)
    .filter((subject) => may(caller, 'describe', subject))
    .flatMap((subject) =>
      store
        .versions(subject)
        .filter((each) => each.id === id && (withDeleted || !each.isDeleted))
        .map(({ version }) => ({ subject, version })),
    )
}

function readableId(call: Call, text: string): number {
  const id = Number(text)
  if (!/^\d+$/.test(text) || !call.store.has(id)) throw notFound(text)
  if (isReadable(call, id)) return id
  throw denial(call.caller, `the permission describe on a topic with schema ${id}`)
}

function isReadable({ store, caller }: Call, id: number): boolean {
  return store.hasSubjectWith(id, (subject) => may(caller, 'describe', subject))
}

function notFound(name: string): Refusal {
  return new Refusal(errorCodes.schemaNotFound, `Schema ${name.slice(0, 100)} not found`)
}
