/** Encrypts and authenticates datagrams with AES-256-GCM. docs/internals/formats/channels.md has the layout. */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto'
import { concatBytes } from '../../base/util/index.ts'
import { headerBytes } from '../replay/index.ts'

const algorithm = 'aes-256-gcm'
const keyBytes = 32
const nonceBytes = 12
const tagBytes = 16

/** Returns the key for one direction between two programs. The other direction has another, so their nonces may be equal. */
export function keyOf(secrets: { readonly sender: Uint8Array; readonly receiver: Uint8Array }): Uint8Array {
  const both = concatBytes([secrets.sender, secrets.receiver])
  return new Uint8Array(hkdfSync('sha256', both, '', 'quorate channel 2', keyBytes))
}

export function encrypt(key: Uint8Array, datagram: Uint8Array): Uint8Array {
  const header = datagram.subarray(0, headerBytes)
  const cipher = createCipheriv(algorithm, key, nonceOf(header)).setAAD(header)
  return concatBytes([
    header,
    cipher.update(datagram.subarray(headerBytes)),
    cipher.final(),
    cipher.getAuthTag(),
  ])
}

/** Returns undefined if the bytes were changed, or were encrypted with another key. */
export function decrypt(key: Uint8Array, bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < headerBytes + tagBytes) return undefined
  const header = bytes.subarray(0, headerBytes)
  const decipher = createDecipheriv(algorithm, key, nonceOf(header))
  decipher.setAAD(header).setAuthTag(bytes.subarray(-tagBytes))
  const body = decipher.update(bytes.subarray(headerBytes, -tagBytes))
  try {
    return concatBytes([header, body, decipher.final()])
  } catch {
    return undefined
  }
}

/** Returns the end of the header as the nonce. It contains the counter, which a sender never repeats. */
function nonceOf(header: Uint8Array): Uint8Array {
  return header.subarray(-nonceBytes)
}
