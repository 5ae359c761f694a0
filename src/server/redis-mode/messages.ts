import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { ModeRecord, RedisMode } from './record.ts'

/**
 * The first five are the rounds of an attempt, in order. Each goes to all nodes.
 * - `survey` changes nothing.
 * - `pause`: the writes of clients wait from now on.
 * - `freeze`: the replica refuses the writes that are still on their way, and finishes those that have begun.
 * - `settle`: the replica commits the Paxos proposals that it has only accepted. The data is copied after this round.
 * - `seal`: reads wait too. They would be stale once another node has seen the flip.
 * - `convert` asks a core node for an attempt. It passes that on to the leader as `attempt`.
 * - `read` asks a core node for a linearizable read of the record.
 */
const requests = ['survey', 'pause', 'freeze', 'settle', 'seal', 'convert', 'attempt', 'read'] as const
export type ModeRequest = (typeof requests)[number]

export interface ModeResponse {
  /** To `survey`: the node's `--redis-mode`, and whether it is new and still copies the data. */
  readonly flag?: RedisMode | undefined
  readonly isLoading?: boolean
  /** To `survey`: what else makes the node keep the always-writable mode. It completes "member n1 ...". */
  readonly choice?: string | undefined
  /** To `survey`: the node is fenced and has no data. In a cluster without a record, it has been so since its first start. */
  readonly isUnused?: boolean
  /** To `survey`: the node is not one of the first members. */
  readonly hasJoined?: boolean
  /** To `survey`: the size of the node's replica in memory. Older releases leave it out. */
  readonly dataBytes?: number
  /** To `survey`: the node's room for the consistent copy, if it would get one. */
  readonly spare?: { readonly memoryBytes: number; readonly diskBytes?: number | undefined } | undefined
  /** To `settle`: the replica has no data. */
  readonly isEmpty?: boolean
  /** To `convert` and `attempt`: what the conversion does or waits for. */
  readonly progress?: string
  /** To `read`, if the cluster has one. */
  readonly record?: ModeRecord | undefined
}

/** Requests and responses are both JSON. */
export function encodeModeMessage(message: ModeRequest | ModeResponse): Uint8Array {
  return utf8Encode(JSON.stringify(message))
}

/** Error: `frame-malformed`. */
export function decodeModeRequest(bytes: Uint8Array): ModeRequest {
  const given = parse(bytes)
  const request = requests.find((known) => known === given)
  if (request === undefined) throw malformed()
  return request
}

/** Error: `frame-malformed`. */
export function decodeModeResponse(bytes: Uint8Array): ModeResponse {
  const response = parse(bytes)
  if (typeof response !== 'object' || response === null) throw malformed()
  return response
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(utf8Decode(bytes) ?? '')
  } catch {
    throw malformed()
  }
}

function malformed(): QuorateError {
  return new QuorateError('frame-malformed', 'a message about the Redis mode cannot be read')
}
