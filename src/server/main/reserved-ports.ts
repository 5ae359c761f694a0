import type { Address, Listener, Network } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { ServerConfig } from '../config/index.ts'
import { placeOf } from '../config/index.ts'

/** The flags with which a data member listens. */
type ListenFlag =
  | 'listen-peer-urls'
  | 'listen-metrics-urls'
  | 'listen-client-urls'
  | 'listen-redis-urls'
  | 'listen-redis-cluster-urls'
  | 'listen-redis-sentinel-urls'
  | 'listen-kafka-urls'
  | 'listen-schema-registry-urls'

type ListenConfig = Pick<
  ServerConfig,
  | 'peerAddresses'
  | 'metricsAddresses'
  | 'clientAddresses'
  | 'redisAddresses'
  | 'isRedisRequired'
  | 'redisCluster'
  | 'redisSentinel'
  | 'kafkaAddresses'
  | 'isKafkaRequired'
  | 'schemaRegistry'
>

/**
 * Holds the ports of a new data member from before it joins until its servers listen there. A member that has joined and then
 * cannot start stays in the list of members, and no move of data ends without it.
 *
 * To try each port once would not be enough: two flags can name the same one, and another node can start at the same time.
 */
export class ReservedPorts {
  readonly #network: Network
  #held: { readonly flag: ListenFlag; readonly listener: Listener }[] = []

  constructor(network: Network) {
    this.#network = network
  }

  /** The caller must call `stop`, also after an error. Errors: `address-in-use`, `address-invalid`; both name the flag. */
  async reserve(config: ListenConfig): Promise<void> {
    // An http and an https URL for clients can share a port.
    const clientPlaces = new Map(config.clientAddresses.map((address) => [placeOf(address), address]))
    for (const address of config.peerAddresses) await this.#hold('listen-peer-urls', address)
    for (const address of config.metricsAddresses) await this.#hold('listen-metrics-urls', address)
    for (const address of clientPlaces.values()) await this.#hold('listen-client-urls', address)
    for (const address of config.isKafkaRequired ? config.kafkaAddresses : [])
      await this.#hold('listen-kafka-urls', address)
    for (const address of config.redisCluster?.isRequired ? config.redisCluster.addresses : [])
      await this.#hold('listen-redis-cluster-urls', address)
    for (const address of config.redisSentinel?.port?.isRequired ? config.redisSentinel.port.addresses : [])
      await this.#hold('listen-redis-sentinel-urls', address)
    for (const address of config.schemaRegistry?.isRequired ? config.schemaRegistry.addresses : [])
      await this.#hold('listen-schema-registry-urls', address)
    for (const address of config.redisAddresses) {
      await this.#hold('listen-redis-urls', address).catch((error: unknown) => {
        if (config.isRedisRequired || !isQuorateError(error, 'address-in-use')) throw error
      })
    }
  }

  /** Frees the ports of this flag for the server that listens there next. Without a flag, frees all. */
  async release(flag?: ListenFlag): Promise<void> {
    const freed = this.#held.filter((one) => flag === undefined || one.flag === flag)
    this.#held = this.#held.filter((one) => !freed.includes(one))
    await Promise.all(freed.map(({ listener }) => listener.close()))
  }

  /** Returns `network`, changed so that it frees the ports for peers before it listens. */
  forPeers(network: Network): Network {
    return {
      connect: (address, timeoutMs) => network.connect(address, timeoutMs),
      listen: async (address, onConnection) => {
        await this.release('listen-peer-urls')
        return await network.listen(address, onConnection)
      },
    }
  }

  stop(): Promise<void> {
    return this.release()
  }

  async #hold(flag: ListenFlag, address: Address): Promise<void> {
    try {
      const listener = await this.#network.listen(address, (connection) => connection.destroy())
      this.#held.push({ flag, listener })
    } catch (cause) {
      if (!isQuorateError(cause)) throw cause
      const text = `--${flag}: ${cause.message}. This node has not joined the cluster.`
      throw new QuorateError(cause.code, text, { cause })
    }
  }
}
