import {
  assert,
  ByteWriter,
  bytesFromLatin1,
  isQuorateError,
  latin1FromBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { StateChange, StoreEntry } from '../task/index.ts'
import { checked, Damage, type Folder, writeChecked } from './folder.ts'
import { countToMerge, type Entry, type Layer, merged, WriteBuffer } from './layers.ts'
import { hashOf, Run, type RunShape } from './run.ts'

const format = 1
const headFile = 'head'
const headBytesMax = 64 * 1024
/** With this many runs, a save waits for the merges. */
const runsMax = 24
/** A gap, which is a range of keys with only tombstones, is remembered if it has at least this many. */
const gapTombstonesMin = 64
const gapsMax = 16

/** The file that names the runs of a store. It is replaced atomically, so the state that it describes is too. */
interface Head {
  readonly format: number
  readonly identity: string
  readonly offset: number
  readonly runs: readonly RunShape[]
}

/** One store: sorted runs behind a write buffer. Its owner decides when it saves. */
export class RunStore {
  offset = 0
  /** The first error. The store answers and saves nothing after it. */
  failure: unknown
  readonly #folder: Folder
  readonly #identity: string
  #buffer = new WriteBuffer()
  /** The buffer that is becoming a run. */
  #frozen: WriteBuffer | undefined
  /** The runs, newest first. Together they are the state at `#savedOffset`. */
  #runs: Run[] = []
  #savedOffset = 0
  #lastFile = 0
  /** The merges under way, by the newest run that each reads. A further merge can take only newer runs. */
  readonly #merges = new Map<Run, Promise<void>>()
  /**
   * Ranges of keys with only tombstones, which `range` skips. A queue leaves a long one before its first item, and asks for that
   * item again and again.
   */
  readonly #gaps: { readonly first: string; end: string }[] = []
  #saved: Promise<void> = Promise.resolve()
  #headWritten: Promise<void> = Promise.resolve()
  #isClosing = false

  constructor(folder: Folder, identity: string) {
    this.#folder = folder
    this.#identity = identity
  }

  /** Loads the runs that the folder has. Empties the folder if they are damaged or belong to another changelog. */
  async load(): Promise<void> {
    const folder = this.#folder
    const kept: string[] = []
    try {
      const bytes = folder.names.includes(headFile) && checked(folder.read(headFile, 0, headBytesMax), 0)
      const head: Head | undefined = bytes ? JSON.parse(utf8Decode(bytes) ?? '') : undefined
      if (head?.format === format && head.identity === this.#identity) {
        const files = head.runs.map(({ file }) => String(file))
        if (!files.every((file) => folder.names.includes(file))) throw new Damage()
        this.#runs = head.runs.map((shape) => new Run(folder, shape))
        this.#lastFile = Math.max(0, ...files.map(Number))
        this.#savedOffset = head.offset
        this.offset = head.offset
        kept.push(headFile, ...files)
      }
    } catch (error) {
      if (!(error instanceof SyntaxError || isQuorateError(error))) throw error
    }
    for (const name of folder.names) if (!kept.includes(name)) await folder.remove(name)
  }

  /**
   * Whether the store has failed so that its files must not be used again. A full disk does not count: it leaves the files that
   * the head names as they were.
   */
  get isInDoubt(): boolean {
    return this.failure !== undefined && !isQuorateError(this.failure, 'disk-full')
  }

  /** The memory of all that is not saved yet. */
  get pendingBytes(): number {
    return this.#buffer.bytes + (this.#frozen?.bytes ?? 0)
  }

  get(keyBytes: Uint8Array): Uint8Array | undefined {
    const key = latin1FromBytes(keyBytes)
    const hash = hashOf(key)
    try {
      for (const layer of this.#layers()) {
        const value = layer.get(key, hash)
        if (value !== undefined) return value === null ? undefined : bytesFromLatin1(value)
      }
      return undefined
    } catch (error) {
      throw this.#fail(error)
    }
  }

  range(firstBytes: Uint8Array, endBytes: Uint8Array, limit: number): StoreEntry[] {
    const [first, end] = [latin1FromBytes(firstBytes), latin1FromBytes(endBytes)]
    const known = this.#gaps.find((gap) => gap.first <= first && first <= gap.end)
    const found: StoreEntry[] = []
    let [tombstones, gapEnd] = [0, end]
    try {
      for (const [key, value] of merged(this.#layers(), known?.end ?? first)) {
        if (key >= end || found.length >= limit) break
        if (value === null) tombstones += Number(found.length === 0)
        else if (found.push({ key: bytesFromLatin1(key), value: bytesFromLatin1(value) }) === 1) gapEnd = key
      }
    } catch (error) {
      throw this.#fail(error)
    }
    if (tombstones < gapTombstonesMin) return found
    if (known !== undefined) known.end = gapEnd
    else if (this.#gaps.push({ first, end: gapEnd }) > gapsMax) this.#gaps.shift()
    return found
  }

  apply(changes: Iterable<StateChange>, offset: number): void {
    assert(!this.#isClosing, 'a store that is closed gets no changes')
    assert(offset >= this.offset, 'a store gets its changelog in order')
    for (const change of changes) {
      const key = latin1FromBytes(change.key)
      this.#buffer.set(key, change.value === undefined ? null : latin1FromBytes(change.value))
      if (change.value === undefined) continue
      for (const gap of this.#gaps) if (gap.first <= key && key < gap.end) gap.end = key
    }
    this.offset = offset
  }

  /** Resolves when all that was applied is in files, or `failure` is set. */
  save(): Promise<void> {
    this.#saved = this.#saved.then(() => this.#save()).catch((error: unknown) => void this.#fail(error))
    return this.#saved
  }

  /** Never rejects. */
  async close(): Promise<void> {
    this.#isClosing = true
    await this.save()
    await Promise.all(this.#merges.values())
    await this.#folder.close().catch(() => undefined)
  }

  #layers(): Layer[] {
    if (this.failure !== undefined) throw this.failure
    return this.#frozen ? [this.#buffer, this.#frozen, ...this.#runs] : [this.#buffer, ...this.#runs]
  }

  async #save(): Promise<void> {
    while (this.#runs.length >= runsMax && this.#merges.size > 0) await Promise.race(this.#merges.values())
    const [frozen, offset] = [this.#buffer, this.offset]
    if (this.failure !== undefined || (frozen.count === 0 && offset === this.#savedOffset)) return
    assert(this.#frozen === undefined, 'one buffer at a time becomes a run')
    this.#frozen = frozen
    this.#buffer = new WriteBuffer()
    const run = await this.#write([frozen], [...this.#runs], () => false)
    this.#runs.unshift(run)
    this.#savedOffset = offset
    this.#frozen = undefined
    await this.#writeHead()
    this.#mergeIfDue()
  }

  #mergeIfDue(): void {
    const busy = this.#runs.findIndex((run) => this.#merges.has(run))
    const free = busy < 0 ? this.#runs : this.#runs.slice(0, busy)
    const inputs = free.slice(0, countToMerge(free.map(({ shape }) => shape.dataBytes)))
    const [newest] = inputs
    if (newest === undefined || this.#isClosing || this.failure !== undefined) return
    const merge = async (): Promise<void> => {
      const run = await this.#write(inputs, this.#runs.slice(inputs.length), () => this.#isClosing)
      const replaced = this.#runs.splice(this.#runs.indexOf(newest), inputs.length, run)
      assert(
        inputs.every((input, i) => input === replaced[i]),
        'a merged run takes the place of its inputs',
      )
      // The inputs go only when the head no longer names them.
      await this.#writeHead()
      for (const { shape } of inputs) await this.#folder.remove(String(shape.file))
    }
    const ended = merge()
      .catch((error: unknown) => this.#isClosing || this.#fail(error))
      .then(() => {
        this.#merges.delete(newest)
        this.#mergeIfDue()
      })
    this.#merges.set(newest, ended)
  }

  /** Merges layers into a new run. A tombstone is kept only if an older run may have its key. */
  #write(layers: readonly Layer[], older: readonly Run[], isCancelled: () => boolean): Promise<Run> {
    function* entries(): Generator<Entry> {
      for (const entry of merged(layers, '')) {
        if (isCancelled()) throw new QuorateError('cancelled', 'the store is closed')
        const hash = entry[1] === null ? hashOf(entry[0]) : undefined
        if (hash === undefined || older.some((run) => run.mayHave(hash))) yield entry
      }
    }
    const countMax = layers.reduce((sum, { count }) => sum + count, 0)
    return Run.write(this.#folder, ++this.#lastFile, entries(), countMax)
  }

  #writeHead(): Promise<void> {
    this.#headWritten = this.#headWritten.then(async () => {
      const runs = this.#runs.map(({ shape }) => shape)
      assert(new Set(runs.map(({ file }) => file)).size === runs.length, 'each run has a file of its own')
      const head: Head = { format, identity: this.#identity, offset: this.#savedOffset, runs }
      const writer = new ByteWriter()
      writeChecked(writer, utf8Encode(JSON.stringify(head)), 0)
      await this.#folder.append(`${headFile}.next`, writer.copy())
      await this.#folder.rename(`${headFile}.next`, headFile)
    })
    return this.#headWritten
  }

  #fail(error: unknown): unknown {
    this.failure ??= error
    return error
  }
}
