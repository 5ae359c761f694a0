import { assert, present } from '../../base/util/index.ts'
import type { KafkaRecord } from '../../kafka/codec/index.ts'
import { type KeyedNode, type Operator, type ShuffleStage, setsTime } from '../plan/index.ts'
import { Agenda, type Item } from './agenda.ts'
import type { Task, TaskCounts, TaskOptions, TaskOutput } from './contract.ts'
import { Core, headersOf } from './core.ts'
import { Element } from './element.ts'
import { behind, isChangeOfTable } from './lateness.ts'
import { lookupOperator } from './lookup.ts'
import { itemKinds, type KeyedEntry, type KeyedOperator, type LateRecord, type Scope } from './operator.ts'
import {
  type Entry,
  entryLine,
  foreignPack,
  markText,
  type Pack,
  readEntry,
  readMark,
  readPack,
} from './packs.ts'
import { after, each, type Pending } from './pending.ts'
import { processOperator } from './process.ts'
import { Senders } from './senders.ts'
import { bytesOf, fromStored, sortable, sortableLength } from './state.ts'
import { type Run, runOf } from './steps.ts'
import { streamJoinOperator } from './stream-join.ts'
import { aggregateOperator, latestOperator, tableJoinOperator } from './tables.ts'
import { Timeline } from './timeline.ts'
import { freeze, thaw } from './values.ts'
import { type Mark, noMark, ShuffleTime } from './watermarks.ts'
import { sessionOperator, windowOperator } from './windows.ts'

/** The limits for the work of one call. */
const itemsMax = 500
const workBytesMax = 1024 * 1024

type Progress = [
  watermarkMs: number,
  heldCount: number,
  marks: string[],
  rest?: Rest | undefined,
  heldMs?: number,
]
/** The part of a pack that `feed` has left undone. */
type Rest = [sender: number, mark: string, ...entries: string[]]

interface Emitted {
  readonly run: Run
  readonly key: string | undefined
  readonly timeMs: number
  readonly positionMs: number
  readonly value: unknown
}

/** Gives the entries of a shuffle partition to a keyed operator, and takes what it emits through the steps. */
export class ShuffleTask implements Task {
  isFinished = false
  readonly #options: TaskOptions
  readonly #node: KeyedNode
  readonly #core: Core<Progress>
  readonly #stage: ShuffleStage
  readonly #senders: Senders
  readonly #time = new ShuffleTime()
  readonly #timeline: Timeline
  readonly #clockAgenda: Agenda
  /** Emitted values that did not fit into their call. All other work, and the watermark of receivers, wait for them. */
  readonly #backlog: Agenda
  readonly #operator: KeyedOperator
  readonly #run: Run
  readonly #late: Run | undefined
  #emitted: Emitted[] = []
  readonly #origin = { nowMs: 0, watermarkMs: Number.NEGATIVE_INFINITY }
  /**
   * The number of records that were ever held. As part of their ids, it keeps those of one sender and millisecond in their order.
   */
  #heldCount = 0
  #rest: Rest | undefined

  constructor(options: TaskOptions, stage: ShuffleStage) {
    const { node } = stage
    this.#options = options
    this.#node = node
    this.#core = new Core(options)
    this.#stage = stage
    this.#senders = new Senders(stage, options.partitionCountOf)
    const { state, outbox, restored } = this.#core
    this.#timeline = new Timeline(node, state, this.#time)
    if (restored !== undefined) {
      const [watermarkMs, heldCount, marks, rest, heldMs] = restored
      this.#timeline.heldMs = heldMs
      this.#rest = rest
      this.#time.watermarkMs = watermarkMs
      this.#heldCount = heldCount
      for (const [sender, text] of marks.entries()) if (text !== '') this.#addSender(sender, readMark(text))
    } else for (const sender of this.#senders.first.keys()) this.#addSender(sender, noMark)
    this.#clockAgenda = new Agenda(state, 'c')
    this.#backlog = new Agenda(state, 'b')
    this.#run = runOf(node.next, outbox, this.#origin)
    this.#late = node.late.length === 0 ? undefined : runOf(node.late, outbox, this.#origin)
    this.#operator = operatorOf(node.operator, {
      state,
      agenda: this.#timeline.agenda,
      expiries: this.#timeline.expiries,
      pending: this.#timeline.pending,
      clockAgenda: this.#clockAgenda,
      isOrdered: node.isOrdered,
      isBatch: options.isBatch,
      nowMs: () => this.#origin.nowMs,
      watermarkMs: () => this.watermarkMs,
      countLate: (record) => this.#countLate(record),
      reject: (record) => {
        this.#countLate(record)
        return this.#onTooLate(record)
      },
      isInputOver: (timeMs) => timeMs >= (this.#time.inputEndMs ?? Number.POSITIVE_INFINITY),
      emit: (key, timeMs, value, positionMs = timeMs) =>
        void this.#emitted.push({ run: this.#run, key, timeMs, positionMs, value }),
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
    const pack = readPack(value, place)
    if (pack.sourceCount !== undefined) this.#onSourceCount(pack.sender, pack.sourceCount)
    if (!this.#time.has(pack.sender)) throw foreignPack(place())
    return this.#take(pack)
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
      const due = this.#timeline.takeDue()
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
    const marks = this.#time.marks.map((each) => (each === undefined ? '' : markText(each)))
    const progress: Progress = [this.watermarkMs, this.#heldCount, marks]
    const { heldMs } = this.#timeline
    if (heldMs !== undefined) progress.push(this.#rest, heldMs)
    else if (this.#rest !== undefined) progress.push(this.#rest)
    const output = this.#core.drain(mark, progress)
    this.#timeline.reset()
    this.#clockAgenda.reset()
    this.#backlog.reset()
    this.isFinished = mark.watermarkMs === Number.POSITIVE_INFINITY
    return output
  }

  #addSender(sender: number, mark: Mark): void {
    const isAdded = sender >= this.#senders.first.length
    this.#time.add(sender, { setsTime: setsTime(this.#senders.stageOf(sender), this.#stage), isAdded }, mark)
  }

  /**
   * Adds the senders for the new partitions of a source. Every task of the source reports the count, so this task waits for a new
   * partition even before it has heard from it.
   */
  #onSourceCount(teller: number, count: number): void {
    const source = this.#senders.stageOf(teller)
    for (let partition = count - 1; partition >= 0; partition--) {
      const sender = this.#senders.numberOf(source, partition)
      if (this.#time.has(sender)) return
      this.#addSender(sender, noMark)
    }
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
      const { key, timeMs, positionMs, text } = readEntry(item.value, 0)
      await this.#runEmitted({ run: this.#run, key, timeMs, positionMs, value: thaw(text) })
    }
  }

  /**
   * Processes a pack until the work limit is reached, and keeps the rest in `#rest`. Even a short entry can be much work: it may
   * be in a thousand windows, or have a large total.
   */
  #take({ sender, mark, entries }: Pack): Pending {
    const bytesEnd = this.#workBytes() + workBytesMax
    const left: string[] = []
    const taking = each(entries, (entry) =>
      this.#hasRoom(bytesEnd) ? this.#onEntry(entry) : void left.push(entryLine(entry)),
    )
    return after(taking, (): undefined => {
      this.#rest = left.length === 0 ? undefined : [sender, mark ? markText(mark) : '', ...left]
      if (left.length === 0 && mark !== undefined) this.#onMark(sender, mark)
    })
  }

  #onMark(sender: number, mark: Mark): void {
    this.#time.onMark(sender, mark, this.#origin.nowMs)
    if (mark.idleUntilMs === undefined || mark.idleUntilMs <= mark.watermarkMs) return
    const stage = this.#senders.stageOf(sender)
    const hasSameKeys = sender === this.#senders.numberOf(stage, this.#options.partition)
    if (hasSameKeys && !setsTime(stage, this.#stage)) this.#operator.onIdleTable?.(mark.watermarkMs)
  }

  #mark(): Mark {
    if (this.#hasBacklog()) return noMark
    const mark = this.#timeline.mark()
    const { operator, isOrdered } = this.#node
    // In a batch job, a table emits its final values only at the end, with times from all of the job. So no time passes before
    // that.
    const emitsAtEnd =
      this.#options.isBatch && !isOrdered && operator.kind !== 'window' && operator.kind !== 'process'
    return emitsAtEnd && mark.watermarkMs < Number.POSITIVE_INFINITY ? noMark : mark
  }

  #onEntry(sent: Entry): Pending {
    const node = this.#node
    const waitsForTime = node.isOrdered || node.operator.kind === 'window'
    const isBehind = waitsForTime && sent.kind !== 'l' && sent.positionMs < this.watermarkMs
    const entry = isBehind ? behind(node, sent, this.watermarkMs) : sent
    if (!isKeyed(entry)) return this.#onKeyless(entry)
    // A change of a table counts as late only if its sender found it so: the rows of a table with a fixed time are behind the
    // watermark of a join by design.
    const judged = isChangeOfTable(node, sent) ? sent : entry
    if (judged.kind === 'l' || judged.timeMs < judged.positionMs) this.#core.counts.late++
    if (entry.kind === 'l') return this.#onTooLate(entry)
    if (node.isOrdered) return void this.#hold(entry)
    return this.#operate(entry.key, entry.text, () => this.#operator.onEntry(entry))
  }

  #hold(entry: KeyedEntry): void {
    const positionMs = this.#operator.onHold?.(entry) ?? entry.positionMs
    const timeMs = isChangeOfTable(this.#node, entry) ? positionMs : entry.timeMs
    const id = itemKinds.record + entry.kind + sortable(entry.sender) + sortable(this.#heldCount++)
    this.#timeline.hold(positionMs, id, entryLine({ ...entry, timeMs, positionMs }))
  }

  /**
   * Emits a record without a key at once, because it has no partner to wait for. Only a join that keeps unmatched records gets
   * one.
   */
  #onKeyless({ kind, timeMs, positionMs, text }: Entry): Pending {
    const isLeft = kind === '0' || this.#node.operator.kind === 'lookup'
    const value = isLeft ? [thaw(text), undefined] : [undefined, thaw(text)]
    return this.#runEmitted({ run: this.#run, key: undefined, timeMs, positionMs, value })
  }

  /** Counts a late record, unless its time is before its position: then it was counted when it arrived. */
  #countLate({ timeMs, positionMs }: LateRecord): undefined {
    if (timeMs === positionMs) this.#core.counts.late++
  }

  #onTooLate({ key, timeMs, text }: LateRecord): Pending {
    if (this.#late !== undefined)
      return this.#runEmitted({ run: this.#late, key, timeMs, positionMs: timeMs, value: thaw(text) })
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
    assert(isKeyed(entry), 'a record without a key is not held')
    if (entry.timeMs < entry.positionMs && this.#operator.isTooLate?.(entry)) return this.#onTooLate(entry)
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

  /**
   * Moves emitted values to the backlog. If one is too large for the state, as the pair of a join can be, all run at once
   * instead: one step has few such pairs.
   */
  readonly #putOff = (_: unknown, left: readonly Emitted[]): Pending => {
    const texts = left.map(({ value }) => frozenIfPossible(value))
    if (texts.includes(undefined)) return each(left, this.#runEmitted)
    for (const [i, { key, timeMs, positionMs }] of left.entries()) {
      const line = entryLine({ kind: '0', timeMs, positionMs, key, text: texts[i] as string })
      this.#backlog.set(0, sortable(this.#heldCount++), line, true)
    }
    return undefined
  }

  /** Takes an emitted value through the steps. A step that throws fails only this value, and the operator's state stays. */
  readonly #runEmitted = ({ run, key, timeMs, positionMs, value }: Emitted): Pending => {
    this.#origin.watermarkMs = positionMs
    return this.#attempt(
      key,
      () => frozenIfPossible(value),
      () => run(value, new Element(key, timeMs)),
    )
  }

  #attempt(key: string | undefined, textOf: () => string | undefined, work: () => Pending): Pending {
    const fail = (error: unknown): undefined => {
      const what = key === undefined ? 'a record without a key' : `the key ${JSON.stringify(key)}`
      const record = { key: key === undefined ? key : bytesOf(key), value: textOf() }
      return this.#core.fail(error, `${what} of ${this.#node.name}`, record)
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
      return lookupOperator(scope, operator)
    case 'table-join':
      return tableJoinOperator(scope, operator.join)
    case 'stream-join':
      return streamJoinOperator(scope, operator)
  }
}

function isKeyed(entry: Entry): entry is KeyedEntry {
  return entry.key !== undefined
}

function frozenIfPossible(value: unknown): string | undefined {
  try {
    return freeze(value)
  } catch {
    return undefined
  }
}
