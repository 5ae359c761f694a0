import type { Address } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import {
  type AccessControl,
  AclDirectory,
  type Authenticator,
  memberUser,
  planAccessChange,
} from '../../cluster/auth/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import { type ClientLogin, tokenLogin } from '../../kafka/client/index.ts'
import {
  type BrokerSettings,
  createKafkaServer,
  type KafkaAccess,
  type KafkaCounts,
  type KafkaServer,
} from '../../kafka/server/index.ts'
import type { ServerConfig } from './config.ts'
import type { ServerEnvironment } from './environment.ts'
import { recordCompression } from './record-compression.ts'

interface ServedKafka extends Pick<KafkaServer, 'measureShares' | 'stop'> {
  readonly addresses: readonly Address[]
  /** Undefined if this member serves no Kafka clients. */
  readonly counts: Readonly<KafkaCounts> | undefined
}

/**
 * Listens for Kafka clients and publishes the address in the cluster. If an optional address is in use, the server starts
 * without it. Errors: `address-in-use`, `address-invalid`.
 */
export async function serveKafka(
  config: Pick<ServerConfig, 'kafkaAddresses' | 'isKafkaRequired' | 'advertisedKafka'> & {
    readonly kafkaSettings?: BrokerSettings
  },
  environment: ServerEnvironment,
  broker: TopicBroker,
  access: KafkaAccess,
): Promise<ServedKafka> {
  const { logger } = environment
  const server = createKafkaServer({
    ...environment,
    broker,
    access,
    settings: config.kafkaSettings,
    ...recordCompression,
  })
  const addresses: Address[] = []
  for (const wanted of config.kafkaAddresses) {
    try {
      const { address } = await server.listen(wanted, wanted.isLoginRequired)
      addresses.push(address)
      logger.log('info', 'serving-kafka', { ...address })
    } catch (error) {
      if (config.isKafkaRequired || !isQuorateError(error, 'address-in-use')) {
        await server.stop()
        throw error
      }
      logger.log('info', 'not-serving-kafka', { cause: error.message })
    }
  }
  const [first] = addresses
  if (first !== undefined) {
    const { host, port } = config.advertisedKafka ?? first
    broker.register({ host, port: port === 0 ? first.port : port })
  }
  const counts = addresses.length === 0 ? undefined : server.counts
  return { ...server, addresses, counts }
}

const tokenKeyBytes = 32
const changeTimeoutMs = 30_000

/** The users and rules of the cluster, as clients of Kafka need them. */
export function kafkaAccess({
  control,
  authenticator,
  catalog,
  entropy,
  scramIterations,
}: {
  readonly control: AccessControl
  readonly authenticator: Authenticator
  readonly catalog: Catalog
  readonly entropy: ServerEnvironment['entropy']
  readonly scramIterations: number
}): KafkaAccess {
  const acls = new AclDirectory(catalog)
  return {
    users: control,
    authenticator,
    catalog,
    scramIterations,
    rules: () => acls.at(control.version),
    async change(planOthers) {
      const tokenKey = new Uint8Array(tokenKeyBytes)
      entropy.fill(tokenKey)
      await catalog.update(changeTimeoutMs, () => {
        const others = planOthers(catalog)
        const changes =
          others.length === 0
            ? []
            : planAccessChange(catalog, { kind: 'others', changes: others }, tokenKey).changes
        return { changes, accessVersion: control.version, value: undefined }
      })
    },
  }
}

/** How this member's own clients prove to others that they belong to the cluster. Before there are users, nobody has to. */
export function memberLogin({ users, authenticator }: KafkaAccess): ClientLogin | undefined {
  if (users.tokenKey === undefined) return undefined
  return tokenLogin(async () => await authenticator.issueToken(memberUser, {}))
}
