import { sleep } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  committedOffsets,
  deleteGroup,
  deleteOffsets,
  deleteTopic,
  describeGroup,
  type KafkaClient,
} from '../../kafka/client/index.ts'
import type { Plan } from '../plan/index.ts'
import { readCheckpoint } from './checkpoint.ts'
import {
  internalTopics,
  isSourceOrOutput,
  type TopicKind,
  wasCreatedByWorker,
  writerOf,
} from './ownership.ts'
import type { Reading } from './scan.ts'

/** The wait for the end of a rebalance. It must be longer than the 3 s by which Kafka delays the first rebalance of a group. */
const rebalanceEnd = { waitMsMax: 10_000, pollMs: 100 } as const

/**
 * Deletes the offsets and the internal topics of a program, those of its earlier versions too, and nothing of its user. Error
 * `invalid-argument` while it has workers.
 */
export async function removeProgram(reading: Reading, plan: Plan): Promise<void> {
  const { client } = reading
  const names = await findOwnTopics(reading, plan)
  // The offsets come first, because that is refused while there are workers.
  await removeOffsets(client, plan, names)
  // Changelogs come last: if this is interrupted, those that are left stop a worker.
  const rank = (name: string): number => Number(name.endsWith('.changelog'))
  for (const name of names.sort((left, right) => rank(left) - rank(right))) await deleteTopic(client, name)
}

async function findOwnTopics(reading: Reading, plan: Plan): Promise<string[]> {
  const { client } = reading
  const current = internalTopics(plan)
  const topics = (await client.topics()).filter(({ name }) => !isSourceOrOutput(plan, name))

  const isOwnNow = async (topic: ClusterTopic, kind: TopicKind): Promise<boolean> => {
    if (await wasCreatedByWorker(client, topic.name, kind)) return true
    // The topic lacks the workers' settings: an administrator has created it for them or changed them, or it is the user's.
    const writer = await writerOf(reading, topic, kind)
    if (writer !== 'nobody') return writer === 'workers'
    // Workers delete the shuffle records that they have processed, but the changelog of the stage shows that they were there.
    const stage = plan.stages.find((each) => each.topic === topic.name)
    const changelog = topics.find(({ name }) => name === stage?.changelog)
    return changelog !== undefined && (await writerOf(reading, changelog, 'changelog')) === 'workers'
  }
  // The current program does not name such a topic, so both its settings and its records must fit.
  const wasOwnEarlier = async (topic: ClusterTopic): Promise<boolean> => {
    const kind = stageTopicKind(plan, topic.name)
    if (kind === undefined || !(await wasCreatedByWorker(client, topic.name, kind))) return false
    return (await writerOf(reading, topic, kind)) !== 'others'
  }

  const names: string[] = []
  for (const topic of topics) {
    const kind = current.get(topic.name)
    if (await (kind === undefined ? wasOwnEarlier(topic) : isOwnNow(topic, kind))) names.push(topic.name)
  }
  return names
}

/**
 * Returns the kind of stage topic that some version of the program could have under this name, or undefined. The topics of batch
 * jobs do not count, because jobs remove their own.
 */
function stageTopicKind(plan: Plan, name: string): TopicKind | undefined {
  const [, program, stage = '', kind] = /^([^.]+)\.(.+)\.(shuffle|changelog)$/.exec(name) ?? []
  return program === plan.name && !/^batch-[0-9a-f]{8}\./.test(stage) ? (kind as TopicKind) : undefined
}

/**
 * Deletes the program's offsets, and its group if that has no others. Consumers of other topics may have used the program's name
 * for their group, and they keep their offsets.
 */
async function removeOffsets(client: KafkaClient, plan: Plan, ownTopics: readonly string[]): Promise<void> {
  if ((await onceEmpty(client, plan.name)) === 'missing') return
  const isInput = (name: string): boolean =>
    plan.stages.some(({ topic }) => topic === name) ||
    ownTopics.includes(name) ||
    ownTopics.includes(`${plan.name}.from-${name}.changelog`)
  const offsets = await committedOffsets(client, plan.name)
  const own = offsets.filter(
    ({ topic, metadata }) => isInput(topic) || readCheckpoint(metadata) !== undefined,
  )
  if (own.length === offsets.length) await deleteGroup(client, plan.name)
  else if (own.length > 0) await deleteOffsets(client, plan.name, own)
}

/**
 * Waits until a group is empty, and throws if it has members. A group whose last member has left while it was joining cannot be
 * deleted before that rebalance is over.
 */
async function onceEmpty(client: KafkaClient, name: string): Promise<'missing' | 'found'> {
  const untilMs = client.time.monotonicMs() + rebalanceEnd.waitMsMax
  for (; ; await sleep(client.time, rebalanceEnd.pollMs)) {
    const group = await describeGroup(client, name)
    if (group === undefined) return 'missing'
    if (group.members.length > 0)
      throw new QuorateError('invalid-argument', `group ${name} has members; stop them first`)
    if (group.state === 'Empty' || client.time.monotonicMs() > untilMs) return 'found'
  }
}
