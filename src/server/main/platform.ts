import { createHash, createHmac } from 'node:crypto'
import { machine, release, totalmem, type } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import type { Network } from '../../base/io/index.ts'
import type { TlsServer } from '../../base/platform/index.ts'
import { createAuthenticator, ProviderKeys, ProviderVerifier } from '../../cluster/authenticator/index.ts'
import type { ServerConfig } from '../config/index.ts'
import { readTokenKeys } from '../config/index.ts'
import { type Instruments, instrumented } from '../monitor/index.ts'
import {
  certificateEndsOf,
  createTlsServer,
  missingHostsOf,
  peerHostsOf,
  peerNetwork,
  renewalProblemOf,
  secureNetwork,
} from '../tls/index.ts'
import type { NodePlatform, Parts } from '../wiring/index.ts'
import { NodeEndpointClient } from './endpoint-client.ts'
import type { ServerEnvironment } from './environment.ts'
import { httpGet } from './http-get.ts'
import { ownBuild } from './own-build.ts'
import { recordCompression } from './record-compression.ts'
import type { ReservedPorts } from './reserved-ports.ts'

interface PlatformParts {
  /** The TLS for clients. */
  readonly tls: TlsServer | undefined
  readonly ports: ReservedPorts
  readonly instruments: Instruments
  readonly parts: Parts
}

/** The platform of a node in a Node process: TLS, cryptography, compression and measurements. Error `flag-invalid`. */
export async function createPlatform(
  config: ServerConfig,
  environment: ServerEnvironment & Pick<NodePlatform, 'failed'>,
  { tls, ports, instruments, parts }: PlatformParts,
): Promise<NodePlatform> {
  const { network, redisNetwork = network, time, entropy, logger, budget } = environment
  const peerTls = config.peerTls && (await createTlsServer(config.peerTls, logger, peerHostsOf(config)))
  const tokens = await readTokenKeys(config.authentication)
  const oidc = config.oidc && {
    ...config.oidc,
    keys: parts.add(new ProviderKeys({ ...config.oidc, time, logger })),
  }
  const secured = tls && secureNetwork(tls, logger)
  const peers = ports.forPeers(peerNetwork(network, peerTls, logger))
  return {
    ...instrumented({ ...environment, network: peers }, instruments),
    build: ownBuild(),
    arePeersChecked: arePeersChecked(config),
    beforeJoining: () => ports.reserve(config),
    kafkaNetwork: kafkaNetworkOf(config, network, secured ?? network),
    compression: recordCompression,
    redis: {
      network: redisNetwork,
      secureNetwork: secured,
      time,
      entropy,
      logger,
      memory,
      memoryUse,
      cpuMs,
      process: describeProcess,
      sha1: (bytes) => createHash('sha1').update(bytes, 'latin1').digest('hex'),
      ...(budget && { budget }),
    },
    webhooks: {
      hmac: (key, message) => createHmac('sha256', key).update(message).digest(),
      openEndpoints: () => new NodeEndpointClient(),
    },
    createAuthenticator: (cluster) =>
      createAuthenticator({
        ...config.authentication,
        ...cluster,
        time,
        tokens,
        hashesForEtcd: true,
        provider: oidc && new ProviderVerifier({ ...oidc, users: cluster.users, time }),
      }),
    certificateEnds: async () =>
      (
        await Promise.all([certificateEndsOf(tls, config.tls), certificateEndsOf(peerTls, config.peerTls)])
      ).flat(),
    tlsProblem: async () => (await renewalProblemOf(tls)) ?? (await renewalProblemOf(peerTls)),
    uncertifiedHosts: async () => [
      ...new Set([...(await missingHostsOf(tls)), ...(await missingHostsOf(peerTls))]),
    ],
    provider: oidc?.keys,
    httpGet: (...request) => httpGet(tls, ...request),
    roundTrip: (leader, seconds) => instruments.roundTrip(leader, seconds),
  }
}

/** Returns the network for Kafka. The node connects to other brokers with the scheme that all its own addresses have. */
function kafkaNetworkOf({ kafkaAddresses }: ServerConfig, plain: Network, secure: Network): Network {
  const own = kafkaAddresses.some(({ isSecure }) => isSecure) ? secure : plain
  return {
    listen: (address, onConnection) => (address.isTlsOptional ? secure : own).listen(address, onConnection),
    connect: (address, timeoutMs) => own.connect(address, timeoutMs),
  }
}

function arePeersChecked({ peerAddresses, peerTls }: ServerConfig): boolean {
  const areSecure = peerAddresses.every(({ isSecure, isTlsOptional }) => isSecure && !isTlsOptional)
  return areSecure && peerTls?.authorities !== undefined
}

function memory(): { readonly usedBytes: number; readonly residentBytes: number } {
  const { heapUsed, external, rss } = process.memoryUsage()
  return { usedBytes: heapUsed + external, residentBytes: rss }
}

/** CPU time of the event loop's thread, if Node can tell it from the threads for the disk and the garbage collector. */
function cpuMs(): number {
  const { threadCpuUsage = process.cpuUsage } = process as { threadCpuUsage?: typeof process.cpuUsage }
  const { user, system } = threadCpuUsage()
  return (user + system) / 1_000
}

function describeProcess(): ReturnType<NonNullable<NodePlatform['redis']['process']>> {
  const { user, system } = process.cpuUsage()
  const times = { userMs: user / 1_000, systemMs: system / 1_000 }
  return {
    id: process.pid,
    ...times,
    system: `${type()} ${release()} ${machine()}`,
    machineBytes: totalmem(),
  }
}

/** `usedBytes` includes external memory, because Node keeps a string of a megabyte or more outside of the heap. */
function memoryUse(): { readonly usedBytes: number; readonly freeHeapBytes: number } {
  const { heap_size_limit: limit, used_heap_size: used, external_memory: external } = getHeapStatistics()
  return { usedBytes: used + external, freeHeapBytes: limit - used }
}
