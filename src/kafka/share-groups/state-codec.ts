/** The saved state of a share partition: docs/internals/formats/consumer-group.md. */
import { ByteReader, ByteWriter, QuorateError } from '../../base/util/index.ts'
import { type Delivery, done } from './delivery.ts'
import type { OffsetRange } from './offset-ranges.ts'

const version = 1
const codes = { available: 0, done: 1, rejected: 2, undeliverable: 3 } as const

interface SavedDeliveries {
  readonly startOffset: number
  /** The ranges in order and without gaps. The first one begins at `startOffset`. */
  readonly deliveries: readonly { readonly end: number; readonly delivery: Delivery }[]
}

/** `u8 version | varint start offset | range...`, where a range is `varint count of records | u8 state | varint deliveries` */
export function encodeSharePartition({
  startOffset,
  deliveries,
}: {
  readonly startOffset: number
  readonly deliveries: Iterable<OffsetRange<Delivery>>
}): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(version)
  writer.varint(startOffset)
  let open = { length: 0, code: -1, count: 0 }
  const close = (): void => {
    if (open.length === 0) return
    writer.varint(open.length)
    writer.u8(open.code)
    writer.varint(open.count)
  }
  for (const { first, end, state } of deliveries) {
    const { code, count } = codeOf(state)
    // The holder of a record is not saved, so neighbouring ranges can have the same saved state, and are joined.
    if (open.code !== code || open.count !== count) {
      close()
      open = { length: 0, code, count }
    }
    open.length += end - first
  }
  close()
  return writer.copy()
}

function codeOf(state: Delivery): { readonly code: number; readonly count: number } {
  switch (state.kind) {
    case 'done':
      return { code: codes.done, count: 0 }
    case 'dead':
      return { code: codes[state.cause], count: state.count }
    default:
      return { code: codes.available, count: state.count }
  }
}

/** Errors: `format-unsupported`, `frame-malformed`. */
export function decodeSharePartition(bytes: Uint8Array): SavedDeliveries {
  const reader = new ByteReader(bytes)
  const startOffset = readStart(reader)
  const deliveries: { end: number; delivery: Delivery }[] = []
  let end = startOffset
  while (reader.remaining > 0) {
    end += reader.varint()
    const code = reader.u8()
    deliveries.push({ end, delivery: deliveryOf(code, reader.varint()) })
  }
  return { startOffset, deliveries }
}

/** The first offset that is not done. Errors as in `decodeSharePartition`. */
export function startOfShare(state: Uint8Array): number {
  return readStart(new ByteReader(state))
}

function readStart(reader: ByteReader): number {
  const found = reader.u8()
  if (found !== version)
    throw new QuorateError('format-unsupported', `a share partition was saved in version ${found}`)
  return reader.varint()
}

function deliveryOf(code: number, count: number): Delivery {
  switch (code) {
    case codes.available:
      return { kind: 'available', count, fromMs: 0 }
    case codes.done:
      return done
    case codes.rejected:
      return { kind: 'dead', count, cause: 'rejected' }
    case codes.undeliverable:
      return { kind: 'dead', count, cause: 'undeliverable' }
    default:
      throw new QuorateError(
        'format-unsupported',
        `a share partition has records in the unknown state ${code}`,
      )
  }
}
