import type { Time } from '../../base/io/index.ts'
import type { AccessControl } from '../../cluster/auth/index.ts'
import { KafkaClient, tokenLogin } from '../../kafka/client/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import type { TopicSource } from '../console/index.ts'
import type { ownBroker } from './own-broker.ts'
import { recordCompression } from './record-compression.ts'

const timeoutMs = 5_000

/** Topics for the page. It reads them as a Kafka client with the token of its user, so access rules apply as to any client. */
export function topicsForPage(
  broker: ReturnType<typeof ownBroker>,
  time: Time,
  { control }: { readonly control: Pick<AccessControl, 'isEnabled'> },
): TopicSource {
  return {
    decompress: recordCompression.decompress,
    connect(token) {
      if (token === undefined && control.isEnabled) {
        throw new GrpcError(grpcStatus.invalidArgument, 'etcdserver: user name is empty')
      }
      const login = token === undefined ? undefined : tokenLogin(async () => token)
      return new KafkaClient({ ...broker, time, timeoutMs, clientId: 'quorate-page', login: () => login })
    },
  }
}
