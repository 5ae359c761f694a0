// Text as the editors and shells of all systems save it: UTF-8, or UTF-16 with a byte order mark.
import { loadByteOrderMark } from './lazy.cjs'

/** Returns the text without its byte order mark. Throws a TypeError for bytes that are invalid in their encoding. */
export function decodeTextFile(bytes: Uint8Array): string {
  return new TextDecoder(markedEncodingOf(bytes) ?? 'utf-8', { fatal: true }).decode(bytes)
}

/** Returns the encoding that a byte order mark announces, or undefined if the bytes begin without one. */
export function markedEncodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined {
  return loadByteOrderMark().getBOMEncoding(bytes) ?? undefined
}
