import { utf8Decode } from '../../base/util/index.ts'

/** Node's own decoder takes any bytes, and half the time of a `TextDecoder` for short ones. It is not documented. */
const { utf8Slice } = Buffer.prototype as { readonly utf8Slice?: (this: Uint8Array) => string }

/** Undefined if the bytes are not UTF-8. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const text = utf8Slice?.call(bytes)
  // That character stands for bytes that are not UTF-8, but a text may also contain it.
  return text === undefined || text.includes('\ufffd') ? utf8Decode(bytes) : text
}
