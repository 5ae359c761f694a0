// Whether the catalog of the core continues the one that a data node has seen, or the core has gone back in time.
import { type CatalogEntry, objectOf } from '../catalog/index.ts'
import { isBefore, type LogPosition } from './messages.ts'

/** The catalog as of one position. */
export interface CatalogState {
  readonly stamp: LogPosition
  readonly entries: readonly Pick<CatalogEntry, 'name' | 'version'>[]
}

/**
 * The entry with the position of the newest copy that a forced core has compared with its own catalog. That core's catalog may
 * replace every copy up to this position.
 */
export const recoveryEntryName = 'core-recovery'

/**
 * Describes what `core` has forgotten of `copy`. Undefined if `core` may well be a later state. `recovery` is the core's entry
 * `recoveryEntryName`.
 * A version is the index of the log entry that wrote it, so two states of one history agree on all versions that both could have
 * seen. That says nothing about a missing entry. But groups are never deleted, and topics only together with a tombstone.
 */
export function forgottenOf(
  copy: CatalogState,
  core: CatalogState,
  recovery: Uint8Array | undefined,
): string | undefined {
  const { term = 0, index = 0 } = objectOf(recovery)
  if (!isBefore({ term: Number(term), index: Number(index) }, copy.stamp)) return undefined
  const [seen, versions] = [versionsOf(copy), versionsOf(core)]
  const newest = copy.entries.reduce((most, { version }) => Math.max(most, version), 0)
  if (core.stamp.index < newest) return `the log from entry ${core.stamp.index + 1} on`
  for (const [name, version] of versions)
    if (version <= newest && seen.get(name) !== version) return `a change of ${name}`
  const hasDeletedTopic = (versions.get('deleted-topics') ?? 0) > newest
  return [...seen.keys()].find(
    (name) =>
      !versions.has(name) &&
      (name.startsWith('replicas/') || (name.startsWith('topic/') && !hasDeletedTopic)),
  )
}

/** Returns the version of each entry. The members of group 0 are left out, because they have none. */
function versionsOf({ entries }: CatalogState): ReadonlyMap<string, number> {
  return new Map(entries.flatMap(({ name, version }) => (version > 0 ? [[name, version]] : [])))
}
