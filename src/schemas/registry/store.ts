import { concatBytes, present, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { headName, storedBytesMax, type Usage } from '../registry-usage/index.ts'
import type { SchemaReference, SchemaType } from '../values/index.ts'
import type { Entries, Entry, Outcome } from './contract.ts'
import { errorCodes, Refusal } from './refusal.ts'

/** The limits of the catalog, for an entry and for one command. */
const entryBytesMax = 1024 * 1024
const changesMax = 1_000

const subjectPrefix = 'schemas/subject/'
const lineFeed = 0x0a

/** The settings of a subject, or of the registry. What is undefined is inherited. */
export interface Settings {
  readonly compatibility?: string | undefined
  readonly normalize?: boolean | undefined
  readonly validateNewSchemas?: boolean | undefined
  readonly mode?: string | undefined
}

export interface Version {
  readonly version: number
  readonly id: number
  readonly isDeleted?: true
}

interface Subject extends Settings {
  /** The versions, in ascending order. */
  readonly versions: readonly Version[]
}

interface Head extends Settings, Usage {
  readonly lastId: number
}

export interface Schema {
  /** The id, which only a stored schema has. */
  readonly id?: number
  readonly type: SchemaType
  readonly references: readonly SchemaReference[]
  readonly guid: string
  /** Set only by an import: the hashes of the canonical text and of other spellings, unless they all equal `guid`. */
  readonly otherGuids?: readonly string[]
  /** The size of the text in bytes. Before the schema is stored, that is an estimate. */
  readonly size: number
  /** Returns the text, which is decoded on demand. */
  text(): string
}

/** Caches the decoded entries. Entries never change, and the rules may run many times for one request. */
const decoded = new WeakMap<Entry, unknown>()

/** The registry in the entries of the catalog. It collects changes, which its reads do not show. */
export class Store {
  readonly #catalog: Entries
  readonly #changes = new Map<string, Uint8Array | undefined>()
  #head: Head

  constructor(catalog: Entries) {
    this.#catalog = catalog
    this.#head = headOf(catalog)
  }

  get lastId(): number {
    return this.#head.lastId
  }

  /** Returns the own settings of a subject, or without a subject those of the registry. */
  settings(subject: string | undefined): Settings {
    return subject === undefined ? this.#head : this.#subject(subject)
  }

  /** Returns the versions of a subject, including the soft-deleted ones. */
  versions(subject: string): readonly Version[] {
    return this.#subject(subject).versions
  }

  /** Returns the subjects with a prefix, sorted. Some may have only settings, and no versions. */
  subjects(prefix: string): string[] {
    return this.#catalog.entries(subjectPrefix + prefix).map(({ name }) => name.slice(subjectPrefix.length))
  }

  has(id: number): boolean {
    return this.#catalog.get(schemaName(id)) !== undefined
  }

  schema(id: number): Schema {
    const entry = present(this.#catalog.get(schemaName(id)), 'each version has its schema')
    const { value } = entry
    const start = value.indexOf(lineFeed) + 1
    const text = (): string => textOf(value.subarray(start))
    return { ...firstLineOf<Omit<Schema, 'size' | 'text'>>(entry), id, size: value.length - start, text }
  }

  /** Returns the ids of the schemas with a GUID. There can be several, because an import can give one schema several ids. */
  idsWith(guid: string): number[] {
    // The index is checked: a node of a release that knows no `otherGuids` leaves their entries behind when it deletes a schema.
    return this.#idsAfter(guidPrefix(guid)).filter(
      (id) => this.has(id) && guidsOf(this.schema(id)).includes(guid),
    )
  }

  subjectsWith(id: number): string[] {
    return this.#namesAfter(usePrefix(id))
  }

  hasSubjectWith(id: number, isWanted: (subject: string) => boolean): boolean {
    const prefix = usePrefix(id)
    return this.#catalog.entries(prefix).some(({ name }) => isWanted(name.slice(prefix.length)))
  }

  /** The ids of the schemas that refer to a version. */
  referrers(subject: string, version: number): number[] {
    return this.#idsAfter(referrerPrefix({ subject, version }))
  }

  /** Stores a schema under an id. It may replace another spelling of the same schema. */
  setSchema(id: number, schema: Schema): void {
    const { type, references, guid, otherGuids, text } = schema
    const value = concatBytes([
      encode({ type, references, guid, otherGuids }),
      Uint8Array.of(lineFeed),
      utf8Encode(text()),
    ])
    this.#changes.set(schemaName(id), value)
    for (const name of indexNames(id, schema)) this.#changes.set(name, new Uint8Array())
    if (this.has(id)) return
    const { lastId, schemaCount } = this.#head
    this.#head = { ...this.#head, lastId: Math.max(lastId, id), schemaCount: schemaCount + 1 }
  }

  /**
   * Sets the versions of a subject. A schema is removed when no version in any subject has it, and a subject's settings are
   * removed with its last version.
   */
  setVersions(subject: string, versions: readonly Version[]): void {
    const before = new Set(this.versions(subject).map(({ id }) => id))
    for (const id of new Set(versions.map((version) => version.id)))
      if (!before.delete(id)) this.#changes.set(usePrefix(id) + subject, new Uint8Array())
    for (const id of before) {
      this.#changes.set(usePrefix(id) + subject, undefined)
      if (this.#catalog.entries(usePrefix(id)).length === 1) this.#removeSchema(id)
    }
    this.#setSubject(subject, { ...(versions.length > 0 && this.#subject(subject)), versions })
  }

  changeSettings(subject: string | undefined, changes: Settings): void {
    if (subject === undefined) this.#head = { ...this.#head, ...changes }
    else this.#setSubject(subject, { ...this.#subject(subject), ...changes })
  }

  /** Returns the collected changes. Throws a `Refusal` if they exceed a limit. */
  finish(): Outcome['changes'] {
    const catalog = this.#catalog
    const before = headOf(catalog)
    if (this.#changes.size === 0 && this.#head === before) return []
    if (this.#changes.size >= changesMax) {
      const text = 'This subject has too many versions for one request: first delete some of them permanently'
      throw new Refusal(errorCodes.notPermitted, text)
    }
    let { bytes } = before
    for (const [name, value] of this.#changes) {
      if (value !== undefined && value.length > entryBytesMax)
        throw new Refusal(
          errorCodes.tooLarge,
          `The schema has ${value.length} bytes, allowed are ${entryBytesMax}`,
        )
      bytes += sizeOf(name, value) - sizeOf(name, catalog.get(name)?.value)
    }
    // The limit applies only to new entries, because a soft delete adds a few bytes and must work in a full registry.
    if (bytes > storedBytesMax && [...this.#changes].some(([name, value]) => value && !catalog.get(name))) {
      const text = `The registry is limited to ${storedBytesMax} bytes: delete unused subjects permanently`
      throw new Refusal(errorCodes.notPermitted, text)
    }
    return [
      {
        name: headName,
        value: encode({ ...this.#head, bytes }),
        expected: catalog.get(headName)?.version ?? 0,
      },
      ...Array.from(this.#changes, ([name, value]) => ({ name, value, expected: undefined })),
    ]
  }

  #subject(name: string): Subject {
    const entry = this.#catalog.get(subjectPrefix + name)
    return entry === undefined ? { versions: [] } : firstLineOf(entry)
  }

  #setSubject(name: string, subject: Subject): void {
    const { versions, ...settings } = subject
    const isEmpty = versions.length === 0 && Object.values(settings).every((value) => value === undefined)
    this.#changes.set(subjectPrefix + name, isEmpty ? undefined : encode(subject))
  }

  #removeSchema(id: number): void {
    for (const name of [schemaName(id), ...indexNames(id, this.schema(id))])
      this.#changes.set(name, undefined)
    this.#head = { ...this.#head, schemaCount: this.#head.schemaCount - 1 }
  }

  #namesAfter(prefix: string): string[] {
    return this.#catalog.entries(prefix).map(({ name }) => name.slice(prefix.length))
  }

  #idsAfter(prefix: string): number[] {
    return this.#namesAfter(prefix)
      .map(Number)
      .sort((left, right) => left - right)
  }
}

export function guidsOf({ guid, otherGuids = [] }: Schema): string[] {
  return [guid, ...otherGuids]
}

const emptyHead: Head = { lastId: 0, schemaCount: 0, bytes: 0 }

function headOf(catalog: Entries): Head {
  const entry = catalog.get(headName)
  return entry === undefined ? emptyHead : firstLineOf(entry)
}

function schemaName(id: number): string {
  return `schemas/id/${id}`
}

function guidPrefix(guid: string): string {
  return `schemas/guid/${guid}/`
}

function usePrefix(id: number): string {
  return `schemas/use/${id}/`
}

/** The prefix ends with a tab, which no subject contains. */
function referrerPrefix({ subject, version }: Omit<SchemaReference, 'name'>): string {
  return `schemas/referrer/${version}/${subject}\t`
}

function indexNames(id: number, schema: Schema): string[] {
  return [...guidsOf(schema).map(guidPrefix), ...schema.references.map(referrerPrefix)].map(
    (prefix) => prefix + id,
  )
}

function firstLineOf<Value>(entry: Entry): Value {
  if (!decoded.has(entry)) {
    const end = entry.value.indexOf(lineFeed)
    decoded.set(entry, JSON.parse(textOf(end < 0 ? entry.value : entry.value.subarray(0, end))))
  }
  return decoded.get(entry) as Value
}

function textOf(bytes: Uint8Array): string {
  return present(utf8Decode(bytes), 'the registry stores UTF-8')
}

function encode(value: object): Uint8Array {
  return utf8Encode(JSON.stringify(value))
}

function sizeOf(name: string, value: Uint8Array | undefined): number {
  return value === undefined ? 0 : utf8Encode(name).length + value.length
}
