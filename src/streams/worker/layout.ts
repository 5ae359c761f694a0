import { crc32c, isQuorateError, present, QuorateError, utf8Encode } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  committedOffsets,
  type KafkaClient,
  type TopicPartition,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import type { Outline, Plan, Stage } from '../plan/index.ts'
import { type Checkpoint, checkpointOfRecord, readCheckpoint, tombstoneMs } from './checkpoint.ts'
import type { WorkerSettings } from './contract.ts'
import { growTopic } from './growth.ts'
import type { Change } from './history.ts'
import { prepareOutputs } from './outputs.ts'
import { isForeign, isSourceOrOutput, queryTopics, secondChangelog, settingsOf } from './ownership.ts'
import { lastRecords, type Reading } from './scan.ts'
import { ensureTopic, findTopics, onceKnown, topicIfAny } from './topics.ts'

/** Identifies a task, which is one partition of a stage. `topic` is the topic that it really reads. */
export interface TaskPlace extends TopicPartition {
  readonly name: string
  readonly stage: Stage
  readonly changelog: TopicPartition
}

/** The topics of a program at one moment. Only a source may change, by gaining partitions. The worker then makes a new layout. */
export interface Layout {
  readonly tasks: readonly TaskPlace[]
  /** The inputs and changelogs of all stages, and the topics for queries. */
  readonly topics: ReadonlyMap<string, ClusterTopic>
  readonly hasQueryTopics: boolean
  /** The least time for which a changelog keeps its tombstones. */
  readonly tombstonesKeptMs: number
  /** A hash of the program, and of the partition counts of its first start. */
  readonly fingerprint: string
  /** The changes in which the program has gained or lost stages, oldest first. */
  readonly changes: readonly Change[]
}

export interface Prepared {
  readonly plan: Plan
  readonly layout: Layout
}

/** What a change of the program adds, while that change is not recorded yet. */
interface Additions {
  /** The names of the stages whose topics may be created. */
  readonly stages: readonly string[]
  /** The partition count of the keyed stages that the program has had so far. */
  readonly shuffleCount: number | undefined
}

interface StageTopics {
  readonly stage: Stage
  readonly input: ClusterTopic
  readonly changelog: ClusterTopic
}

type Settings = Pick<WorkerSettings, 'plan' | 'bounds' | 'partitions' | 'replicas'>

/**
 * Creates the internal topics and the outputs that are missing, and checks the others. Errors: `topic-not-found`,
 * `permission-denied`, `invalid-argument` if the program or a partition count has changed, or if the user has a topic with the
 * name of an internal one.
 */
export async function prepareTopics(
  reading: Reading,
  settings: Settings,
  changes: readonly Change[] = [],
  additions?: Additions,
): Promise<Layout> {
  const { client } = reading
  const { plan, bounds, replicas } = settings
  const realName = (name: string): string => bounds?.topicOf(name) ?? name
  const inputOf = ({ kind, topic }: Stage): string => (kind === 'source' ? realName(topic) : topic)
  const sources = await findTopics(client, plan.stages.filter(({ kind }) => kind === 'source').map(inputOf))
  const shuffleCount =
    additions?.shuffleCount ??
    settings.partitions ??
    Math.max(...sources.map(({ partitions }) => partitions.length))
  const checkpoints = await checkpointsInGroup(client, plan)
  // The recorded fingerprint is also looked up in the changelogs, because offsets expire. A changed program must still be refused
  // before one of its tasks commits, and a deleted topic must not be created again.
  const recorded =
    additions === undefined
      ? (changes.at(-1)?.fingerprint ??
        (checkpoints[0] ?? (await checkpointInChangelogs(reading, plan)))?.program)
      : undefined
  if (recorded !== undefined && !hasSignature(recorded, plan.signature))
    throw changedProgram(plan, 'its operators have changed')

  let tombstonesKeptMs = tombstoneMs
  const internal = async (
    name: string,
    partitions: number,
    kind: 'shuffle' | 'changelog',
    mayBeNew: boolean,
  ) => {
    if (isSourceOrOutput(plan, name)) throw takenName(plan, name, 'is also one of its sources or outputs')
    const configuration = settingsOf(kind)
    if (mayBeNew) await ensureTopic(client, { name, partitions, replicas, configuration })
    const [found] = await findTopics(client, [name]).catch((error: unknown) => {
      throw !mayBeNew && isQuorateError(error, 'topic-not-found')
        ? changedProgram(plan, `its topic ${name} was deleted`)
        : error
    })
    const topic = present(found, 'a topic was found')
    if (mayBeNew && (await isForeign(reading, topic, kind)))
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
  const prepareStage = async (stage: Stage): Promise<StageTopics> => {
    const source = sources.find(({ name }) => name === inputOf(stage))
    const mayBeNew = additions?.stages.includes(stage.name) ?? recorded === undefined
    const input = source ?? (await internal(stage.topic, shuffleCount, 'shuffle', mayBeNew))
    const count = input.partitions.length
    const changelog = await internal(stage.changelog, count, 'changelog', mayBeNew)
    const firstCount = changelog.partitions.length
    const wanted = source === undefined ? (settings.partitions ?? count) : count
    const fits = source === undefined ? firstCount === wanted && count === wanted : firstCount <= count
    const isLeftOut = (partition: number): boolean => (bounds?.rangeOf(input.name, partition).end ?? 0) > 0
    if (!fits || [...input.partitions.keys()].slice(firstCount).some(isLeftOut)) {
      const state = `its state is divided into ${firstCount}`
      throw changedProgram(plan, `${input.name} is to have ${wanted} partitions, but ${state}`)
    }
    return { stage, input, changelog }
  }
  const withTasks = async ({ stage, input, changelog }: StageTopics) => {
    const firstCount = changelog.partitions.length
    const addedCount = input.partitions.length - firstCount
    const placesIn = (topic: string, first: number, length: number): TaskPlace[] =>
      Array.from({ length }, (_, partition) => ({
        name: `${topic}-${partition}`,
        stage,
        topic: input.name,
        partition: first + partition,
        changelog: { topic, partition },
      }))
    const tasks = placesIn(changelog.name, 0, firstCount)
    // A batch job ignores added partitions, because its input was fixed before.
    if (addedCount === 0 || bounds !== undefined) return { topics: [input, changelog], tasks }
    const name = secondChangelog(plan, stage.topic)
    if (plan.stages.some((other) => other.changelog === name))
      throw takenName(plan, name, 'belongs to one of its operators')
    // The id of the source is checked here, because the new tasks have no checkpoint that would show that it was created again.
    const last =
      checkpoints.find(({ topic }) => topic === input.name) ?? (await lastCheckpoint(reading, changelog))
    if (last !== undefined && last.input !== input.id) throw replacedTopic(plan, input.name)
    const found = await internal(name, addedCount, 'changelog', last?.grownCount === undefined)
    const second = await growTopic(client, found, addedCount)
    return {
      topics: [input, changelog, second],
      tasks: [...tasks, ...placesIn(name, firstCount, addedCount)],
    }
  }
  const prepared = await Promise.all(plan.stages.map(prepareStage))
  const counts = prepared.map(({ changelog }) => changelog.partitions.length)
  const fingerprint = fingerprintOf(plan.signature, counts, changes.length + Number(additions !== undefined))
  if (recorded !== undefined && recorded !== fingerprint)
    throw changedProgram(plan, 'its topics have other partition counts')
  const stages = await Promise.all(prepared.map(withTasks))
  // A batch job writes to staged topics, which exist by now.
  if (bounds === undefined) await prepareOutputs(client, plan, replicas)
  const isQueried = bounds === undefined && plan.stages.some(isTable)
  const forQueries = isQueried ? await prepareQueryTopics(reading, settings, shuffleCount) : []
  const topics = [...stages.flatMap((stage) => stage.topics), ...forQueries]
  return {
    tasks: stages.flatMap(({ tasks }) => tasks),
    topics: new Map(topics.map((topic) => [topic.name, topic])),
    hasQueryTopics: forQueries.length > 0,
    tombstonesKeptMs,
    fingerprint,
    changes,
  }
}

/**
 * Returns the fingerprint of a program. `counts` are the partition counts of its changelogs. `changeCount` gives a new
 * fingerprint also to a program that returns to earlier stages.
 */
export function fingerprintOf(signature: string, counts: readonly number[], changeCount: number): string {
  return hashOf(signature) + hashOf(counts.join()) + (changeCount === 0 ? '' : `-${changeCount}`)
}

export function hasSignature(fingerprint: string, signature: string): boolean {
  return fingerprint.startsWith(hashOf(signature))
}

/**
 * Returns the changelog whose topic id is the `state` of an entry with these stages. The choice does not depend on their order.
 */
export function stateTopicOf(plan: Plan, stages: Outline): string {
  return present(stages.map(({ name }) => `${plan.name}.${name}.changelog`).sort()[0], 'a plan has a stage')
}

/** Returns the checkpoint of some task of the program, or undefined if none has committed. */
export async function anyCheckpoint(reading: Reading, plan: Plan): Promise<Checkpoint | undefined> {
  return (await checkpointsInGroup(reading.client, plan))[0] ?? (await checkpointInChangelogs(reading, plan))
}

async function checkpointsInGroup(
  client: KafkaClient,
  plan: Plan,
): Promise<(Checkpoint & { readonly topic: string })[]> {
  return (await committedOffsets(client, plan.name)).flatMap(({ topic, metadata }) => {
    const checkpoint = readCheckpoint(metadata)
    return checkpoint === undefined ? [] : { ...checkpoint, topic }
  })
}

async function checkpointInChangelogs(reading: Reading, plan: Plan): Promise<Checkpoint | undefined> {
  for (const { changelog } of plan.stages) {
    const topic = await topicIfAny(reading.client, changelog)
    const checkpoint = topic && (await lastCheckpoint(reading, topic))
    if (checkpoint !== undefined) return checkpoint
  }
  return undefined
}

/** Returns the last checkpoint of any one partition of the changelog. */
async function lastCheckpoint(reading: Reading, changelog: ClusterTopic): Promise<Checkpoint | undefined> {
  return (await lastRecords(reading, changelog)).flatMap((record) => checkpointOfRecord(record) ?? [])[0]
}

/**
 * Creates the two topics for queries and returns them. Returns none if one of them is the user's: the program can run without
 * them.
 */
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

/**
 * Whether a source has gained partitions. Errors: `topic-not-found`, `invalid-argument` if a topic has changed in another
 * way.
 */
export async function checkTopics(
  client: KafkaClient,
  plan: Plan,
  layout: Layout,
): Promise<'same' | 'grown'> {
  const sources = layout.tasks.filter(({ stage }) => stage.kind === 'source')
  let result: 'same' | 'grown' = 'same'
  for (const { name, id, partitions } of await findTopics(client, [...layout.topics.keys()])) {
    const known = topicIn(layout, name)
    if (id !== known.id) throw replacedTopic(plan, name)
    if (partitions.length <= known.partitions.length) continue
    if (sources.some(({ topic }) => name === topic)) result = 'grown'
    else if (!sources.some(({ topic }) => name === secondChangelog(plan, topic)))
      throw changedProgram(
        plan,
        `${name} has grown from ${known.partitions.length} to ${partitions.length} partitions`,
      )
  }
  return result
}

/** Returns the partition count that the input of a stage had at the program's first start. */
export function firstCountOf(layout: Layout, input: string): number {
  const { stage } = present(
    layout.tasks.find((place) => place.stage.topic === input),
    'a stage has a task',
  )
  return topicIn(layout, stage.changelog).partitions.length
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

export function replacedTopic(plan: Plan, name: string): QuorateError {
  return changedProgram(plan, `${name} was deleted and created again`)
}

export function lostChangelog(plan: Plan, { changelog }: TaskPlace): QuorateError {
  const { message } = changedProgram(
    plan,
    `partition ${changelog.partition} of ${changelog.topic} has lost records`,
  )
  return new QuorateError('data-damaged', message)
}

export function takenName({ name }: Plan, topic: string, cause: string): QuorateError {
  const text = `program ${name} needs the topic ${topic} for itself, but that ${cause}`
  return new QuorateError('invalid-argument', `${text}; give the program or the operator another name`)
}

function hashOf(text: string): string {
  return crc32c(utf8Encode(text)).toString(16).padStart(8, '0')
}
