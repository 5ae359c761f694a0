// Requests that bring a schema: to register it, to look it up, or to check its compatibility.
import { present } from '../../base/util/index.ts'
import type { KeyedParserRequest } from './contract.ts'
import { canonicalOf, findRespelled, findSame, type Identified, identify, missing } from './identity.ts'
import { importVersion } from './import.ts'
import { requirePermission } from './permissions.ts'
import { errorCodes, Refusal, unsupported } from './refusal.ts'
import { type Call, invalidSchema, isSet, readSchema } from './request.ts'
import { describeVersion, type Resolved, resolve } from './schemas.ts'
import { requireWritable, settingsFor } from './settings.ts'
import type { Schema, Store, Version } from './store.ts'
import { addVersion, findVersion, liveVersions, requireVersion, versionsOf } from './subjects.ts'

/** One direction of the comparison with an earlier version. */
interface Check extends KeyedParserRequest {
  readonly version: number
  readonly title: string
}

export function register(call: Call, subject: string): object {
  const { store, caller } = call
  requirePermission(caller, 'write', subject)
  if (isSet(call, 'force')) throw unsupported('force=true. The level NONE turns the compatibility check off')
  const given = readSchema(call)
  const schema = identify(call, subject, given)
  const candidates = liveVersions(store, subject).filter(
    ({ id, version }) => id === (given.id ?? id) && version === (given.version ?? version),
  )
  const isImport = settingsFor(store, subject).mode === 'IMPORT'
  // An import with a GUID or a deletion has work to do even if the subject has the schema already.
  const isExact = isImport && given.id !== undefined && (given.guid !== undefined || isSet(call, 'deleted'))
  // A known schema is returned before the mode is checked: serializers register at each start, which must work in every mode.
  const known = isExact ? undefined : findSame(call, schema, candidates)
  if (known !== undefined) return describeVersion(call, subject, known)

  requireWritable(store, subject)
  if (isImport !== (given.id !== undefined)) {
    const text = isImport ? 'is in import mode, so the schema needs an id' : 'is not in import mode'
    throw new Refusal(errorCodes.notPermitted, `Subject '${subject}' ${text}`)
  }
  const next = (store.versions(subject).at(-1)?.version ?? 0) + 1
  if (given.id !== undefined) {
    const version = given.version ?? candidates.at(-1)?.version ?? next
    const { added, stored } = importVersion(call, subject, schema, {
      id: given.id,
      version,
      guid: given.guid,
    })
    return describeVersion(call, subject, added, stored)
  }
  if ((given.version ?? next) !== next)
    throw invalidSchema(`the next version is ${next}, not ${given.version}`)
  return registerNew(call, subject, schema, next)
}

function registerNew(call: Call, subject: string, schema: Identified, version: number): object {
  const { store } = call
  const canonical = canonicalOf(schema)
  requireValidAsNew(store, subject, schema)
  requireLiveReferences(store, canonical)
  const reasons = incompatibilities(call, subject, canonical, liveVersions(store, subject))
  if (reasons.length > 0) {
    const text = `Schema being registered is incompatible with an earlier schema for subject "${subject}"`
    throw new Refusal(errorCodes.incompatible, `${text}, details: [${reasons.join(', ')}]`)
  }
  const added = { version, id: schema.ids[0] ?? store.lastId + 1 }
  const isStored = store.has(added.id)
  if (!isStored) store.setSchema(added.id, canonical)
  // The new version replaces the deleted versions with the same schema, unless something refers to them.
  const isReplaced = (each: Version): boolean =>
    each.isDeleted === true && each.id === added.id && store.referrers(subject, each.version).length === 0
  addVersion(store, subject, added, isReplaced)
  return describeVersion(call, subject, added, isStored ? store.schema(added.id) : canonical)
}

export function lookUp(call: Call, subject: string): object {
  requirePermission(call.caller, 'describe', subject)
  const given = readSchema(call)
  const versions = versionsOf(call.store, subject, isSet(call, 'deleted'))
  const schema = identify(call, subject, given)
  const found = findSame(call, schema, versions) ?? findRespelled(call, canonicalOf(schema), versions)
  if (found === undefined) throw new Refusal(errorCodes.schemaNotFound, 'Schema not found')
  return describeVersion(call, subject, found)
}

/**
 * Checks a schema against the version `wanted`, or without one as `register` would. A subject without versions accepts every
 * schema.
 */
export function checkCompatibility(call: Call, subject: string, wanted?: number): object {
  const { store } = call
  requirePermission(call.caller, 'describe', subject)
  const isVerbose = isSet(call, 'verbose')
  const live = liveVersions(store, subject)
  const isAgainstAll = wanted === undefined || (wanted < 0 && live.length === 0)
  const earlier = isAgainstAll ? live : [requireVersion(live, wanted)]
  let messages: readonly string[]
  try {
    const schema = identify(call, subject, readSchema(call))
    const canonical = canonicalOf(schema)
    if (schema.problemAsNew !== undefined && findSame(call, schema, live) === undefined)
      requireValidAsNew(store, subject, schema)
    requireLiveReferences(store, canonical)
    messages = incompatibilities(call, subject, canonical, earlier)
  } catch (error) {
    if (!isVerbose || !(error instanceof Refusal) || error.code !== errorCodes.invalidSchema) throw error
    messages = [error.message]
  }
  return { is_compatible: messages.length === 0, ...(isVerbose && { messages }) }
}

function requireValidAsNew(store: Store, subject: string, { problemAsNew }: Identified): void {
  if (problemAsNew !== undefined && settingsFor(store, subject).validateNewSchemas !== false)
    throw invalidSchema(`${problemAsNew}. The setting validateNewSchemas=false would allow that`)
}

function requireLiveReferences(store: Store, { references }: Schema): void {
  const deleted = references.find(
    ({ subject, version }) => findVersion(store.versions(subject), version)?.isDeleted,
  )
  if (deleted !== undefined) throw missing(deleted)
}

/**
 * Returns the reasons why the schema is incompatible with the latest of the `earlier` versions that it does not fit. Empty if it
 * fits.
 */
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
  const checksOf = ({ id, version }: Version): Check[] => {
    const old = resolve(store, store.schema(id))
    const backward = {
      ...comparison(added, old),
      version,
      title: `the new schema cannot read version ${version}`,
    }
    const forward = {
      ...comparison(old, added),
      version,
      title: `version ${version} cannot read the new schema`,
    }
    return level.startsWith('FULL') ? [backward, forward] : [level.startsWith('FORWARD') ? forward : backward]
  }
  const versions = earlier.slice(level.endsWith('_TRANSITIVE') ? 0 : -1).reverse()
  // Each `askAll` makes the rules run again, so each checks twice as many versions. One for each version would take quadratic
  // time.
  for (let start = 0; start < versions.length; start = 2 * start + 1) {
    const checks = versions.slice(start, 2 * start + 1).flatMap(checksOf)
    const responses = call.askAll(checks)
    const found = checks.flatMap(({ version, title }, i) =>
      present(responses[i]?.reasons, 'the answer has reasons').map((reason) => ({
        version,
        text: `${level}: ${title}: ${reason}`,
      })),
    )
    if (found.length > 0)
      return found.filter(({ version }) => version === found[0]?.version).map(({ text }) => text)
  }
  return []
}

function comparison(reader: Resolved, writer: Resolved): KeyedParserRequest {
  return {
    key: `compare ${reader.key} ${writer.key}`,
    build: () => ({ kind: 'compare', reader: reader.source(), writer: writer.source() }),
  }
}
