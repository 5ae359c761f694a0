import type { Address } from '../../base/io/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import { parseClientUrl, type ServerConfig } from '../config/index.ts'
import { isWildcard } from '../wiring/index.ts'

/** The hosts that a process sends its clients to, where they meet its certificate. */
export function clientHostsOf(config: ServerConfig): readonly string[] {
  const ports = [config.redisCluster, config.redisSentinel?.port, config.schemaRegistry]
  const hosts = [
    ...secureHosts(config.advertisedClientUrls.map(parseClientUrl), config.clientAddresses),
    ...secureHosts([config.advertisedKafka], config.kafkaAddresses),
    ...secureHosts([config.advertisedRedis], config.redisAddresses),
    ...ports.flatMap((port) => secureHosts([port?.advertised], port?.addresses ?? [])),
  ]
  return [...new Set(hosts)]
}

/** The hosts that a process sends other members to, where they meet its peer certificate. */
export function peerHostsOf({ peerUrls, peerAddresses }: ServerConfig): readonly string[] {
  return [...new Set(secureHosts(peerUrls.map(parseAddress), peerAddresses))]
}

/**
 * Returns the advertised hosts at which clients use TLS. An address may lack a scheme, so it also counts if all listeners demand
 * TLS. If no listener has TLS, a proxy shows its own certificate, and no host counts.
 */
function secureHosts(advertised: readonly (Address | undefined)[], listeners: readonly Address[]): string[] {
  if (!listeners.some(({ isSecure, isTlsOptional }) => isSecure || isTlsOptional)) return []
  const isDemanded = listeners.every(({ isSecure, isTlsOptional }) => isSecure && !isTlsOptional)
  return advertised.flatMap((address) => {
    const hasHost = address !== undefined && address.host !== '' && !isWildcard(address)
    return hasHost && (address.isSecure || isDemanded) ? [address.host] : []
  })
}
