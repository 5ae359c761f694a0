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
 * Whether a node can report its accepted proposals. `never`: it is new itself, and has none. `later`: the requester does not
 * have its data yet.
 */
export const copyStates = ['ready', 'never', 'later'] as const

/** The proposals that a node has accepted in some slots. */
export interface AcceptedSlots {
  readonly state: (typeof copyStates)[number]
  /** The GC watermark of that node. */
  readonly watermark: Timestamp
  /** The first slot of the next response, or `slotCount` after the last response. */
  readonly nextSlot: number
  readonly requests: readonly SlotRequest[]
  /** The current state of the registers that committed proposals have changed. */
  readonly updates: Updates
}

/** Shape: `u8 state | u53 watermark | varint next slot | varint count | request of paxos* | list of updates`. */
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
