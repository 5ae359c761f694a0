import { type Steps, StringSet } from '../../base/util/index.ts'
import type { Dataset, FollowedKeys, Pin } from '../dataset/index.ts'
import type { Document, Index, View } from '../search/index.ts'
import { slotCount } from '../structures/index.ts'
import type { StoredIndex } from './definitions.ts'

/** A query's claim on the documents of one moment. Its holder calls `step` on the index until it is ready or lost. */
export interface Reading {
  /** The index as of that moment. Undefined until the index has caught up. */
  view: View | undefined
  /** `isLost` is set when the copies of the documents that have changed since take too much memory. */
  readonly pin: Pin
  load(key: string): Document | undefined
  close(): void
}

export interface LiveIndexOptions {
  readonly dataset: Dataset
  readonly database: number
  readonly stored: StoredIndex
  readonly engine: Index
  /** Called when the backlog is no longer empty. */
  readonly hasWork: () => void
}

/** The keys that have changed before a reading began, and after the one before it. The last batch has no reading yet. */
interface Batch {
  readonly keys: StringSet
  /** A new iterator for each key would skip all deleted entries again. */
  iterator: Iterator<string> | undefined
  reading: Reading | undefined
}

/** The update of one document, which may take several steps. */
interface Update {
  readonly key: string
  readonly pin: Pin
  readonly steps: Steps<void>
}

/** The vector graphs of a smaller index are not saved, because linking it again takes a second or two. */
export const savedDocumentCountMin = 1_000
/** With a larger backlog, the index is dropped and built again. A node with little memory has a lower limit. */
const backlogBytesMax = 128 * 1024 * 1024
/** The memory of a key in the backlog, besides its name. */
const entryBytes = 64

/** One index on one replica, with the work that it still has to do. */
export class LiveIndex {
  readonly database: number
  readonly stored: StoredIndex
  readonly engine: Index
  readonly keys: FollowedKeys
  /** The number of keys in the backlog. */
  backlogCount = 0
  /** The number of keys that the index has read so far. */
  updateCount = 0
  /** True once it was dropped or replaced. Readings that are ready can still be used. */
  isClosed = false
  /** The exception of a step. The index does no further work then. */
  failure: string | undefined
  /** Whether the build waits for `restoreGraphs`. */
  awaitsGraphs: boolean
  readonly #hasWork: () => void
  readonly #backlogBytesMax: number
  #batches: Batch[] = [newBatch()]
  #backlogBytes = 0
  #hasOverflowed = false
  /** The key that was added to the backlog last. A command often changes one key several times. */
  #lastKey: string | undefined
  /** The next slot of the build, and the keys of the slot before it that are not read yet. */
  #slot = 0
  #slotKeys: string[] = []
  #isBuilt = false
  #update: Update | undefined
  #restoring: Steps<void> | undefined
  #readingCount = 0

  constructor({ dataset, database, stored, engine, hasWork }: LiveIndexOptions) {
    this.database = database
    this.stored = stored
    this.engine = engine
    this.#hasWork = hasWork
    this.#backlogBytesMax = dataset.shareOf(backlogBytesMax)
    this.awaitsGraphs = this.hasGraphs && dataset.countOf(database, 'all') >= savedDocumentCountMin
    this.keys = dataset.follow(database, engine.definition, (key) => this.#changed(key))
  }

  /** Whether the index has lost track of its database, and must be replaced. */
  get isObsolete(): boolean {
    return this.#hasOverflowed || !this.keys.isCurrent
  }

  /** From 0 to 1. It is 1 only when the build has ended. */
  get builtShare(): number {
    return this.#isBuilt ? 1 : Math.max(0, this.#slot - 1) / slotCount
  }

  /** False only if the index has no vector graph. */
  get hasGraphs(): boolean {
    return /"hnsw"/i.test(this.stored.text)
  }

  get bytes(): number {
    return this.engine.bytes + this.#backlogBytes
  }

  /** Whether `step` may be called. */
  get canStep(): boolean {
    if (this.isClosed || this.#hasOverflowed || this.failure !== undefined) return false
    return this.#update !== undefined || !this.#isBuilt || this.backlogCount > 0 || this.#batches.length > 1
  }

  /**
   * Begins a reading of the present moment. No command or commit unit may be half done.
   * With `asItIs`, the reading is ready at once, and its view may lack documents.
   */
  read(asItIs = false): Reading {
    const pin = this.keys.pin()
    const last = this.#batches.at(-1) as Batch
    const reading: Reading = {
      view: undefined,
      pin,
      load: (key) => this.keys.documentAt(key, pin),
      close: () => {
        if (last.reading === reading) last.reading = undefined
        reading.view?.close()
        this.keys.unpin(pin)
        if (--this.#readingCount === 0 && this.isClosed) this.keys.close()
      },
    }
    this.#readingCount++
    if (asItIs || (!this.canStep && this.failure === undefined)) reading.view = this.engine.openView()
    else {
      last.reading = reading
      this.#batches.push(newBatch())
      this.#lastKey = undefined
    }
    return reading
  }

  /** Lets the build begin, if it still waits. With chunks, its vectors take their places in those saved graphs. */
  restoreGraphs(chunks: readonly Uint8Array[]): void {
    if (this.awaitsGraphs && chunks.length > 0) this.#restoring = this.engine.restoreGraphs(chunks)
    this.awaitsGraphs = false
  }

  /** Does one step of the build or of the backlog. Unless a reading waits, no command or commit unit may be half done. */
  step(): void {
    if (this.awaitsGraphs) return
    this.guard(() => {
      if (this.#update !== undefined) this.#advance(this.#update)
      else if (this.#restoring?.next().done === true) this.#restoring = undefined
      else if (this.#restoring === undefined)
        this.#begin(this.#isBuilt ? this.#nextChanged() : this.#nextScanned())
    })
  }

  /** Runs work on the engine. An exception stops only this index: it would otherwise stop every replica, at each start again. */
  guard(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.failure ??= String(error)
    }
  }

  close(): void {
    this.isClosed = true
    this.#endUpdate()
    this.#restoring?.return()
    this.#forgetBacklog()
    if (this.#readingCount === 0) this.keys.close()
  }

  #changed(key: string): void {
    if (key === this.#lastKey || this.isClosed || this.#hasOverflowed || this.failure !== undefined) return
    this.#lastKey = key
    if (this.backlogCount === 0) this.#hasWork()
    this.#add(this.#batches.at(-1) as Batch, key)
    // The build would miss a key that is deleted now, although the readings that wait must have it.
    if (!this.#isBuilt && this.#batches.length > 1) this.#add(this.#batches[0] as Batch, key)
    if (this.#backlogBytes <= this.#backlogBytesMax) return
    this.#hasOverflowed = true
    this.#forgetBacklog()
  }

  /** Puts a key at the end of a batch, so that the documents keep the order of their last changes. */
  #add({ keys }: Batch, key: string): void {
    if (!keys.delete(key)) this.#count(key, 1)
    keys.add(key)
  }

  #count(key: string, sign: 1 | -1): void {
    this.backlogCount += sign
    this.#backlogBytes += sign * (entryBytes + key.length)
  }

  #forgetBacklog(): void {
    this.#batches = [newBatch()]
    this.backlogCount = 0
    this.#backlogBytes = 0
  }

  #nextScanned(): string | undefined {
    if (this.#slotKeys.length > 0) return this.#slotKeys.pop()
    const slot = this.#slot < slotCount ? this.keys.nextSlot(this.#slot) : slotCount
    this.#isBuilt = slot === slotCount
    if (this.#isBuilt) this.engine.endRestore()
    else this.#slotKeys = this.keys.keysIn(slot)
    this.#slot = slot + 1
    return undefined
  }

  /** Takes a key out of the oldest batch. If that has none left, its reading becomes ready. */
  #nextChanged(): string | undefined {
    const batch = this.#batches[0] as Batch
    if (batch.keys.size === 0) {
      if (batch.reading?.pin.isLost === false) batch.reading.view = this.engine.openView()
      if (this.#batches.length > 1) this.#batches.shift()
      return undefined
    }
    batch.iterator ??= batch.keys[Symbol.iterator]()
    const key = batch.iterator.next().value as string
    batch.keys.delete(key)
    this.#count(key, -1)
    this.#lastKey = undefined
    return key
  }

  /** Begins to read a key as of the oldest reading that waits, or else as of now. */
  #begin(key: string | undefined): void {
    if (key === undefined) return
    const waiting = this.#batches.find(({ reading }) => reading?.pin.isLost === false)?.reading?.pin
    if (waiting !== undefined) waiting.holderCount++
    const pin = waiting ?? this.keys.pin()
    this.#update = { key, pin, steps: this.engine.update(key, this.keys.documentAt(key, pin)) }
    this.#advance(this.#update)
  }

  #advance({ key, pin, steps }: Update): void {
    if (pin.isLost) this.#add(this.#batches[0] as Batch, key)
    else if (steps.next().done !== true) return
    this.updateCount++
    this.#endUpdate()
  }

  #endUpdate(): void {
    if (this.#update === undefined) return
    this.#update.steps.return()
    this.keys.unpin(this.#update.pin)
    this.#update = undefined
  }
}

function newBatch(): Batch {
  return { keys: new StringSet(), iterator: undefined, reading: undefined }
}
