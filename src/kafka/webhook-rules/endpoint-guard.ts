import { type IpAddress, type IpNetwork, isInNetwork, parseIpAddress, parseIpNetwork } from './ip-address.ts'

/**
 * Which endpoints webhooks may reach. A webhook sends requests from inside the operator's network, so without this guard, whoever
 * may configure one could reach services that trust this network.
 */

const urlLengthMax = 2_048

/** Why a webhook cannot have this URL, apart from the addresses of its host. */
export function urlProblem(text: string): string | undefined {
  const url = URL.parse(text)
  if (url === null) return 'it is not a URL such as https://example.com/events'
  if (text.length > urlLengthMax) return `it is longer than ${urlLengthMax} characters`
  if (url.protocol !== 'https:' && url.protocol !== 'http:') return 'it must begin with https:// or http://'
  if (url.username !== '' || url.password !== '') return 'it must not contain a user name or a password'
  return undefined
}

/**
 * Networks that no public service has, with the reason. Source: the registries of special-purpose addresses of IANA (RFC 6890).
 * Networks that embed IPv4 addresses are here, because these may be private.
 */
const specialNetworks: readonly (readonly [network: string, kind: string])[] = [
  ['0.0.0.0/8', 'an unspecified'],
  ['10.0.0.0/8', 'a private'],
  ['100.64.0.0/10', 'a private'],
  ['127.0.0.0/8', 'a loopback'],
  ['169.254.0.0/16', 'a link-local'],
  ['172.16.0.0/12', 'a private'],
  ['192.0.0.0/24', 'a reserved'],
  ['192.0.2.0/24', 'a documentation'],
  ['192.88.99.0/24', 'a reserved'],
  ['192.168.0.0/16', 'a private'],
  ['198.18.0.0/15', 'a reserved'],
  ['198.51.100.0/24', 'a documentation'],
  ['203.0.113.0/24', 'a documentation'],
  ['224.0.0.0/4', 'a multicast'],
  ['240.0.0.0/4', 'a reserved'],
  ['::/128', 'an unspecified'],
  ['::1/128', 'a loopback'],
  ['::ffff:0:0/96', 'an IPv4-mapped'],
  ['64:ff9b::/96', 'a translated IPv4'],
  ['2001::/23', 'a reserved'],
  ['2001:db8::/32', 'a documentation'],
  ['2002::/16', 'a translated IPv4'],
  ['3fff::/20', 'a documentation'],
  ['fc00::/7', 'a private'],
  ['fe80::/10', 'a link-local'],
  ['ff00::/8', 'a multicast'],
]
const refused = specialNetworks.flatMap(([text, kind]) => {
  const network = parseIpNetwork(text)
  return network === undefined ? [] : [{ network, kind }]
})
/** The network that contains all public IPv6 addresses, 2000::/3. */
const publicIpv6: IpNetwork = { address: Uint8Array.from([0x20, ...new Uint8Array(15)]), prefixBits: 3 }

/** Why no webhook may connect to this address. `allowed` are the networks that the operator allows besides public ones. */
export function addressProblem(text: string, allowed: readonly IpNetwork[]): string | undefined {
  const address = parseIpAddress(text)
  if (address === undefined) return `"${text}" is not an IP address`
  if (allowed.some((network) => isInNetwork(address, network))) return undefined
  const kind = specialKind(address)
  return kind && `${text} is ${kind} address, which --webhook-allow-networks of the servers does not allow`
}

/** Why MIGRATE of Redis may not connect to this address. It sends data without TLS, so public addresses need permission too. */
export function migrateProblem(text: string, allowed: readonly IpNetwork[]): string | undefined {
  const address = parseIpAddress(text)
  if (address !== undefined && allowed.some((network) => isInNetwork(address, network))) return undefined
  return (
    addressProblem(text, allowed) ??
    `${text} is a public address, which --webhook-allow-networks of the servers does not list`
  )
}

function specialKind(address: IpAddress): string | undefined {
  const special = refused.find(({ network }) => isInNetwork(address, network))
  if (special !== undefined) return special.kind
  return address.length === 4 || isInNetwork(address, publicIpv6) ? undefined : 'a reserved'
}
