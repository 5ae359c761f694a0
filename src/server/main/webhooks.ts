import { createHmac } from 'node:crypto'
import type { Address } from '../../base/io/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import { groupSettingOf, type KafkaAccess, ownerProblem } from '../../kafka/server/index.ts'
import { type WebhookCounts, type WebhookDirectory, Webhooks } from '../../kafka/webhooks/index.ts'
import type { ServerConfig } from './config.ts'
import { NodeEndpointClient } from './endpoint-client.ts'
import type { ServerEnvironment } from './environment.ts'
import { memberLogin } from './kafka.ts'
import type { Family } from './metric-text.ts'
import { ownBroker } from './own-broker.ts'
import { recordCompression } from './record-compression.ts'

const configureTimeoutMs = 10_000

interface ServedWebhooks {
  readonly counts: ReadonlyMap<string, Readonly<WebhookCounts>>
  stop(): Promise<void>
}

/** Delivers webhooks from this member. It needs an address for Kafka clients, because it is one. */
export function serveWebhooks(
  config: Pick<ServerConfig, 'webhookNetworks' | 'advertisedKafka'>,
  environment: ServerEnvironment,
  broker: TopicBroker,
  [listening]: readonly Address[],
  access: KafkaAccess,
): ServedWebhooks {
  if (listening === undefined) return { counts: new Map(), stop: async () => undefined }
  const endpoints = new NodeEndpointClient()
  const webhooks = new Webhooks({
    ...environment,
    ...ownBroker(config, environment.network, broker, listening),
    login: () => memberLogin(access),
    directory: directoryOf(broker, access),
    endpoints,
    allowedNetworks: config.webhookNetworks,
    hmac: (key, message) => createHmac('sha256', key).update(message).digest(),
    decompress: recordCompression.decompress,
  })
  const stopListening = broker.onConfigured(() => webhooks.update())
  return {
    counts: webhooks.counts,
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

/** The lag of a webhook is that of its consumer group. */
export function webhookFamilies(counts: ReadonlyMap<string, Readonly<WebhookCounts>>): readonly Family[] {
  if (counts.size === 0) return []
  const family = (
    name: string,
    help: string,
    countOf: (each: Readonly<WebhookCounts>) => number,
  ): Family => ({
    name: `quorate_webhook_${name}_total`,
    help,
    type: 'counter',
    samples: [...counts].map(([webhook, each]) => ({ labels: { webhook }, value: countOf(each) })),
  })
  return [
    family('deliveries', 'Events that this member has delivered.', ({ delivered }) => delivered),
    family('failures', 'Failed attempts of this member to deliver an event.', ({ failed }) => failed),
    family('dead_letters', 'Events that this member has given up.', ({ deadLetters }) => deadLetters),
  ]
}
