import { present } from '../../base/util/index.ts'
import { type ClusterTopic, Producer } from '../../kafka/client/index.ts'
import type { WorkerSettings } from './contract.ts'
import { type Entry, readEntry, writeEntry } from './history.ts'
import { takenName } from './layout.ts'
import { isForeign, isSourceOrOutput, outlineTopic, settingsOf } from './ownership.ts'
import { allRecords, type Reading } from './scan.ts'
import { ensureTopic, findTopics, onceKnown, topicIfAny } from './topics.ts'

/** The topic PROGRAM.outlines. Errors: `permission-denied`, `invalid-argument` if the topic is one of the user's. */
export class OutlineLog {
  readonly #reading: Reading
  readonly #settings: WorkerSettings
  readonly #topic: string

  constructor(reading: Reading, settings: WorkerSettings) {
    this.#reading = reading
    this.#settings = settings
    this.#topic = outlineTopic(settings.plan)
  }

  async read(): Promise<Entry[]> {
    const { plan } = this.#settings
    if (isSourceOrOutput(plan, this.#topic))
      throw takenName(plan, this.#topic, 'is also one of its sources or outputs')
    const topic = await topicIfAny(this.#reading.client, this.#topic)
    if (topic === undefined) return []
    if (await isForeign(this.#reading, topic, 'outlines'))
      throw takenName(plan, this.#topic, 'has records that no worker has written')
    return await this.#entries(topic)
  }

  /** Appends an entry, and returns all entries afterwards. `read` must have accepted the topic before. */
  async add(entry: Entry): Promise<Entry[]> {
    const { client } = this.#reading
    const [name, replicas] = [this.#topic, this.#settings.replicas]
    await ensureTopic(client, { name, partitions: 1, replicas, configuration: settingsOf('outlines') })
    const topic = present((await findTopics(client, [name]))[0], 'a topic was found')
    const producer = await onceKnown(client, () => Producer.open(client, name))
    const record = { partition: 0, value: writeEntry(entry) }
    producer.add(record)
    await producer.flush()
    return await this.#entries(topic)
  }

  async #entries(topic: ClusterTopic): Promise<Entry[]> {
    const entries: Entry[] = []
    await allRecords(this.#reading, topic, ({ value }) => {
      const entry = readEntry(value)
      if (entry !== undefined) entries.push(entry)
    })
    return entries
  }
}
