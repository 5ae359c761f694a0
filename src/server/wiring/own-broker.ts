import type { Address, Network } from '../../base/io/index.ts'
import { memberUser } from '../../cluster/auth/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import { type ClientLogin, delegatedLogin, tokenLogin } from '../../kafka/client/index.ts'
import type { KafkaAccess } from '../../kafka/server/index.ts'
import type { NodeConfig } from './contract.ts'

/** The route from a Kafka client inside a node to the brokers, the node's own first. */
export interface OwnBroker {
  readonly network: Network
  readonly brokers: readonly Address[]
}

type LocalListener = NonNullable<NodeConfig['siblingKafka']>

export function ownBroker(
  config: Pick<NodeConfig, 'advertisedKafka'>,
  network: Network,
  broker: TopicBroker,
  listening: Address,
): OwnBroker {
  const listener = { listening, advertised: config.advertisedKafka }
  return {
    network: withShortCut(network, listener, () => broker.address),
    brokers: [localAddressOf(listener)],
  }
}

function localAddressOf({ listening, advertised }: LocalListener): Address {
  const loopback = listening.host === '::' ? '::1' : '127.0.0.1'
  return {
    ...(isWildcard(listening) ? { ...listening, host: loopback } : listening),
    // The certificate names the advertised host, not the loopback address.
    certificateHost: advertised?.host ?? listening.host,
  }
}

/**
 * Connects to a broker of this machine where it listens. The address that it has `registered` for clients on other machines may
 * not work here, for example in a container.
 */
export function withShortCut(
  network: Network,
  listener: LocalListener,
  registered: () => Address | undefined = () => listener.advertised,
): Network {
  const own = localAddressOf(listener)
  return {
    listen: (address, onConnection) => network.listen(address, onConnection),
    connect(address, timeoutMs) {
      const isOwn = [own, registered()].some(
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
