import type { Disk, Logger, NodeBudget, Time } from '../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  bytesFromLatin1,
  crc32c,
  isQuorateError,
  type Steps,
} from '../../base/util/index.ts'
import { type Indexes, type LiveIndex, savedDocumentCountMin } from '../../redis/indexes/index.ts'

export interface GraphFilesOptions {
  readonly indexes: Indexes
  /** Where the files are. Without it, each start links all vectors again. */
  readonly files?: { readonly disk: Disk; readonly directory: string } | undefined
  readonly time: Time
  readonly logger: Logger
  readonly budget?: NodeBudget | undefined
  /** Called when an index may begin its build. */
  hasWork(): void
}

/** What the file of an index has. */
interface Saved {
  /** `LiveIndex.updateCount` when the file was complete, or -1 if it lacks some links. */
  updateCount: number
  savedMs: number
}

const version = 1
const headSize = 8
/** A graph is saved when this share of its documents has changed. */
const changedShareMin = 0.02
/** The least time between two saves: of an index that has no work left, and of one that is never at rest. */
const pauseMs = { atRest: 10_000, busy: 120_000 }
const sliceMs = 2

/**
 * Keeps the vector graphs of a replica's indexes in files, so that a restart need not link all vectors again. A file is only a
 * hint: the index checks each vector against it. So it needs no position in the log, and a damaged one is ignored.
 * The format: docs/internals/formats/redis-search.md.
 */
export class GraphFiles {
  readonly #options: GraphFilesOptions
  readonly #saved = new Map<LiveIndex, Saved>()
  #isBusy = false
  #isStopped = false

  constructor(options: GraphFilesOptions) {
    this.#options = options
  }

  /** Begins the next load, save or removal of a file, unless one is running. */
  tick(): void {
    const work = this.#isBusy ? undefined : this.#nextWork()
    if (work === undefined) return
    this.#isBusy = true
    void work
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        this.#options.logger.log('warn', 'redis-graph-file-skipped', { error: error.message })
      })
      .finally(() => {
        this.#isBusy = false
        if (!this.#isStopped) this.tick()
      })
  }

  stop(): void {
    this.#isStopped = true
    this.#saved.clear()
  }

  #nextWork(): Promise<void> | undefined {
    const closed = [...this.#saved.keys()].filter(({ isClosed }) => isClosed)
    for (const index of closed) this.#saved.delete(index)
    if (closed.length > 0) return this.#removeUnused()
    for (const index of this.#options.indexes.all()) {
      if (!index.hasGraphs) continue
      const saved = this.#saved.getOrInsert(index, {
        updateCount: -1,
        savedMs: this.#options.time.monotonicMs(),
      })
      if (index.awaitsGraphs) return this.#load(index)
      if (this.#isDue(index, saved)) return this.#save(index, saved)
    }
    return undefined
  }

  #isDue(index: LiveIndex, saved: Saved): boolean {
    const { files, time, budget } = this.#options
    const { documentCount, needsMaintenance } = index.engine
    if (files === undefined || documentCount < savedDocumentCountMin || index.failure !== undefined)
      return false
    if (saved.updateCount >= 0 && index.updateCount - saved.updateCount < changedShareMin * documentCount)
      return false
    const isAtRest = !needsMaintenance && !index.canStep
    if (time.monotonicMs() - saved.savedMs < (isAtRest ? pauseMs.atRest : pauseMs.busy)) return false
    return index.builtShare === 1 && budget?.shortage('redis') === undefined
  }

  async #load(index: LiveIndex): Promise<void> {
    const { files, hasWork } = this.#options
    try {
      const path = `${files?.directory}/${fileNameOf(index)}`
      if (files === undefined || !(await files.disk.exists(path))) return
      const [head, ...chunks] = await readChunks(files.disk, path)
      if (head !== undefined && isSame(head, headOf(index)) && !index.isClosed) index.restoreGraphs(chunks)
    } finally {
      index.restoreGraphs([])
      hasWork()
    }
  }

  async #save(index: LiveIndex, saved: Saved): Promise<void> {
    const { files, time } = this.#options
    saved.updateCount = index.engine.needsMaintenance ? -1 : index.updateCount
    saved.savedMs = time.monotonicMs()
    const chunks = await this.#finish(index, index.engine.saveGraphs())
    if (files === undefined || chunks === undefined || chunks.length === 0) return
    const { disk, directory } = files
    const temporary = `${directory}/partial`
    await disk.makeDirectory(directory)
    await disk.remove(temporary)
    try {
      await writeChunks(disk, temporary, [headOf(index), ...chunks])
      await disk.rename(temporary, `${directory}/${fileNameOf(index)}`)
    } finally {
      await this.#removeUnused()
    }
  }

  /** Runs steps of the index in slices. Resolves with undefined if the index ends meanwhile. */
  async #finish<Result>(index: LiveIndex, steps: Steps<Result>): Promise<Result | undefined> {
    const { time } = this.#options
    let result: Result | undefined
    while (result === undefined && !index.isClosed && index.failure === undefined) {
      const endMs = time.monotonicMs() + sliceMs
      index.guard(() => {
        let step = steps.next()
        while (step.done !== true && time.monotonicMs() < endMs) step = steps.next()
        if (step.done === true) result = step.value
      })
      await time.yieldBulkTurn()
    }
    steps.return(undefined as Result)
    return index.isClosed ? undefined : result
  }

  /** Removes the files of the indexes that no longer exist, and one that was not written to its end. */
  async #removeUnused(): Promise<void> {
    const { files, indexes } = this.#options
    const used = new Set(Array.from(indexes.all(), fileNameOf))
    if (files === undefined || !(await files.disk.exists(files.directory))) return
    for (const name of await files.disk.list(files.directory))
      if (!used.has(name)) await files.disk.remove(`${files.directory}/${name}`)
    await files.disk.syncDirectory(files.directory)
  }
}

/** The first chunk of a file names its index, because the names of two files can collide. */
function headOf({ database, stored: { name, text } }: LiveIndex): Uint8Array {
  return bytesFromLatin1(JSON.stringify([version, database, name, text]))
}

function fileNameOf(index: LiveIndex): string {
  return `${(crc32c(headOf(index)) >>> 0).toString(16).padStart(8, '0')}.graphs`
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at])
}

async function writeChunks(disk: Disk, path: string, chunks: readonly Uint8Array[]): Promise<void> {
  const file = await disk.open(path, { create: true })
  try {
    let position = 0
    // An empty chunk ends the file, so that a file that has lost its end is recognized.
    for (const chunk of [...chunks.filter(({ length }) => length > 0), new Uint8Array(0)]) {
      const head = new ByteWriter(headSize)
      head.u32(chunk.length + 1)
      head.u32(crc32c(chunk) >>> 0)
      await file.write(position, [head.view(), chunk])
      position += headSize + chunk.length
    }
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Resolves with the chunks of a file, or with none if it is damaged. */
async function readChunks(disk: Disk, path: string): Promise<readonly Uint8Array[]> {
  const file = await disk.open(path, { create: false })
  try {
    const chunks: Uint8Array[] = []
    const head = new Uint8Array(headSize)
    for (let [position, end] = [0, await file.size()]; position + headSize <= end;) {
      await file.read(position, head)
      const reader = new ByteReader(head)
      const [size, checksum] = [reader.u32() - 1, reader.u32()]
      if (size === 0) return chunks
      position += headSize + size
      if (size < 0 || position > end) break
      const chunk = new Uint8Array(size)
      await file.read(position - size, chunk)
      if (crc32c(chunk) >>> 0 !== checksum) break
      chunks.push(chunk)
    }
    return []
  } finally {
    await file.close()
  }
}
