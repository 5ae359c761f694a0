import { messageOf, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { RecordHeader, RecordParts } from '../../kafka/codec/index.ts'
import { isTimedTable } from '../plan/index.ts'
import type { TaskCounts, TaskOptions, TaskOutput } from './contract.ts'
import { isOutage } from './failures.ts'
import { Outbox } from './outbox.ts'
import { Senders } from './senders.ts'
import { State } from './state.ts'
import { freeze, thaw } from './values.ts'
import type { Mark } from './watermarks.ts'

const progressKey = 'p'
/** The format version in which each kind of task writes its state. Version 4 has added nothing to the state of a source. */
const stateVersions = { source: 3, shuffle: 4 } as const
const errorLengthMax = 1_000
/** The heap that a pending record or row takes besides its bytes. For a small one, that is ten times its size. */
const pendingCostBytes = 256

/**
 * What source tasks and shuffle tasks have in common: state, output, the handling of failed records, and their stored progress.
 */
export class Core<Progress> {
  readonly state: State
  readonly outbox: Outbox
  readonly counts: TaskCounts = { late: 0, deadLetters: 0 }
  /** The progress as of the last drain before this task was created. Undefined if none is stored. */
  readonly restored: Progress | undefined
  readonly #options: TaskOptions
  #saved: string | undefined

  constructor(options: TaskOptions) {
    const { stage, partition, partitionCountOf, grownCount } = options
    this.#options = options
    this.state = new State(options.store)
    this.#saved = this.state.get(progressKey)
    const [version = 1, promised = [], progress] = (thaw(this.#saved ?? '') ?? []) as [
      number?,
      number[]?,
      Progress?,
    ]
    if (![1, 2, 3, 4].includes(version))
      throw new QuorateError(
        'format-unsupported',
        `${stage.changelog} was written by a newer version of quorate/streams`,
      )
    const firstCount = partitionCountOf(stage.topic)
    const mayHaveMovedKeys = stage.kind === 'source' && isTimedTable(stage.node) && firstCount > 1
    const sourceCount = grownCount ?? (mayHaveMovedKeys ? firstCount : undefined)
    this.restored = progress
    // `promisedMs` is stored by the position of each receiver. If the receivers may have changed, all get the greatest value: one
    // that is too great only keeps some records from being combined.
    const promiseTo = (position: number): number =>
      options.mayHaveOtherReceivers ? Math.max(...promised) : (promised[position] ?? Number.NEGATIVE_INFINITY)
    this.outbox = new Outbox(
      stage.receivers.map((receiver, i) => ({
        stage: receiver,
        sender: new Senders(receiver, partitionCountOf).numberOf(stage, partition),
        sourceCount,
        partitionCount: partitionCountOf(receiver.topic),
        cells: new Map(),
        promisedMs: promiseTo(i),
        lastMark: undefined,
      })),
      options.schemas,
    )
  }

  get pendingBytes(): number {
    const { state, outbox } = this
    return (
      state.pendingBytes + outbox.pendingBytes + pendingCostBytes * (state.pendingCount + outbox.pendingCount)
    )
  }

  /** Undoes the output of the current record, and makes the record a dead letter or throws. `place` says where it comes from. */
  fail(error: unknown, place: string, record: RecordParts): undefined {
    if (isOutage(error)) throw error
    const { plan, stage } = this.#options
    const topic = plan.deadLetterTopic
    if (topic === undefined)
      throw new QuorateError('invalid-argument', `the program stops at ${place}: ${messageOf(error)}`, {
        cause: error,
      })
    this.outbox.takeBack()
    const reason = messageOf(error).slice(0, errorLengthMax)
    const own = headersOf({ 'stream.stage': stage.name, 'stream.place': place, 'stream.error': reason })
    this.outbox.publish({
      topic,
      key: record.key,
      value: record.value,
      headers: [...(record.headers ?? []), ...own],
    })
    this.counts.deadLetters++
  }

  /**
   * Stores `progress`, and returns all output since the last drain. `progress` is undefined if the task has nothing to remember.
   */
  drain(mark: Mark, progress: Progress | undefined): TaskOutput {
    const records = this.outbox.drain(mark)
    const version = stateVersions[this.#options.stage.kind]
    const text =
      progress && freeze([version, this.outbox.routes.map(({ promisedMs }) => promisedMs), progress])
    if (text && text !== this.#saved) {
      this.state.set(progressKey, text)
      this.#saved = text
    }
    return { records, changes: this.state.drain() }
  }
}

export function headersOf(texts: Readonly<Record<string, string>>): RecordHeader[] {
  return Object.entries(texts).map(([key, text]) => ({ key, value: utf8Encode(text) }))
}
