import { ByteReader, ByteWriter, QuorateError } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import {
  readRequest,
  readUpdates,
  type SlotRequest,
  type Updates,
  writeRequest,
  writeUpdates,
} from '../paxos/index.ts'

/**
 * Whether a member can tell what it has accepted. `never`: it is new itself, and has accepted nothing. `later`: the member that
 * asks does not have its data yet.
 */
export const copyStates = ['ready', 'never', 'later'] as const

/** What a member has accepted in some slots. */
export interface AcceptedSlots {
  readonly state: (typeof copyStates)[number]
  /** No removal from before is in its data. */
  readonly watermark: Timestamp
  /** The first slot of the next answer, or the number of all slots. */
  readonly nextSlot: number
  readonly requests: readonly SlotRequest[]
  /** What is now at the places that committed requests have changed. */
  readonly updates: Updates
}

/** Shape: `u8 state | u53 horizon | varint next slot | varint count | request of paxos* | list of updates`. */
export function encodeAcceptedSlots(slots: AcceptedSlots): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(copyStates.indexOf(slots.state))
  writer.u53(slots.watermark)
  writer.varint(slots.nextSlot)
  writer.varint(slots.requests.length)
  for (const request of slots.requests) writeRequest(writer, request)
  writeUpdates(writer, slots.updates)
  return writer.copy()
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function decodeAcceptedSlots(bytes: Uint8Array): AcceptedSlots {
  const reader = new ByteReader(bytes)
  const state = copyStates[reader.u8()]
  if (state === undefined) throw new QuorateError('format-unsupported', 'a copy has an unknown state')
  const [watermark, nextSlot] = [reader.u53(), reader.varint()]
  const requests: SlotRequest[] = []
  for (let left = reader.varint(); left > 0; left--) requests.push(readRequest(reader))
  const slots = { state, watermark, nextSlot, requests, updates: readUpdates(reader) }
  reader.finish('a copy of slots')
  return slots
}
