import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { PeerRpc } from '../../replication/groups/index.ts'
import type { Catalog, CatalogEntry } from '../catalog/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import type { CatalogCopy } from './copy.ts'
import { decodeUpdate, encodeUpdate, type Stamp } from './messages.ts'

/**
 * A data node shows its copy to the survivor of a forced new cluster.
 *
 * request  := u8 wants the entries
 * response := u8 has a core | update, whole or empty
 */

export interface OfferedCopy {
  readonly stamp: Stamp
  readonly entries: readonly CatalogEntry[]
  /** A majority of the voters that the data node knows has just confirmed a read. */
  readonly hasCore: boolean
}

/**
 * How long a data node tries to reach its core. It is long enough for an election, because the survivor may have been the leader.
 */
const confirmMs = 3_000
const callOptions = { timeoutMs: confirmMs + 5_000, isSentOnce: true } as const

/** On a data node: serves the requests of `askForCopy`. */
export function offerCopy(rpc: Pick<NodeRpc, 'handle'>, copy: CatalogCopy, catalog: Catalog): void {
  const reachesCore = (): Promise<boolean> =>
    catalog.confirm(confirmMs).then(
      () => true,
      (error: unknown) => (isQuorateError(error) ? false : Promise.reject(error)),
    )
  rpc.handle(rpcKinds.catalogOffer, async (request) => {
    const isWhole = request[rpcHeaderBytes] === 1
    const hasCore = !isWhole && (await reachesCore())
    const update = encodeUpdate({ stamp: copy.stamp, isWhole, commits: isWhole ? [copy.entries('')] : [] })
    const response = new Uint8Array(1 + update.length)
    response[0] = hasCore ? 1 : 0
    response.set(update, 1)
    return response
  })
}

/**
 * Fetches the copy of a data node. Undefined if the node has not answered, or is no data node. `byDigest` caches the entries, so
 * that equal copies are sent only once.
 */
export async function askForCopy(
  rpc: Pick<PeerRpc, 'call'>,
  id: NodeId,
  byDigest: Map<bigint, Promise<readonly CatalogEntry[] | undefined>>,
): Promise<OfferedCopy | undefined> {
  const ask = (isWhole: boolean): Promise<Uint8Array | undefined> =>
    rpc
      .call(id, requestOf(rpcKinds.catalogOffer, Uint8Array.of(isWhole ? 1 : 0)), callOptions)
      .catch((error: unknown) => (isQuorateError(error) ? undefined : Promise.reject(error)))
  const head = await ask(false)
  if (head === undefined) return undefined
  const { stamp } = decodeUpdate(head.subarray(1))
  const askForEntries = async (): Promise<readonly CatalogEntry[] | undefined> => {
    const response = await ask(true)
    const update = response && decodeUpdate(response.subarray(1))
    if (update?.stamp.digest === stamp.digest)
      return update.commits.flat().flatMap(({ value, ...entry }) => (value ? [{ ...entry, value }] : []))
    byDigest.delete(stamp.digest)
    return undefined
  }
  if (!byDigest.has(stamp.digest)) byDigest.set(stamp.digest, askForEntries())
  const entries = await byDigest.get(stamp.digest)
  const hasCore = head[0] === 1
  return hasCore ? { stamp, entries: [], hasCore } : entries && { stamp, entries, hasCore }
}
