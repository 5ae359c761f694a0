import { sleep } from '../../base/io/index.ts'
import { crc32c, isQuorateError, present, QuorateError, utf8Encode } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  committedOffsets,
  createTopic,
  type KafkaClient,
  type TopicPartition,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import type { Plan, Stage } from '../plan/index.ts'
import { readCheckpoint, tombstoneMs } from './checkpoint.ts'
import type { WorkerSettings } from './contract.ts'

/** One partition of a stage. `topic` is the real name of its input. */
export interface TaskPlace extends TopicPartition {
  readonly name: string
  readonly stage: Stage
}

/** The topics of a program as they were when the worker started. They must stay so. */
export interface Layout {
  readonly tasks: readonly TaskPlace[]
  /** The inputs and changelogs of all stages, and the topics for queries. */
  readonly topics: ReadonlyMap<string, ClusterTopic>
  /** Changes with the program and with the partition counts. */
  readonly fingerprint: string
}

type Settings = Pick<WorkerSettings, 'plan' | 'bounds' | 'partitions' | 'replicas'>

/** Servers learn of a new topic one after the other. */
const missing = { attempts: 10, waitMs: 200 } as const
/** Only closed segments are deleted or compacted. */
const shared = { 'segment.bytes': `${64 * 1024 * 1024}`, 'message.timestamp.type': 'CreateTime' }
/** Workers delete what they have processed. */
const shuffleSettings = {
  ...shared,
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
}
const changelogSettings = { ...shared, 'cleanup.policy': 'compact', 'delete.retention.ms': `${tombstoneMs}` }
const querySettings = {
  'segment.bytes': `${16 * 1024 * 1024}`,
  'segment.ms': '600000',
  'retention.ms': '600000',
}

/** The topics that only the workers of this plan use. */
export function internalTopics({ stages }: Plan): readonly string[] {
  return stages.flatMap(({ kind, topic, changelog }) =>
    kind === 'shuffle' ? [topic, changelog] : [changelog],
  )
}

/** A program with tables has them, unless it runs as a batch job. They hold nothing that must last. */
export function queryTopics({ name }: Plan): { readonly questions: string; readonly answers: string } {
  return { questions: `${name}.questions`, answers: `${name}.answers` }
}

/**
 * Creates the internal topics and the outputs that are missing, and checks the others. Errors: `topic-not-found`,
 * `permission-denied`, `invalid-argument` if the program or a partition count has changed.
 */
export async function prepareTopics(client: KafkaClient, settings: Settings): Promise<Layout> {
  const { plan, bounds, replicas } = settings
  const realName = (name: string): string => bounds?.topicOf(name) ?? name
  const inputOf = ({ kind, topic }: Stage): string => (kind === 'source' ? realName(topic) : topic)
  const sources = await findTopics(client, plan.stages.filter(({ kind }) => kind === 'source').map(inputOf))
  const shuffleCount = settings.partitions ?? Math.max(...sources.map(({ partitions }) => partitions.length))
  const [earlier] = (await committedOffsets(client, plan.name)).flatMap(
    ({ metadata }) => readCheckpoint(metadata) ?? [],
  )
  const signature = hashOf(plan.signature)
  if (earlier?.program.startsWith(signature) === false)
    throw changedProgram(plan, 'its operators have changed')

  const internal = async (
    name: string,
    partitions: number,
    wanted: typeof shared & { 'cleanup.policy': string },
  ) => {
    const configuration = new Map(Object.entries(wanted))
    if (earlier === undefined) await ensureTopic(client, { name, partitions, replicas, configuration })
    const [topic] = await findTopics(client, [name]).catch((error: unknown) => {
      throw isQuorateError(error, 'topic-not-found')
        ? changedProgram(plan, `its topic ${name} was deleted`)
        : error
    })
    await checkPolicy(client, name, wanted['cleanup.policy'])
    return present(topic, 'a topic was found')
  }
  const prepareStage = async (stage: Stage) => {
    const source = sources.find(({ name }) => name === inputOf(stage))
    const input = source ?? (await internal(stage.topic, shuffleCount, shuffleSettings))
    const count = input.partitions.length
    const changelog = await internal(stage.changelog, count, changelogSettings)
    const wanted = source === undefined ? (settings.partitions ?? count) : count
    if (changelog.partitions.length !== wanted || count !== wanted) {
      const state = `its state is divided into ${changelog.partitions.length}`
      throw changedProgram(plan, `${input.name} is to have ${wanted} partitions, but ${state}`)
    }
    const tasks = input.partitions.map((_, partition) => ({
      ...{ name: `${changelog.name}-${partition}`, stage, topic: input.name, partition },
    }))
    return { topics: [input, changelog], tasks }
  }
  const stages = await Promise.all(plan.stages.map(prepareStage))
  const fingerprint = signature + hashOf(stages.map(({ tasks }) => tasks.length).join())
  if (earlier !== undefined && earlier.program !== fingerprint)
    throw changedProgram(plan, 'its topics have other partition counts')
  const output = { partitions: undefined, replicas, configuration: new Map() }
  await Promise.all(plan.outputs.map((name) => ensureTopic(client, { ...output, name: realName(name) })))
  const topics = stages.flatMap((stage) => stage.topics)
  if (bounds === undefined && plan.stages.some(isTable)) {
    const names = Object.values(queryTopics(plan))
    const configuration = new Map(Object.entries(querySettings))
    await Promise.all(
      names.map((name) => ensureTopic(client, { name, partitions: shuffleCount, replicas, configuration })),
    )
    topics.push(...(await findTopics(client, names)))
  }
  return {
    tasks: stages.flatMap(({ tasks }) => tasks),
    topics: new Map(topics.map((topic) => [topic.name, topic])),
    fingerprint,
  }
}

/** Errors: `topic-not-found`, `invalid-argument` if a topic was replaced or has grown. */
export async function checkTopics(client: KafkaClient, plan: Plan, layout: Layout): Promise<void> {
  for (const { name, id, partitions } of await findTopics(client, [...layout.topics.keys()])) {
    const known = topicIn(layout, name)
    if (id !== known.id) throw changedProgram(plan, `${name} was deleted and created again`)
    if (partitions.length > known.partitions.length)
      throw changedProgram(
        plan,
        `${name} has grown from ${known.partitions.length} to ${partitions.length} partitions`,
      )
  }
}

export function isTable(stage: Stage): boolean {
  return stage.kind === 'shuffle' && stage.isTable
}

export function topicIn({ topics }: Layout, name: string): ClusterTopic {
  return present(topics.get(name), 'the layout has all topics of its stages')
}

export function changedProgram({ name }: Plan, cause: string): QuorateError {
  const advice = 'to begin again from the start of its input, give it another name or call resetProgram'
  return new QuorateError('invalid-argument', `program ${name} cannot continue: ${cause}; ${advice}`)
}

/** Needs no permission to create a topic that exists. */
export async function ensureTopic(
  client: KafkaClient,
  topic: Parameters<typeof createTopic>[1],
): Promise<void> {
  await client.retry(async () => {
    try {
      await client.topics([topic.name]).catch((error: unknown) => {
        if (isQuorateError(error, 'topic-not-found')) return createTopic(client, topic)
        throw error
      })
    } catch (error) {
      if (isQuorateError(error, 'outcome-unknown')) throw new QuorateError('timeout', error.message)
      if (!isQuorateError(error, 'topic-exists')) throw error
    }
  })
}

export function findTopics(client: KafkaClient, names: readonly string[]): Promise<readonly ClusterTopic[]> {
  return onceKnown(client, () => client.topics(names))
}

async function checkPolicy(client: KafkaClient, topic: string, wanted: string): Promise<void> {
  const configuration = await onceKnown(client, () => topicConfiguration(client, topic))
  const policy = configuration.find(({ name }) => name === 'cleanup.policy')?.value
  if (policy !== wanted)
    throw new QuorateError('invalid-argument', `topic ${topic} needs cleanup.policy=${wanted}, not ${policy}`)
}

export async function onceKnown<Result>(client: KafkaClient, ask: () => Promise<Result>): Promise<Result> {
  for (let left: number = missing.attempts; ; await sleep(client.time, missing.waitMs)) {
    try {
      return await ask()
    } catch (error) {
      if (--left === 0 || !isQuorateError(error, 'topic-not-found')) throw error
    }
  }
}

function hashOf(text: string): string {
  return crc32c(utf8Encode(text)).toString(16).padStart(8, '0')
}
