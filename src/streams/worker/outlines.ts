// The topic PROGRAM.outlines has an outline for each version of the program that has run. Its order decides for all workers:
// an outline counts if it fits the last one that counts. So if two workers start together with swapped operators, one fails.
import {
  isQuorateError,
  messageOf,
  present,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { type ClusterTopic, Producer } from '../../kafka/client/index.ts'
import {
  doubtAbout,
  hasSameOrder,
  hasSameStages,
  inOrderOf,
  needsOutline,
  type Outline,
  outlineOf,
  type Plan,
  swapBetween,
} from '../plan/index.ts'
import type { WorkerSettings } from './contract.ts'
import { changedProgram, type Layout, prepareTopics, topicIn } from './layout.ts'
import { isForeign, isSourceOrOutput, outlineTopic, settingsOf } from './ownership.ts'
import { allRecords, type Reading } from './scan.ts'
import { ensureTopic, findTopics, onceKnown, topicIfAny } from './topics.ts'

const format = 1
/** An outline is written again only if another worker has recorded another order at the same moment. */
const writesMax = 3

interface Entry {
  /** The id of a changelog. It ties the entry to its state, which the reset of an earlier release deletes alone. */
  readonly state: string
  readonly outline: Outline
}

/**
 * Returns the plan in the order that its state has, and its topics. No task may run before: it would send records to the wrong
 * operator. Errors: those of `prepareTopics`, `invalid-argument` if operators have changed places.
 */
export async function prepareProgram(
  reading: Reading,
  settings: WorkerSettings,
): Promise<{ readonly plan: Plan; readonly layout: Layout }> {
  const { plan: given, bounds, link, warn = link.warn } = settings
  const outline = outlineOf(given)
  const prepare = async (plan: Plan) => ({
    plan,
    layout: await prepareTopics(reading, { ...settings, plan }),
  })
  const doubt = doubtAbout(outline)
  if (doubt !== undefined) warn(`program ${given.name}: ${doubt}`)
  // The journal has the outline of a batch job.
  if (bounds !== undefined || !needsOutline(outline)) return await prepare(given)

  const log = new OutlineLog(reading, settings)
  let counting = await log.read(outline)
  for (let writes = 0; writes < writesMax; writes++) {
    const last = counting.at(-1)
    const swap = last && swapBetween(last, outline)
    if (swap !== undefined) throw changedProgram(given, swap)
    // This refuses a plan that does not fit the state, so no such plan is recorded.
    const prepared = await prepare(last === undefined ? given : inOrderOf(last, given))
    const own = outlineOf(prepared.plan)
    const isOwn = (other: Outline | undefined): boolean => JSON.stringify(other) === JSON.stringify(own)
    if (isOwn(last)) return prepared
    counting = await log.add({ state: topicIn(prepared.layout, log.changelog).id, outline: own })
    if (counting.some(isOwn)) return prepared
    if (log.obstacle === undefined) continue
    warn(`program ${given.name}: it cannot notice operators that change places: ${log.obstacle}`)
    return prepared
  }
  throw new QuorateError(
    'conflict',
    `program ${given.name}: other workers are starting with other versions of it`,
  )
}

class OutlineLog {
  /** The one whose id the entries have. It does not depend on the order of the stages. */
  readonly changelog: string
  /** Why the topic cannot be used. Programs of earlier releases did not need it, so they run without. */
  obstacle: string | undefined
  readonly #reading: Reading
  readonly #settings: WorkerSettings
  readonly #topic: string

  constructor(reading: Reading, settings: WorkerSettings) {
    const [changelog] = settings.plan.stages.map((stage) => stage.changelog).sort()
    this.changelog = present(changelog, 'a plan has a stage')
    this.#reading = reading
    this.#settings = settings
    this.#topic = outlineTopic(settings.plan)
  }

  /** The outlines that count, for the present state and these stages. */
  read(outline: Outline): Promise<Outline[]> {
    return this.#unlessForbidden(async () => {
      const { client } = this.#reading
      const [topic, changelog] = [
        await topicIfAny(client, this.#topic),
        await topicIfAny(client, this.changelog),
      ]
      if (topic === undefined || changelog === undefined || (await this.#isUsers(topic))) return []
      return await this.#counting(topic, { state: changelog.id, outline })
    })
  }

  /** Returns the outlines that count afterwards. */
  add(entry: Entry): Promise<Outline[]> {
    return this.#unlessForbidden(async () => {
      const { client } = this.#reading
      const [name, replicas] = [this.#topic, this.#settings.replicas]
      // An output with this name exists by now, so it does not get these settings.
      await ensureTopic(client, { name, partitions: 1, replicas, configuration: settingsOf('outlines') })
      const topic = present((await findTopics(client, [name]))[0], 'a topic was found')
      if (await this.#isUsers(topic)) return []
      const producer = await onceKnown(client, () => Producer.open(client, name))
      const record = { partition: 0, value: utf8Encode(JSON.stringify({ quorateOutline: format, ...entry })) }
      producer.add(record)
      await producer.flush()
      return await this.#counting(topic, entry)
    })
  }

  async #counting(topic: ClusterTopic, wanted: Entry): Promise<Outline[]> {
    const counting: Outline[] = []
    await allRecords(this.#reading, topic, ({ value }) => {
      const entry = entryOf(value)
      if (entry?.state !== wanted.state || !hasSameStages(entry.outline, wanted.outline)) return
      const last = counting.at(-1)
      if (
        last === undefined ||
        (hasSameOrder(last, entry.outline) && swapBetween(last, entry.outline) === undefined)
      )
        counting.push(entry.outline)
    })
    return counting
  }

  async #isUsers(topic: ClusterTopic): Promise<boolean> {
    const isUsers =
      isSourceOrOutput(this.#settings.plan, topic.name) || (await isForeign(this.#reading, topic, 'outlines'))
    if (isUsers) this.obstacle = `it needs the topic ${topic.name}, which is one of yours`
    return isUsers
  }

  async #unlessForbidden(work: () => Promise<Outline[]>): Promise<Outline[]> {
    try {
      return await work()
    } catch (error) {
      if (!isQuorateError(error, 'permission-denied')) throw error
      this.obstacle = messageOf(error)
      return []
    }
  }
}

/** Undefined: no worker has written it. Error `format-unsupported`. */
function entryOf(value: Uint8Array | undefined): Entry | undefined {
  const text = value && utf8Decode(value)
  if (text?.startsWith('{"quorateOutline":') !== true) return undefined
  const { quorateOutline, ...entry } = JSON.parse(text)
  if (quorateOutline === format) return entry
  throw new QuorateError('format-unsupported', 'a newer version of quorate/streams has run this program')
}
