/**
 * Reads and removes dead letters. Only the start of a topic can be deleted, so a removal also writes the letters that stay to
 * its end. One transaction writes all copies and notes the offset before which the originals no longer count. So a removal that
 * fails halfway, or two at the same time, duplicate nothing.
 */
import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import { deleteRecords, findOffsets, type KafkaClient, offsetAt } from '../client/index.ts'
import { lacksKeys } from './keys.ts'
import { extentsOf, type Queue } from './queue.ts'
import { type JobState, type Move, moveOf, revived, type StoredJob, stateOf, withId } from './rules.ts'
import type { Statuses } from './statuses.ts'

export interface DeadJob {
  readonly record: StoredJob
  readonly state: JobState
}

/** Offsets in the topic of the dead letters. */
export interface DeadRange {
  readonly partition: number
  readonly start: number
  readonly end: number
}

export interface FoundRange extends DeadRange {
  readonly topicId: string
}

export interface DeadPage extends FoundRange {
  readonly jobs: readonly DeadJob[]
}

export type Removal = 'retry' | 'delete'

/** The letters before `offset` are removed, but their records may still be there. Without it, the last removal is complete. */
interface StoredRemoval {
  readonly topicId?: string
  readonly partition?: number
  readonly offset?: number
}

/** What a removal does with a page. */
interface Repair {
  readonly selected: ReadonlySet<DeadJob>
  readonly removal: Removal
}

export class DeadLetters {
  readonly #queue: Queue
  readonly #client: KafkaClient
  readonly #topic: string

  constructor(queue: Queue, client: KafkaClient) {
    this.#queue = queue
    this.#client = client
    this.#topic = queue.topics.dead
  }

  /** The offsets of the letters, in each partition that has some. */
  async ranges(): Promise<FoundRange[]> {
    const extents = await extentsOf(this.#client, this.#topic)
    if (extents.length === 0) return []
    const { keys } = this.#queue
    const last = await keys.get<StoredRemoval>(keys.removal).catch((error: unknown) => {
      if (!lacksKeys(error)) throw error
    })
    const unfinished = this.#unfinished(last ?? undefined)
    return extents
      .map(({ topicId, partition, start, end }) => ({
        topicId,
        partition,
        start: unfinished?.partition === partition ? Math.max(start, unfinished.offset) : start,
        end,
      }))
      .filter(({ start, end }) => start < end)
  }

  /** The first letters of a range that is not empty. Error: `offset-out-of-range` if they were removed. */
  async page(range: FoundRange, countMax?: number): Promise<DeadPage> {
    const { partition, start, end } = range
    const [ready] = await this.#client.topics([this.#queue.topics.normal])
    const { name: topic, id: topicId } = present(ready, 'a topic was found')
    const page = await this.#queue.read(
      this.#client,
      { topic: this.#topic, partition, offset: start },
      countMax,
    )
    const jobs = page.records
      .filter((record) => record.offset < end)
      .map((record) => ({ record, state: stateOf(record, { topic, topicId }) }))
    return { ...range, end: Math.min(page.end, end), jobs }
  }

  /**
   * The letters that exist at the start of the call. The caller may remove a page before it takes the next. Error
   * `offset-out-of-range` if another call may have moved unread ones to the end.
   */
  async *pages(): AsyncGenerator<DeadPage, void, undefined> {
    for (const range of await this.ranges()) {
      const { partition, start: first, end } = range
      const place = { topic: this.#topic, partition }
      for (let start = first; start < end;) {
        const page = await this.page({ ...range, start }).catch(async (error: unknown) => {
          if (!isQuorateError(error, 'offset-out-of-range')) throw error
          const [startNow = 0] = await findOffsets(this.#client, [place], offsetAt.start)
          const [endNow] = await findOffsets(this.#client, [place], offsetAt.end)
          if (startNow > start && endNow === end) return { ...range, start, end: startNow, jobs: [] }
          throw removedMeanwhile()
        })
        start = page.end
        yield page
      }
    }
  }

  /** Retries or deletes the `selected` letters of the first page of a partition. Error: `offset-out-of-range`. */
  async remove(page: DeadPage, selected: ReadonlySet<DeadJob>, removal: Removal): Promise<void> {
    // This deletes no letter. A user who may not delete is refused here, before any exists twice.
    await this.#deleteBefore(page, page.start)
    if (page.jobs.length > 0) await this.#remove(page, { selected, removal })
    else await this.#deleteBefore(page, page.end)
  }

  async #remove(page: DeadPage, repair: Repair): Promise<void> {
    const { keys, statuses } = this.#queue
    const { partition, end, jobs } = page
    try {
      await this.#commit(page, repair)
    } catch (error) {
      const isTooLarge = isQuorateError(error, 'request-too-large', 'too-many-operations')
      if (isTooLarge && jobs.length > 1) {
        for (const half of halvesOf(page)) await this.#remove(half, repair)
        return
      }
      // A program without keys and a cluster without room for them can still remove letters, but not atomically.
      if (!isTooLarge && !lacksKeys(error) && !isQuorateError(error, 'disk-full')) throw error
      const moves = await this.#movesOf(page, repair, statuses)
      await Promise.all(moves.map((move) => this.#queue.forward(move)))
      return await this.#deleteBefore(page, end)
    }
    await this.#deleteBefore(page, end)
    await keys.change<StoredRemoval, void>(keys.removal, (last, { put }) => {
      if (last?.partition === partition && last.offset === end) put({})
    })
  }

  async #commit(page: DeadPage, repair: Repair): Promise<void> {
    const { keys, statuses } = this.#queue
    const { partition, start, end: offset, jobs } = page
    const served = repair.removal === 'retry' ? await this.#queue.priorities(this.#client) : []
    await keys.runTransaction(async (transaction) => {
      // Each removal changes this key. So if the page is still the first one after this read, it is so at the commit.
      const last = await keys
        .within(transaction)
        .change<StoredRemoval, StoredRemoval | undefined>(keys.removal, (old, { put }) => {
          put({ topicId: present(jobs[0], 'a page has letters').record.topicId, partition, offset })
          return old
        })
      const unfinished = this.#unfinished(last)
      if (unfinished !== undefined) await this.#deleteBefore(unfinished, unfinished.offset)
      const [first] = await findOffsets(this.#client, [{ topic: this.#topic, partition }], offsetAt.start)
      if (first !== start) throw removedMeanwhile()
      for (const move of await this.#movesOf(page, repair, statuses.within(transaction))) {
        const hasTopic = move.to === 'dead' || served.some((each) => each === move.to)
        keys.append(transaction, hasTopic ? move : { ...move, to: 'normal' })
      }
    })
  }

  /** Changes the statuses of the selected letters, and returns the records that take the place of the page. */
  async #movesOf({ jobs }: DeadPage, { selected, removal }: Repair, statuses: Statuses): Promise<Move[]> {
    const moves = jobs.map(async (job): Promise<Move[]> => {
      const { record, state } = job
      if (!selected.has(job)) return [{ to: 'dead', record: withId(record, state.id) }]
      if (removal === 'delete') {
        if (state.token !== '') await statuses.forget(state)
        return []
      }
      const next = revived(state)
      // A letter without its key runs as a plain job, since the caller asks for it.
      const hasKey = state.token !== '' && (await statuses.of(next).move(next))
      return [moveOf(record, hasKey ? next : { ...next, token: '' }, this.#queue.time.wallMs())]
    })
    return (await Promise.all(moves)).flat()
  }

  #unfinished(last: StoredRemoval | undefined): Required<StoredRemoval> | undefined {
    const { topicId, partition, offset } = last ?? {}
    const isOfTopic = topicId !== undefined && topicId === this.#client.topicId(this.#topic)
    return isOfTopic && typeof partition === 'number' && typeof offset === 'number'
      ? { topicId, partition, offset }
      : undefined
  }

  #deleteBefore({ topicId, partition }: Omit<FoundRange, 'start' | 'end'>, offset: number): Promise<void> {
    return deleteRecords(this.#client, [{ topic: this.#topic, topicId, partition, offset }])
  }
}

function halvesOf(page: DeadPage): DeadPage[] {
  const { jobs } = page
  const half = jobs.length >> 1
  const { offset } = present(jobs[half], 'a page has two halves').record
  return [
    { ...page, end: offset, jobs: jobs.slice(0, half) },
    { ...page, start: offset, jobs: jobs.slice(half) },
  ]
}

function removedMeanwhile(): QuorateError {
  return new QuorateError(
    'offset-out-of-range',
    'another call has removed dead letters meanwhile; begin again',
  )
}
