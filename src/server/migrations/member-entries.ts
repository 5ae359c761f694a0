/**
 * Up to 0.3.0, a data member kept the members, the users and the Redis entries in the catalog of its private group 0. They move
 * into its `CatalogCopy`, so that its first start needs no voter. The core replaces them with a full copy at the first contact.
 *
 * The old entries are deleted once the copy is durable. After a rollback, 0.3.0 would otherwise serve with outdated users.
 * Without them it asks a voter first, and stores new entries, which the next upgrade moves again.
 */
import type { Logger } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { type Catalog, type CatalogEntry, countOf, objectOf } from '../../cluster/catalog/index.ts'
import { type CatalogCopy, isBefore, type LogPosition, membersEntryName } from '../../cluster/feed/index.ts'

interface MemberEntriesOptions {
  /** The catalog of the private group 0. */
  readonly old: Pick<Catalog, 'get' | 'entries' | 'commit'>
  /** Whether that group has applied its whole log. If not, the entries are used, but not deleted. */
  readonly isCurrent: boolean
  readonly copy: CatalogCopy
  readonly logger: Logger
}

/** Limit of one catalog command. */
const changesMax = 1_000
const timeoutMs = 5_000

/** Call it before the copy follows the feed. Errors: `stopped`, and those of `CatalogCopy.accept`. */
export async function moveMemberEntries({
  old,
  isCurrent,
  copy,
  logger,
}: MemberEntriesOptions): Promise<void> {
  // 0.3.0 wrote the members last. Without them, the other entries are an unfinished copy, or the rest of a deletion.
  const members = old.get(membersEntryName)
  const others = old.entries('').filter(({ name }) => name !== membersEntryName)
  const position = members && positionOfOldMembers(members.value)
  if (members !== undefined && position !== undefined && isBefore(copy.stamp, position)) {
    // The versions of the private group mean nothing to the core, and one of them could match a compare-and-swap by chance.
    const entries = [
      { ...members, version: 0 },
      ...others.map((one) => ({ ...one, version: position.index })),
    ]
    await copy.accept({ stamp: { ...position, digest: 0n }, isWhole: true, commits: [entries] })
    if (!copy.isStored) return
    logger.log('info', 'member-entries-migrated', { entries: entries.length })
  }
  if (!isCurrent) return
  try {
    await deleteEntries(old, members === undefined ? others : [members, ...others])
  } catch (error) {
    if (!isQuorateError(error) || error.code === 'stopped') throw error
    logger.log('warn', 'member-entries-not-deleted', { cause: error.message })
  }
}

/** Returns the position of the core's log at which the entries were copied. It is at least the earliest one of a copy. */
export function positionOfOldMembers(value: Uint8Array): LogPosition {
  const { term, index } = objectOf(value)
  return { term: countOf(term), index: Math.max(1, countOf(index)) }
}

async function deleteEntries(
  old: MemberEntriesOptions['old'],
  entries: readonly CatalogEntry[],
): Promise<void> {
  const changes = entries.map(({ name }) => ({ name, value: undefined, expected: undefined }))
  for (let first = 0; first < changes.length; first += changesMax)
    await old.commit(changes.slice(first, first + changesMax), { timeoutMs })
}
