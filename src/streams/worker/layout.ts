import { crc32c, isQuorateError, present, QuorateError, utf8Encode } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  committedOffsets,
  type KafkaClient,
  type TopicPartition,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import type { Plan, Stage } from '../plan/index.ts'
import { type Checkpoint, checkpointOfRecord, readCheckpoint, tombstoneMs } from './checkpoint.ts'
import type { WorkerSettings } from './contract.ts'
import { isForeign, isSourceOrOutput, queryTopics, settingsOf } from './ownership.ts'
import { lastRecords, type Reading } from './scan.ts'
import { ensureTopic, findTopics, onceKnown, topicIfAny } from './topics.ts'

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
  readonly hasQueryTopics: boolean
  /** The least time for which a changelog keeps its tombstones. */
  readonly tombstonesKeptMs: number
  /** Changes with the program and with the partition counts. */
  readonly fingerprint: string
}

type Settings = Pick<WorkerSettings, 'plan' | 'bounds' | 'partitions' | 'replicas'>

/**
 * Creates the internal topics and the outputs that are missing, and checks the others. Errors: `topic-not-found`,
 * `permission-denied`, `invalid-argument` if the program or a partition count has changed, or if the user has a topic with the
 * name of an internal one.
 */
export async function prepareTopics(reading: Reading, settings: Settings): Promise<Layout> {
  const { client } = reading
  const { plan, bounds, replicas } = settings
  const realName = (name: string): string => bounds?.topicOf(name) ?? name
  const inputOf = ({ kind, topic }: Stage): string => (kind === 'source' ? realName(topic) : topic)
  const sources = await findTopics(client, plan.stages.filter(({ kind }) => kind === 'source').map(inputOf))
  const shuffleCount = settings.partitions ?? Math.max(...sources.map(({ partitions }) => partitions.length))
  const [inGroup] = (await committedOffsets(client, plan.name)).flatMap(
    ({ metadata }) => readCheckpoint(metadata) ?? [],
  )
  // Offsets expire. A changed program must still be refused before one of its tasks commits, and a deleted topic not be created.
  const earlier = inGroup ?? (await checkpointInChangelogs(reading, plan))
  const signature = hashOf(plan.signature)
  if (earlier?.program.startsWith(signature) === false)
    throw changedProgram(plan, 'its operators have changed')

  let tombstonesKeptMs = tombstoneMs
  const internal = async (name: string, partitions: number, kind: 'shuffle' | 'changelog') => {
    if (isSourceOrOutput(plan, name)) throw takenName(plan, name, 'is also one of its sources or outputs')
    const configuration = settingsOf(kind)
    if (earlier === undefined) await ensureTopic(client, { name, partitions, replicas, configuration })
    const [found] = await findTopics(client, [name]).catch((error: unknown) => {
      throw isQuorateError(error, 'topic-not-found')
        ? changedProgram(plan, `its topic ${name} was deleted`)
        : error
    })
    const topic = present(found, 'a topic was found')
    if (earlier === undefined && (await isForeign(reading, topic, kind)))
      throw takenName(plan, name, 'has records that no worker has written')
    const actual = await onceKnown(client, () => topicConfiguration(client, name))
    const settingOf = (setting: string): string | undefined =>
      actual.find((each) => each.name === setting)?.value
    const [policy, wanted] = [settingOf('cleanup.policy'), configuration.get('cleanup.policy')]
    if (policy !== wanted)
      throw new QuorateError(
        'invalid-argument',
        `topic ${name} needs cleanup.policy=${wanted}, not ${policy}`,
      )
    if (kind === 'changelog')
      tombstonesKeptMs = Math.min(tombstonesKeptMs, Number(settingOf('delete.retention.ms') ?? tombstoneMs))
    return topic
  }
  const prepareStage = async (stage: Stage) => {
    const source = sources.find(({ name }) => name === inputOf(stage))
    const input = source ?? (await internal(stage.topic, shuffleCount, 'shuffle'))
    const count = input.partitions.length
    const changelog = await internal(stage.changelog, count, 'changelog')
    const wanted = source === undefined ? (settings.partitions ?? count) : count
    if (changelog.partitions.length !== wanted || count !== wanted) {
      const state = `its state is divided into ${changelog.partitions.length}`
      throw changedProgram(plan, `${input.name} is to have ${wanted} partitions, but ${state}`)
    }
    const tasks = input.partitions.map((_, partition) => ({
      name: `${changelog.name}-${partition}`,
      stage,
      topic: input.name,
      partition,
    }))
    return { topics: [input, changelog], tasks }
  }
  const stages = await Promise.all(plan.stages.map(prepareStage))
  const fingerprint = signature + hashOf(stages.map(({ tasks }) => tasks.length).join())
  if (earlier !== undefined && earlier.program !== fingerprint)
    throw changedProgram(plan, 'its topics have other partition counts')
  const output = { partitions: undefined, replicas, configuration: new Map() }
  await Promise.all(plan.outputs.map((name) => ensureTopic(client, { ...output, name: realName(name) })))
  const isQueried = bounds === undefined && plan.stages.some(isTable)
  const forQueries = isQueried ? await prepareQueryTopics(reading, settings, shuffleCount) : []
  const topics = [...stages.flatMap((stage) => stage.topics), ...forQueries]
  return {
    tasks: stages.flatMap(({ tasks }) => tasks),
    topics: new Map(topics.map((topic) => [topic.name, topic])),
    hasQueryTopics: forQueries.length > 0,
    tombstonesKeptMs,
    fingerprint,
  }
}

async function checkpointInChangelogs(reading: Reading, plan: Plan): Promise<Checkpoint | undefined> {
  for (const { changelog } of plan.stages) {
    const topic = await topicIfAny(reading.client, changelog)
    const [checkpoint] =
      topic === undefined
        ? []
        : (await lastRecords(reading, topic)).flatMap((record) => checkpointOfRecord(record) ?? [])
    if (checkpoint !== undefined) return checkpoint
  }
  return undefined
}

/** Returns both topics, or none if one is the user's. The program can run without them. */
async function prepareQueryTopics(
  reading: Reading,
  { plan, replicas }: Settings,
  partitions: number,
): Promise<readonly ClusterTopic[]> {
  const names = queryTopics(plan)
  if (Object.values(names).some((name) => isSourceOrOutput(plan, name))) return []
  const prepare = async (kind: 'questions' | 'answers'): Promise<ClusterTopic | undefined> => {
    const name = names[kind]
    await ensureTopic(reading.client, { name, partitions, replicas, configuration: settingsOf(kind) })
    const topic = present((await findTopics(reading.client, [name]))[0], 'a topic was found')
    return (await isForeign(reading, topic, kind)) ? undefined : topic
  }
  const [questions, answers] = await Promise.all([prepare('questions'), prepare('answers')])
  return questions === undefined || answers === undefined ? [] : [questions, answers]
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

export function lostChangelog(plan: Plan, { stage, partition }: TaskPlace): QuorateError {
  const { message } = changedProgram(plan, `partition ${partition} of ${stage.changelog} has lost records`)
  return new QuorateError('data-damaged', message)
}

function takenName({ name }: Plan, topic: string, cause: string): QuorateError {
  const text = `program ${name} needs the topic ${topic} for itself, but that ${cause}`
  return new QuorateError('invalid-argument', `${text}; give the program or the operator another name`)
}

function hashOf(text: string): string {
  return crc32c(utf8Encode(text)).toString(16).padStart(8, '0')
}
