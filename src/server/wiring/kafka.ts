import { type Address, advertisedAs } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { AclDirectory, planAccessChange } from '../../cluster/auth/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import type { NodeAccess } from '../../etcd/server/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import {
  createKafkaServer,
  type KafkaAccess,
  type KafkaCounts,
  type KafkaServer,
} from '../../kafka/server/index.ts'
import type { Degradation } from '../degradation/index.ts'
import type { KafkaAddress, NodeConfig, NodePlatform } from './contract.ts'
import { type LocalRoute, openLocalRoute } from './local-route.ts'
import { type OwnBroker, ownBroker } from './own-broker.ts'
import { afterLastPartition, holdsPartitions } from './temporary-broker.ts'

export interface ServedKafka extends Pick<KafkaServer, 'measureShares' | 'stop'> {
  readonly addresses: readonly Address[]
  readonly access: KafkaAccess
  openLocalRoute(): Promise<LocalRoute>
  /** These three are undefined if this node serves no Kafka clients. */
  readonly advertised: KafkaAddress | undefined
  readonly counts: Readonly<KafkaCounts> | undefined
  readonly own: OwnBroker | undefined
}

/**
 * Listens for Kafka clients and publishes the address in the cluster. If an optional address is in use, the server starts
 * without it. Errors: `address-in-use`, `address-invalid`.
 */
export async function serveKafka(
  config: NodeConfig,
  platform: NodePlatform,
  {
    broker,
    access,
    cluster,
    degradation,
  }: {
    readonly broker: TopicBroker
    readonly access: KafkaAccess
    readonly cluster: Cluster
    readonly degradation: Degradation
  },
): Promise<ServedKafka> {
  const { logger, kafkaNetwork: network, overrides } = platform
  const server = createKafkaServer({
    ...platform,
    ...platform.compression,
    network,
    broker,
    access,
    isCutOff: () =>
      degradation.isIsolated && ![...cluster.replicas.all].some(({ group }) => group.isSettledLeader),
    settings: config.kafkaSettings,
    limits: overrides?.kafkaLimits ?? {},
  })
  const addresses: Address[] = []
  for (const wanted of config.isKafkaTemporary && !holdsPartitions(cluster) ? [] : config.kafkaAddresses) {
    try {
      const listener = await server.listen(wanted, wanted.isLoginRequired)
      addresses.push(listener.address)
      logger.log('info', 'serving-kafka', { ...listener.address })
    } catch (error) {
      if (config.isKafkaRequired || !isQuorateError(error, 'address-in-use')) {
        await server.stop()
        throw error
      }
      logger.log('info', 'not-serving-kafka', { cause: error.message })
    }
  }
  const served = (advertised: KafkaAddress | undefined) => ({
    ...server,
    addresses,
    access,
    advertised,
    openLocalRoute: () => openLocalRoute(config, platform, { broker, access, server, advertised }),
  })
  const [first] = addresses
  if (first === undefined) {
    // Tells the other nodes to send no clients here. A node without peers skips this: it could overtake `openLocalRoute`.
    if (config.peerAddresses.length > 0) broker.register(undefined)
    return { ...served(undefined), counts: undefined, own: undefined }
  }
  const { host, port } = advertisedAs(first, config.advertisedKafka)
  broker.register({ host, port, rack: config.zone || undefined })
  if (config.isKafkaTemporary) {
    let stopping: Promise<void> | undefined
    const stopWaiting = afterLastPartition(cluster, () => {
      logger.log('info', 'not-serving-kafka', { cause: 'all partitions have moved to the role processes' })
      addresses.length = 0
      broker.register(undefined)
      // The server must stop: clients would keep asking on open connections, and only a broker responds to Metadata.
      stopping = server.stop()
    })
    const stop = (): Promise<void> => {
      stopWaiting()
      return stopping ?? server.stop()
    }
    return { ...served(undefined), own: undefined, stop }
  }
  // Whether clients need TLS or a login depends on the listener.
  const advertised = { ...config.kafkaAddresses[0], host, port }
  return { ...served(advertised), own: ownBroker(config, network, broker, first) }
}

const tokenKeyBytes = 32
const changeTimeoutMs = 30_000

/** The users and rules of the cluster, as clients of Kafka need them. */
export function kafkaAccess(
  { control, authenticator, lease }: NodeAccess,
  catalog: Catalog,
  { authentication }: NodeConfig,
  { entropy }: NodePlatform,
): KafkaAccess {
  const acls = new AclDirectory(catalog)
  return {
    users: control,
    authenticator,
    lease,
    catalog,
    scramIterations: authentication.iterations,
    rules: () => acls.at(control.version),
    async change(planOthers, effect = 'forbids', guard = undefined) {
      const tokenKey = new Uint8Array(tokenKeyBytes)
      entropy.fill(tokenKey)
      const plan = () => {
        const others = planOthers(catalog)
        const changes =
          others.length === 0
            ? []
            : planAccessChange(catalog, { kind: 'others', changes: others }, tokenKey).changes
        return { changes, accessVersion: control.version, value: undefined }
      }
      await catalog.update(changeTimeoutMs, plan, guard)
      await lease?.announce(effect)
    },
  }
}
