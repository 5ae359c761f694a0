import type { Disk, Logger } from '../../../base/io/index.ts'
import { assert, emptyBytes, formatId, type NodeId, QuorateError } from '../../../base/util/index.ts'
import {
  type Configuration,
  createEntry,
  encodeConfiguration,
  entryKind,
  type LostEnd,
  type RaftRestore,
} from '../../raft/index.ts'
import type { WriteAheadLog } from '../../wal/index.ts'
import {
  configurationOf,
  decodeMemberList,
  findMember,
  findPeer,
  type MemberList,
  withOnly,
} from '../membership/index.ts'
import { clearMark, hasMark, setMark } from './directory-marks.ts'
import { type Identity, readIdentity } from './identity.ts'

/**
 * `--force-new-cluster`: a cluster that lost its majority for good continues with this member alone.
 *
 * The new cluster starts with one entry at the end of the log: a configuration with this member as the only voter. A
 * configuration counts as soon as it is in the log, so the member elects itself and commits the whole log. After a crash, the
 * log has this entry or not, so the member is in the new cluster or still in the old one.
 *
 * The log keeps all its entries, even those that are not known to be committed. The old majority may have acknowledged them,
 * because a follower learns of a commit only with a later message. If an entry was not acknowledged, its client knows that
 * the outcome is unknown. So it is correct to commit all of them.
 *
 * The other members count as removed and are refused when they come back. The term increases by more than the number of
 * elections that they can have had in the meantime. So no entry of theirs has the same index and term as a new one here.
 *
 * The flag takes effect once, because a unit file may still have it at the next restart. That restart must not remove members
 * that were added since.
 */

export interface ForceOptions {
  readonly disk: Disk
  readonly dataDirectory: string
  readonly logger: Logger
  readonly log: WriteAheadLog
  readonly group: number
  readonly identity: Identity
  readonly isStateLost: boolean
  readonly restore: RaftRestore
}

/** Added to the term. The removed members cannot have had this many elections since they lost this one. */
export const termsAhead = 1_000

/** Throws `flag-invalid` if the directory has no data of a member, because then there is nothing to continue with. */
export async function requireMemberData(disk: Disk, dataDirectory: string): Promise<void> {
  if ((await readIdentity(disk, dataDirectory)) !== undefined) return
  throw new QuorateError(
    'flag-invalid',
    `--force-new-cluster needs the data of a member, but ${dataDirectory} has none. Check --data-dir, or start without the ` +
      'flag to create an empty cluster.',
  )
}

/**
 * Makes this member the only one, and returns the state from which raft must start. Undefined: the flag took effect at an
 * earlier start. Errors: `data-damaged`, `disk-full`, `disk-failed`.
 */
export async function forceNewCluster(options: ForceOptions): Promise<RaftRestore | undefined> {
  const { disk, dataDirectory, logger, restore, identity } = options
  if (await hasMark(disk, dataDirectory, 'new-cluster-forced')) {
    const cause = 'the flag took effect at an earlier start; to use it again, first start once without it'
    logger.log('warn', 'new-cluster-not-forced', { cause })
    return undefined
  }
  checkState(options)
  const newest = restore.configurations.at(-1)
  assert(newest !== undefined, 'a group starts with a configuration')
  const members = decodeMemberList(newest.configuration.context)
  const self =
    findPeer(members, identity.nodeId) ?? findMember(decodeMemberList(identity.members), identity.nodeId)
  assert(self !== undefined, 'the data directory names its own member')
  // Even a member that is the only voter already needs the new entry: data nodes may have seen later terms, and a damaged log
  // waits for its lost entries.
  if ((await readForcedEnd(disk, dataDirectory)) === undefined)
    await setMark(disk, dataDirectory, `forced-after-${restore.end.term}-${restore.end.index}`)
  const forced = await removeOthers(options, withOnly(members, self))
  await setMark(disk, dataDirectory, 'new-cluster-forced')
  return forced
}

/** Returns where the log ended before `--force-new-cluster` first took effect since `clearForcedEnd`. Undefined if it has not. */
export async function readForcedEnd(disk: Disk, dataDirectory: string): Promise<LostEnd | undefined> {
  for (const name of await disk.list(dataDirectory)) {
    const [, term, index] = /^forced-after-(\d+)-(\d+)$/.exec(name) ?? []
    if (term !== undefined) return { term: Number(term), index: Number(index) }
  }
  return undefined
}

export function clearForcedEnd(disk: Disk, dataDirectory: string, { term, index }: LostEnd): Promise<void> {
  return clearMark(disk, dataDirectory, `forced-after-${term}-${index}`)
}

/**
 * Whether another group still has the voters of the old cluster. `core` is the configuration of group 0. A new member can vote
 * in other groups while it is a learner in group 0, and can then have acknowledged entries that this member lacks.
 */
export function hasOnlyFormerVoters(group: Configuration, core: Configuration, nodeId: NodeId): boolean {
  if (isAlone(group, nodeId) || !isAlone(core, nodeId)) return false
  const members = decodeMemberList(core.context)
  return [...group.voters, ...group.outgoing].every(
    (id) => id === nodeId || findPeer(members, id) === undefined,
  )
}

export function isAlone({ voters, outgoing }: Configuration, nodeId: NodeId): boolean {
  return outgoing.length === 0 && voters.length === 1 && voters[0] === nodeId
}

/** Makes this member the only voter of another group, after `forceNewCluster` did so for group 0. */
export async function forceGroup(
  options: Pick<ForceOptions, 'log' | 'group' | 'restore'>,
  nodeId: NodeId,
): Promise<RaftRestore> {
  // The context stays, because it has the epoch of the group's placement.
  const context = options.restore.configurations.at(-1)?.configuration.context ?? emptyBytes
  return await append(options, { voters: [nodeId], outgoing: [], learners: [], context })
}

async function removeOthers(options: ForceOptions, members: MemberList): Promise<RaftRestore> {
  const { logger, restore, identity } = options
  const forced = await append(options, configurationOf(members))
  logger.log('warn', 'new-cluster-forced', {
    member: identity.nodeId,
    lastTerm: restore.end.term,
    lastIndex: restore.end.index,
    ...(restore.lostEnd && { hasLostEntries: true }),
    removed: members.removed.map(formatId).join(','),
  })
  return forced
}

/** Called by a start without the flag. The next start with the flag takes effect again. */
export async function clearForcedMark(disk: Disk, dataDirectory: string): Promise<void> {
  if (await hasMark(disk, dataDirectory, 'new-cluster-forced')) {
    await clearMark(disk, dataDirectory, 'new-cluster-forced')
  }
}

function checkState({ dataDirectory, isStateLost, restore }: ForceOptions): void {
  if (restore.end.index === 0) {
    throw new QuorateError(
      'data-damaged',
      `${dataDirectory} has no data of its cluster yet, but --force-new-cluster needs a member that has its data.`,
    )
  }
  if (!isStateLost) return
  throw new QuorateError(
    'data-damaged',
    `the state in ${dataDirectory} was wrong and was discarded, and no other member has sent a new one yet. ` +
      '--force-new-cluster needs a member that has its state.',
  )
}

/** Appends an entry with this configuration to the log, and returns the state from which raft must start. */
async function append(
  { log, group, restore }: Pick<ForceOptions, 'log' | 'group' | 'restore'>,
  configuration: Configuration,
): Promise<RaftRestore> {
  const { end } = restore
  const hardState = { ...restore.hardState, term: restore.hardState.term + termsAhead, vote: 0n }
  const entry = createEntry({
    group,
    index: end.index + 1,
    term: hardState.term,
    kind: entryKind.configuration,
    payload: encodeConfiguration(configuration),
    previousChain: end.chain,
  })
  await log.write({ group, hardState, truncateAfter: undefined, entries: [entry] })
  const { index, term, chain } = entry
  return {
    ...restore,
    hardState,
    end: { index, term, chain },
    recent: [...restore.recent, entry],
    configurations: [...restore.configurations, { index, configuration }],
  }
}
