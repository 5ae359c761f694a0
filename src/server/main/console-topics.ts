import type { Network } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { membersViewOf } from '../../cluster/nodes/index.ts'
import { KafkaClient } from '../../kafka/client/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import type { TopicSource } from '../console/index.ts'
import { type OwnBroker, visitorLogin, type WiredNode, withShortCut } from '../wiring/index.ts'
import { recordCompression } from './record-compression.ts'
import type { SchemaRegistry } from './schema-registry.ts'

const timeoutMs = 5_000

/** `secure`: TLS with the node's certificate for clients, if it has one. */
export interface Networks {
  readonly plain: Network
  readonly secure: Network | undefined
}

/**
 * Topics for the web console. It reads them as a Kafka client with the token and the address of its user, so the usual access
 * rules apply. Without an `own` broker, it asks those of the other nodes.
 */
export function topicsForConsole(
  wired: WiredNode,
  own: OwnBroker | undefined,
  networks: Networks,
  schemas: Pick<SchemaRegistry, 'call'>,
): TopicSource {
  const { time } = wired.platform
  return {
    decompress: recordCompression.borrow,
    registry:
      ({ token, host }) =>
      async (request) => {
        const { control, authenticator } = wired.access
        return await schemas.call(request, {
          user: control.isEnabled ? authenticator.userOfToken(token ?? '') : undefined,
          host,
        })
      },
    connect({ token, host }) {
      if (token === undefined && wired.access.control.isEnabled) {
        throw new GrpcError(grpcStatus.invalidArgument, 'etcdserver: user name is empty')
      }
      const login = token === undefined ? undefined : visitorLogin(wired.access, token, host)
      const route = own ?? otherBrokers(wired, networks)
      return new KafkaClient({ ...route, time, timeoutMs, clientId: 'quorate-page', login: () => login })
    },
  }
}

/** Returns a route to the other nodes' brokers, for a node that is no broker. Errors: `no-leader`, `connect-failed`. */
export function otherBrokers(
  { broker, cluster, config: { siblingKafka } }: WiredNode,
  { plain, secure }: Networks,
): OwnBroker {
  const offline = broker.offlineBrokers()
  const brokers = broker.brokers().flatMap(({ id, host, port }) => (offline.has(id) ? [] : [{ host, port }]))
  if (brokers.length === 0)
    throw new QuorateError('no-leader', 'No running node has an address for Kafka clients.')
  const entries = membersViewOf(cluster.gossip, cluster.nodes).members.flatMap((member) => member.entries)
  const needsTls = entries.some(({ name, value }) => name === 'kafka' && /^\w*ssl:/.test(value))
  const network = needsTls ? secure : plain
  if (network !== undefined)
    return { network: siblingKafka ? withShortCut(network, siblingKafka) : network, brokers }
  throw new QuorateError(
    'connect-failed',
    'The brokers need TLS, and this member has no --cert-file. Open another one.',
  )
}
