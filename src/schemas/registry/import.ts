// A registration in the mode IMPORT. Old records carry the id or the GUID, so both stay as they are, and nothing is overwritten.
import { canonicalOf, type Identified } from './identity.ts'
import { requirePermission } from './permissions.ts'
import { errorCodes, Refusal } from './refusal.ts'
import { type Call, isSet } from './request.ts'
import { guidsOf, type Schema, type Store, type Version } from './store.ts'
import { addVersion } from './subjects.ts'

/** The id, version and GUID that the schema has in the other registry. */
export interface Origin {
  readonly id: number
  readonly version: number
  readonly guid: string | undefined
}

/** Imports one version, idempotently. With `deleted=true` the version is stored as soft-deleted, whatever refers to it. */
export function importVersion(
  call: Call,
  subject: string,
  schema: Identified,
  { id, version, guid }: Origin,
): { readonly added: Version; readonly stored: Schema } {
  const { store, caller } = call
  // An import needs a permission on the cluster, because all subjects share the ids.
  requirePermission(caller, 'alter-configs', undefined)
  const isDeleted = isSet(call, 'deleted')
  if (isDeleted) requirePermission(caller, 'delete', subject)
  const stored = storeSchema(store, id, schema, guid)
  const added: Version = { version, id, ...(isDeleted && { isDeleted }) }
  addVersion(store, subject, added, (each) => each.version === version && each.id === id)
  return { added, stored }
}

function storeSchema(store: Store, id: number, schema: Identified, guid: string | undefined): Schema {
  const spelled = schema.keepsText === true ? schema.literal : canonicalOf(schema)
  const earlier = store.has(id) ? store.schema(id) : undefined
  if (earlier !== undefined && !schema.ids.includes(id)) throw refusal(`Another schema has the id ${id}`)
  if (earlier !== undefined && guid === undefined) return earlier
  if (
    guid !== undefined &&
    guid !== spelled.guid &&
    store.idsWith(guid).some((other) => !schema.ids.includes(other))
  )
    throw refusal(`Another schema has the GUID ${guid}`)

  // Serializers find the schema by the hash of its canonical text. Records may carry each GUID that it has had here.
  const all = new Set([guid ?? spelled.guid, spelled.guid, (schema.canonical ?? spelled).guid])
  for (const former of earlier === undefined ? [] : guidsOf(earlier)) all.add(former)
  const [, ...otherGuids] = all
  const stored = { ...spelled, guid: guid ?? spelled.guid, ...(otherGuids.length > 0 && { otherGuids }) }
  store.setSchema(id, stored)
  return stored
}

function refusal(text: string): Refusal {
  return new Refusal(errorCodes.notPermitted, text)
}
