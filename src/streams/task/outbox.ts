import { partitionOfKey } from '../../kafka/codec/index.ts'
import { floorTo, type ShuffleStage } from '../plan/index.ts'
import type { Schemas } from './codecs.ts'
import type { OutputRecord } from './contract.ts'
import { entryLine, type Line, markText, writePacks } from './packs.ts'
import { bytesOf, overheadBytes } from './state.ts'
import { checkCausedSize, checkedKey, freeze, invalid } from './values.ts'
import type { Mark } from './watermarks.ts'

/** The most results that all calls of flatMap may have for one record. */
const expansionsMax = 1_000_000

/** The records of one key and pane since the last drain, combined. */
export interface Cell {
  /** The combined total. A string is the text of `freeze`. Undefined until the first record. */
  total: unknown
  timeMs: number
}

/** The way from a task to one receiving stage. */
export interface Route {
  readonly stage: ShuffleStage
  readonly sender: number
  /** The partition count of the sender's source, if the sender writes packs of version 3. */
  readonly sourceCount: number | undefined
  readonly partitionCount: number
  /** The combined records, by the start of their pane and then by key. */
  readonly cells: Map<number, Map<string, Cell>>
  /**
   * The greatest time that this task has let the receivers pass. No receiver's watermark is beyond it, because each waits for
   * this task.
   */
  promisedMs: number
  lastMark: string | undefined
}

interface Shuffled {
  readonly route: Route
  readonly key: string | undefined
  readonly line: string
}

/** The output of a task since its last drain. All that one record has caused can be taken back. */
export class Outbox {
  pendingBytes = 0
  /** The number of calls of `keep`. */
  keepCount = 0
  /** The number of marks that were sent. */
  markCount = 0
  readonly routes: readonly Route[]
  /** The schema registry, for the codecs of sinks. */
  readonly schemas: Schemas
  #records: OutputRecord[] = []
  #shuffled: Shuffled[] = []
  #cellCount = 0
  #keptRecords = 0
  #keptShuffled = 0
  #keptBytes = 0
  #expansions = 0
  /**
   * The undo log of `combine`: its first `#changedCount` entries are cells and what they held before. The entries are reused, so
   * that a record allocates nothing here.
   */
  readonly #changed: { cell: Cell; total: Cell['total']; timeMs: number }[] = []
  #changedCount = 0

  constructor(routes: readonly Route[], schemas: Schemas) {
    this.schemas = schemas
    this.routes = routes
  }

  /** The number of records, lines and cells that wait for the next drain. */
  get pendingCount(): number {
    return this.#records.length + this.#shuffled.length + this.#cellCount
  }

  publish(record: OutputRecord): void {
    this.#records.push(record)
    this.#add((record.key?.length ?? 0) + (record.value?.length ?? 0) + overheadBytes)
    for (const { key, value } of record.headers ?? []) this.#add(key.length + (value?.length ?? 0))
  }

  /** Counts a result of flatMap. */
  expand(): void {
    if (++this.#expansions > expansionsMax)
      throw invalid(`it causes more than ${expansionsMax} results of flatMap`)
  }

  shuffle(route: Route, entry: Line): void {
    const line = entryLine(entry)
    this.#shuffled.push({ route, key: entry.key, line })
    this.#add(line.length)
  }

  cellOf(route: Route, paneMs: number, key: string | undefined): Cell {
    let cells = route.cells.get(paneMs)
    if (cells === undefined) {
      cells = new Map()
      route.cells.set(paneMs, cells)
    }
    let cell = cells.get(key as string)
    if (cell === undefined) {
      const checked = checkedKey(key)
      cell = { total: undefined, timeMs: 0 }
      cells.set(checked, cell)
      this.#cellCount++
      this.#add(checked.length + overheadBytes)
    }
    return cell
  }

  combine(cell: Cell, total: unknown, timeMs: number): void {
    if (typeof total === 'string')
      this.#add(total.length - (typeof cell.total === 'string' ? cell.total.length : 0))
    const before = this.#changed[this.#changedCount++]
    if (before === undefined) this.#changed.push({ cell, total: cell.total, timeMs: cell.timeMs })
    else {
      before.cell = cell
      before.total = cell.total
      before.timeMs = cell.timeMs
    }
    cell.total = total
    if (timeMs > cell.timeMs) cell.timeMs = timeMs
  }

  /** Sets the point to which `takeBack` returns. */
  keep(): void {
    this.keepCount++
    this.#keptRecords = this.#records.length
    this.#keptShuffled = this.#shuffled.length
    this.#keptBytes = this.pendingBytes
    this.#expansions = 0
    this.#changedCount = 0
  }

  takeBack(): void {
    this.#records.length = this.#keptRecords
    this.#shuffled.length = this.#keptShuffled
    for (const { cell, total, timeMs } of this.#changed.slice(0, this.#changedCount).reverse())
      Object.assign(cell, { total, timeMs })
    this.keep()
  }

  /** Takes all output. A mark that has changed goes to every partition of a receiver, after the entries. */
  drain({ watermarkMs, idleUntilMs, inputEndMs }: Mark): OutputRecord[] {
    const records = this.#records
    for (const route of this.routes) {
      const { topic, grid } = route.stage
      const mark = {
        watermarkMs: floorTo(grid, watermarkMs),
        idleUntilMs: idleUntilMs === undefined ? undefined : floorTo(grid, idleUntilMs),
        inputEndMs,
      }
      const isNew = markText(mark) !== route.lastMark
      if (isNew) this.markCount++
      route.lastMark = markText(mark)
      route.promisedMs = Math.max(route.promisedMs, mark.idleUntilMs ?? mark.watermarkMs)
      for (const [partition, lines] of this.#linesOf(route).entries()) {
        if (lines.length === 0 && !isNew) continue
        for (const value of writePacks(route, lines, isNew ? mark : undefined))
          records.push({ topic, partition, value })
      }
      route.cells.clear()
    }
    this.#records = []
    this.#shuffled = []
    this.#cellCount = 0
    this.pendingBytes = 0
    this.keep()
    return records
  }

  #add(bytes: number): void {
    this.pendingBytes += bytes
    checkCausedSize(this.pendingBytes - this.#keptBytes, 'output')
  }

  #linesOf(route: Route): string[][] {
    const lines = Array.from({ length: route.partitionCount }, (): string[] => [])
    const add = (key: string | undefined, line: string): unknown =>
      lines[key === undefined ? route.sender % lines.length : partitionOfRow(key, lines.length)]?.push(line)
    for (const each of this.#shuffled) if (each.route === route) add(each.key, each.line)
    for (const cells of route.cells.values())
      for (const [key, { total, timeMs }] of cells) {
        if (total === undefined) continue
        const text = typeof total === 'string' ? total : freeze(total)
        add(key, entryLine({ kind: 'p', timeMs, positionMs: timeMs, key, text }))
      }
    return lines
  }
}

/** Returns the partition of a keyed stage to which a key belongs. */
export function partitionOfRow(key: string, partitionCount: number): number {
  return partitionOfKey(bytesOf(key), partitionCount)
}
