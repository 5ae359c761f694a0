// Reads DER for revocation lists. docs/internals/design/dependencies.md says why no library does it.

/** A value in DER (ITU-T X.690), the encoding of certificates. */
export interface DerItem {
  readonly type: number
  readonly content: Buffer
}

/**
 * Reads items of the form: u8 type | length | content. A length from 128 on is preceded by 0x80 plus its size in bytes. Throws
 * for anything else.
 */
export function derItemsOf(bytes: Buffer): DerItem[] {
  const items: DerItem[] = []
  for (let position = 0; position < bytes.length;) {
    const [type = 0, first = 0] = bytes.subarray(position)
    const sizeBytes = first < 128 ? 0 : first - 128
    if (first === 128 || sizeBytes > 4 || position + 2 + sizeBytes > bytes.length) throw malformed()
    const start = position + 2 + sizeBytes
    const end = start + (sizeBytes === 0 ? first : bytes.readUIntBE(position + 2, sizeBytes))
    if (end > bytes.length) throw malformed()
    items.push({ type, content: bytes.subarray(start, end) })
    position = end
  }
  return items
}

function malformed(): Error {
  return new Error('malformed DER')
}
