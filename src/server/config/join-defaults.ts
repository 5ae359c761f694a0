import { BlockList, isIP } from 'node:net'
import { resolve } from 'node:path'
import { type Address, isLoopback } from '../../base/io/index.ts'
import { crc32c, isQuorateError, utf8Encode } from '../../base/util/index.ts'
import { parseAddress, urlOf } from '../../replication/groups/index.ts'
import { isWildcard } from '../wiring/index.ts'
import { type Interfaces, reachableHost } from './advertised-urls.ts'
import { restrictsClients } from './default-ports.ts'
import { type FlagName, type FlagValues, invalid, listOf } from './flags.ts'

const usualPorts = { peer: 2380, client: 2379, kafka: 9092, redis: 6379, shards: 7379 }
/** The range of derived ports. It is below those that Linux gives to outgoing connections, and apart from `quorate cluster`. */
const [portFirst, blockCount, blockSize] = [10_000, 1_000, 6]

/**
 * Returns the flags with the defaults of a data node. Error `flag-invalid`.
 *
 * - Beside a member on the same machine, the usual ports are taken. The path of the data directory selects others, so they are
 *   the same at each start.
 * - On a machine of its own, it listens for members at the address by which it reaches the cluster.
 * - It cannot see how the voters restrict their clients. So it opens ports for Kafka and Redis only by their flags, unless the
 *   whole cluster is on loopback without TLS.
 */
export function withJoinDefaults(flags: FlagValues, interfaces: Interfaces): FlagValues {
  const joined = listOf(flags, 'join').map((url) => (url.includes('://') ? url : `http://${url}`))
  const values = { ...flags, join: joined.join() }
  const member = addressIn(joined[0])
  const roles = listOf(values, 'roles').map((role) => role.toLowerCase())
  if (member === undefined || roles.length === 0) return values
  const cards = Object.values(interfaces).flatMap((list) => list ?? [])
  const isBeside = isLoopback(member) || cards.some(({ address }) => address === member.host)
  const first = portFirst + blockSize * (crc32c(utf8Encode(resolve(values['data-dir']))) % blockCount)
  const ports = isBeside
    ? { peer: first, client: first + 1, kafka: first + 2, redis: first + 3, shards: first + 4 }
    : usualPorts
  const [given] = (['initial-advertise-peer-urls', 'listen-peer-urls'] as const)
    .flatMap((name) => (values.given.has(name) ? (addressIn(listOf(values, name)[0]) ?? []) : []))
    .filter((address) => !isWildcard(address))
  const near = cards.find(({ cidr }) => isInNetwork(member.host, cidr))?.address
  const ownHost = isBeside ? member.host : (near ?? reachableHost([], interfaces))
  const peer = given ?? { ...member, host: ownHost, port: ports.peer }
  // An advertised address may be that of a proxy, or of the machine around a container.
  const isOwn =
    given === undefined || isLoopback(given) || cards.some(({ address }) => address === given.host)
  const listenHost = isOwn ? peer.host : '0.0.0.0'
  const isLocal = [member, peer].every(isLoopback) && member.isSecure !== true && !restrictsClients(values)
  if (!isLocal && roles.includes('kafka'))
    requireFlag(values, 'listen-kafka-urls', 'clients must reach every node with the role kafka')
  if (restrictsClients(values))
    requireFlag(
      values,
      'listen-client-urls',
      'the default would forward the calls of clients without a certificate',
    )
  const placeAt = (port: number): string => (isLocal ? `127.0.0.1:${port}` : '')
  const defaults: [FlagName, string][] = [
    ['name', urlOf({ host: peer.host, port: peer.port }).slice('http://'.length)],
    ['listen-peer-urls', urlOf({ ...peer, host: listenHost })],
    ['listen-client-urls', `http://127.0.0.1:${ports.client}`],
    ['listen-kafka-urls', placeAt(ports.kafka)],
    ['listen-redis-urls', placeAt(ports.redis)],
  ]
  // An operator who restricts the one port of Redis does not expect another.
  if (isLocal && roles.includes('redis') && !values.given.has('listen-redis-urls'))
    defaults.push(['listen-redis-cluster-urls', `${placeAt(ports.shards)}?optional`])
  return { ...values, ...Object.fromEntries(defaults.filter(([name]) => !values.given.has(name))) }
}

function requireFlag(values: FlagValues, flag: FlagName, reason: string): void {
  if (!values.given.has(flag)) throw invalid(values, 'roles', `set --${flag}: ${reason}`)
}

/** Parses a URL. Undefined if it is missing or invalid, which the check of its flag reports. */
function addressIn(url: string | undefined): Address | undefined {
  try {
    return url === undefined ? undefined : parseAddress(url)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}

function isInNetwork(host: string, cidr: string | null): boolean {
  const [address = '', bits] = cidr?.split('/') ?? []
  if (isIP(host) === 0 || isIP(host) !== isIP(address)) return false
  const family = isIP(host) === 4 ? 'ipv4' : 'ipv6'
  const network = new BlockList()
  network.addSubnet(address, Number(bits), family)
  return network.check(host, family)
}
