/** The flags that name the members of a cluster and their addresses. */
import type { Address } from '../../base/io/index.ts'
import { type InitialMember, normalizeUrl, parseAddress, urlOf } from '../../replication/groups/index.ts'
import { isWildcard } from '../wiring/index.ts'
import { placeOf } from './advertised-urls.ts'
import { address, pairs, readUrl, urls } from './flag-readers.ts'
import { type FlagValues, invalid } from './flags.ts'

/**
 * The addresses of the peer listeners. An address with an http and an https URL is one listener for both. The member's `ownUrls`
 * must not name one of these addresses with the other scheme.
 */
export function peerListeners(values: FlagValues, ownUrls: readonly string[]): Address[] {
  const listeners = new Map<string, Address>()
  for (const address of urls(values, 'listen-peer-urls').map(parseAddress)) {
    const twin = listeners.get(placeOf(address))
    if (twin === undefined) listeners.set(placeOf(address), address)
    else if (twin.isSecure !== address.isSecure) {
      listeners.set(placeOf(address), { ...address, isSecure: true, isTlsOptional: true })
    }
  }
  for (const own of ownUrls.map(parseAddress)) {
    const listener = listeners.get(placeOf(own))
    if (listener === undefined || listener.isTlsOptional || listener.isSecure === own.isSecure) continue
    const text = `has ${urlOf(listener)}, but the other members are told to connect to ${urlOf(own)}`
    throw invalid(values, 'listen-peer-urls', text)
  }
  return [...listeners.values()]
}

/**
 * All members with their peer URLs. The URLs keep their spelling in --initial-cluster, because member ids are derived from it.
 * Without --initial-cluster this member is alone. With `mayJoin`, the list need not have this member.
 */
export function initialCluster(values: FlagValues, mayJoin: boolean): readonly InitialMember[] {
  const { name } = values
  const advertised = urls(values, 'initial-advertise-peer-urls')
  const peerUrls = ownPeerUrls(values)
  const byName = new Map<string, string[]>()
  const owners = new Map<string, string>()
  for (const [member, text] of pairs(values, 'initial-cluster')) {
    const url = readUrl(values, 'initial-cluster', text)
    const place = placeOf(parseAddress(url))
    const owner = owners.get(place) ?? member
    if (owner !== member)
      throw invalid(values, 'initial-cluster', `both "${owner}" and "${member}" have ${url}`)
    owners.set(place, member)
    byName.set(member, [...(byName.get(member) ?? []), url])
  }
  if (byName.size === 0) return [{ name, peerUrls }]
  const members = [...byName].map(([member, memberUrls]) => ({ name: member, peerUrls: memberUrls }))
  const self = byName.get(name)
  if (self === undefined && mayJoin && !peerUrls.some((url) => owners.has(placeOf(parseAddress(url)))))
    return members
  if (self === undefined)
    throw invalid(values, 'initial-cluster', `does not contain this member, "${name}" (--name)`)
  // etcd's default URL has `localhost`, and Quorate's has 127.0.0.1.
  const comparable = (url: string): string => normalizeUrl(url).replace('//localhost:', '//127.0.0.1:')
  const listed = self.map(comparable)
  const announced = peerUrls.map(comparable)
  // Without --initial-advertise-peer-urls, a member may listen at more addresses than it announces.
  const isComplete = advertised.length === 0 || announced.every((url) => listed.includes(url))
  if (!isComplete || listed.some((url) => !announced.includes(url))) {
    const own = `--initial-advertise-peer-urls (or --listen-peer-urls) is ${peerUrls.join()}`
    throw invalid(values, 'initial-cluster', `"${name}" has ${self.join()}, but ${own}`)
  }
  return members
}

export function ownPeerUrls(values: FlagValues): readonly string[] {
  const advertised = urls(values, 'initial-advertise-peer-urls')
  return advertised.length > 0 ? advertised : urls(values, 'listen-peer-urls')
}

/** Returns the addresses in --join. It refuses flags for services that a joined node lacks, so that no client waits for them. */
export function joinedMembers(
  values: FlagValues,
  peerUrls: readonly string[],
  hasRoles: boolean,
): readonly Address[] {
  const addresses = urls(values, 'join').map(parseAddress)
  if (addresses.length === 0) return []
  // A joined node's id is not derived from its URLs, so a wildcard has no use, and the members could not connect to it.
  const wrong = peerUrls.find((url) => isWildcard(parseAddress(url)))
  if (wrong !== undefined) {
    const text = `the other members cannot connect to ${wrong}; set --initial-advertise-peer-urls`
    throw invalid(values, 'join', text)
  }
  const refused = [
    ...(['initial-cluster', 'initial-cluster-state', 'force-new-cluster', 'lost-nodes'] as const),
    'listen-web-urls' as const,
    ...(hasRoles ? [] : (['listen-kafka-urls', 'advertise-kafka-urls', 'listen-client-http-urls'] as const)),
  ]
  const set = refused.find(
    (name) => values.given.has(name) && !['', 'new', 'auto', 'false'].includes(values[name]),
  )
  if (set === undefined) return addresses
  const without = hasRoles ? '' : ', and serves only Redis clients'
  throw invalid(values, set, `has no meaning with --join: that member has no vote${without}`)
}

export function dialAddresses(values: FlagValues): ReadonlyMap<string, Address> {
  return new Map(pairs(values, 'peer-dial').map(([name, text]) => [name, address(values, 'peer-dial', text)]))
}
