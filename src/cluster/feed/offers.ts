import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { PeerRpc } from '../../replication/groups/index.ts'
import type { Catalog, CatalogEntry } from '../catalog/index.ts'
import {
  binaryCodec,
  booleanCodec,
  callNode,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
} from '../rpc/index.ts'
import type { CatalogCopy } from './copy.ts'
import { decodeUpdate, encodeUpdate, type Stamp, type Update } from './messages.ts'

interface Offer {
  readonly hasCore: boolean
  /** The whole copy if the request wants it, else only its stamp. */
  readonly update: Update
}

/** A data node shows its copy to the survivor of a forced new cluster. The request says whether it wants the entries. */
const showCopy: Method<'node', boolean, Offer> = {
  kind: rpcKinds.catalogOffer,
  target: 'node',
  idempotency: 'once',
  request: booleanCodec,
  response: binaryCodec(
    (writer, { hasCore, update }) => {
      writer.u8(Number(hasCore))
      writer.raw(encodeUpdate(update))
    },
    (reader) => ({ hasCore: reader.u8() === 1, update: decodeUpdate(reader.raw(reader.remaining)) }),
  ),
}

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
const responseMsMax = confirmMs + 5_000

/** On a data node: serves the requests of `askForCopy`. */
export function offerCopy(rpc: Pick<NodeRpc, 'handle'>, copy: CatalogCopy, catalog: Catalog): void {
  const reachesCore = (): Promise<boolean> =>
    catalog.confirm(confirmMs).then(
      () => true,
      (error: unknown) => (isQuorateError(error) ? false : Promise.reject(error)),
    )
  serve(rpc, showCopy, async (isWhole) => {
    const hasCore = !isWhole && (await reachesCore())
    return { hasCore, update: { stamp: copy.stamp, isWhole, commits: isWhole ? [copy.entries('')] : [] } }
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
  const ask = (isWhole: boolean): Promise<Offer | undefined> =>
    callNode(rpc, id, showCopy, isWhole, responseMsMax).catch((error: unknown) =>
      isQuorateError(error) ? undefined : Promise.reject(error),
    )
  const head = await ask(false)
  if (head === undefined) return undefined
  const { hasCore } = head
  const { stamp } = head.update
  const askForEntries = async (): Promise<readonly CatalogEntry[] | undefined> => {
    const update = (await ask(true))?.update
    if (update?.stamp.digest === stamp.digest)
      return update.commits.flat().flatMap(({ value, ...entry }) => (value ? [{ ...entry, value }] : []))
    byDigest.delete(stamp.digest)
    return undefined
  }
  if (!byDigest.has(stamp.digest)) byDigest.set(stamp.digest, askForEntries())
  const entries = await byDigest.get(stamp.digest)
  return hasCore ? { stamp, entries: [], hasCore } : entries && { stamp, entries, hasCore }
}
