// The catalog entries that a data member needs: nodes, users, and the placement of its data.
import { accessName, rolePrefix, userPrefix } from '../auth/index.ts'
import type { CatalogEntry } from '../catalog/index.ts'
import { dataMembersName } from './data-members.ts'
import { decodeRecord, recordPrefix } from './node-records.ts'

export interface CopyOptions {
  /** Names of entries that data members need beside nodes and users. */
  readonly copiedEntries: readonly string[]
}

export function isCopied(name: string, { copiedEntries }: CopyOptions): boolean {
  return (
    [accessName, dataMembersName, ...copiedEntries].includes(name) ||
    [userPrefix, rolePrefix, recordPrefix].some((prefix) => name.startsWith(prefix))
  )
}

/**
 * Whether a data member must store this copied entry. Of the nodes' records it needs only those of role processes, which it must
 * not count as members.
 */
export function isNeeded({ name, value }: Pick<CatalogEntry, 'name' | 'value'>): boolean {
  return !name.startsWith(recordPrefix) || decodeRecord(value).partOf !== undefined
}
