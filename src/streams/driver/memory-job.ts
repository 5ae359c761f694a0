import { present, utf8Encode } from '../../base/util/index.ts'
import { type KafkaRecord, partitionOfKey } from '../../kafka/codec/index.ts'
import { OrderedEntries } from '../../replication/tables/index.ts'
import { testSchemas } from '../../schemas/client/index.ts'
import type { Plan, Stage } from '../plan/index.ts'
import {
  createTask,
  type OutputRecord,
  type StateChange,
  type Store,
  type StoreEntry,
  type Task,
} from '../task/index.ts'

/** A task, with the state and offsets that a cluster would keep for it. */
export interface Slot {
  readonly stage: Stage
  readonly partition: number
  readonly store: MemoryStore
  task: Task
  /** The offset of the next record to feed. */
  offset: number
  committedOffset: number
}

/** All tasks and topics of a program in memory. The caller decides which task reads, commits or crashes next. */
export class MemoryJob {
  nowMs: number
  readonly slots: Slot[]
  readonly partitionCountOf: (topic: string) => number
  readonly #plan: Plan
  readonly #isBatch: boolean
  readonly #grownCounts = new Map<string, number>()
  readonly #partitions = new Map<string, KafkaRecord[][]>()
  readonly #topics = new Map<string, KafkaRecord[]>()

  constructor(plan: Plan, partitionCountOf: (topic: string) => number, isBatch: boolean, nowMs: number) {
    this.nowMs = nowMs
    this.partitionCountOf = partitionCountOf
    this.#plan = plan
    this.#isBatch = isBatch
    this.slots = plan.stages.flatMap((stage) =>
      Array.from({ length: partitionCountOf(stage.topic) }, (_, partition) => this.#slotOf(stage, partition)),
    )
  }

  /** Gives a source more partitions. Its tasks begin again from their last commits, as those of a worker do. */
  grow(topic: string, count: number): void {
    const slots = this.slots.filter(({ stage }) => stage.topic === topic)
    const { stage } = present(slots[0], 'the topic is a source')
    this.#grownCounts.set(topic, count)
    for (const slot of slots) this.crash(slot)
    for (let partition = slots.length; partition < count; partition++) {
      this.#logsOf(topic).push([])
      this.slots.push(this.#slotOf(stage, partition))
    }
  }

  append({ topic, partition, key, value, headers = [], timestamp = this.nowMs }: OutputRecord): void {
    const log = this.#logOf(topic, partition ?? (key ? partitionOfKey(key, this.#logsOf(topic).length) : 0))
    const bytes = typeof value === 'string' ? utf8Encode(value) : value
    const record = { offset: log.length, timestamp, key, value: bytes, headers }
    log.push(record)
    this.#topics.get(topic)?.push(record)
  }

  /** Returns the records of all partitions of a topic, in the order in which they were appended. */
  recordsOf(topic: string): readonly KafkaRecord[] {
    return this.#topics.get(topic) ?? []
  }

  unreadCount({ stage, partition, offset }: Slot): number {
    return this.#logOf(stage.topic, partition).length - offset
  }

  /** Continues the task's unfinished work if it has any. Otherwise feeds it the next record, which must exist. */
  feed(slot: Slot): Promise<unknown> | undefined {
    if (slot.task.hasRest) return this.advance(slot)
    const record = this.#logOf(slot.stage.topic, slot.partition)[slot.offset++]
    return slot.task.feed(present(record, 'an unread record'), this.nowMs)
  }

  /** Does a part of the work that time has made due. Resolves with true if more is due. */
  advance(slot: Slot): Promise<boolean> {
    return slot.task.advance(this.nowMs, this.unreadCount(slot) === 0)
  }

  async commit(slot: Slot): Promise<void> {
    const { records, changes } = await slot.task.drain()
    for (const record of records) this.append(record)
    slot.store.apply(changes)
    slot.committedOffset = slot.offset
  }

  crash(slot: Slot): void {
    slot.task = this.#taskOf(slot)
    slot.offset = slot.committedOffset
  }

  /** Runs until no task has anything left to do. */
  async settle(): Promise<void> {
    do {
      for (const slot of this.slots) {
        while (this.unreadCount(slot) > 0) await this.feed(slot)
        while (await this.advance(slot));
        await this.commit(slot)
      }
    } while (this.slots.some((slot) => slot.task.hasRest || this.unreadCount(slot) > 0))
  }

  #slotOf(stage: Stage, partition: number): Slot {
    const place = { stage, partition, store: new MemoryStore() }
    return { ...place, task: this.#taskOf(place), offset: 0, committedOffset: 0 }
  }

  #taskOf({ stage, partition, store }: Pick<Slot, 'stage' | 'partition' | 'store'>): Task {
    const { partitionCountOf } = this
    return createTask({
      plan: this.#plan,
      stage,
      partition,
      partitionCountOf,
      grownCount: this.#grownCounts.get(stage.topic),
      store,
      schemas: testSchemas,
      isBatch: this.#isBatch,
    })
  }

  #logOf(topic: string, partition: number): KafkaRecord[] {
    return present(this.#logsOf(topic)[partition], 'the partition exists')
  }

  #logsOf(topic: string): KafkaRecord[][] {
    let logs = this.#partitions.get(topic)
    if (logs === undefined) {
      logs = Array.from({ length: this.partitionCountOf(topic) }, () => [])
      this.#partitions.set(topic, logs)
      this.#topics.set(topic, [])
    }
    return logs
  }
}

class MemoryStore implements Store {
  readonly entries: OrderedEntries = new OrderedEntries()

  get(key: Uint8Array): Uint8Array | undefined {
    return this.entries.get(key)?.value
  }

  range(first: Uint8Array, end: Uint8Array, countMax: number): StoreEntry[] {
    const found: StoreEntry[] = []
    for (
      const cursor = this.entries.cursor({ first, end });
      cursor.entry && found.length < countMax;
      cursor.advance()
    )
      found.push(cursor.entry as StoreEntry)
    return found
  }

  apply(changes: readonly StateChange[]): void {
    for (const change of changes) {
      if (change.value === undefined) this.entries.remove(change.key)
      else this.entries.set(change)
    }
  }
}
