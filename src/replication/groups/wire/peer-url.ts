import type { Address } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'

/**
 * The address in "http://host:port", "https://host:port" or "host:port". An IPv6 host needs brackets. Different spellings of one
 * address give the same result: HTTP:// in capitals, blanks around the URL, a slash at its end, capitals in the host, and long
 * forms of IPv6. Error `address-invalid`.
 */
export function parseAddress(url: string): Address {
  const match = /^(?:http(s)?:\/\/)?(?:\[([0-9a-f:.]+)\]|([^/\s:[\]]+)):(\d{1,5})\/?$/i.exec(url.trim())
  const [, secure, v6, name] = match ?? []
  const host = v6 === undefined ? name?.toLowerCase() : shortestIpv6(v6)
  const port = Number(match?.[4])
  if (host === undefined || port > 65_535) {
    throw new QuorateError('address-invalid', `"${url}" is not an address of the form http://host:port`)
  }
  return secure === undefined ? { host, port } : { host, port, isSecure: true }
}

/** The URL of an address. IPv6 hosts are in brackets. */
export function urlOf({ host, port, isSecure, socketPath }: Address): string {
  if (socketPath !== undefined) return `${isSecure ? 'unixs' : 'unix'}://${socketPath}`
  return `${isSecure ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}`
}

/**
 * Returns where to connect to a member with these peer URLs. `instead` replaces their addresses, for example with that of a proxy
 * which passes TLS through. Error `address-invalid`.
 */
export function dialledAddresses(peerUrls: readonly string[], instead: Address | undefined): Address[] {
  const addresses = peerUrls.map(parseAddress)
  if (instead === undefined) return addresses
  return addresses.map(({ host, isSecure }) => ({
    ...instead,
    ...(isSecure && { isSecure, certificateHost: host }),
  }))
}

/** The URL in one spelling for each address. Error `address-invalid`. */
export function normalizeUrl(url: string): string {
  return urlOf(parseAddress(url))
}

/** Returns the shortest spelling of an IPv6 address, or undefined if the text is none. */
function shortestIpv6(text: string): string | undefined {
  const url = `http://[${text}]`
  return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : undefined
}
