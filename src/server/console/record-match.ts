import { emptyBytes, utf8Encode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { DecodedRecord } from './record-schemas.ts'
import { textPattern } from './text-pattern.ts'
import type { ReportedRecord } from './topic-data.ts'

/** The console shows this much of a key, of a value, and of all headers together. */
const partBytesMax = 16 * 1024
/** A header counts at least this much, so that their number has a limit too. */
const headerBytesMin = 16

export const searchedParts = ['all', 'key', 'value', 'headers'] as const
export type SearchedPart = (typeof searchedParts)[number]

/** Bytes that are no UTF-8 become a replacement character, so text within a binary value is found. */
const decoder = new TextDecoder()

/** Whether a record contains the text, in any case. A header is searched as "name: value", as the console shows it. */
export function recordMatcher(text: string, part: SearchedPart): (record: ReceivedRecord) => boolean {
  if (text === '') return () => true
  const pattern = textPattern(text)
  const has = (bytes: Uint8Array | undefined): boolean =>
    bytes !== undefined && pattern.test(decoder.decode(bytes))
  const searches = (each: SearchedPart): boolean => part === 'all' || part === each
  return ({ key, value, headers }) =>
    (searches('key') && has(key)) ||
    (searches('value') && has(value)) ||
    (searches('headers') &&
      headers.some((header) => pattern.test(`${header.key}: ${decoder.decode(header.value)}`)))
}

export function sizeOf({ key, value, headers }: ReceivedRecord): number {
  const own = (key?.length ?? 0) + (value?.length ?? 0)
  return headers.reduce((sum, header) => sum + header.key.length + (header.value?.length ?? 0), own)
}

/** Returns a rough upper bound for the size of `reported(record)`. */
export function reportedBytes(record: ReceivedRecord): number {
  return Math.min(sizeOf(record) + headerBytesMin * record.headers.length, 3 * partBytesMax)
}

export function reported({
  partition,
  offset,
  timestamp,
  key,
  value,
  headers,
  schema,
}: DecodedRecord): ReportedRecord {
  const shown: ReportedRecord['headers'][number][] = []
  let room = partBytesMax
  for (const { key: name, value: bytes = emptyBytes } of headers) {
    room -= Math.max(utf8Encode(name).length, headerBytesMin)
    if (room < 0) break
    shown.push({ name, value: base64(bytes, room) })
    room -= bytes.length
  }
  return {
    partition,
    offset,
    timestamp,
    valueBytes: value?.length ?? 0,
    headers: shown,
    ...(schema !== undefined && { schema }),
    ...(key !== undefined && { key: base64(key, partBytesMax) }),
    ...(value !== undefined && { value: base64(value, partBytesMax) }),
    ...((room < 0 || (key?.length ?? 0) > partBytesMax) && { isCut: true }),
  }
}

function base64(bytes: Uint8Array, bytesMax: number): string {
  return Buffer.from(bytes.subarray(0, bytesMax)).toString('base64')
}
