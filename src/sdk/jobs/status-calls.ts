import { QuorateError } from '../../base/util/index.ts'
import {
  isOccurrenceId,
  isPlainId,
  type Statuses,
  type StoredStatus,
  type Transaction,
  topicIdIn,
} from '../../kafka/jobs/index.ts'
import type { JobStore } from './store.ts'

/** The calls about one job. "There is no such job" would be wrong for a plain one, so they fail with `job-not-found` then. */
export class StatusCalls {
  readonly #store: JobStore
  readonly #statuses: Statuses

  constructor(store: JobStore, transaction?: Transaction) {
    const { statuses } = store.queue
    this.#store = store
    this.#statuses = transaction === undefined ? statuses : statuses.within(transaction)
  }

  async get(id: string): Promise<StoredStatus | undefined> {
    return (await this.#statuses.get(id)) ?? (await this.#refusePlain(id))
  }

  async cancel(id: string): Promise<boolean> {
    return (await this.#statuses.cancel(id)) ?? (await this.#refusePlain(id)) ?? false
  }

  async postpone(id: string, delayMs: number): Promise<boolean> {
    const untilMs = Math.ceil(this.#store.link.time.wallMs() + delayMs)
    return (await this.#statuses.postpone(id, untilMs)) ?? (await this.#refusePlain(id)) ?? false
  }

  async #refusePlain(id: string): Promise<undefined> {
    const { name, keys } = this.#store.queue
    if (!isPlainId(name, id) && !isOccurrenceId(keys.prefix, id) && !(await this.#isDerived(id)))
      return undefined
    const text = `job ${id} has no status; add jobs with an id, or open their queue with the option results`
    throw new QuorateError('job-not-found', text)
  }

  async #isDerived(id: string): Promise<boolean> {
    const { link, queue } = this.#store
    const topicId = topicIdIn(id)
    if (topicId === undefined) return false
    const topics = await (await link.client()).topics()
    return topics.some((topic) => topic.name === queue.topics.normal && topic.id === topicId)
  }
}
