// Requests that bring a schema: to register it, to look it up, or to check its compatibility.
import { present } from '../../base/util/index.ts'
import type { Reference } from './contract.ts'
import { requirePermission } from './permissions.ts'
import { errorCodes, Refusal, unsupported } from './refusal.ts'
import { type Call, type GivenSchema, invalidSchema, isSet, numberMax, readSchema } from './request.ts'
import { answerTo, describeVersion, type Resolved, resolve } from './schemas.ts'
import { requireWritable, settingsFor } from './settings.ts'
import type { Schema, Store, Version } from './store.ts'
import { findVersion, liveVersions, requireVersion, versionsOf } from './subjects.ts'

/** They are in one entry. */
const versionsMax = 10_000

export function register(call: Call, subject: string): object {
  const { store, caller } = call
  requirePermission(caller, 'write', subject)
  if (isSet(call, 'force')) throw unsupported('force=true. The level NONE turns the compatibility check off')
  const given = readSchema(call)
  const schema = identify(call, subject, given)
  const live = liveVersions(store, subject)
  const candidates = live.filter(
    ({ id, version }) => id === (given.id ?? id) && version === (given.version ?? version),
  )
  // Serializers register at each start. That must work in every mode.
  const known = findSame(call, schema, candidates)
  if (known !== undefined) return describeVersion(call, subject, known)

  requireWritable(store, subject)
  const isImport = settingsFor(store, subject).mode === 'IMPORT'
  if (isImport !== (given.id !== undefined)) {
    const text = isImport ? 'is in import mode, so the schema needs an id' : 'is not in import mode'
    throw new Refusal(errorCodes.notPermitted, `Subject '${subject}' ${text}`)
  }
  const all = store.versions(subject)
  const next = (all.at(-1)?.version ?? 0) + 1
  const { version = next } = given
  // All subjects share the ids.
  if (isImport) requirePermission(caller, 'alter-configs', undefined)
  else {
    if (version !== next) throw invalidSchema(`the next version is ${next}, not ${version}`)
    requireLiveReferences(store, schema)
    const reasons = incompatibilities(call, subject, schema, live)
    if (reasons.length > 0) {
      const text = `Schema being registered is incompatible with an earlier schema for subject "${subject}"`
      throw new Refusal(errorCodes.incompatible, `${text}, details: [${reasons.join(', ')}]`)
    }
  }
  const added = { version, id: given.id ?? idsOf(store, schema)[0] ?? store.lastId + 1 }
  add(store, subject, added, schema)
  return describeVersion(call, subject, added, schema)
}

export function lookUp(call: Call, subject: string): object {
  requirePermission(call.caller, 'describe', subject)
  const given = readSchema(call)
  const versions = versionsOf(call.store, subject, isSet(call, 'deleted'))
  const schema = identify(call, subject, given)
  const found = findSame(call, schema, versions) ?? findEquivalent(call, schema, versions)
  if (found === undefined) throw new Refusal(errorCodes.schemaNotFound, 'Schema not found')
  return describeVersion(call, subject, found)
}

/** Without a version, it checks like `register`. A subject without versions accepts every schema. */
export function checkCompatibility(call: Call, subject: string, wanted?: number): object {
  requirePermission(call.caller, 'describe', subject)
  const isVerbose = isSet(call, 'verbose')
  const live = liveVersions(call.store, subject)
  const isAgainstAll = wanted === undefined || (wanted < 0 && live.length === 0)
  const earlier = isAgainstAll ? live : [requireVersion(live, wanted)]
  let messages: readonly string[]
  try {
    const schema = identify(call, subject, readSchema(call))
    requireLiveReferences(call.store, schema)
    messages = incompatibilities(call, subject, schema, earlier)
  } catch (error) {
    if (!isVerbose || !(error instanceof Refusal) || error.code !== errorCodes.invalidSchema) throw error
    messages = [error.message]
  }
  return { is_compatible: messages.length === 0, ...(isVerbose && { messages }) }
}

/** The schema as it would be stored. */
function identify(call: Call, subject: string, { type, text, references }: GivenSchema): Schema {
  const { normalize, mode } = settingsFor(call.store, subject)
  const normalizes = mode !== 'IMPORT' && (isSet(call, 'normalize') || normalize === true)
  const pins = references.map((reference) => pinned(call, reference))
  return respelled(
    call,
    { type, references: pins, guid: '', size: text.length, text: () => text },
    normalizes,
  )
}

function respelled(call: Call, schema: Schema, normalizes: boolean): Schema {
  const references = normalizes
    ? schema.references.toSorted((left, right) => (left.name < right.name ? -1 : 1))
    : schema.references
  const { key, source } = resolve(call.store, schema)
  const { text, guid } = answerTo(call, `identify ${JSON.stringify([key, references, normalizes])}`, () => ({
    kind: 'identify',
    source: source(),
    references,
    normalizes,
  }))
  const cause = 'the answer has the text and its hash'
  return { ...schema, references, guid: present(guid, cause), text: () => present(text, cause) }
}

/** The reference with a number in place of "latest". */
function pinned({ store, caller }: Call, reference: Reference): Reference {
  requirePermission(caller, 'describe', reference.subject)
  const found = findVersion(store.versions(reference.subject), reference.version)
  if (found === undefined) throw missing(reference)
  return { ...reference, version: found.version }
}

function requireLiveReferences(store: Store, { references }: Schema): void {
  const deleted = references.find(
    ({ subject, version }) => findVersion(store.versions(subject), version)?.isDeleted,
  )
  if (deleted !== undefined) throw missing(deleted)
}

function missing({ subject, version }: Reference): Refusal {
  return invalidSchema(`it refers to version ${version} of subject '${subject}', which does not exist`)
}

/** MD5 has collisions, and does not cover the type. */
function idsOf(store: Store, schema: Schema): number[] {
  return store.idsWith(schema.guid).filter((id) => {
    const { type, references, text } = store.schema(id)
    const hasSameReferences = JSON.stringify(references) === JSON.stringify(schema.references)
    return type === schema.type && hasSameReferences && text() === schema.text()
  })
}

/** Java's Avro serializer knows no references. It sends a schema in which they are inlined. */
function findSame(call: Call, schema: Schema, versions: readonly Version[]): Version | undefined {
  const ids = idsOf(call.store, schema)
  const same = versions.findLast(({ id }) => ids.includes(id))
  if (same !== undefined || schema.type !== 'AVRO' || schema.references.length > 0) return same
  return versions.findLast(({ id }) => {
    const stored = call.store.schema(id)
    if (stored.type !== 'AVRO' || stored.references.length === 0) return false
    const { key, source } = resolve(call.store, stored)
    return call.ask(`inline ${key}`, () => ({ kind: 'inline', source: source() })).guid === schema.guid
  })
}

/** Serializers for Protobuf send a compiled descriptor, whose text is spelled unlike the file that was registered. */
function findEquivalent(call: Call, schema: Schema, versions: readonly Version[]): Version | undefined {
  if (schema.type !== 'PROTOBUF') return undefined
  const { guid } = respelled(call, schema, true)
  return versions.findLast(({ id }) => respelled(call, call.store.schema(id), true).guid === guid)
}

/** The reasons for the latest of the versions that does not fit. */
function incompatibilities(
  call: Call,
  subject: string,
  schema: Schema,
  earlier: readonly Version[],
): string[] {
  const { store } = call
  const level = settingsFor(store, subject).compatibility
  if (level === 'NONE') return []
  const added = resolve(store, schema)
  for (const { id, version } of earlier.slice(level.endsWith('_TRANSITIVE') ? 0 : -1).reverse()) {
    const old = resolve(store, store.schema(id))
    const backward = level.startsWith('FORWARD') ? [] : whyCannotRead(call, added, old)
    const forward = level.startsWith('BACKWARD') ? [] : whyCannotRead(call, old, added)
    const reasons = [
      ...backward.map((reason) => `${level}: the new schema cannot read version ${version}: ${reason}`),
      ...forward.map((reason) => `${level}: version ${version} cannot read the new schema: ${reason}`),
    ]
    if (reasons.length > 0) return reasons
  }
  return []
}

function whyCannotRead(call: Call, reader: Resolved, writer: Resolved): readonly string[] {
  const { reasons } = answerTo(call, `compare ${reader.key} ${writer.key}`, () => ({
    kind: 'compare',
    reader: reader.source(),
    writer: writer.source(),
  }))
  return present(reasons, 'the answer has reasons')
}

/** The version replaces deleted earlier ones with its schema. An import overwrites nothing. */
function add(store: Store, subject: string, added: Version, schema: Schema): void {
  const refuse = (text: string): Refusal => new Refusal(errorCodes.notPermitted, text)
  const isReplaced = ({ id, version, isDeleted }: Version): boolean =>
    isDeleted === true && id === added.id && version <= added.version
  const kept = store
    .versions(subject)
    .filter(
      (each) =>
        !isReplaced(each) ||
        (each.version < added.version && store.referrers(subject, each.version).length > 0),
    )
  if (kept.some(({ version }) => version === added.version))
    throw refuse(`Subject '${subject}' has a version ${added.version}: delete it permanently first`)
  if (kept.length >= versionsMax)
    throw refuse(`Subject '${subject}' has ${versionsMax} versions: delete some permanently`)
  if (Math.max(added.id, added.version) > numberMax) throw refuse(`Ids and versions end at ${numberMax}`)
  if (!store.has(added.id)) store.addSchema(added.id, schema)
  else if (!idsOf(store, schema).includes(added.id)) throw refuse(`Another schema has the id ${added.id}`)
  store.setVersions(
    subject,
    [...kept, added].sort((left, right) => left.version - right.version),
  )
}
