// Finds the stored schemas that are the same as the one in a request.
import { present, utf8Encode } from '../../base/util/index.ts'
import type { SchemaReference } from '../values/index.ts'
import type { Identification, ParserResponse } from './contract.ts'
import { requirePermission } from './permissions.ts'
import { errorCodes, Refusal } from './refusal.ts'
import { type Call, type GivenSchema, invalidSchema, isSet } from './request.ts'
import { type Resolved, resolve } from './schemas.ts'
import { settingsFor } from './settings.ts'
import type { Schema, Version } from './store.ts'
import { findVersion } from './subjects.ts'

/**
 * The limits for one `find` request to the parser. The rules run again after each, so one for each version would take quadratic
 * time.
 */
const batchSchemasMax = 500
const batchBytesMax = 256 * 1024

/** The schema of a request. */
export interface Identified extends Pick<ParserResponse, 'problem' | 'problemAsNew' | 'keepsText'> {
  /** The schema as it is written. */
  readonly literal: Schema
  /** The schema as a registration stores it. Undefined if it has a `problem`. */
  readonly canonical: Schema | undefined
  /** The ids of the schemas that differ from it at most in layout. */
  readonly ids: readonly number[]
}

export function identify(call: Call, subject: string, given: GivenSchema): Identified {
  const { store } = call
  const { normalize, mode } = settingsFor(store, subject)
  const normalizes = mode !== 'IMPORT' && (isSet(call, 'normalize') || normalize === true)
  const importing = mode === 'IMPORT' ? { hasGuid: given.guid !== undefined } : undefined
  const pins = given.references.map((reference) => pinned(call, reference))
  const written = {
    type: given.type,
    references: pins,
    guid: '',
    size: given.text.length,
    text: () => given.text,
  }
  const references = normalizes ? byName(pins) : pins
  const { text, guid, literalGuid, ...verdicts } = parserResponseFor(call, written, {
    references,
    normalizes,
    importing,
  })
  const literal = {
    ...written,
    references,
    guid: present(literalGuid, 'the answer has the hash of the text'),
  }
  const canonical =
    guid === undefined || text === undefined ? undefined : { ...literal, guid, text: () => text }

  // A hash only finds the candidates: MD5 has collisions and does not cover the type, and an import names its own GUID.
  const isSame = (stored: Schema): boolean => {
    if (stored.type !== given.type || !areEqual(stored.references, references)) return false
    if (canonical === undefined) return stored.text() === given.text
    return stored.text() === text || (!isCanonical(stored) && canonicalTextOf(call, stored) === text)
  }
  const candidates = new Set([literal, canonical ?? literal].flatMap((each) => store.idsWith(each.guid)))
  return { ...verdicts, literal, canonical, ids: [...candidates].filter((id) => isSame(store.schema(id))) }
}

/** Returns the canonical schema, and refuses one that cannot be read. */
export function canonicalOf({ canonical, problem }: Identified): Schema {
  if (canonical !== undefined) return canonical
  throw new Refusal(errorCodes.invalidSchema, present(problem, 'a schema has a canonical text or a problem'))
}

/**
 * Returns the latest of the versions that a registration of the schema would repeat. For Avro that goes by identity, not only by
 * text: libraries print attributes in their own order, and Java's serializer sends a schema in which the references are inlined.
 */
export function findSame(call: Call, schema: Identified, versions: readonly Version[]): Version | undefined {
  const { canonical, ids } = schema
  const same = versions.findLast(({ id }) => ids.includes(id))
  if (same !== undefined || canonical?.type !== 'AVRO') return same
  const size = utf8Encode(canonical.text()).length
  return findByIdentity(call, canonical, versions, (stored) => {
    if (!areEqual(stored.references, canonical.references)) return canonical.references.length === 0
    // Another order of attributes does not change the size of a canonical text, so most versions need no parsing.
    return stored.size === size || !isCanonical(stored)
  })
}

/**
 * Returns the latest version of Protobuf that is the same schema in another spelling. Serializers send a compiled descriptor,
 * whose text is spelled unlike the file that was registered.
 */
export function findRespelled(call: Call, schema: Schema, versions: readonly Version[]): Version | undefined {
  if (schema.type !== 'PROTOBUF') return undefined
  const references = byName(schema.references)
  return findByIdentity(call, schema, versions, (stored) => areEqual(byName(stored.references), references))
}

export function missing({ subject, version }: SchemaReference): Refusal {
  return invalidSchema(`it refers to version ${version} of subject '${subject}', which does not exist`)
}

function findByIdentity(
  call: Call,
  schema: Schema,
  versions: readonly Version[],
  isCandidate: (stored: Schema) => boolean,
): Version | undefined {
  const { store } = call
  const wanted = resolve(store, schema)
  let batch: (Resolved & { readonly version: Version })[] = []
  let batchBytes = 0
  const search = (): Version | undefined => {
    const asked = batch
    batch = []
    batchBytes = 0
    if (asked.length === 0) return undefined
    const { index } = call.ask(`find ${wanted.key} ${asked.map(({ key }) => key).join(' ')}`, () => ({
      kind: 'find',
      source: wanted.source(),
      among: asked.map(({ source }) => source()),
    }))
    return asked[present(index, 'the answer has an index')]?.version
  }
  for (const version of versions.toReversed()) {
    const stored = store.schema(version.id)
    if (stored.type !== schema.type || !isCandidate(stored)) continue
    const resolved = resolve(store, stored)
    batch.push({ ...resolved, version })
    batchBytes += resolved.size
    const found = batch.length >= batchSchemasMax || batchBytes >= batchBytesMax ? search() : undefined
    if (found !== undefined) return found
  }
  return search()
}

/**
 * Whether the stored text is canonical. If not, an import may have kept it as it was written. A text that cannot be read counts
 * as canonical.
 */
function isCanonical({ otherGuids }: Schema): boolean {
  return otherGuids === undefined
}

function canonicalTextOf(call: Call, stored: Schema): string | undefined {
  return parserResponseFor(call, stored, { references: stored.references, normalizes: false }).text
}

function parserResponseFor(call: Call, schema: Schema, how: Identification): ParserResponse {
  const { key, source } = resolve(call.store, schema)
  return call.ask(`identify ${key} ${JSON.stringify(how)}`, () => ({
    kind: 'identify',
    source: source(),
    ...how,
  }))
}

/** The reference with a number in place of "latest". */
function pinned({ store, caller }: Call, reference: SchemaReference): SchemaReference {
  requirePermission(caller, 'describe', reference.subject)
  const found = findVersion(store.versions(reference.subject), reference.version)
  if (found === undefined) throw missing(reference)
  return { ...reference, version: found.version }
}

function byName(references: readonly SchemaReference[]): SchemaReference[] {
  return references.toSorted((left, right) => (left.name < right.name ? -1 : 1))
}

function areEqual(left: readonly SchemaReference[], right: readonly SchemaReference[]): boolean {
  return left.length === right.length && JSON.stringify(left) === JSON.stringify(right)
}
