/** Keys and values are bytes. These functions turn them into text for people and for addresses. */

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
}

export function toBase64(bytes: Uint8Array): string {
  let binary = ''
  for (const byte of bytes) binary += String.fromCharCode(byte)
  return btoa(binary)
}

/** base64 without characters that have a meaning in an address. */
export function toAddress(bytes: Uint8Array): string {
  return toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
}

export function fromAddress(text: string): Uint8Array {
  return fromBase64(text.replaceAll('-', '+').replaceAll('_', '/'))
}

/** The bytes as text, or undefined if they are no text: not UTF-8, or with control characters. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    // biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are what it looks for
    return /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]/.test(text) ? undefined : text
  } catch {
    return undefined
  }
}

/** At most so many bytes from the start, cut between two characters: a part of one would make it no text. */
export function beginningOf(bytes: Uint8Array, bytesMax: number): Uint8Array {
  if (bytes.length <= bytesMax) return bytes
  let end = bytesMax
  // The further bytes of a character begin with the bits 10. There are up to three.
  while (end > Math.max(bytesMax - 3, 0) && (bytes[end] as number) >> 6 === 0b10) end--
  return bytes.subarray(0, end)
}

/** Decodes a value of `wholeBytes` that the server may have cut, and drops a last character that may be incomplete. */
export function fromCutBase64(text: string, wholeBytes: number): Uint8Array {
  const sent = fromBase64(text)
  return sent.length < wholeBytes ? beginningOf(sent, sent.length - 1) : sent
}

/** A key in one line. Bytes that are no text are written as `\x00`. */
export function nameOf(bytes: Uint8Array): string {
  const text = textOf(bytes)
  if (text !== undefined) return text.replaceAll('\n', '\\n').replaceAll('\r', '\\r').replaceAll('\t', '\\t')
  return [...bytes]
    .map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${hex(byte)}`))
    .join('')
}

/** A lease as etcd prints it. `id` is a number with sign, as text. */
export function leaseName(id: string): string {
  return BigInt.asUintN(64, BigInt(id)).toString(16)
}

/** Returns the name of the lock or election for which a key with this lease is a contender. Undefined: it is another key. */
export function lockOf(key: Uint8Array, lease: string): Uint8Array | undefined {
  const ending = `/${leaseName(lease)}`
  const isPlace = lease !== '0' && nameOf(key.subarray(-ending.length)) === ending
  return isPlace ? key.subarray(0, key.length - ending.length) : undefined
}

/** Lines as in a hex editor: position, 16 bytes, and the same bytes as text. */
export function hexLines(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += 16) {
    const row = [...bytes.subarray(at, at + 16)]
    const text = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('')
    lines.push(`${at.toString(16).padStart(6, '0')}  ${row.map(hex).join(' ').padEnd(47)}  ${text}`)
  }
  return lines.join('\n')
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, '0')
}
