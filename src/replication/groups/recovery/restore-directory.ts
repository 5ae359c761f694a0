import type { Disk, Entropy, Logger, Time } from '../../../base/io/index.ts'
import { emptyBytes, type NodeId, QuorateError } from '../../../base/util/index.ts'
import { openSnapshotStore, openWriteAheadLog } from '../../wal/index.ts'
import { clusterVersionMin, type InitialMember, localGroupFirst } from '../contract/index.ts'
import { clearMark, hasMark, type Identity, setMark, writeIdentity } from '../directory/index.ts'
import { configurationOf, decodeMemberList } from '../membership/index.ts'
import { newIdentity } from './establish-identity.ts'

export interface RestoreOptions {
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly dataDirectory: string
  readonly name: string
  /** All members of the new cluster. */
  readonly initialCluster: readonly InitialMember[]
  readonly initialToken: string
  readonly segmentBytesMax: number
  /** Identifies the restored content. Members that were restored from other content belong to another cluster. */
  readonly contentId: string
  /** The first value of the log's chain, which the caller derives from the content. */
  readonly chain: number
  /** The index and term of the last log entry that the state in `chunks` contains. */
  readonly appliedIndex: number
  readonly appliedTerm: number
  /** A snapshot of the state of group 0. The voters are those of the new cluster. */
  chunks(voters: readonly NodeId[]): Iterable<Uint8Array>
  /** The other groups. Their files are complete and durable in `topics` when they are returned. */
  readonly groups?: AsyncIterable<RestoredGroup>
}

interface RestoredGroup {
  readonly group: number
  /** The index and term of the last log entry that the state in `chunks` contains. */
  readonly index: number
  readonly term: number
  readonly chunks: Iterable<Uint8Array>
}

/** The names that a restore creates. The owner of the lock of the directory may also have files there. */
const restoredNames = ['wal', 'snapshots', 'topics']
const identityNames = ['identity', 'identity.new']
const lockName = /^lock(\.\d+)?$/

/**
 * Creates a data directory for a member of a new cluster whose state is `chunks`. All members that are restored with the same
 * options and the same content form that cluster. The ids of cluster and members depend on the content, so members of other
 * clusters are refused, also those of the cluster that the content comes from.
 *
 * The directory has the mark `restoring` until everything in it is durable, and no member starts with that mark. The next
 * restore removes what an interrupted one has left.
 *
 * The caller holds the lock of the directory. Returns the new ids. Errors: `flag-invalid` if the directory is not empty, or if
 * the flags do not name this member; those of the disk.
 */
export async function restoreDirectory(
  options: RestoreOptions,
): Promise<Pick<Identity, 'clusterId' | 'nodeId'>> {
  const { disk, time, logger, dataDirectory, contentId, appliedIndex, appliedTerm, chain } = options
  const initialToken = `${options.initialToken}\nrestored from ${contentId}`
  const identity = newIdentity({ ...options, initialToken })
  await beginRestore(disk, dataDirectory)
  const { clusterId, nodeId } = identity
  const configuration = configurationOf({
    ...decodeMemberList(identity.members),
    clusterVersion: clusterVersionMin,
  })
  const { voters } = configuration
  const groupZero = { group: 0, index: appliedIndex, term: appliedTerm, chunks: options.chunks(voters) }
  // The log is created first: a build that does not know the mark `restoring` still refuses a log of another cluster.
  const log = await openWriteAheadLog({
    disk,
    time,
    logger,
    directory: `${dataDirectory}/wal`,
    clusterId,
    nodeId,
    segmentBytesMax: options.segmentBytesMax,
    entryBytesMax: 0,
  })
  const restore = async ({ group, index, term, chunks }: RestoredGroup): Promise<void> => {
    const end = { index, term, chain }
    await log.reset(group, end, { term, vote: 0n, commit: index })
    const directory = `${dataDirectory}/snapshots`
    const snapshots = await openSnapshotStore({ disk, time, logger, directory, clusterId, group })
    const ofOthers = { voters: group >= localGroupFirst ? [nodeId] : voters, context: emptyBytes }
    const own = group === 0 ? configuration : { ...configuration, ...ofOthers }
    const state = chunks[Symbol.iterator]()
    await snapshots.save({ end, configuration: own, configurationIndex: index }, () => {
      const next = state.next()
      return next.done === true ? undefined : next.value
    })
  }
  try {
    await restore(groupZero)
    for await (const group of options.groups ?? []) await restore(group)
  } finally {
    await log.close()
  }
  await writeIdentity(disk, dataDirectory, { ...identity, isReady: true })
  await clearMark(disk, dataDirectory, 'restoring')
  return { clusterId, nodeId }
}

/**
 * Marks the directory, so that no member starts from it until `restoreDirectory` has ended. The caller holds its lock. Error:
 * `flag-invalid`.
 */
export async function beginRestore(disk: Disk, dataDirectory: string): Promise<void> {
  await disk.makeDirectory(dataDirectory)
  await requireEmpty(disk, dataDirectory)
  await setMark(disk, dataDirectory, 'restoring')
}

/** Removes what an interrupted restore has left. Error `flag-invalid`: the directory has something else. */
async function requireEmpty(disk: Disk, directory: string): Promise<void> {
  if (await hasMark(disk, directory, 'restoring')) {
    for (const name of identityNames) await disk.remove(`${directory}/${name}`)
    for (const name of restoredNames) await disk.removeTree(`${directory}/${name}`)
    return
  }
  const found = (await disk.list(directory)).filter((name) => !lockName.test(name) && name !== 'lost+found')
  if (found.length === 0) return
  const text = `${directory} is not empty (${found[0]}): a backup is restored into a new directory`
  throw new QuorateError('flag-invalid', text)
}
