import type { NetworkInterfaceInfo } from 'node:os'
import { type Address, isLoopback } from '../../base/io/index.ts'
import { parseAddress, urlOf } from '../../replication/groups/index.ts'
import { isWildcard } from '../wiring/index.ts'

export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>

/** An address at which a member serves clients. */
export type ClientAddress = Address

/**
 * The address in a URL for clients. Besides those of `parseAddress`, it may have a Unix socket, with TLS or without:
 * unix:///run/db.sock, unixs:///run/db.sock. As in etcd, unix://name is a file in the working directory. Error `address-invalid`.
 */
export function parseClientUrl(url: string): ClientAddress {
  const [, secure, socketPath] = /^unix(s?):(?:\/\/)?(.+)$/i.exec(url) ?? []
  if (socketPath === undefined) return parseAddress(url)
  return { host: '', port: 0, socketPath, ...(secure !== '' && { isSecure: true }) }
}

/**
 * The URLs that clients get for `addresses`. A wildcard is replaced by one address of this machine, even if it comes from
 * --advertise-client-urls. etcd refuses to start in that case. But a container has only one address, and on a machine with
 * several a note in the log names the chosen one.
 */
export function advertisedClientUrls(
  addresses: readonly Address[],
  peers: readonly Address[],
  interfaces: Interfaces,
): { urls: readonly string[]; notes: readonly string[] } {
  if (!addresses.some(isWildcard)) return { urls: addresses.map(urlOf), notes: [] }
  const host = reachableHost(peers, interfaces)
  const reachable = addresses.map((address) => (isWildcard(address) ? { ...address, host } : address))
  const urls = [...new Set(reachable.map(urlOf))]
  const note = `clients will be sent to ${urls.join()}; set --advertise-client-urls to change this`
  return { urls, notes: [note] }
}

/** Returns the first address. A wildcard in it is replaced by a host from `clientUrls`, at which clients reach this node. */
export function advertisedRedis(
  [first]: readonly Address[],
  clientUrls: readonly string[],
  interfaces: Interfaces,
): Address | undefined {
  if (first === undefined || !isWildcard(first)) return first
  const hosts = clientUrls.map(parseClientUrl).filter(({ socketPath }) => socketPath === undefined)
  const known = hosts.find((address) => !isLoopback(address)) ?? hosts[0]
  return { ...first, host: known?.host ?? reachableHost([], interfaces) }
}

/** Replaces port 0 in `urls` by the port that the listener got. Returns the same list if no URL has port 0. */
export function withChosenPorts(urls: readonly string[], listening: readonly Address[]): readonly string[] {
  const addresses = urls.map(parseClientUrl)
  if (!addresses.some(wantsFreePort)) return urls
  return addresses.map((address, i) =>
    urlOf(wantsFreePort(address) ? { ...address, port: (listening[i] ?? listening[0])?.port ?? 0 } : address),
  )
}

/** The same string for an address with and without TLS. */
export function placeOf({ isSecure: _, ...place }: Address): string {
  return urlOf(place)
}

/**
 * Merges an address that is listed with and without TLS into one listener, so that a switch to TLS needs no further port. The
 * listener keeps the other properties of the first entry, whose scheme the node tells its clients and uses itself.
 */
export function withSharedPorts<Place extends Address>(addresses: readonly Place[]): Place[] {
  return addresses.flatMap((address, at) => {
    const twinAt = addresses.findIndex(
      (other) => other.isSecure !== address.isSecure && placeOf(other) === placeOf(address),
    )
    if (twinAt === -1 || wantsFreePort(address)) return [address]
    return twinAt < at ? [] : [{ ...address, isTlsOptional: true }]
  })
}

/** Port 0 stands for a free port, except for a Unix socket. */
export function wantsFreePort({ port, socketPath }: Address): boolean {
  return port === 0 && socketPath === undefined
}

/**
 * The host at which others most likely reach this machine: its peer URL's host, else its first external address (IPv4 before
 * IPv6), else the loopback address.
 */
export function reachableHost(peers: readonly Address[], interfaces: Interfaces): string {
  const known = peers.find((peer) => !isWildcard(peer) && !isLoopback(peer))
  if (known !== undefined) return known.host
  const external = Object.values(interfaces)
    .flatMap((list) => list ?? [])
    .filter(({ internal, address }) => !internal && !/^(?:169\.254\.|fe80:)/i.test(address))
  const first = external.find(({ family }) => family === 'IPv4') ?? external[0]
  return first?.address ?? '127.0.0.1'
}
