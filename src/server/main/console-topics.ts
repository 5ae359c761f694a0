import type { Time } from '../../base/io/index.ts'
import type { AccessControl } from '../../cluster/auth/index.ts'
import { KafkaClient, tokenLogin } from '../../kafka/client/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import type { TopicSource } from '../console/index.ts'
import type { OwnBroker } from '../wiring/index.ts'
import { recordCompression } from './record-compression.ts'

const timeoutMs = 5_000

/** Topics for the web console. It reads them as a Kafka client with its user's token, so the usual access rules apply. */
export function topicsForConsole(
  broker: OwnBroker,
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
