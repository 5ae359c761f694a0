/** Creates the data directory of one member, for `quorate backup restore` and `quorate snapshot restore`. */

import { silentLogger } from '../../../base/io/index.ts'
import {
  createNodeDisk,
  createNodeEntropy,
  createNodeTime,
  lockDirectory,
} from '../../../base/platform/index.ts'
import { crc32c, type NodeId, QuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { Credentials } from '../../../cluster/auth/index.ts'
import { type Backup, type RestoredState, restoredPlace, restoredState } from '../../../etcd/backup/index.ts'
import { type RestoredGroup, restoredCatalog } from '../../../kafka/backup/index.ts'
import { beginRestore, type InitialMember, restoreDirectory } from '../../../replication/groups/index.ts'
import { type BackupFile, checkOrder, restoredGroups, type SavedTopics } from '../files/index.ts'

/** A member of the cluster that a restore creates. */
export interface NewMember {
  readonly dataDirectory: string
  readonly name: string
  readonly initialCluster: readonly InitialMember[]
  readonly initialToken: string
  readonly segmentBytesMax: number
  /** Added to the revision of the keys. Default: 0. */
  readonly bumpRevision?: number
  /** The new cluster skips the revisions that the old one may have used. Default: false. */
  readonly skipsRevisions?: boolean
  /** Replaces the password of root. The same `seed` must give the same credentials on all members. */
  readonly rootCredentials?: ((seed: string) => Promise<Credentials>) | undefined
}

export interface RestoredMember {
  readonly revision: number
  readonly clusterId: bigint
}

interface RestoredParts {
  readonly backup: Backup
  readonly file: BackupFile
  readonly topics: SavedTopics | undefined
  readonly redis?: RestoredRedis
}

export interface RestoredRedis {
  readonly contentId: string
  readonly groups: readonly RestoredGroup[]
  /** Returns the catalog entries of the Redis data. */
  entries(voters: readonly NodeId[]): readonly { readonly name: string; readonly value: Uint8Array }[]
}

/** Creates the data directory. Errors: `flag-invalid`, `data-damaged`, `data-locked`. */
export async function restoreMember(member: NewMember, parts: RestoredParts): Promise<RestoredMember> {
  const { backup, file, topics, redis } = parts
  const { dataDirectory, bumpRevision = 0, skipsRevisions = false } = member
  const contentId = contentIdOf(parts, member)
  const digest = crc32c(utf8Encode(contentId))
  const root = await member.rootCredentials?.(contentId)
  const state = restoredState(backup, { bumpRevision, skipsRevisions, digest, rootCredentials: root })
  checkRootPassword(state, root !== undefined)
  if (topics !== undefined) checkOrder(topics, state.revision - bumpRevision)
  const disk = createNodeDisk()
  await disk.makeDirectory(dataDirectory)
  const lock = await lockDirectory(dataDirectory)
  try {
    const { clusterId } = await restoreDirectory({
      ...member,
      disk,
      time: createNodeTime(),
      entropy: createNodeEntropy(),
      logger: silentLogger,
      contentId,
      chain: digest,
      ...restoredPlace,
      chunks: (voters) =>
        unchanged(
          state.encode([
            ...(topics ? restoredCatalog(topics, voters) : []),
            ...(redis?.entries(voters) ?? []),
          ]),
          file,
        ),
      groups: otherGroups(parts, dataDirectory),
    })
    return { revision: state.revision, clusterId }
  } finally {
    await lock.release()
  }
}

/** Keeps a member from starting empty before its turn in a restore has come. Errors: `flag-invalid`, `data-locked`. */
export async function reserveDirectory(dataDirectory: string): Promise<void> {
  const disk = createNodeDisk()
  await disk.makeDirectory(dataDirectory)
  const lock = await lockDirectory(dataDirectory)
  await beginRestore(disk, dataDirectory).finally(() => lock.release())
}

/** Returns the id of all restored content. Members that restore another revision or other parts get another id. */
function contentIdOf(
  { file, topics, redis }: RestoredParts,
  { bumpRevision = 0, skipsRevisions }: NewMember,
): string {
  return [
    file.sha256,
    ...(bumpRevision === 0 ? [] : [`${bumpRevision} revisions more`]),
    ...(skipsRevisions === true ? ['skipped revisions'] : []),
    ...(topics === undefined ? [] : [`topics ${topics.checksum}`]),
    ...(redis === undefined ? [] : [`Redis data ${redis.contentId}`]),
  ].join(' with ')
}

async function* otherGroups(
  { topics, redis }: RestoredParts,
  dataDirectory: string,
): AsyncGenerator<RestoredGroup, void, void> {
  if (topics !== undefined) yield* restoredGroups(topics, dataDirectory)
  if (redis !== undefined) yield* redis.groups
}

/** Yields the chunks, and throws after the last one if the backup file was modified meanwhile. */
function* unchanged(chunks: Iterable<Uint8Array>, file: BackupFile): Generator<Uint8Array, void, void> {
  yield* chunks
  file.requireUnchanged()
  file.endProgress()
}

/** Refuses to restore a cluster with access control in which no user could log in. */
function checkRootPassword({ isAccessControlled, hasRootPassword }: RestoredState, isGiven: boolean): void {
  if (isGiven && hasRootPassword === undefined) {
    throw new QuorateError('flag-invalid', '--root-password-file is given, but the backup has no user root')
  }
  if (!isAccessControlled || isGiven || hasRootPassword === true) return
  const text =
    'the backup has users, but no password of root that can be checked. Give root a new one with --root-password-file FILE, ' +
    'the same on all members. Then set those of other users who cannot log in with "quorate user passwd"'
  throw new QuorateError('flag-invalid', text)
}
