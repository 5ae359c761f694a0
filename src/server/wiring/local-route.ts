import type { Address, Network } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import type { ClientLogin } from '../../kafka/client/index.ts'
import type { KafkaAccess, KafkaServer } from '../../kafka/server/index.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import { memberLogin, type OwnBroker } from './own-broker.ts'
import { createPipeNetwork } from './pipe-network.ts'

/** The address under which a node without any listener is a broker. No name server knows it (RFC 2606). */
const inProcess: Address = { host: 'embedded.invalid', port: 9092 }

/** The route to the brokers for the program that embeds a node. Like the program's calls for keys, it needs no permissions. */
export interface LocalRoute extends OwnBroker {
  login(): ClientLogin | undefined
}

interface Parts {
  readonly broker: TopicBroker
  readonly access: KafkaAccess
  readonly server: Pick<KafkaServer, 'listen'>
  /** The address that this node has registered. */
  readonly advertised: Address | undefined
}

/** Reaches this node without a socket, and the others by their addresses. Error `connect-failed`: none serves Kafka clients. */
export async function openLocalRoute(
  config: Pick<NodeConfig, 'peerAddresses'>,
  { kafkaNetwork, time }: NodePlatform,
  { broker, access, server, advertised }: Parts,
): Promise<LocalRoute> {
  const login = (): ClientLogin | undefined => memberLogin(access)
  // Clients of the other nodes would be sent to an address that they cannot reach.
  if (advertised === undefined && config.peerAddresses.length > 0) {
    const brokers = broker.brokers().map(({ host, port }) => ({ host, port }))
    if (brokers.length > 0) return { network: kafkaNetwork, brokers, login }
    throw new QuorateError(
      'connect-failed',
      'in a cluster, topics need a node that listens for Kafka clients: set listenKafka',
    )
  }
  const own = advertised ?? inProcess
  if (advertised === undefined) broker.register(inProcess)
  const pipes = createPipeNetwork(time)
  await server.listen(own, false, pipes)
  // All addresses lead to the pipes, because until its registration is applied, the node still tells that of its last run.
  if (config.peerAddresses.length === 0) return { network: pipes, brokers: [own], login }
  const network: Network = {
    listen: (address, onConnection) => kafkaNetwork.listen(address, onConnection),
    connect: (address, timeoutMs) =>
      (address.host === own.host && address.port === own.port ? pipes : kafkaNetwork).connect(
        address,
        timeoutMs,
      ),
  }
  return { network, brokers: [own], login }
}
