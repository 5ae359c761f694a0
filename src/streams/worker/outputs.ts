import { configureTopic, type KafkaClient, topicConfiguration } from '../../kafka/client/index.ts'
import type { Plan } from '../plan/index.ts'
import { ensureTopic, onceKnown } from './topics.ts'

const lasting: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
])
const compacted: ReadonlyMap<string, string> = new Map([['cleanup.policy', 'compact']])

/**
 * Creates the outputs that are missing. Those for tables, dead letters and late records do not expire: a row of a table is
 * published only when it changes, and nothing brings back a dead letter or a late record.
 */
export async function prepareOutputs(
  client: KafkaClient,
  plan: Plan,
  replicas: number | undefined,
): Promise<void> {
  const prepare = async (name: string): Promise<void> => {
    const isForRejects = name === plan.deadLetterTopic || name === plan.lateTopic
    const configuration = isForRejects ? lasting : settingsOfSink(plan, name)
    await ensureTopic(client, { name, partitions: undefined, replicas, configuration })
    if (isForRejects) await keepForEver(client, name)
  }
  await Promise.all(plan.outputs.map(prepare))
}

/**
 * Returns the settings of a sink's topic. It is compacted only if all its writers are tables: compaction would drop a stream's
 * records.
 */
function settingsOfSink({ sinks }: Plan, name: string): ReadonlyMap<string, string> {
  const writers = sinks.filter(({ topic }) => topic === name)
  if (writers.every(({ isTable }) => isTable)) return compacted
  return writers.some(({ isTable }) => isTable) ? lasting : new Map()
}

/** Turns off the retention of a topic, unless the topic has a retention or cleanup setting of its own. */
async function keepForEver(client: KafkaClient, name: string): Promise<void> {
  const settings = await onceKnown(client, () => topicConfiguration(client, name))
  if (!settings.some((setting) => setting.isOwn && lasting.has(setting.name)))
    await configureTopic(client, name, lasting)
}
