/** Creates the data directory of one member, for `quorate backup restore` and `quorate snapshot restore`. */

import { silentLogger } from '../../base/io/index.ts'
import {
  createNodeDisk,
  createNodeEntropy,
  createNodeTime,
  lockDirectory,
} from '../../base/platform/index.ts'
import { crc32c, formatId, type NodeId, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type Backup, type RestoredState, restoredPlace, restoredState } from '../../etcd/backup/index.ts'
import { commandVersion, deadlineClusterVersion } from '../../etcd/mvcc/index.ts'
import { type RestoredGroup, restoredCatalog } from '../../kafka/backup/index.ts'
import { beginRestore, restoreDirectory } from '../../replication/groups/index.ts'
import type { ServerConfig } from '../../server/main/index.ts'
import type { ClientArguments, Flags } from '../shared/client-arguments.ts'
import { rootCredentials } from '../shared/passwords.ts'
import { print } from '../shared/terminal.ts'
import type { BackupFile } from './snapshot-file.ts'
import { checkOrder, restoredGroups, type SavedTopics } from './topics-part.ts'

interface RestoredParts {
  readonly backup: Backup
  readonly file: BackupFile
  readonly topics: SavedTopics | undefined
  readonly redis?: RestoredRedis
}

export interface RestoredRedis {
  readonly contentId: string
  readonly groups: readonly RestoredGroup[]
  /** One of the groups has the consistent databases. */
  readonly hasImage: boolean
  /** For the catalog. */
  entries(voters: readonly NodeId[]): readonly { readonly name: string; readonly value: Uint8Array }[]
}

/** The first cluster version with consistent Redis databases. */
const consistentRedisVersion = 4
const text = { type: 'string' } as const
/** These have the meaning that they have for a node. */
const memberFlags = [
  'name',
  'data-dir',
  'initial-cluster',
  'initial-cluster-token',
  'initial-advertise-peer-urls',
]

export const restoreFlags: Flags = {
  ...Object.fromEntries(memberFlags.map((name) => [name, text])),
  'bump-revision': text,
  'mark-compacted': { type: 'boolean' },
  'root-password-file': text,
}

/** The flags of a node, as they are on the command line. */
export function memberArguments(args: ClientArguments, further: readonly string[] = []): readonly string[] {
  return [...memberFlags, ...further].flatMap((name) => {
    const value = args.text(name)
    return value === undefined ? [] : [`--${name}=${value}`]
  })
}

/** Error `flag-invalid`. */
function bumpRevisionOf(args: ClientArguments): number {
  const bumpRevision = args.count('bump-revision', 0) ?? 0
  if (bumpRevision > 0 === args.has('mark-compacted')) return bumpRevision
  throw new QuorateError('flag-invalid', '--bump-revision and --mark-compacted are needed together')
}

/** Creates the data directory, and prints a line about it. Errors: `flag-invalid`, `data-damaged`, `data-locked`. */
export async function restoreMember(
  { args, config }: { readonly args: ClientArguments; readonly config: ServerConfig },
  parts: RestoredParts,
): Promise<void> {
  const { backup, file, topics, redis } = parts
  const { dataDirectory, name } = config
  const bumpRevision = bumpRevisionOf(args)
  const contentId = contentIdOf(parts, bumpRevision)
  const digest = crc32c(utf8Encode(contentId))
  const passwordFile = args.text('root-password-file')
  const root = passwordFile === undefined ? undefined : await rootCredentials(passwordFile, contentId)
  const state = restoredState(backup, { bumpRevision, digest, rootCredentials: root })
  checkRootPassword(state, root !== undefined)
  if (topics !== undefined) checkOrder(topics, state.revision - bumpRevision)
  const disk = createNodeDisk()
  await disk.makeDirectory(dataDirectory)
  const lock = await lockDirectory(dataDirectory)
  try {
    const { clusterId } = await restoreDirectory({
      ...config,
      disk,
      time: createNodeTime(),
      entropy: createNodeEntropy(),
      logger: silentLogger,
      clusterVersion: clusterVersionOf(state, parts),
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
    const member = `member "${name}" of the new cluster ${formatId(clusterId)}`
    print(`restored revision ${state.revision} into ${dataDirectory}, for ${member}\n`)
  } finally {
    await lock.release()
  }
}

/** Keeps a member from starting empty before its turn in a restore has come. Errors: `flag-invalid`, `data-locked`. */
export async function reserveDirectory({ dataDirectory }: ServerConfig): Promise<void> {
  const disk = createNodeDisk()
  await disk.makeDirectory(dataDirectory)
  const lock = await lockDirectory(dataDirectory)
  await beginRestore(disk, dataDirectory).finally(() => lock.release())
}

/** Members with another revision or other parts would not agree, so all of that identifies the content. */
function contentIdOf({ file, topics, redis }: RestoredParts, bumpRevision: number): string {
  return [
    file.sha256,
    ...(bumpRevision === 0 ? [] : [`${bumpRevision} revisions more`]),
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

/** Withholds the last chunk if the backup was modified meanwhile. */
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

/** The lowest one whose builds understand the restored state. */
function clusterVersionOf(state: RestoredState, { topics, redis }: RestoredParts): number {
  if (state.hasDeadlines) return deadlineClusterVersion
  if (redis?.hasImage) return consistentRedisVersion
  // With users, also while access control is off, every write needs a command that older builds do not know.
  // Topics are in the catalog, which they do not know either.
  return state.hasUsers || topics !== undefined ? commandVersion : 1
}
