// Which advertised addresses are wrong as they stand, and which the command line must try.
import type { Advertised, Checkup, Finding } from './contract.ts'
import { addressText, isLoopback, isOnLoopback } from './hosts.ts'

export interface AddressCheck extends Advertised {
  readonly node: string
}

const flags: Readonly<Record<Advertised['protocol'], string>> = {
  etcd: '--listen-client-urls and --advertise-client-urls',
  Kafka: '--listen-kafka-urls and --advertise-kafka-urls',
  Redis: '--listen-redis-urls and --advertise-redis-urls',
  'Redis Cluster': '--listen-redis-cluster-urls and --advertise-redis-cluster-url',
  'Redis Sentinel': '--listen-redis-sentinel-urls and --advertise-redis-sentinel-url',
  'Schema registry': '--listen-schema-registry-urls and --advertise-schema-registry-url',
}

/**
 * Returns findings about wrong addresses, and the addresses to try. Nodes that are down are left out. `isNear`: the caller has
 * reached the cluster on its own machine.
 */
export function planAddresses(
  checkup: Checkup,
  isNear: boolean,
): { readonly findings: readonly Finding[]; readonly attempts: readonly AddressCheck[] } {
  const { nodes } = checkup
  const all = nodes.flatMap(({ name, advertised, sentinel, facts }) =>
    facts === 'silent'
      ? []
      : advertised.concat(sentinel ?? []).map((address) => ({ ...address, node: name })),
  )
  const isOneMachine =
    isOnLoopback(checkup) || new Set(nodes.map(({ host }) => (isLoopback(host) ? '' : host))).size === 1
  const shared = Map.groupBy(all, (address) => `${address.protocol} ${addressText(address)}`)
  const findings: Finding[] = []
  const attempts: AddressCheck[] = []
  for (const address of all) {
    const { node, protocol, host } = address
    const add = (level: Finding['level'], check: string, problem: string): void =>
      void findings.push({ level, check, nodes: [node], problem, remedy: remedyFor(address) })
    const isShared = (shared.get(`${protocol} ${addressText(address)}`)?.length ?? 0) > 1
    if (/^(?:0\.0\.0\.0|::)$/.test(host))
      add(
        'error',
        'address-wildcard',
        `${protocol} clients are told ${host}, which is the address of no machine.`,
      )
    else if (isLoopback(host) && !(isNear && isOneMachine))
      add(
        'warning',
        'address-loopback',
        `${protocol} clients are told ${host}, which works only on the node's own machine.`,
      )
    // Behind a load balancer, any node can serve the other protocols.
    else if (isShared && (protocol === 'Kafka' || protocol === 'Redis Cluster'))
      add(
        'error',
        'address-shared',
        `${protocol} clients must reach each node, but are told ${addressText(address)} for several.`,
      )
    else attempts.push(address)
  }
  return { findings, attempts }
}

export function unreachableFinding(address: AddressCheck, cause: string): Finding {
  const { port, process, isSecure } = address
  const owner = process === undefined ? '' : `, which the process ${process} has (docs/operate/processes.md)`
  const tls = isSecure ? ' Check the names in the certificate, and --ca-file.' : ''
  return {
    level: 'error',
    check: 'address-unreachable',
    nodes: [address.node],
    problem: `${address.protocol} clients are told ${addressText(address)}, which fails from here: ${cause}.`,
    remedy: `${remedyFor(address)} Let clients through to port ${port}${owner}.${tls}`,
  }
}

function remedyFor({ protocol }: Advertised): string {
  return `Set ${flags[protocol]} to an address of the node that its clients reach.`
}
