import { utf8Decode } from '../../base/util/index.ts'

/** Node's undocumented decoder. It accepts invalid UTF-8, and takes half the time of a `TextDecoder` for short texts. */
const { utf8Slice } = Buffer.prototype as { readonly utf8Slice?: (this: Uint8Array) => string }

/** Undefined if the bytes are not UTF-8. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const text = utf8Slice?.call(bytes)
  // U+FFFD replaces invalid bytes, but a valid text may contain it too, so the strict decoder decides.
  return text === undefined || text.includes('\ufffd') ? utf8Decode(bytes) : text
}
