/**
 * Limits for records that become objects. A record takes 7 bytes and a header 2, but their objects take about a hundred each, and
 * 2 kB of zstd expand to 60 MB. So the limit on the bytes of a batch bounds neither memory nor time.
 */

/** The most headers of one record: as many as the array elements of a request. */
export const headersMax = 200_000
/** The limit for the names of all headers of one record. Unlike keys and values, they become strings on the heap. */
export const headerNameBytesMax: number = 16 * 1024 * 1024

/** A slice of a batch ends with the record that reaches one of these. It takes a few milliseconds to decode. */
export const recordSlice = {
  /** Records and headers together. */
  objects: 16_384,
  bytes: 2_097_152,
  /** Records that are passed over, without objects. */
  skippedRecords: 65_536,
} as const

/** Why a record with this many headers, whose names have this many bytes, is refused. Undefined: it is not. */
export function headersProblem(count: number, nameBytes: number): string | undefined {
  if (count > headersMax) return `has ${count} headers, and at most ${headersMax} are allowed`
  if (nameBytes > headerNameBytesMax) return `has more than ${headerNameBytesMax} bytes of header names`
  return undefined
}
