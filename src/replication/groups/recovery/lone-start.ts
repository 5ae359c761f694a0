import { sleep } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { NodeOptions } from '../contract/index.ts'
import { clearMark, hasMark } from '../directory/index.ts'
import { redialMsMax } from '../peers/index.ts'

/**
 * The only voter of group 0 elects itself at once, and asks nobody. That is wrong if the cluster has grown since, and this
 * directory is empty or an old copy: it would serve as a second cluster. Only the former members know, and they keep dialling.
 * So the node first listens for them if it has a reason to doubt. Their refusal ends it before it has acknowledged anything.
 */

export interface LoneStartOptions
  extends Pick<
    NodeOptions<unknown>,
    'disk' | 'time' | 'logger' | 'dataDirectory' | 'forceNewCluster' | 'isReachableFromOtherHosts'
  > {
  /** The log has no entry. */
  readonly isNew: boolean
  hasFailed(): boolean
}

/** The time for a peer to dial this node, and for this node to dial back. */
const handshakesMs = 500
const newClusterCause =
  'this directory had a member of a larger cluster, whose other members do not respond. If that cluster still exists, stop ' +
  'this node: its writes never reach that cluster'

/**
 * Waits for former members if there is a reason to doubt. Call it after the node listens for peers, and before group 0 starts.
 */
export async function listenForFormerMembers(options: LoneStartOptions): Promise<void> {
  const { disk, time, logger, dataDirectory, isNew, isReachableFromOtherHosts, forceNewCluster } = options
  // The mark remembers a refusal. Without it, each restart by a supervisor would serve clients until the next refusal.
  const wasRefused = await hasMark(disk, dataDirectory, 'refused-alone')
  // A new node on loopback waits only if `noteGrowth` has left its file, because most such nodes belong to tests, which cannot
  // wait.
  const hadGrown =
    isNew && isReachableFromOtherHosts === false && (await disk.exists(notePathOf(dataDirectory)))
  const isDoubtful = wasRefused || (isNew && isReachableFromOtherHosts === true) || hadGrown
  if (isDoubtful && forceNewCluster !== true) {
    const ms = redialMsMax + handshakesMs
    logger.log('info', 'listening-for-former-members', { ms })
    await sleep(time, ms)
  }
  if (options.hasFailed()) return
  if (wasRefused) await clearMark(disk, dataDirectory, 'refused-alone')
  if (!hadGrown) return
  // This is only a warning: an operator who has deleted all members, and begins again, leaves the same traces.
  logger.log('warn', 'founder-starts-new-cluster', { cause: newClusterCause })
  await disk.remove(notePathOf(dataDirectory)).catch(ignoreDiskError)
}

/**
 * Records that the cluster which this member on loopback has founded alone has grown. The record is an empty file beside the data
 * directory, so that a start after the loss of that directory still listens for former members.
 */
export async function noteGrowth(
  options: Pick<LoneStartOptions, 'disk' | 'dataDirectory' | 'isReachableFromOtherHosts'>,
): Promise<void> {
  const { disk, dataDirectory, isReachableFromOtherHosts } = options
  if (isReachableFromOtherHosts !== false) return
  await disk
    .open(notePathOf(dataDirectory), { create: true })
    .then((file) => file.close())
    .catch(ignoreDiskError)
}

function notePathOf(dataDirectory: string): string {
  return `${dataDirectory.replace(/\/+$/, '')}.grown`
}

/**
 * Ignores errors with the file of `noteGrowth`: it may exist already, or the member may have no permission outside its data
 * directory.
 */
function ignoreDiskError(error: unknown): void {
  if (!isQuorateError(error)) throw error
}
