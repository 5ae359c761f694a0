import { utf8Decode } from '../../base/util/index.ts'
import { testSchemas } from '../../schemas/client/index.ts'
import { refuseOptions } from '../../sdk/api/index.ts'
import { booleanValue, invalid, optional, readFields, wholeNumber } from '../../sdk/arguments/index.ts'
import { type RecordOptions, recordFields, recordOf } from '../../sdk/topics/index.ts'
import type { Plan } from '../plan/index.ts'
import {
  encodingFields,
  type FormatOptions,
  type Program,
  planOf,
  readEncoding,
  type StoredTable,
} from '../program/index.ts'
import { codecOf, keyOf, partitionOfRow, readRow, thaw } from '../task/index.ts'
import { MemoryJob } from './memory-job.ts'

const partitionCountMax = 1_000
/** How often one `advance` may stop for timers. That lets a timer that repeats every second run for a day. */
const stopsMax = 100_000

export interface TestDriverOptions {
  /** The time at which the clock begins. Default: now. */
  readonly nowMs?: number | undefined
  /** The number of partitions of every topic. Default: 1. */
  readonly partitions?: number | undefined
  /** Runs the program as a batch job, which `end` completes. */
  readonly batch?: boolean | undefined
}

export interface TestRecord<Value> {
  readonly key: string | undefined
  /** The decoded value, or undefined for a tombstone. */
  readonly value: Value
  readonly timeMs: number
  readonly headers: Readonly<Record<string, string | Uint8Array | undefined>>
}

/** A call resolves when the program has done all that follows from it, and rejects with the error that would stop a worker. */
export interface TestDriver {
  readonly nowMs: number
  /**
   * Publishes a value to a source topic, encoded in the source's format. Undefined is a tombstone, and bytes stay as they are.
   */
  publish(topic: string, value: unknown, options?: RecordOptions): Promise<void>
  /** Moves the clock: partitions become idle, and timers of the clock fire, each at its time. */
  advance(durationMs: number): Promise<void>
  /** Ends the input, which closes all windows and fires all timers of event time. */
  end(): Promise<void>
  /** The records that the program has published to a topic since the last call for it. */
  read<Value>(topic: string, options?: FormatOptions<Value>): Promise<TestRecord<Value>[]>
  get<Value>(table: StoredTable<Value>, key: string | number | bigint): Promise<Value | undefined>
}

/** Runs a program without a cluster, through the code that workers run. Time passes only in `advance`. */
export function testDriver(program: Program, options?: TestDriverOptions): TestDriver {
  const readers = { nowMs: optional(wholeNumber), partitions: optional(wholeNumber), batch: booleanValue }
  const { nowMs = Date.now(), partitions = 1, batch } = readFields('testDriver', options, readers)
  if (partitions < 1 || partitions > partitionCountMax)
    throw invalid(`testDriver: partitions must be from 1 to ${partitionCountMax}`)
  const plan = planOf(program)
  return new Driver(plan, new MemoryJob(plan, () => partitions, batch, nowMs))
}

class Driver implements TestDriver {
  readonly #plan: Plan
  readonly #job: MemoryJob
  readonly #readCounts = new Map<string, number>()
  #turn: Promise<unknown> = Promise.resolve()
  #hasEnded = false

  constructor(plan: Plan, job: MemoryJob) {
    this.#plan = plan
    this.#job = job
  }

  get nowMs(): number {
    return this.#job.nowMs
  }

  publish(topic: string, value: unknown, options?: RecordOptions): Promise<void> {
    return this.#inTurn(async () => {
      const fields = readFields('publish', options, recordFields)
      const stage = this.#plan.stages.find((each) => each.topic === topic)
      if (stage?.kind !== 'source') throw invalid(`the program does not read the topic ${topic}`)
      if (this.#hasEnded) throw invalid('the input has ended')
      if ((fields.partition ?? 0) >= this.#job.partitionCountOf(topic))
        throw invalid(`${topic} has no partition ${fields.partition}; set the option partitions`)
      const isEncoded = value === undefined || ArrayBuffer.isView(value)
      const encoded = isEncoded
        ? (value as Uint8Array | undefined)
        : await codecOf(stage.node, testSchemas).encode(value)
      this.#job.append({ topic, ...recordOf(fields, encoded) })
      await this.#settle()
    })
  }

  advance(durationMs: number, options?: unknown): Promise<void> {
    return this.#inTurn(async () => {
      refuseOptions('advance', options)
      const job = this.#job
      const endMs = job.nowMs + wholeNumber(durationMs, 'the argument of advance')
      await this.#settle()
      for (let stops = 0; job.nowMs < endMs; stops++) {
        if (stops > stopsMax)
          throw invalid(`advance has stopped for timers ${stopsMax} times; take shorter steps`)
        job.nowMs = job.slots.reduce((leastMs, { task }) => Math.min(leastMs, task.clockTimerMs), endMs)
        await this.#settle()
      }
    })
  }

  end(options?: unknown): Promise<void> {
    return this.#inTurn(async () => {
      refuseOptions('end', options)
      await this.#settle()
      this.#hasEnded = true
      for (const { task } of this.#job.slots) task.end()
      await this.#settle()
    })
  }

  read<Value>(topic: string, options?: FormatOptions<Value>): Promise<TestRecord<Value>[]> {
    return this.#inTurn(async () => {
      readFields('read', options, encodingFields)
      const format = codecOf(readEncoding('read', topic, options), testSchemas)
      const { outputs } = this.#plan
      if (!outputs.includes(topic))
        throw invalid(`the program writes no topic ${topic}, only: ${outputs.join(', ')}`)
      const all = this.#job.recordsOf(topic)
      const records: TestRecord<Value>[] = []
      for (const { key, value, timestamp, headers } of all.slice(this.#readCounts.get(topic)))
        records.push({
          key: key && utf8Decode(key),
          value: (value && (await format.decode(value))) as Value,
          timeMs: timestamp,
          headers: Object.fromEntries(
            headers.map((each) => [each.key, each.value && (utf8Decode(each.value) ?? each.value)]),
          ),
        })
      this.#readCounts.set(topic, all.length)
      return records
    })
  }

  get<Value>(table: StoredTable<Value>, given: unknown, options?: unknown): Promise<Value | undefined> {
    return this.#inTurn(async () => {
      refuseOptions('get', options)
      const slots = this.#job.slots.filter(
        ({ stage }) => stage.kind === 'shuffle' && stage.isTable && stage.name === table?.name,
      )
      const key = keyOf(given)
      const slot = slots[partitionOfRow(key, slots.length)]
      if (slot === undefined) throw invalid('get needs a stored table of this program; see store()')
      return thaw(readRow(slot.store, key) ?? '') as Value | undefined
    })
  }

  /**
   * Runs the job until it is idle. After an error, all tasks return to their last commits, so the program stays before the failed
   * record, as a worker would.
   */
  async #settle(): Promise<void> {
    try {
      await this.#job.settle()
    } catch (error) {
      for (const slot of this.#job.slots) this.#job.crash(slot)
      throw error
    }
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work)
    this.#turn = result.catch(() => undefined)
    return result
  }
}
