/** Big-endian integers in two's complement, read and written in place. The caller has checked the bounds. */

export function int16At(bytes: Uint8Array, at: number): number {
  return (((bytes[at] as number) << 24) >> 16) | (bytes[at + 1] as number)
}

export function int32At(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) << 24) |
    ((bytes[at + 1] as number) << 16) |
    ((bytes[at + 2] as number) << 8) |
    (bytes[at + 3] as number)
  )
}

/** Reads an int64. Beyond 2^53 it loses precision. */
export function int64At(bytes: Uint8Array, at: number): number {
  return int32At(bytes, at) * 0x1_0000_0000 + (int32At(bytes, at + 4) >>> 0)
}

export function putInt16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 8
  bytes[at + 1] = value
}

export function putInt32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 24
  bytes[at + 1] = value >> 16
  bytes[at + 2] = value >> 8
  bytes[at + 3] = value
}

export function putInt64(bytes: Uint8Array, at: number, value: number): void {
  // Kafka uses 2^63 - 1 for "no limit". It is rounded up when it is read, and must not become negative.
  const isLargest = value >= 2 ** 63
  putInt32(bytes, at, isLargest ? 0x7fff_ffff : Math.floor(value / 0x1_0000_0000))
  putInt32(bytes, at + 4, isLargest ? -1 : value)
}
