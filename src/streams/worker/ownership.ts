// Tells the internal topics of a program from those of its user. A name proves nothing, because anybody can choose it. Two signs
// do: the settings that a worker gives a topic in the request that creates it, and the records that workers have written.
import { utf8Decode } from '../../base/util/index.ts'
import { type ClusterTopic, type KafkaClient, topicConfiguration } from '../../kafka/client/index.ts'
import type { Plan } from '../plan/index.ts'
import { checkpointOfRecord, tombstoneMs } from './checkpoint.ts'
import { firstRecords, lastRecords, type Reading, type ScannedRecord } from './scan.ts'
import { onceKnown } from './topics.ts'

/** The kind of an internal topic, which is also the last part of its name. */
export type TopicKind = 'shuffle' | 'changelog' | 'outlines' | 'questions' | 'answers'

interface Signs {
  /**
   * The settings with which workers create the topic. They are part of the format, because existing topics are recognised by
   * them.
   */
  readonly settings: Readonly<Record<string, string>>
  /** Whether workers can have written this as the first record of a partition. */
  canBeFirst(record: ScannedRecord): boolean
  /** The same test for the last record. Default: `canBeFirst`. */
  canBeLast?(record: ScannedRecord): boolean
}

/** Segments are small, because only closed segments are deleted or compacted. */
const stageSettings = { 'segment.bytes': `${64 * 1024 * 1024}`, 'message.timestamp.type': 'CreateTime' }
const querySettings = {
  'segment.bytes': `${16 * 1024 * 1024}`,
  'segment.ms': '600000',
  'retention.ms': '600000',
}

const signsOf: Readonly<Record<TopicKind, Signs>> = {
  shuffle: {
    // There is no retention, because workers delete what they have processed.
    settings: { ...stageSettings, 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' },
    canBeFirst: ({ isTransactional, value }) => isTransactional && /^\d+\t\d+[/\t\n]/.test(textOf(value)),
  },
  changelog: {
    settings: { ...stageSettings, 'cleanup.policy': 'compact', 'delete.retention.ms': `${tombstoneMs}` },
    canBeFirst: ({ isTransactional }) => isTransactional,
    canBeLast: (record) => checkpointOfRecord(record) !== undefined,
  },
  outlines: {
    settings: {
      'segment.bytes': `${4 * 1024 * 1024}`,
      'cleanup.policy': 'delete',
      'retention.ms': '-1',
      'retention.bytes': '-1',
    },
    canBeFirst: ({ value }) => textOf(value).startsWith('{"quorateOutline":'),
  },
  questions: {
    settings: querySettings,
    canBeFirst: ({ key }) => /^\["[0-9a-z]{8,13}-\d+",\d+,".+",\d+\]$/.test(textOf(key)),
  },
  answers: {
    settings: querySettings,
    canBeFirst: ({ key }) => /^[0-9a-z]{8,13}-\d+$/.test(textOf(key)),
  },
}

/** The topics that only the workers of this plan use, whether it needs them or not. */
export function internalTopics(plan: Plan): ReadonlyMap<string, TopicKind> {
  const { questions, answers } = queryTopics(plan)
  const topics = new Map<string, TopicKind>([
    [outlineTopic(plan), 'outlines'],
    [questions, 'questions'],
    [answers, 'answers'],
  ])
  for (const { kind, topic, changelog } of plan.stages) {
    if (kind === 'shuffle') topics.set(topic, 'shuffle')
    else topics.set(secondChangelog(plan, topic), 'changelog')
    topics.set(changelog, 'changelog')
  }
  return topics
}

/**
 * Returns the name of the changelog for the partitions that a source has gained. It is as long as the name of the first
 * changelog.
 */
export function secondChangelog({ name }: Plan, source: string): string {
  return `${name}.more-${source}.changelog`
}

export function outlineTopic({ name }: Plan): string {
  return `${name}.outlines`
}

/**
 * Returns the topics for the requests and responses of queries. A program with tables has them, unless it runs as a batch job.
 * They hold nothing that must last.
 */
export function queryTopics({ name }: Plan): { readonly questions: string; readonly answers: string } {
  return { questions: `${name}.questions`, answers: `${name}.answers` }
}

export function isSourceOrOutput({ stages, outputs }: Plan, name: string): boolean {
  return outputs.includes(name) || stages.some(({ kind, topic }) => kind === 'source' && topic === name)
}

export function settingsOf(kind: TopicKind): ReadonlyMap<string, string> {
  return new Map(Object.entries(signsOf[kind].settings))
}

/**
 * Whether a topic has the settings with which a worker creates it. False also if an administrator has changed one of them since.
 */
export async function wasCreatedByWorker(
  client: KafkaClient,
  name: string,
  kind: TopicKind,
): Promise<boolean> {
  const configuration = await onceKnown(client, () => topicConfiguration(client, name))
  return [...settingsOf(kind)].every(([setting, value]) =>
    configuration.some((each) => each.isOwn && each.name === setting && each.value === value),
  )
}

/** Returns who has written a topic, judged by the first and the last committed record of each partition. */
export async function writerOf(
  reading: Reading,
  topic: ClusterTopic,
  kind: TopicKind,
): Promise<'nobody' | 'workers' | 'others'> {
  const { canBeFirst, canBeLast = canBeFirst } = signsOf[kind]
  const firsts = await firstRecords(reading, topic)
  if (firsts.length === 0) return 'nobody'
  return firsts.every(canBeFirst) && (await lastRecords(reading, topic)).every(canBeLast)
    ? 'workers'
    : 'others'
}

/** Whether workers must not use a topic that has the name of an internal one. An empty one may have been created for them. */
export async function isForeign(reading: Reading, topic: ClusterTopic, kind: TopicKind): Promise<boolean> {
  if (await wasCreatedByWorker(reading.client, topic.name, kind)) return false
  return (await writerOf(reading, topic, kind)) === 'others'
}

function textOf(bytes: Uint8Array | undefined): string {
  return (bytes && utf8Decode(bytes)) ?? ''
}
