import type { Address, Network } from '../../base/io/index.ts'
import { memberUser } from '../../cluster/auth/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import { type ClientLogin, delegatedLogin, tokenLogin } from '../../kafka/client/index.ts'
import type { KafkaAccess } from '../../kafka/server/index.ts'
import type { NodeConfig } from './contract.ts'

/** The way from a Kafka client inside a node to the brokers, the node's own first. */
export interface OwnBroker {
  readonly network: Network
  readonly brokers: readonly Address[]
}

export function ownBroker(
  config: Pick<NodeConfig, 'advertisedKafka'>,
  network: Network,
  broker: TopicBroker,
  listening: Address,
): OwnBroker {
  const loopback = listening.host === '::' ? '::1' : '127.0.0.1'
  const own = {
    ...(isWildcard(listening) ? { ...listening, host: loopback } : listening),
    // The certificate is for clients on other machines, too.
    certificateHost: config.advertisedKafka?.host ?? listening.host,
  }
  return { network: withShortCut(network, broker, own), brokers: [own] }
}

/** The address for clients on other machines may not work on this one, for example in a container. */
function withShortCut(network: Network, broker: TopicBroker, own: Address): Network {
  return {
    listen: (address, onConnection) => network.listen(address, onConnection),
    connect(address, timeoutMs) {
      const isOwn = [own, broker.address].some(
        (each) => each?.host === address.host && each.port === address.port,
      )
      return network.connect(isOwn ? own : address, timeoutMs)
    },
  }
}

/** Whether the host stands for all addresses of the machine. A server can listen on it, but clients cannot connect to it. */
export function isWildcard({ host }: Address): boolean {
  return host === '0.0.0.0' || host === '::'
}

/** The login with which a node proves that it belongs to the cluster. Undefined: there are no users yet. */
export function memberLogin({ users, authenticator }: KafkaAccess): ClientLogin | undefined {
  if (users.tokenKey === undefined) return undefined
  return tokenLogin(async () => await authenticator.issueToken(memberUser, {}))
}

/** The login with which a node acts for the user of `token`, who has come from the address `host`. */
export function visitorLogin(
  { authenticator }: Pick<KafkaAccess, 'authenticator'>,
  token: string,
  host: string,
): ClientLogin {
  return delegatedLogin(token, host, async () => await authenticator.issueToken(memberUser, {}))
}
