import type { Network } from '../../../base/io/index.ts'
import { isQuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { Acl } from '../../../cluster/auth/index.ts'
import { encodeDeleteRangeRequest } from '../../../etcd/codec/index.ts'
import * as kafka from '../../../kafka/codec/index.ts'
import type { Protocol } from '../checkers/index.ts'
import { KafkaConnection, kafkaPort, produce, RedisConnection, redisPort } from '../clients/index.ts'
import { type ClientPaths, type ClusterNode, deleteMessage, type SimulatedCluster } from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'

export interface Login {
  readonly name: string
  readonly password: string
}

/** The key and the topic that guests write. Neither exists, so the other checkers see nothing of it. */
export const guestsName = 'for-guests'
/** Longer than a node waits for the lease on its permissions, so that the client sees what becomes of a waiting write. */
const patienceMs = 12_000
const changeMsMax = 6_000

const saslHandshake = {
  apiKey: kafka.apiKeys.saslHandshake,
  apiVersion: 1,
  write: kafka.writeSaslHandshakeRequest,
  read: kafka.readSaslHandshakeResponse,
}
const saslAuthenticate = {
  apiKey: kafka.apiKeys.saslAuthenticate,
  apiVersion: 1,
  write: kafka.writeSaslAuthenticateRequest,
  read: kafka.readSaslAuthenticateResponse,
}
const createAcls = {
  apiKey: kafka.apiKeys.createAcls,
  apiVersion: 2,
  write: kafka.writeCreateAclsRequest,
  read: kafka.readCreateAclsResponse,
}

/** Clients of all three protocols that log in, make one request and leave. Without a login they are anonymous. */
export class GuestClients {
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #network: Network

  constructor(cluster: SimulatedCluster, paths: ClientPaths) {
    this.#cluster = cluster
    this.#paths = paths
    this.#network = cluster.network.attach('guests', new SimulatedProcess(cluster.scheduler), true)
  }

  protocolsAt(node: ClusterNode): readonly Protocol[] {
    const { topics, shared, brokers } = this.#cluster
    const hasRoles = node.membership?.isOutsideCore === false || brokers.includes(node)
    return [
      ...(hasRoles ? (['etcd'] as const) : []),
      ...(hasRoles && topics !== undefined ? (['kafka'] as const) : []),
      ...(shared !== undefined ? (['redis'] as const) : []),
    ]
  }

  /** Resolves with true if the node has accepted the write. */
  write(protocol: Protocol, node: ClusterNode, login: Login | undefined, database: number): Promise<boolean> {
    if (protocol === 'etcd') return this.#deleteKey(node, login)
    return falseIfLost(
      protocol === 'kafka' ? this.#produce(node, login) : this.#delete(node, login, database),
    )
  }

  /** Resolves with true if the rules are acknowledged. */
  createRules(node: ClusterNode, login: Login | undefined, rules: readonly Acl[]): Promise<boolean> {
    const { aclNumbers } = kafka
    const creations = rules.map(({ resource, pattern, name, principal, host, operation, permission }) => ({
      resourceType: aclNumbers.resource[resource],
      resourceName: name,
      resourcePatternType: aclNumbers.pattern[pattern],
      principal,
      host,
      operation: aclNumbers.operation[operation],
      permissionType: aclNumbers.permission[permission],
    }))
    const created = this.#atBroker(node, login, async (connection) => {
      const { results } = await connection.call(createAcls, { creations }, changeMsMax)
      return results.every(({ errorCode }) => errorCode === kafka.errorCodes.none)
    })
    return falseIfLost(created)
  }

  async #deleteKey({ life }: ClusterNode, login: Login | undefined): Promise<boolean> {
    const message = encodeDeleteRangeRequest(deleteMessage({ kind: 'delete', key: guestsName, end: '' }))
    const token = login && `${login.name}:${login.password}`
    const call = { path: '/etcdserverpb.KV/DeleteRange', message, token }
    return life !== undefined && (await this.#paths.unary(call, life))?.kind === 'answered'
  }

  /** Whether the broker allows a write. It says that a topic is unknown only to a client that may write to it. */
  #produce(node: ClusterNode, login: Login | undefined): Promise<boolean> {
    const topicData = [{ name: guestsName, partitionData: [{ index: 0, records: [] }] }]
    const request = { transactionalId: undefined, acks: -1, timeoutMs: patienceMs, topicData }
    return this.#atBroker(node, login, async (connection) => {
      const { responses } = await connection.call(produce, request, patienceMs)
      return responses[0]?.partitionResponses[0]?.errorCode === kafka.errorCodes.unknownTopicOrPartition
    })
  }

  async #atBroker(
    { name: host }: ClusterNode,
    login: Login | undefined,
    ask: (connection: KafkaConnection) => Promise<boolean>,
  ): Promise<boolean> {
    const client = { scheduler: this.#cluster.scheduler, network: this.#network, clientId: 'guest' }
    const connection = await KafkaConnection.open(client, { host, port: kafkaPort })
    try {
      if (login !== undefined) {
        await connection.call(saslHandshake, { mechanism: 'PLAIN' }, patienceMs)
        const authBytes = utf8Encode(`\0${login.name}\0${login.password}`)
        const { errorCode } = await connection.call(saslAuthenticate, { authBytes }, patienceMs)
        if (errorCode !== kafka.errorCodes.none) return false
      }
      return await ask(connection)
    } finally {
      connection.close('the client ends')
    }
  }

  /** Whether the node allows a DEL. It goes on after a failed login, because a node may not know that access control is on. */
  async #delete({ name: host }: ClusterNode, login: Login | undefined, database: number): Promise<boolean> {
    const connection = await RedisConnection.open(this.#cluster.scheduler, this.#network, {
      host,
      port: redisPort,
    })
    try {
      if (login !== undefined) await connection.call(['AUTH', login.name, login.password], patienceMs)
      await connection.call(['SELECT', `${database}`], patienceMs)
      return (await connection.call(['DEL', guestsName], patienceMs)) === 0
    } finally {
      connection.close('the client ends')
    }
  }
}

function falseIfLost(request: Promise<boolean>): Promise<boolean> {
  return request.catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    return false
  })
}
