import type { Network } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError, type SeededRandom } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  readFindCoordinatorResponse,
  readMetadataResponse,
  writeFindCoordinatorRequest,
  writeMetadataRequest,
} from '../../../kafka/codec/index.ts'
import type { ClientTime } from '../environment/index.ts'
import { type KafkaCall, KafkaConnection } from './kafka-connection.ts'

export const topicName = 'events'
export const kafkaPort = 9092
/** How long a client waits for a response. */
export const responseTimeoutMs = 3_000
/** The time limit that a client sends. It is shorter, so that the server's own error arrives in time. */
export const serverTimeoutMs = 2_000

const metadata = {
  apiKey: apiKeys.metadata,
  apiVersion: 9,
  write: writeMetadataRequest,
  read: readMetadataResponse,
}
const findCoordinator = {
  apiKey: apiKeys.findCoordinator,
  apiVersion: 3,
  write: writeFindCoordinatorRequest,
  read: readFindCoordinatorResponse,
}

/** The key and the kind of a coordinator, as in a FindCoordinator request. */
interface Coordinated {
  readonly key: string
  readonly keyType: number
}
export const coordinatorOf = {
  group: (key: string): Coordinated => ({ key, keyType: 0 }),
  transactions: (key: string): Coordinated => ({ key, keyType: 1 }),
}

/** The state that all clients of a run share. */
export interface ClientWorld {
  readonly scheduler: ClientTime
  readonly network: Network
  /** Hosts that clients may reach. Others are down or belong to another cluster. */
  hosts(): readonly string[]
}

/** Finds the servers for a client, as Kafka clients do: it asks any server for the leaders, and again after an error. */
export class TopicClient {
  readonly #world: ClientWorld
  readonly #name: string
  readonly #random: SeededRandom
  readonly #connections = new Map<string, Promise<KafkaConnection>>()
  /** The leader of each partition. */
  #leaders = new Map<number, { readonly host: string; readonly epoch: number }>()
  /** The host of each coordinator, by kind. A client has one group and one transactional id. */
  readonly #coordinators = new Map<number, string>()

  constructor(world: ClientWorld, name: string, random: SeededRandom) {
    this.#world = world
    this.#name = name
    this.#random = random
  }

  /**
   * Calls the leader of a partition. Errors: `no-leader` and `connect-failed` if nothing was sent; after `connection-lost` the
   * outcome is unknown. `sent` gets the name of the connection.
   */
  async callLeader<Request, Response>(
    partition: number,
    call: KafkaCall<Request, Response>,
    requestOf: (leaderEpoch: number) => Request,
    sent?: (connection: string) => void,
  ): Promise<Response> {
    if (!this.#leaders.has(partition)) await this.#findLeaders()
    const leader = this.#leaders.get(partition)
    if (leader === undefined) throw new QuorateError('no-leader', `partition ${partition} has no leader`)
    return await this.#call(leader.host, call, requestOf(leader.epoch), sent)
  }

  /** Calls the coordinator of a consumer group or of a transactional producer. The errors are those of `callLeader`. */
  async callCoordinator<Request, Response>(
    coordinated: Coordinated,
    call: KafkaCall<Request, Response>,
    request: Request,
  ): Promise<Response> {
    let host = this.#coordinators.get(coordinated.keyType)
    if (host === undefined) {
      const found = await this.callAny(findCoordinator, { ...coordinated, coordinatorKeys: [] })
      if (found.errorCode !== errorCodes.none)
        throw new QuorateError('no-leader', `no coordinator: ${found.errorCode}`)
      host = found.host
      this.#coordinators.set(coordinated.keyType, host)
    }
    return await this.#call(host, call, request)
  }

  async callAny<Request, Response>(call: KafkaCall<Request, Response>, request: Request): Promise<Response> {
    const hosts = this.#world.hosts()
    if (hosts.length === 0) throw new QuorateError('connect-failed', 'no server runs')
    return await this.#call(this.#random.pick(hosts), call, request)
  }

  /** The host of the transaction coordinator, if it is known. */
  get coordinator(): string | undefined {
    return this.#coordinators.get(coordinatorOf.transactions('').keyType)
  }

  /** Looks for the leaders again before the next call. */
  forget(): void {
    this.#leaders.clear()
    this.#coordinators.clear()
  }

  close(): void {
    for (const connection of this.#connections.values()) {
      connection.then(
        (open) => open.close('the client ends'),
        () => undefined,
      )
    }
  }

  async #findLeaders(): Promise<void> {
    const { brokers, topics } = await this.callAny(metadata, {
      topics: [{ topicId: '', name: topicName }],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const hosts = new Map(brokers.map(({ nodeId, host }) => [nodeId, host]))
    for (const { partitionIndex, leaderId, leaderEpoch } of topics[0]?.partitions ?? []) {
      const host = hosts.get(leaderId)
      if (host !== undefined) this.#leaders.set(partitionIndex, { host, epoch: leaderEpoch })
    }
  }

  async #call<Request, Response>(
    host: string,
    call: KafkaCall<Request, Response>,
    request: Request,
    sent?: (connection: string) => void,
  ): Promise<Response> {
    try {
      const connection = await this.#connect(host)
      sent?.(connection.name)
      return await connection.call(call, request, responseTimeoutMs)
    } catch (error) {
      if (isQuorateError(error)) this.forget()
      throw error
    }
  }

  async #connect(host: string): Promise<KafkaConnection> {
    const open = this.#connections.get(host)
    if (open !== undefined && !(await open).isClosed) return await open
    if (!this.#world.hosts().includes(host)) throw new QuorateError('connect-failed', `${host} does not run`)
    const { scheduler, network } = this.#world
    const opened = this.#connections.get(host)
    // Another call of this client may have connected meanwhile.
    if (opened !== undefined && opened !== open) return await opened
    const next = KafkaConnection.open({ scheduler, network, clientId: this.#name }, { host, port: kafkaPort })
    this.#connections.set(host, next)
    next.catch(() => this.#connections.delete(host))
    return await next
  }
}
