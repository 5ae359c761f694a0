import type { KafkaRecord } from '../../kafka/codec/index.ts'
import { isTimedTable, type SourceNode, type SourceStage, type ValueCodec } from '../plan/index.ts'
import { codecOf } from './codecs.ts'
import type { Task, TaskCounts, TaskOptions, TaskOutput } from './contract.ts'
import { Core } from './core.ts'
import { Element } from './element.ts'
import { ofCodec } from './failures.ts'
import { after, type Pending } from './pending.ts'
import { type Run, runOf } from './steps.ts'
import { invalid, timeOf } from './values.ts'
import { SourceTime } from './watermarks.ts'

/**
 * A margin in the promise of a new partition, for the clocks of other workers and for brokers that hear of the partition late.
 */
const promiseSlackMs = 60_000

/** Decodes the records of a source partition, gives them their event time, and takes them through the steps. */
export class SourceTask implements Task {
  isFinished: boolean
  readonly hasRest = false
  readonly clockTimerMs: number = Number.POSITIVE_INFINITY
  readonly #options: TaskOptions
  readonly #node: SourceNode
  readonly #core: Core<[latestMs: number, readMs: number, hasEnded: boolean]>
  readonly #time: SourceTime
  readonly #codec: ValueCodec
  readonly #run: Run
  /**
   * True if blank records are skipped. A blank line of a file holds nothing that could be lost, so it must not stop a program.
   * With a dead-letter topic, it goes there instead.
   */
  readonly #skipsBlanks: boolean
  /** True if the source has gained this partition since the first start, until the task's first `advance` tells it the time. */
  #isNewcomer: boolean

  constructor(options: TaskOptions, { node }: SourceStage) {
    this.#options = options
    this.#node = node
    this.#core = new Core(options)
    this.#time = new SourceTime(node, options.isBatch)
    const { restored } = this.#core
    if (restored !== undefined) [this.#time.latestMs, this.#time.readMs, this.#time.hasEnded] = restored
    this.#codec = codecOf(node, options.schemas)
    this.#run = runOf(node.next, this.#core.outbox, this.#time)
    this.#skipsBlanks = node.isJson && options.plan.deadLetterTopic === undefined
    this.isFinished = this.#time.hasEnded
    this.#isNewcomer = restored === undefined && options.partition >= options.partitionCountOf(node.topic)
    if (this.#isNewcomer) this.#promise(Number.POSITIVE_INFINITY)
  }

  get pendingBytes(): number {
    return this.#core.pendingBytes
  }

  get stepCount(): number {
    return this.#core.outbox.keepCount
  }

  get watermarkMs(): number {
    return this.#time.mark.watermarkMs
  }

  get counts(): TaskCounts {
    return this.#core.counts
  }

  feed(record: KafkaRecord, nowMs: number): Pending {
    if (record.value === undefined && !this.#node.isTable) return undefined
    if (this.#skipsBlanks && isBlank(record)) return undefined
    this.#time.nowMs = nowMs
    this.#core.outbox.keep()
    try {
      const pending = after(
        record.value && ofCodec(this.#codec.decode(record.value, record)),
        this.#onValue,
        record,
      )
      return pending && this.#guard(pending, record)
    } catch (error) {
      return this.#fail(error, record)
    }
  }

  async advance(nowMs: number, isAtEnd: boolean): Promise<boolean> {
    if (this.#isNewcomer) this.#promise(nowMs + this.#node.aheadMsMax + promiseSlackMs)
    this.#isNewcomer = false
    this.#time.onClock(nowMs, isAtEnd)
    return false
  }

  end(): void {
    this.#time.hasEnded = true
  }

  async drain(): Promise<TaskOutput> {
    const { latestMs, readMs, hasEnded, mark } = this.#time
    if (this.isFinished) return { records: [], changes: [] }
    this.isFinished = hasEnded
    const { outbox } = this.#core
    const { markCount } = outbox
    const output = this.#core.drain(
      mark,
      this.isFinished || this.#options.stage.receivers.length > 0 ? [latestMs, readMs, hasEnded] : undefined,
    )
    return { ...output, reliesOnCount: outbox.markCount > markCount || isTimedTable(this.#node) }
  }

  /**
   * Sets `promisedMs` of all routes, for a new partition. Receivers have not waited for it, so their watermarks can be as far
   * ahead as the time of any record can.
   */
  #promise(timeMs: number): void {
    for (const route of this.#core.outbox.routes) route.promisedMs = timeMs
  }

  readonly #onValue = (value: unknown, record: KafkaRecord): Pending => {
    const { time } = this.#node
    if (time === undefined) return this.#onTime(record.timestamp, value, record)
    // A tombstone has no value to take a time from.
    if (value === undefined) return this.#onTime(Math.max(0, this.#time.latestMs), value, record)
    return after(time(value, new Element(undefined, record.timestamp, record)), this.#onTime, value, record)
  }

  readonly #onTime = (given: unknown, value: unknown, record: KafkaRecord): Pending => {
    const timeMs = timeOf(given)
    const { aheadMsMax } = this.#node
    if (timeMs - this.#time.nowMs > aheadMsMax)
      throw invalid(
        `its time ${timeMs} is ${timeMs - this.#time.nowMs} ms in the future, and aheadMsMax is ${aheadMsMax}`,
      )
    const element = new Element(undefined, timeMs, record)
    return after(this.#run(value, element), this.#onDone, element)
  }

  /** Only a record that has passed all steps moves the watermark. */
  readonly #onDone = (_: unknown, { timeMs }: Element): undefined => void this.#time.onRecord(timeMs)

  #guard(pending: Promise<void>, record: KafkaRecord): Promise<void> {
    return pending.catch((error: unknown) => this.#fail(error, record))
  }

  #fail(error: unknown, record: KafkaRecord): undefined {
    const place = `offset ${record.offset} of partition ${this.#options.partition} of ${this.#node.topic}`
    return this.#core.fail(error, place, record)
  }
}

/**
 * Whether the record has no key and only white space as its value. With a key, an empty value may have been meant as a tombstone.
 */
function isBlank({ key, value }: KafkaRecord): boolean {
  return key === undefined && value?.every(isSpace) === true
}

function isSpace(byte: number): boolean {
  return byte === 32 || byte === 9 || byte === 10 || byte === 13
}
