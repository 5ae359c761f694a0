import type { X509Certificate } from 'node:crypto'
import { isValidFor } from '../../base/platform/index.ts'

/** The names of an IP address, and the IP addresses of a name. Both reject if there are none. */
export interface Resolver {
  reverse(address: string): Promise<readonly string[]>
  lookup(name: string): Promise<readonly string[]>
}

const systemResolver: Resolver = {
  reverse: (address) => process.getBuiltinModule('node:dns/promises').reverse(address),
  async lookup(name) {
    const found = await process.getBuiltinModule('node:dns/promises').lookup(name, { all: true })
    return found.map(({ address }) => address)
  },
}

/**
 * Why a member may not connect from this IP address with this certificate. As in etcd, the certificate must be valid for the
 * address, or for one of its names. One that names neither is accepted. Never rejects.
 */
export async function addressRefusalOf(
  certificate: X509Certificate,
  remoteAddress: string,
  resolver: Resolver = systemResolver,
): Promise<string | undefined> {
  // A socket that listens for IPv6 and IPv4 shows IPv4 addresses in this form.
  const address = remoteAddress.replace(/^::ffff:(?=\d+\.)/i, '')
  const hosts = certificate.subjectAltName ?? ''
  const names = [...hosts.matchAll(/DNS:([^\s",]+)/g)].map(([, name = '']) => name.toLowerCase())
  const hasAddresses = hosts.includes('IP Address:')
  if (names.length === 0 && !hasAddresses) return undefined
  if (hasAddresses && isValidFor(certificate, address)) return undefined
  if (await belongsTo(address, names, resolver)) return undefined
  return `NOT_FROM ${address}, only from ${hosts}`
}

/** Looks at the names of the address first, because a name with a wildcard has no address. */
async function belongsTo(address: string, names: readonly string[], resolver: Resolver): Promise<boolean> {
  if (names.length === 0) return false
  for (const found of await resolver.reverse(address).catch(() => [])) {
    const own = found.toLowerCase().replace(/\.$/, '')
    if (names.some((name) => (name.startsWith('*.') ? own.endsWith(name.slice(1)) : own === name)))
      return true
  }
  // One after the other: a lookup may take one of the few threads that also write the log.
  for (const name of names.filter((each) => !each.startsWith('*.'))) {
    if ((await resolver.lookup(name).catch((): readonly string[] => [])).includes(address)) return true
  }
  return false
}
