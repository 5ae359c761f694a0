import type { NodeBudget } from '../../base/io/index.ts'
import { KafkaClient } from '../../kafka/client/index.ts'
import { TopicRoutes } from '../topics-http/index.ts'
import { memberLogin, type OwnBroker, type ServedKafka, type WiredNode } from '../wiring/index.ts'
import { type Networks, otherBrokers } from './console-topics.ts'
import { recordCompression } from './record-compression.ts'

const timeoutMs = 5_000

/** Topics for the JSON gateway. It reaches the brokers as the web console does. */
export function topicsOverHttp(
  wired: WiredNode,
  { own, access }: Pick<ServedKafka, 'own' | 'access'>,
  networks: Networks,
  budget: NodeBudget,
): TopicRoutes {
  const { time } = wired.platform
  const route = (): OwnBroker => own ?? otherBrokers(wired, networks)
  const connect = (): KafkaClient =>
    new KafkaClient({
      ...route(),
      time,
      timeoutMs,
      clientId: 'quorate-http',
      login: () => memberLogin(access),
      findBrokers: async () => route().brokers,
    })
  return new TopicRoutes({ connect, access, decompress: recordCompression.borrow, budget, time })
}
