import {
  type ByteReader,
  type ByteWriter,
  type ErrorCode,
  errorCodes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../../base/util/index.ts'
import type { EntryId } from '../../raft/index.ts'

/** Fields that several messages and records of this module share. */

export function writeEntryId(writer: ByteWriter, end: EntryId): void {
  writer.u53(end.index)
  writer.u53(end.term)
  writer.u32(end.chain)
}

export function readEntryId(reader: ByteReader): EntryId {
  return { index: reader.u53(), term: reader.u53(), chain: reader.u32() }
}

/** The length of a list. Each element has at least one byte, so a count above the remaining size is `frame-malformed`. */
export function readCount(reader: ByteReader): number {
  const count = reader.varint()
  if (count > reader.remaining)
    throw new QuorateError('frame-malformed', `a list of ${count} elements does not fit into its message`)
  return count
}

export function writeString(writer: ByteWriter, text: string): void {
  writer.sized(utf8Encode(text))
}

export function readString(reader: ByteReader): string {
  const text = utf8Decode(reader.sized())
  if (text === undefined) throw new QuorateError('frame-malformed', 'a text is not UTF-8')
  return text
}

export function writeStrings(writer: ByteWriter, texts: readonly string[]): void {
  writer.varint(texts.length)
  for (const text of texts) writeString(writer, text)
}

export function readStrings(reader: ByteReader): string[] {
  const texts: string[] = []
  for (let count = readCount(reader); count > 0; count--) texts.push(readString(reader))
  return texts
}

/**
 * Reads an error code, or undefined for success. A code that only a newer build knows becomes `outcome-unknown`, so that it stays
 * an error.
 */
export function readCode(reader: ByteReader): ErrorCode | undefined {
  const text = readString(reader)
  if (text === '') return undefined
  return errorCodes.find((code) => code === text) ?? 'outcome-unknown'
}
