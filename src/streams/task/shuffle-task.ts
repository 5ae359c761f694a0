import { assert, present } from '../../base/util/index.ts'
import type { KafkaRecord } from '../../kafka/codec/index.ts'
import type { KeyedNode, Operator, ShuffleStage } from '../plan/index.ts'
import { Agenda, type Item } from './agenda.ts'
import type { Task, TaskCounts, TaskOptions, TaskOutput } from './contract.ts'
import { Core, headersOf, sendersBefore } from './core.ts'
import { Element } from './element.ts'
import { lookupOperator, streamJoinOperator } from './joins.ts'
import { itemKinds, type KeyedOperator, type Scope } from './operator.ts'
import { type Entry, entryLine, markText, type Pack, readEntry, readMark, readPack } from './packs.ts'
import { after, each, type Pending } from './pending.ts'
import { processOperator } from './process.ts'
import { bytesOf, fromStored, sortable, sortableLength } from './state.ts'
import { deadlineOf, type Run, runOf } from './steps.ts'
import { aggregateOperator, latestOperator, tableJoinOperator } from './tables.ts'
import { freeze, thaw } from './values.ts'
import { type Mark, noMark, ShuffleTime } from './watermarks.ts'
import { sessionOperator, windowOperator } from './windows.ts'

/** The work of one call. */
const itemsMax = 500
const workBytesMax = 1024 * 1024

type Progress = [watermarkMs: number, heldCount: number, marks: string[], rest?: Rest]
/** The part of a pack that `feed` has left undone. */
type Rest = [sender: number, mark: string, ...entries: string[]]

interface Emitted {
  readonly run: Run
  readonly key: string
  readonly timeMs: number
  readonly value: unknown
}

/** Gives the entries of a shuffle partition to a keyed operator, and takes what it emits through the steps. */
export class ShuffleTask implements Task {
  isFinished = false
  readonly #options: TaskOptions
  readonly #node: KeyedNode
  readonly #core: Core<Progress>
  readonly #time: ShuffleTime
  readonly #agenda: Agenda
  readonly #clockAgenda: Agenda
  /** Emitted values that did not fit into their call. All other work, and the watermark of receivers, wait for them. */
  readonly #backlog: Agenda
  readonly #operator: KeyedOperator
  readonly #run: Run
  readonly #late: Run | undefined
  #emitted: Emitted[] = []
  readonly #origin = { nowMs: 0, latestMs: Number.NEGATIVE_INFINITY, watermarkMs: Number.NEGATIVE_INFINITY }
  /** Of all records that were ever held. It keeps those of one sender and millisecond in their order. */
  #heldCount = 0
  #rest: Rest | undefined

  constructor(options: TaskOptions, stage: ShuffleStage) {
    const { node } = stage
    this.#options = options
    this.#node = node
    this.#core = new Core(options)
    this.#time = new ShuffleTime(sendersBefore(stage, undefined, options.partitionCountOf))
    const { state, outbox, restored } = this.#core
    if (restored !== undefined) {
      const [watermarkMs, heldCount, marks, rest] = restored
      this.#rest = rest
      this.#time.watermarkMs = watermarkMs
      this.#heldCount = heldCount
      for (const [sender, text] of marks.entries()) this.#time.marks[sender] = readMark(text)
    }
    this.#agenda = new Agenda(state, 'e')
    this.#clockAgenda = new Agenda(state, 'c')
    this.#backlog = new Agenda(state, 'b')
    this.#run = runOf(node.next, outbox, this.#origin)
    this.#late = node.late.length === 0 ? undefined : runOf(node.late, outbox, this.#origin)
    this.#operator = operatorOf(node.operator, {
      state,
      agenda: this.#agenda,
      clockAgenda: this.#clockAgenda,
      isOrdered: node.isOrdered,
      isBatch: options.isBatch,
      nowMs: () => this.#origin.nowMs,
      isInputOver: (timeMs) => timeMs >= (this.#time.inputEndMs ?? Number.POSITIVE_INFINITY),
      emit: (key, timeMs, value) => void this.#emitted.push({ run: this.#run, key, timeMs, value }),
    })
    this.isFinished = this.#mark().watermarkMs === Number.POSITIVE_INFINITY
  }

  get pendingBytes(): number {
    return this.#core.pendingBytes
  }

  get hasRest(): boolean {
    return this.#rest !== undefined || this.#hasBacklog()
  }

  get stepCount(): number {
    return this.#core.outbox.keepCount
  }

  get clockTimerMs(): number {
    return this.#options.isBatch ? Number.POSITIVE_INFINITY : this.#clockAgenda.firstMs()
  }

  get watermarkMs(): number {
    return this.#time.watermarkMs
  }

  get counts(): TaskCounts {
    return this.#core.counts
  }

  feed({ value, offset }: KafkaRecord, nowMs: number): Pending {
    this.#origin.nowMs = nowMs
    const { stage, partition } = this.#options
    const place = (): string => `offset ${offset} of partition ${partition} of ${stage.topic}`
    assert(!this.hasRest, 'a task finishes a pack before the next')
    return this.#take(readPack(value, this.#time.marks.length, place))
  }

  async advance(nowMs: number): Promise<boolean> {
    this.#origin.nowMs = nowMs
    if (this.#hasBacklog()) {
      await this.#takeBacklog()
      return true
    }
    if (this.#rest !== undefined) {
      const [sender, mark, ...lines] = this.#rest
      const entries = lines.map((line) => readEntry(line, sender))
      await this.#take({ sender, mark: mark === '' ? undefined : readMark(mark), entries })
      return true
    }
    this.#time.onClock(nowMs)
    const bytesEnd = this.#workBytes() + workBytesMax
    for (let count = 0; count < itemsMax && this.#hasRoom(bytesEnd); count++) {
      const due = this.#agenda.takeBefore(this.watermarkMs)
      const item = due ?? (this.#options.isBatch ? undefined : this.#clockAgenda.takeBefore(nowMs + 1))
      if (item === undefined) return false
      const pending = this.#onDue(item, due === undefined)
      if (pending !== undefined) await pending
    }
    return true
  }

  end(): void {}

  async drain(): Promise<TaskOutput> {
    if (this.isFinished) return { records: [], changes: [] }
    this.#operator.onDrain?.()
    await this.#passOn()
    const mark = this.#mark()
    const marks = this.#time.marks.map(markText)
    const progress: Progress = [this.watermarkMs, this.#heldCount, marks]
    if (this.#rest !== undefined) progress.push(this.#rest)
    const output = this.#core.drain(mark, progress)
    this.#agenda.reset()
    this.#clockAgenda.reset()
    this.#backlog.reset()
    this.isFinished = mark.watermarkMs === Number.POSITIVE_INFINITY
    return output
  }

  #workBytes(): number {
    return this.#core.state.touchedBytes + this.#core.outbox.pendingBytes
  }

  #hasRoom(bytesEnd: number): boolean {
    return this.#workBytes() < bytesEnd && !this.#hasBacklog()
  }

  #hasBacklog(): boolean {
    return this.#backlog.firstMs() === 0
  }

  async #takeBacklog(): Promise<void> {
    const bytesEnd = this.#workBytes() + workBytesMax
    for (let count = 0; count < itemsMax && this.#workBytes() < bytesEnd; count++) {
      const item = this.#backlog.takeBefore(1)
      if (item === undefined) return
      const { key, timeMs, text } = readEntry(item.value, 0)
      await this.#runEmitted({ run: this.#run, key, timeMs, value: thaw(text) })
    }
  }

  /** A short entry can be much work: it may be in a thousand windows, or have a large total. */
  #take({ sender, mark, entries }: Pack): Pending {
    const bytesEnd = this.#workBytes() + workBytesMax
    const left: string[] = []
    const taking = each(entries, (entry) =>
      this.#hasRoom(bytesEnd)
        ? this.#onEntry(entry)
        : void left.push(entryLine(entry.kind, entry.timeMs, entry.key, entry.text)),
    )
    return after(taking, (): undefined => {
      this.#rest = left.length === 0 ? undefined : [sender, mark ? markText(mark) : '', ...left]
      if (left.length === 0 && mark !== undefined) this.#time.onMark(sender, mark, this.#origin.nowMs)
    })
  }

  /** Time has passed for the receivers only as far as this task has done what was due. */
  #mark(): Mark {
    if (this.#hasBacklog()) return noMark
    const firstMs = this.#agenda.firstMs()
    const watermarkMs = Math.min(this.watermarkMs, firstMs)
    const { operator, isOrdered } = this.#node
    // The final values of a table have times from all of the job.
    const emitsAtEnd =
      this.#options.isBatch && !isOrdered && operator.kind !== 'window' && operator.kind !== 'process'
    if (emitsAtEnd && watermarkMs < Number.POSITIVE_INFINITY) return noMark
    const { idleUntilMs, inputEndMs } = this.#time
    if (idleUntilMs === undefined) return { watermarkMs, inputEndMs }
    return { watermarkMs, idleUntilMs: Math.max(watermarkMs, Math.min(idleUntilMs, firstMs)) }
  }

  readonly #onEntry = (entry: Entry): Pending => {
    const { kind, timeMs, key, text, sender } = entry
    // A record that was on time in its partition is late here only if that partition was left out as idle.
    if (kind === 'l' || deadlineOf(this.#node, Number(kind), timeMs) < this.watermarkMs)
      return this.#onLate(entry)
    if (!this.#node.isOrdered) return this.#operate(key, text, () => this.#operator.onEntry(entry))
    const id = itemKinds.record + kind + sortable(sender) + sortable(this.#heldCount++)
    return void this.#agenda.set(timeMs, id, entryLine(kind, timeMs, key, text), true)
  }

  #onLate({ key, timeMs, text }: Entry): Pending {
    this.#core.counts.late++
    if (this.#late !== undefined) return this.#runEmitted({ run: this.#late, key, timeMs, value: thaw(text) })
    const { plan, stage } = this.#options
    const topic = present(plan.lateTopic, 'a plan with late records has a topic for them')
    const headers = headersOf({ 'stream.stage': stage.name, 'stream.time': String(timeMs) })
    return void this.#core.outbox.publish({ topic, key: bytesOf(key), value: text, headers })
  }

  #onDue(item: Item, isOfClock: boolean): Pending {
    const { id, value } = item
    if (id[0] !== itemKinds.record)
      return this.#operate(fromStored(id.slice(1)), undefined, () => this.#operator.onDue(item, isOfClock))
    const entry = readEntry(value, Number.parseInt(id.slice(2, 2 + sortableLength), 16))
    return this.#operate(entry.key, entry.text, () => this.#operator.onEntry(entry))
  }

  #operate(key: string, text: string | undefined, work: () => Pending): Pending {
    return after(
      this.#attempt(key, () => text, work),
      this.#passOn,
    )
  }

  readonly #passOn = (): Pending => {
    const emitted = this.#emitted
    if (emitted.length === 0) return undefined
    this.#emitted = []
    if (emitted.length === 1) return this.#runEmitted(emitted[0] as Emitted)
    const { outbox } = this.#core
    const bytesEnd = outbox.pendingBytes + workBytesMax
    const left: Emitted[] = []
    const running = each(emitted, (one) =>
      outbox.pendingBytes < bytesEnd ? this.#runEmitted(one) : void left.push(one),
    )
    return after(running, this.#putOff, left)
  }

  /** The pair of a join can be too large for the state. A step has few of those, so they need not wait. */
  readonly #putOff = (_: unknown, left: readonly Emitted[]): Pending => {
    const texts = left.map(({ value }) => frozenIfPossible(value))
    if (texts.includes(undefined)) return each(left, this.#runEmitted)
    for (const [i, { key, timeMs }] of left.entries())
      this.#backlog.set(0, sortable(this.#heldCount++), entryLine('0', timeMs, key, texts[i] as string), true)
    return undefined
  }

  /** A step that throws fails this value alone. The operator's state stays, because nothing is wrong with it. */
  readonly #runEmitted = ({ run, key, timeMs, value }: Emitted): Pending =>
    this.#attempt(
      key,
      () => frozenIfPossible(value),
      () => run(value, new Element(key, timeMs)),
    )

  #attempt(key: string, textOf: () => string | undefined, work: () => Pending): Pending {
    const fail = (error: unknown): undefined => {
      const place = `the key ${JSON.stringify(key)} of ${this.#node.name}`
      return this.#core.fail(error, place, { key: bytesOf(key), value: textOf() })
    }
    this.#core.outbox.keep()
    try {
      return work()?.catch(fail)
    } catch (error) {
      return fail(error)
    }
  }
}

function operatorOf(operator: Operator, scope: Scope): KeyedOperator {
  switch (operator.kind) {
    case 'table':
      return latestOperator(scope)
    case 'aggregate':
      return aggregateOperator(scope, operator.fold)
    case 'window':
      return windowOperator(scope, operator.fold, operator.windows)
    case 'session':
      return sessionOperator(scope, operator.fold, operator.gapMs)
    case 'process':
      return processOperator(scope, operator.processor)
    case 'lookup':
      return lookupOperator(scope, operator.join)
    case 'table-join':
      return tableJoinOperator(scope, operator.join)
    case 'stream-join':
      return streamJoinOperator(scope, operator.join, operator.withinMs)
  }
}

function frozenIfPossible(value: unknown): string | undefined {
  try {
    return freeze(value)
  } catch {
    return undefined
  }
}
