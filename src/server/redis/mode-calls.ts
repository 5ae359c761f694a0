import type { NodeId } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { type NodeRpc, requestOf, rpcKinds } from '../../cluster/rpc/index.ts'
import {
  decodeModeRecord,
  decodeModeResponse,
  encodeModeMessage,
  type ModeRecord,
  type ModeRequest,
  type ModeResponse,
  modeRecordName,
} from '../redis-mode/index.ts'

/** For a linearizable read or a commit of the record. */
export const recordMsMax = 5_000

/** The record as far as this node has applied the catalog. `version` is 0 without one. */
export function readRecord(catalog: Catalog): { readonly record: ModeRecord; readonly version: number } {
  const entry = catalog.get(modeRecordName)
  return { record: decodeModeRecord(entry?.value), version: entry?.version ?? 0 }
}

/** `to` may be this node. Errors: those of `NodeRpc.call`. */
export async function askNode(
  rpc: NodeRpc,
  to: NodeId,
  request: ModeRequest,
  timeoutMs: number,
): Promise<ModeResponse> {
  const bytes = requestOf(rpcKinds.redisMode, encodeModeMessage(request))
  return decodeModeResponse(await rpc.call(to, bytes, { timeoutMs }))
}
