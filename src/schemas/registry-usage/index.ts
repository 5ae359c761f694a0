/**
 * registry-usage: how full the schema registry is. Metrics and `quorate doctor` need that without loading the registry.
 */
import { utf8Decode } from '../../base/util/index.ts'

/** The catalog entry that every change of the registry changes. */
export const headName = 'schemas/head'
/** The registry's share of the catalog, which must keep room for topics, users and the outbox. */
export const storedBytesMax: number = 24 * 1024 * 1024

export interface Usage {
  readonly schemaCount: number
  /** The size of the names and values of all entries but the head. */
  readonly bytes: number
}

export function usageOf(catalog: { get(name: string): { readonly value: Uint8Array } | undefined }): Usage {
  const head = catalog.get(headName)
  return head === undefined ? { schemaCount: 0, bytes: 0 } : JSON.parse(utf8Decode(head.value) ?? '')
}
