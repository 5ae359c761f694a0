import {
  ByteReader,
  ByteWriter,
  isQuorateError,
  type NodeId,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import type { MemberReport } from '../ring/index.ts'

/** The response to `status` is a `Status`, to `leave` whether the node may be removed, and to `ping` anything. */
export type Request = (typeof requests)[number]

/** A node's report. `isSettled` holds for its epoch. */
export interface Status extends Omit<MemberReport, 'id'> {
  readonly epoch: number
  /** True if the node votes in Paxos and is not draining. */
  readonly isStaying: boolean
}

const version = 1
const requests = ['status', 'leave', 'ping'] as const

/** Shape: `u8 version | u8 9 | u8 kind`. */
export function writeRequest(request: Request): Uint8Array {
  return Uint8Array.of(version, rpcKinds.placement, requests.indexOf(request) + 1)
}

/** Errors: `format-unsupported`. */
export function readRequest([, , number = 0]: Uint8Array): Request {
  const request = requests[number - 1]
  if (request === undefined) throw new QuorateError('format-unsupported', 'a later build knows this request')
  return request
}

/** Shape: `u53 epoch | u8 isSettled | u8 isStaying | varint wanted, 0 for all | sized zone`. */
export function writeStatus({ epoch, isSettled, isStaying, wanted, zone }: Status): Uint8Array {
  const writer = new ByteWriter(32)
  writer.u53(epoch)
  writer.u8(Number(isSettled))
  writer.u8(Number(isStaying))
  writer.varint(wanted === 'all' ? 0 : wanted)
  writer.sized(utf8Encode(zone))
  return writer.view()
}

/** Errors: `frame-malformed`. */
export function readStatus(bytes: Uint8Array): Status {
  const reader = new ByteReader(bytes)
  const [epoch, isSettled, isStaying] = [reader.u53(), reader.u8() === 1, reader.u8() === 1]
  return {
    epoch,
    isSettled,
    isStaying,
    wanted: reader.varint() || 'all',
    zone: utf8Decode(reader.sized()) ?? '',
  }
}

/** Shape: `u8 mayLeave`. */
export function writeDrainResponse(mayLeave: boolean): Uint8Array {
  return Uint8Array.of(Number(mayLeave))
}

/** Returns the status of a node, or undefined if it does not respond in time. */
export async function requestStatus(
  members: Pick<Members, 'ask'>,
  member: NodeId,
  timeoutMs: number,
): Promise<Status | undefined> {
  try {
    return readStatus(await members.ask(member, writeRequest('status'), { timeoutMs }))
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}
