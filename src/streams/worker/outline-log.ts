import { isQuorateError, messageOf, present } from '../../base/util/index.ts'
import { type ClusterTopic, Producer } from '../../kafka/client/index.ts'
import type { WorkerSettings } from './contract.ts'
import { type Entry, readEntry, writeEntry } from './history.ts'
import { isForeign, isSourceOrOutput, outlineTopic, settingsOf } from './ownership.ts'
import { allRecords, type Reading } from './scan.ts'
import { ensureTopic, findTopics, onceKnown, topicIfAny } from './topics.ts'

/** The topic PROGRAM.outlines. It has no entries for a worker that cannot use it. */
export class OutlineLog {
  /** Why the topic cannot be used. Programs of earlier releases did not need it, so they run without. */
  obstacle: string | undefined
  readonly #reading: Reading
  readonly #settings: WorkerSettings
  readonly #topic: string

  constructor(reading: Reading, settings: WorkerSettings) {
    this.#reading = reading
    this.#settings = settings
    this.#topic = outlineTopic(settings.plan)
  }

  read(): Promise<Entry[]> {
    return this.#unlessForbidden(async () => {
      const topic = await topicIfAny(this.#reading.client, this.#topic)
      return topic === undefined || (await this.#isUsers(topic)) ? [] : await this.#entries(topic)
    })
  }

  /** Returns all entries afterwards. */
  add(entry: Entry): Promise<Entry[]> {
    return this.#unlessForbidden(async () => {
      const { client } = this.#reading
      const [name, replicas] = [this.#topic, this.#settings.replicas]
      // An output with this name exists by now, so it does not get these settings.
      await ensureTopic(client, { name, partitions: 1, replicas, configuration: settingsOf('outlines') })
      const topic = present((await findTopics(client, [name]))[0], 'a topic was found')
      if (await this.#isUsers(topic)) return []
      const producer = await onceKnown(client, () => Producer.open(client, name))
      const record = { partition: 0, value: writeEntry(entry) }
      producer.add(record)
      await producer.flush()
      return await this.#entries(topic)
    })
  }

  async #entries(topic: ClusterTopic): Promise<Entry[]> {
    const entries: Entry[] = []
    await allRecords(this.#reading, topic, ({ value }) => {
      const entry = readEntry(value)
      if (entry !== undefined) entries.push(entry)
    })
    return entries
  }

  async #isUsers(topic: ClusterTopic): Promise<boolean> {
    const isUsers =
      isSourceOrOutput(this.#settings.plan, topic.name) || (await isForeign(this.#reading, topic, 'outlines'))
    if (isUsers) this.obstacle = `it needs the topic ${topic.name}, which is one of yours`
    return isUsers
  }

  async #unlessForbidden(work: () => Promise<Entry[]>): Promise<Entry[]> {
    try {
      return await work()
    } catch (error) {
      if (!isQuorateError(error, 'permission-denied')) throw error
      this.obstacle = messageOf(error)
      return []
    }
  }
}
