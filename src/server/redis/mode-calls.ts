import { formatId, isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { callNode, type Method, type NodeRpc, rpcKinds } from '../../cluster/rpc/index.ts'
import {
  decodeModeRecord,
  decodeModeRequest,
  decodeModeResponse,
  encodeModeMessage,
  type ModeRecord,
  type ModeRequest,
  type ModeResponse,
  modeRecordName,
  type SurveyedNode,
} from '../redis-mode/index.ts'

/** The time limit for a linearizable read or a commit of the mode record. */
export const recordMsMax = 5_000
export const surveyMsMax = 2_000

export const askAboutMode: Method<'node', ModeRequest, ModeResponse> = {
  kind: rpcKinds.redisMode,
  target: 'node',
  idempotency: 'idempotent',
  request: { encode: encodeModeMessage, decode: decodeModeRequest },
  response: { encode: encodeModeMessage, decode: decodeModeResponse },
}

/** The record as far as this node has applied the catalog. `version` is 0 without one. */
export function readRecord(catalog: Catalog): { readonly record: ModeRecord; readonly version: number } {
  const entry = catalog.get(modeRecordName)
  return { record: decodeModeRecord(entry?.value), version: entry?.version ?? 0 }
}

/** Asks these nodes at the same time. */
export function askNodes(
  { nodes, rpc }: { readonly nodes: Pick<NodeTable, 'get'>; readonly rpc: NodeRpc },
  ids: readonly NodeId[],
  request: ModeRequest,
  timeoutMs: number,
): Promise<SurveyedNode[]> {
  const ask = async (id: NodeId): Promise<SurveyedNode> => ({
    name: nodes.get(id)?.name || formatId(id),
    isVoter: nodes.get(id)?.role === 'voter',
    response: await callNode(rpc, id, askAboutMode, request, timeoutMs).catch(describeFailure),
  })
  return Promise.all(ids.map(ask))
}

/** Returns a text that completes the sentence "member n1 ...". */
function describeFailure(error: unknown): string {
  if (!isQuorateError(error)) throw error
  if (error.code === 'unimplemented') return 'is starting'
  return ['no-leader', 'timeout'].includes(error.code) ? 'does not respond' : `has failed: ${error.message}`
}
