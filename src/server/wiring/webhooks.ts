import type { TopicBroker } from '../../kafka/broker/index.ts'
import { groupSettingOf, type KafkaAccess, ownerProblem } from '../../kafka/server/index.ts'
import { type WebhookCounts, type WebhookDirectory, Webhooks } from '../../kafka/webhooks/index.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import { memberLogin, type OwnBroker } from './own-broker.ts'

const configureTimeoutMs = 10_000

export interface ServedWebhooks {
  readonly counts: ReadonlyMap<string, Readonly<WebhookCounts>>
  problems(): Webhooks['problems']
  stop(): Promise<void>
}

/** Delivers webhooks from this node, as a Kafka client of its own broker. Undefined if the platform has no HTTP client. */
export function serveWebhooks(
  config: NodeConfig,
  platform: NodePlatform,
  {
    broker,
    access,
    own,
  }: { readonly broker: TopicBroker; readonly access: KafkaAccess; readonly own: OwnBroker },
): ServedWebhooks | undefined {
  if (platform.webhooks === undefined) return undefined
  const endpoints = platform.webhooks.openEndpoints()
  const webhooks = new Webhooks({
    ...platform,
    ...own,
    login: () => memberLogin(access),
    directory: directoryOf(broker, access),
    endpoints,
    allowedNetworks: config.webhookNetworks,
    hmac: platform.webhooks.hmac,
    decompress: platform.compression.borrow,
  })
  const stopListening = broker.onConfigured(() => webhooks.update())
  return {
    counts: webhooks.counts,
    problems: () => webhooks.problems,
    async stop() {
      stopListening()
      await webhooks.stop()
      endpoints.close()
    },
  }
}

function directoryOf(broker: TopicBroker, access: KafkaAccess): WebhookDirectory {
  return {
    configuredGroups: () => broker.configuredGroups(),
    settingOf: groupSettingOf,
    topic(name) {
      const topic = broker.topic(name)
      return topic && { topicId: topic.id, partitionCount: topic.partitions.length }
    },
    ownerProblem: (webhook, operation, topic) =>
      ownerProblem(access, broker.groupConfiguration(webhook), { work: 'webhook', operation, topic }),
    confirmPermissions: () => access.lease?.renewed(),
    async disable(webhook, url) {
      await broker.configureGroup(
        webhook,
        (configuration) =>
          configuration['webhook.url'] === url
            ? { ...configuration, 'webhook.state': 'gone' }
            : configuration,
        configureTimeoutMs,
      )
    },
  }
}
