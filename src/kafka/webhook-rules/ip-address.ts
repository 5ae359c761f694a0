/** An IP address: 4 bytes, or 16. */
export type IpAddress = Uint8Array

/** All addresses whose first bits are those of `address`. */
export interface IpNetwork {
  readonly address: IpAddress
  readonly prefixBits: number
}

/** Reads an address in its usual text form. Undefined for everything else, such as octal numbers, short forms and zones. */
export function parseIpAddress(text: string): IpAddress | undefined {
  if (!text.includes(':')) return parseIpv4(text)
  // The last 32 bits may have the form of IPv4.
  const [, head = '', tail] = /^(.*:)([^:]*\..*)$/.exec(text) ?? []
  const ipv4 = tail === undefined ? undefined : parseIpv4(tail)
  if (tail !== undefined && ipv4 === undefined) return undefined
  const words = ipv4 === undefined ? text : `${head}${wordText(ipv4, 0)}:${wordText(ipv4, 2)}`
  const [left = '', right, unexpected] = words.split('::')
  if (unexpected !== undefined) return undefined
  const first = left === '' ? [] : left.split(':')
  const last = right === undefined || right === '' ? [] : right.split(':')
  const missing = 8 - first.length - last.length
  if (right === undefined ? missing !== 0 : missing < 1) return undefined
  const all = [...first, ...Array.from({ length: missing }, () => '0'), ...last]
  if (!all.every((word) => /^[0-9a-f]{1,4}$/i.test(word))) return undefined
  return Uint8Array.from(
    all.flatMap((word) => [Number.parseInt(word, 16) >> 8, Number.parseInt(word, 16) & 0xff]),
  )
}

function parseIpv4(text: string): IpAddress | undefined {
  const parts = text.split('.')
  const isValid =
    parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) < 256)
  return isValid ? Uint8Array.from(parts, Number) : undefined
}

function wordText(bytes: Uint8Array, at: number): string {
  return ((bytes[at] ?? 0) * 256 + (bytes[at + 1] ?? 0)).toString(16)
}

/** Reads `10.1.0.0/16`, or a single address. Undefined if it is neither. */
export function parseIpNetwork(text: string): IpNetwork | undefined {
  const [, start = '', bits] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const address = parseIpAddress(start)
  if (address === undefined) return undefined
  const bitsMax = 8 * address.length
  const prefixBits = bits === undefined ? bitsMax : Number(bits)
  return prefixBits > bitsMax ? undefined : { address, prefixBits }
}

export function isInNetwork(address: IpAddress, network: IpNetwork): boolean {
  if (address.length !== network.address.length) return false
  for (let at = 0; 8 * at < network.prefixBits; at++) {
    const ignoredBits = Math.max(0, 8 * (at + 1) - network.prefixBits)
    if (((address[at] ?? 0) ^ (network.address[at] ?? 0)) >> ignoredBits !== 0) return false
  }
  return true
}
