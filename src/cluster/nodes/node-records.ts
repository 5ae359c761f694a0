import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import { type CatalogChange, type CatalogReads, countOf, objectOf, stringsOf } from '../catalog/index.ts'

export const nodeRoles = ['etcd', 'kafka', 'redis'] as const
export type NodeRole = (typeof nodeRoles)[number]

/** What a node says about itself. */
export interface NodeDescription {
  /** The roles from the flags. Undefined means all roles for a voter, and none for a node that has joined. */
  readonly roles: readonly NodeRole[] | undefined
  readonly zone: string
  readonly host: string
  /** The client URLs of a data node. Empty for a core node, whose URLs are in the member list. */
  readonly clientUrls: readonly string[]
  /** Only a role process has these two: the id of its member, and its name there, such as `kafka-1`. */
  readonly partOf?: string | undefined
  readonly process?: string | undefined
  /** The names of the role processes that this member wants. Undefined: none. */
  readonly processes?: readonly string[] | undefined
  /** The newest cluster version that a data node knows. Undefined: 5 or an earlier one, or it is a core node. */
  readonly versionMax?: number | undefined
}

/** The catalog entry `node/ID`. A node with the default description has none, until it is drained. */
export interface NodeRecord extends NodeDescription {
  readonly isDraining: boolean
}

export const recordPrefix = 'node/'

export function recordName(id: NodeId): string {
  return recordPrefix + formatId(id)
}

/** Decodes a record. Missing fields have their defaults. */
export function decodeRecord(value: Uint8Array | undefined): NodeRecord {
  const json = objectOf(value)
  const [zone = '', host = ''] = [json.zone, json.host].map((text) => stringsOf([text])[0])
  const roles =
    json.roles === undefined ? undefined : nodeRoles.filter((role) => stringsOf(json.roles).includes(role))
  const [partOf, process] = [json.partOf, json.process].map((text) => stringsOf([text])[0])
  return {
    roles,
    zone,
    host,
    clientUrls: stringsOf(json.clientUrls),
    partOf,
    process,
    processes: json.processes === undefined ? undefined : stringsOf(json.processes),
    versionMax: countOf(json.versionMax) || undefined,
    isDraining: json.isDraining === true,
  }
}

export function encodeDescription(description: NodeDescription): Uint8Array {
  const { roles, zone, host, clientUrls, partOf, process, processes, versionMax } = description
  return utf8Encode(JSON.stringify({ roles, zone, host, clientUrls, partOf, process, processes, versionMax }))
}

/** The changes that set these fields and keep all others. None if the entry has them already. */
export function recordChanges(
  catalog: CatalogReads,
  id: NodeId,
  fields: Partial<NodeRecord>,
): CatalogChange[] {
  const name = recordName(id)
  const before = catalog.get(name)
  const old = decodeRecord(before?.value)
  if (JSON.stringify({ ...old, ...fields }) === JSON.stringify(old)) return []
  const value = utf8Encode(JSON.stringify({ ...objectOf(before?.value), ...fields }))
  return [{ name, value, expected: before?.version ?? 0 }]
}
