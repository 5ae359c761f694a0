import { sleep, type Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { type Generation, GroupMember, type MemberOptions } from './group-member.ts'
import { commitOffsets, committedOffsets, type GroupOffsets } from './groups.ts'
import type { ClusterTopic } from './known-topics.ts'
import { Progress } from './progress.ts'
import type { ReceivedRecord } from './received-batch.ts'
import { keyOf, type Position, type ReadEvent, type ReadOptions, RecordReader } from './record-reader.ts'
import { isRetriableError } from './refusals.ts'
import { positionsAt, type Start } from './start-positions.ts'
import { findOffsets, offsetAt } from './topics.ts'

export interface ConsumerOptions
  extends MemberOptions,
    Pick<ReadOptions, 'decompress' | 'prefetchBytes' | 'isUncommittedRead'> {
  readonly topics: readonly string[]
  /** The consumer group. Undefined: the consumer reads alone, and commits nothing. */
  readonly group: string | undefined
  /** Without a group: the only partition to read. */
  readonly partition?: number | undefined
  /**
   * Where to begin in partitions without a committed offset. Those that are added while the consumer runs begin at their start.
   */
  readonly start: Start
  /** Called for a failure that has lasted for the timeout of the client. The consumer keeps trying, unless this throws. */
  stalled(error: QuorateError): void
  /** Called when records will come again, or not at all, for a reason that no event tells. */
  warn(text: string): void
}

/** Records that the consumer has left out. It continues at `nextOffset`. */
export interface Gap extends Position {
  /** `truncated`: the partition has lost records that were read already, so it is read again from its start. */
  readonly reason: 'deleted' | 'truncated' | 'unreadable'
  readonly nextOffset: number
  /** A sentence that describes the gap, for people. */
  readonly message: string
}

export type ConsumerEvent =
  /** The consumer has these partitions until `revoked`. At first, none of them is paused. */
  | { readonly kind: 'assigned'; readonly positions: readonly Position[] }
  /** One batch of one partition. */
  | { readonly kind: 'records'; readonly records: readonly ReceivedRecord[] }
  /**
   * All records before these positions were returned. The event also comes while there are no records, and the positions move
   * past transaction markers.
   */
  | { readonly kind: 'fetched'; readonly positions: readonly Position[] }
  | { readonly kind: 'skipped'; readonly gap: Gap }
  /** The last chance to finish and commit records: the group waits until the caller asks for the next event. */
  | { readonly kind: 'revoked'; readonly partitions: readonly TopicPartition[] }

interface Assignment {
  readonly generation: Generation | undefined
  readonly reader: RecordReader
  readonly progress: Progress
  /** No more records are returned. */
  isOver: boolean
  /** The assignment has had its last commit. */
  isGivenUp: boolean
}

const commitIntervalMs = 1_000
/** How often the consumer looks for new partitions. */
const watchIntervalMs = 5_000
const retryMs = 200
/** Servers learn of new topics and partitions one after the other. */
const unknownTopicMsMax = 3_000
/** The last commit and leaving the group take at most this long together. */
const closeMsMax = 5_000

/**
 * Reads topics, alone or as a member of a group, and survives all temporary failures. The caller says with `finish` how far it
 * has come. Only that is committed, every second and before partitions are given up, and the next assignment continues there.
 */
export class Consumer {
  readonly #client: KafkaClient
  readonly #options: ConsumerOptions
  readonly #member: GroupMember | undefined
  /** The topics as they were when the consumer started. */
  #topics: readonly ClusterTopic[] = []
  #assignment: Assignment | undefined
  readonly #timers = new Set<Timer>()
  /** Ends the wait in `#persist`. */
  #interrupt: (() => void) | undefined
  #isStopped = false
  #failure: unknown
  #closed: Promise<void> | undefined
  /** When a server last began to say that a topic or partition does not exist. */
  #unknownSinceMs = Number.NEGATIVE_INFINITY

  /** The consumer opens connections of its own to the cluster of `client`. */
  constructor(client: KafkaClient, options: ConsumerOptions) {
    const { group, topics } = options
    this.#client = client.fork()
    this.#options = options
    this.#member = group === undefined ? undefined : new GroupMember(this.#client, group, topics, options)
  }

  /** True once the next event is `revoked`. The caller should then leave the rest of its batch to the next owner. */
  get isRevoking(): boolean {
    return this.#assignment?.isOver ?? true
  }

  /**
   * Yields the events of the consumer until `stop`, and closes the consumer however it ends. Errors: `topic-not-found`,
   * `permission-denied`, `auth-failed`, `data-damaged`; at the start also `offset-out-of-range`, and those of a cluster that
   * cannot be reached.
   */
  async *events(): AsyncGenerator<ConsumerEvent, void, undefined> {
    try {
      this.#topics = (await this.#unlessStopped(() => this.#client.topics(this.#options.topics))) ?? []
      this.#every(watchIntervalMs, () => this.#watch())
      if (this.#member !== undefined) this.#every(commitIntervalMs, () => this.commit())
      for (;;) {
        const assignment = await this.#persist(() => this.#assign())
        if (assignment === undefined) break
        const { positions } = assignment.progress
        yield { kind: 'assigned', positions }
        while (!assignment.isOver) yield* this.#read(assignment)
        if (this.#failure !== undefined) break
        yield { kind: 'revoked', partitions: positions.map(({ topic, partition }) => ({ topic, partition })) }
        await this.#persist(() => this.#commitLast())
      }
      if (this.#failure !== undefined) throw this.#failure
    } finally {
      await this.close()
    }
  }

  /** Notes that the caller has finished with all records of the partition before this offset. */
  finish(position: Position): void {
    this.#assigned().progress.finish(position)
  }

  /** Makes the next records of the partition begin at this offset. What is finished stays as it is. */
  seek(position: Position): void {
    this.#assigned().reader.seek(position)
  }

  setPaused(partition: TopicPartition, isPaused: boolean): void {
    this.#assigned().reader.setPaused(partition, isPaused)
  }

  /** Commits what is finished. Error `session-expired`: other members have the partitions. */
  async commit(): Promise<void> {
    const assignment = this.#assignment
    if (assignment?.generation === undefined || assignment.isGivenUp) return
    await assignment.progress
      .commit((positions) => this.#store(this.#offsets(assignment, positions)))
      .finally(() => this.#endIfExpired(assignment))
  }

  /**
   * Commits `positions` with all that is finished. A transaction passes its own `store`; no other commit runs meanwhile. Errors:
   * as for `commit`, and `invalid-argument` without a group.
   */
  async commitUpTo(
    positions: readonly Position[],
    store: (offsets: GroupOffsets) => Promise<void> = (offsets) => this.#store(offsets),
  ): Promise<void> {
    const assignment = this.#assigned()
    if (assignment.isGivenUp)
      throw new QuorateError('session-expired', 'the consumer has given up its partitions')
    await assignment.progress
      .commitUpTo(positions, (all) => store(this.#offsets(assignment, all)))
      .finally(() => this.#endIfExpired(assignment))
  }

  /** Makes `events` end after a last `revoked`. */
  stop(): void {
    this.#isStopped = true
    this.#interrupt?.()
    if (this.#assignment !== undefined) end(this.#assignment)
  }

  /** Commits what is finished, and leaves the group without waiting for the caller of `events`. Errors: those of the commit. */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    this.stop()
    for (const timer of this.#timers) timer.cancel()
    const late = Promise.withResolvers<never>()
    const timer = this.#client.time.startTimer(closeMsMax, () =>
      late.reject(new QuorateError('timeout', `the last commit took more than ${closeMsMax} ms`)),
    )
    try {
      await Promise.race([this.#commitLast(), late.promise])
    } catch (error) {
      if (this.#failure === undefined) throw error
    } finally {
      // The member leaves in any case. Otherwise the others would wait for the end of its session.
      await Promise.race([this.#member?.leave(), late.promise]).catch(() => undefined)
      timer.cancel()
      this.#client.close()
    }
  }

  #assigned(): Assignment {
    if (this.#assignment !== undefined) return this.#assignment
    throw new QuorateError('invalid-argument', 'the consumer has no partitions yet')
  }

  #offsets({ generation: member }: Assignment, positions: readonly Position[]): GroupOffsets {
    const { group } = this.#options
    if (member === undefined || group === undefined)
      throw new QuorateError('invalid-argument', 'a consumer without a group commits nothing')
    return { group, generation: member.generation, memberId: member.memberId, positions }
  }

  #store(offsets: GroupOffsets): Promise<void> {
    return commitOffsets(this.#client, offsets.group, offsets.positions, offsets)
  }

  #endIfExpired(assignment: Assignment): void {
    if (assignment.progress.isExpired) end(assignment)
  }

  async #commitLast(): Promise<void> {
    const assignment = this.#assignment
    try {
      await this.commit()
    } catch (error) {
      if (!isQuorateError(error, 'session-expired')) throw error
      this.#options.warn(`some records will come again: ${error.message}`)
    }
    if (assignment !== undefined) assignment.isGivenUp = true
  }

  async #assign(): Promise<Assignment> {
    const { group, start, isUncommittedRead } = this.#options
    const generation = await this.#member?.join()
    const partitions = generation === undefined ? await this.#ownPartitions() : this.#wanted(generation)
    const known =
      group === undefined
        ? (this.#assignment?.progress.positions ?? [])
        : await committedOffsets(this.#client, group, partitions)
    const keys = new Set(known.map(keyOf))
    const fresh = partitions.filter((each) => !keys.has(keyOf(each)))
    const isAdded = ({ topic, partition }: TopicPartition): boolean =>
      partition >= (this.#topics.find(({ name }) => name === topic)?.partitions.length ?? 0)
    const old = fresh.filter((each) => !isAdded(each))
    const progress = new Progress(known, [
      ...(await positionsAt(this.#client, old, start, isUncommittedRead !== true)),
      ...(await positionsAt(this.#client, fresh.filter(isAdded), { timestamp: offsetAt.start })),
    ])
    const topicIds = new Map(this.#topics.map(({ name, id }) => [name, id]))
    const reader = new RecordReader(this.#client, progress.positions, { ...this.#options, topicIds })
    const assignment = { generation, reader, progress, isOver: false, isGivenUp: false }
    // The first positions are committed at once. Otherwise the next owner would look for "the end" again, and miss what has
    // arrived in between.
    if (generation !== undefined) await progress.commit((all) => this.#store(this.#offsets(assignment, all)))
    this.#assignment = assignment
    if (this.#isStopped) end(assignment)
    void generation?.ended.then(() => end(assignment))
    return assignment
  }

  async #ownPartitions(): Promise<readonly TopicPartition[]> {
    const { topics, partition: only } = this.#options
    if (only !== undefined) return topics.map((topic) => ({ topic, partition: only }))
    return (await this.#client.topics(topics)).flatMap(({ name, partitions }) =>
      partitions.map((_, partition) => ({ topic: name, partition })),
    )
  }

  /**
   * Returns the assigned partitions of the topics that this consumer reads. It may get others, because kafkajs, as the leader of
   * a group, divides its own topics among all members.
   */
  #wanted({ partitions }: Generation): readonly TopicPartition[] {
    const { group, topics, warn } = this.#options
    const other = partitions.find(({ topic }) => !topics.includes(topic))
    if (other !== undefined)
      warn(`group ${group} has assigned ${other.topic} to a member that does not read that topic`)
    return partitions.filter(({ topic }) => topics.includes(topic))
  }

  /** Yields the events of an assignment until that is over, or until a temporary failure. */
  async *#read(assignment: Assignment): AsyncGenerator<ConsumerEvent, void, undefined> {
    const { reader } = assignment
    try {
      for await (const event of reader.events()) {
        // The caller may have left out the rest of a batch, so no position after it must reach the caller.
        if (assignment.isOver) return
        if (event.kind === 'records') yield event
        else if (event.kind === 'fetched') yield { kind: 'fetched', positions: reader.positions }
        else {
          const gap = await this.#unlessStopped(() => this.#gapAt(event))
          if (gap === undefined || assignment.isOver) continue
          reader.seek({ ...gap, offset: gap.nextOffset })
          yield { kind: 'skipped', gap }
        }
      }
    } catch (error) {
      await this.#recover(error)
    }
  }

  /** Returns the records that must be skipped after this event, or undefined if there are none after all. */
  async #gapAt(event: Extract<ReadEvent, { position: Position }>): Promise<Gap | undefined> {
    const { position, error } = event
    const { topic, partition, offset } = position
    const place = `partition ${partition} of ${topic}`
    if (event.kind === 'unreadable') {
      // Another replica or a newer client may read these records, so they must not be given up.
      if (error.code !== 'frame-malformed') throw error
      const { nextOffset } = event
      const message = `the offsets ${offset} to ${nextOffset - 1} in ${place} cannot be read: ${error.message}`
      return { ...position, reason: 'unreadable', nextOffset, message }
    }
    const [first = 0] = await findOffsets(this.#client, [position], offsetAt.start)
    if (offset < first) {
      const message = `the offsets ${offset} to ${first - 1} in ${place} were deleted before they were read`
      return { ...position, reason: 'deleted', nextOffset: first, message }
    }
    const [last = 0] = await findOffsets(this.#client, [position], offsetAt.end)
    if (offset <= last) return await sleep(this.#client.time, retryMs).then(() => undefined)
    const message = `${place} ends at offset ${last}, before the position ${offset}`
    return { ...position, reason: 'truncated', nextOffset: first, message }
  }

  /** Ends the assignment if there are new partitions, and the consumer if a topic was replaced. */
  async #watch(): Promise<void> {
    const assignment = this.#assignment
    const topics = await this.#client.topics(this.#options.topics)
    const replaced = topics.find(({ id }, i) => id !== this.#topics[i]?.id)
    if (replaced !== undefined)
      this.#fail(new QuorateError('topic-not-found', `topic ${replaced.name} was deleted and created again`))
    if (assignment === undefined || this.#options.partition !== undefined) return
    const count = topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
    const { generation, reader } = assignment
    if (await (generation?.isOutdated() ?? count > reader.positions.length)) end(assignment)
  }

  /** Runs `work` at intervals until the consumer closes. */
  #every(intervalMs: number, work: () => Promise<void>): void {
    if (this.#closed !== undefined) return
    const timer = this.#client.time.startTimer(intervalMs, async () => {
      this.#timers.delete(timer)
      await work()
        .catch((error: unknown) => this.#recover(error))
        .catch((error: unknown) => this.#fail(error))
      this.#every(intervalMs, work)
    })
    this.#timers.add(timer)
  }

  #fail(error: unknown): void {
    this.#failure ??= error
    this.stop()
  }

  /** Repeats `work` until it succeeds. Undefined: the consumer has stopped. */
  async #persist<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    for (;;) {
      try {
        return await this.#unlessStopped(work)
      } catch (error) {
        await this.#recover(error)
      }
    }
  }

  async #unlessStopped<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    if (this.#isStopped) return undefined
    const stopped = Promise.withResolvers<undefined>()
    this.#interrupt = () => stopped.resolve(undefined)
    return await Promise.race([work(), stopped.promise])
  }

  /**
   * Resolves when it is time for another attempt, or throws an error that is not temporary. An unknown outcome counts as
   * temporary, because every request of a consumer may be repeated.
   */
  async #recover(error: unknown): Promise<void> {
    if (this.#isStopped) return
    const { time } = this.#client
    if (!isQuorateError(error)) throw error
    if (error.code === 'topic-not-found') {
      const nowMs = time.monotonicMs()
      if (nowMs - this.#unknownSinceMs > 4 * watchIntervalMs) this.#unknownSinceMs = nowMs
      if (
        nowMs - this.#unknownSinceMs > unknownTopicMsMax &&
        (await this.#hasLostTopic()) &&
        !this.#isStopped
      )
        throw error
      this.#client.forgetLeaders()
    } else if (error.retriable || error.code === 'outcome-unknown') this.#options.stalled(error)
    else if (error.code !== 'session-expired') throw error
    await sleep(time, retryMs)
  }

  /**
   * Whether several brokers confirm that a topic or partition is gone. If not, only one broker lags, such as the coordinator.
   * False while the brokers cannot be asked.
   */
  async #hasLostTopic(): Promise<boolean> {
    const { topics: names, partition = 0 } = this.#options
    try {
      const topics = await this.#client.topics(names, 'several')
      return topics.some(
        ({ id, partitions }, i) => id !== this.#topics[i]?.id || partition >= partitions.length,
      )
    } catch (error) {
      return !isRetriableError(error)
    }
  }
}

function end(assignment: Assignment): void {
  assignment.isOver = true
  assignment.reader.stop()
}
