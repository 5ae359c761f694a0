import type { Address } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { MembersViewResponse } from '../../etcd/codec/index.ts'
import type { Endpoint } from './endpoints.ts'

export type Protocol = 'kafka' | 'redis'

/** Where a node serves clients of Kafka or Redis. */
export interface ServedAddress extends Address {
  /** The scheme is that of Kafka's security protocol in lower case, or `redis` or `rediss`. */
  readonly url: string
}

/** What a node has last advertised by gossip. An address is undefined if the node has none, or has not advertised it yet. */
export interface NodeAddresses {
  readonly id: NodeId
  readonly isUp: boolean
  /** The release of Quorate. */
  readonly version: string | undefined
  readonly commit: string | undefined
  readonly kafka: ServedAddress | undefined
  readonly redis: ServedAddress | undefined
  /** The names of its role processes that are not alive according to gossip. */
  readonly processesDown: readonly string[]
  /** Set only for a node that has joined. For the other nodes, MemberList has the name and the client URLs. */
  readonly joined: { readonly name: string; readonly clientUrls: readonly string[] } | undefined
}

export interface Discovery {
  /** Calls quorate.Members/View. */
  view(): Promise<MembersViewResponse>
  /** The addresses that `view` may use. */
  readonly endpoints: readonly Endpoint[]
}

const titles = { kafka: 'Kafka', redis: 'Redis' } as const
/** A node that has run for this long has heard of all other nodes by gossip. */
const gossipSeconds = 3
const retryMs = 200
const retriesMax = 50

/**
 * The addresses of a protocol, at least one: first that of the member that responded, last those of nodes that are down.
 * Soon after a start some may be missing, so ask again when all have failed. Errors: `unimplemented` from etcd or an older
 * release; `connect-failed` if no node serves the protocol to this machine; those of `view`.
 */
export async function findAddresses(protocol: Protocol, discovery: Discovery): Promise<ServedAddress[]> {
  const title = titles[protocol]
  const untold = `the server does not tell its ${title} addresses: it is etcd, or an older release of Quorate`
  for (let retries = 0; ; retries++) {
    const view = await discovery.view().catch((error: unknown) => {
      throw isQuorateError(error, 'unimplemented') ? new QuorateError('unimplemented', untold) : error
    })
    const addresses = nodeAddressesOf(view).flatMap((node) => node[protocol] ?? [])
    if (addresses.length > 0) return await reachable(protocol, addresses, discovery.endpoints)
    const own = view.members.find(({ id }) => id === view.header?.memberId)
    const advertised = own?.entries.find(({ name }) => name === protocol)?.value
    if (own === undefined || advertised === undefined) throw new QuorateError('unimplemented', untold)
    if (advertised === 'none' && own.stateSeconds >= gossipSeconds)
      throw new QuorateError(
        'connect-failed',
        `no node serves ${title} clients: see --listen-${protocol}-urls`,
      )
    if (retries === retriesMax)
      throw new QuorateError('connect-failed', `the server is starting, and serves no ${title} clients yet`)
    await new Promise((resolve) => setTimeout(resolve, retryMs))
  }
}

/** All nodes that the responding member has heard of and that were not removed: itself first, and those that are down last. */
export function nodeAddressesOf({ header, members }: MembersViewResponse): NodeAddresses[] {
  const nodes = members
    .filter(({ state }) => state !== 'removed')
    .map(({ id, state, entries }) => {
      const advertised = new Map(entries.map(({ name, value }) => [name, value]))
      const name = advertised.get('name')
      return {
        id,
        isUp: state === 'alive',
        version: advertised.get('version'),
        commit: advertised.get('commit'),
        kafka: addressOf(advertised.get('kafka')),
        redis: addressOf(advertised.get('redis')),
        processesDown: advertised.get('processes')?.match(/[\w-]+(?==(?!alive))/g) ?? [],
        joined:
          name === undefined ? undefined : { name, clientUrls: advertised.get('clients')?.split(',') ?? [] },
      }
    })
  const rank = ({ id, isUp }: NodeAddresses): number => (id === header?.memberId ? 0 : isUp ? 1 : 2)
  return nodes.sort((left, right) => rank(left) - rank(right))
}

function addressOf(url = ''): ServedAddress | undefined {
  const [, scheme = '', host, port] = /^([a-z_]+):\/\/\[?(.+?)\]?:(\d+)$/.exec(url) ?? []
  if (host === undefined) return undefined
  return { url, host, port: Number(port), ...(/ssl$|^rediss$/.test(scheme) && { isSecure: true }) }
}

/**
 * Drops loopback addresses unless the cluster runs on this machine. They would lead to whatever listens here, which would get the
 * user's password and data.
 */
async function reachable(
  protocol: Protocol,
  addresses: ServedAddress[],
  endpoints: readonly Endpoint[],
): Promise<ServedAddress[]> {
  const external = addresses.filter(({ host }) => !isLoopback(host))
  if (external.length === addresses.length) return addresses
  if ((await Promise.all(endpoints.map(isOnThisMachine))).every(Boolean)) return addresses
  if (external.length > 0) return external
  throw new QuorateError(
    'connect-failed',
    `the cluster serves ${titles[protocol]} clients only on its own machines, at ${addresses[0]?.url}: ` +
      `start its nodes with --listen-${protocol}-urls for an address that others reach`,
  )
}

export async function isOnThisMachine({ at }: Endpoint): Promise<boolean> {
  if ('path' in at || isLoopback(at.host)) return true
  const own = Object.values(process.getBuiltinModule('node:os').networkInterfaces()).flat()
  const found = await process
    .getBuiltinModule('node:dns/promises')
    .lookup(at.host, { all: true })
    .catch(() => [])
  return found.some(({ address }) => isLoopback(address) || own.some((each) => each?.address === address))
}

/** Wildcard addresses count as loopback, because a connection to one also stays on the machine. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1?|0\.0\.0\.0|127(?:\.\d+){3})$/i.test(host)
}
