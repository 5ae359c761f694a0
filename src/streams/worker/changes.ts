// The first start of a program that has gained or lost stages. The topics of new stages are created before the change is
// recorded, so no later start creates one. Those of removed stages stay until the user deletes them.
import { sleep } from '../../base/io/index.ts'
import { isQuorateError, messageOf, present, QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  committedOffsets,
  deleteOffsets,
  describeGroup,
  type KafkaClient,
} from '../../kafka/client/index.ts'
import {
  carriedOver,
  changeBetween,
  inOrderOf,
  isSource,
  namesOf,
  type Outline,
  obstacleToChange,
  outlineOf,
  type Plan,
  signatureOfOutline,
  stageTopicsOf,
} from '../plan/index.ts'
import { sessionMsDefault, type WorkerSettings } from './contract.ts'
import type { Change, Entry } from './history.ts'
import { changedProgram, fingerprintOf, type Prepared, prepareTopics } from './layout.ts'
import { secondChangelog } from './ownership.ts'
import type { Reading } from './scan.ts'

const pollMs = 500
/** A margin on the session timeout, because the coordinator needs a moment to notice that a session is over. */
const sessionSlackMs = 2_000

/** The version of a program that its state belongs to. */
export interface Past {
  readonly last: Entry
  readonly changes: readonly Change[]
  /** The fingerprint of that version. It is undefined only if the version has the stages of the plan. */
  readonly fingerprint: string | undefined
}

/**
 * Returns the plan and its layout, whose last change is this one. Returns undefined if another worker has recorded a version
 * meanwhile.
 * Errors: those of `prepareTopics`, `invalid-argument` if the state does not fit, or if workers of the earlier version run.
 */
export async function prepareChange(
  reading: Reading,
  settings: WorkerSettings,
  { last, changes, fingerprint }: Past,
  isOutdated: () => Promise<boolean>,
): Promise<Prepared | undefined> {
  const { client } = reading
  const outline = outlineOf(settings.plan)
  const obstacle = obstacleToChange(last.outline, outline, settings.plan)
  if (obstacle !== undefined) throw changedProgram(settings.plan, `its operators have changed: ${obstacle}`)
  const plan = inOrderOf(carriedOver(last.outline, outline), settings.plan)
  const { added, removed } = changeBetween(last.outline, outline)

  const topics = await client.topics()
  const countOf = (stage: string): number => {
    const name = `${plan.name}.${stage}.changelog`
    const topic = topics.find((each) => each.name === name)
    if (topic === undefined) throw changedProgram(plan, `its topic ${name} was deleted`)
    return topic.partitions.length
  }
  const counts = last.outline.map(({ name }) => countOf(name))
  const from = { state: last.state, fingerprint: present(fingerprint, 'other stages have a fingerprint') }
  if (from.fingerprint !== fingerprintOf(signatureOfOutline(last.outline), counts, changes.length))
    throw changedProgram(plan, 'its topics have other partition counts')
  const stale = topicsOf(plan, added, topics).filter(({ id }) =>
    changes.some(({ retired }) => retired.includes(id)),
  )
  if (stale.length > 0) {
    const cause = `${namesOf(added)} was removed earlier, so its state lacks the records since`
    throw refusal(plan, `${cause}; to begin empty, choose another name or delete ${listOf(stale)}`)
  }
  if (!(await othersHaveStopped(client, settings, isOutdated))) return undefined

  const keyed = last.outline.find((stage) => !isSource(stage))
  const additions = { stages: added.map(({ name }) => name), shuffleCount: keyed && countOf(keyed.name) }
  const layout = await prepareTopics(reading, { ...settings, plan }, changes, additions)
  const change = {
    number: changes.length + 1,
    from,
    fingerprint: layout.fingerprint,
    added: additions.stages,
    retired: topicsOf(plan, removed, topics).map(({ id }) => id),
  }
  return { plan, layout: { ...layout, changes: [...changes, change] } }
}

/**
 * Tells the user of the change from `recorded`, and deletes the offsets of removed stages, whose lag would only grow. Call it
 * once the change is recorded and counts.
 */
export async function announceChange(
  { client }: Reading,
  { plan, link }: WorkerSettings,
  recorded: Outline,
): Promise<void> {
  // This uses the link's `warn`: the worker's own drops some warnings, and these are given only once.
  const warn = (text: string): void => link.warn(`program ${plan.name}: ${text}`)
  const { added, removed } = changeBetween(recorded, outlineOf(plan))
  if (added.length > 0) {
    const start = 'what is new begins empty, and gets no record that the program has processed before'
    return warn(`it has gained ${namesOf(added)}; ${start}`)
  }
  warn(
    `it has lost ${namesOf(removed)}; the topics ${listOf(topicsOf(plan, removed, await client.topics()))} can be deleted`,
  )
  const inputs = removed.map((stage) => sourceOf(stage) ?? `${plan.name}.${stage.name}.shuffle`)
  try {
    const offsets = (await committedOffsets(client, plan.name)).filter(({ topic }) => inputs.includes(topic))
    if (offsets.length > 0) await deleteOffsets(client, plan.name, offsets)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    warn(`its group keeps offsets in ${inputs.join(', ')}: ${messageOf(error)}`)
  }
}

/**
 * Resolves with true when the group has no members, and waits for the sessions of workers that have just died. Resolves with
 * false if another version was recorded meanwhile, to which the members may belong.
 *
 * Exactly-once processing does not rest on this check, but on the group and the checkpoints. It only keeps a worker that would be
 * refused from recording a change.
 */
async function othersHaveStopped(
  client: KafkaClient,
  { plan, sessionMs = sessionMsDefault }: WorkerSettings,
  isOutdated: () => Promise<boolean>,
): Promise<boolean> {
  const untilMs = client.time.monotonicMs() + sessionMs + sessionSlackMs
  for (; ; await sleep(client.time, pollMs)) {
    const members = (await describeGroup(client, plan.name))?.members ?? []
    if (await isOutdated()) return false
    if (members.length === 0) return true
    if (client.time.monotonicMs() > untilMs)
      throw refusal(plan, 'workers with other operators are running; stop them first')
  }
}

/** The internal topics of these stages, among `topics`. */
function topicsOf(plan: Plan, stages: Outline, topics: readonly ClusterTopic[]): ClusterTopic[] {
  const sources = stages.flatMap((stage) => sourceOf(stage) ?? [])
  const names = [
    ...stages.flatMap(({ line }) => stageTopicsOf(line, plan.name)),
    ...sources.map((source) => secondChangelog(plan, source)),
  ]
  return topics.filter(({ name }) => names.includes(name))
}

/** Returns the topic of a source stage, or undefined for another stage. */
function sourceOf(stage: Outline[number]): string | undefined {
  return isSource(stage) ? stage.name.slice('from-'.length) : undefined
}

function listOf(topics: readonly ClusterTopic[]): string {
  return topics.map(({ name }) => name).join(', ')
}

function refusal({ name }: Plan, text: string): QuorateError {
  return new QuorateError('invalid-argument', `program ${name} cannot start: ${text}`)
}
