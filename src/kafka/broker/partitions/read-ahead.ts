import { freeMemory } from '../../../base/util/index.ts'
import { lastOffsetOf } from '../../codec/index.ts'

/** Nothing is read ahead after a smaller read: such reads take little time, or have reached the end of the files. */
const readBytesMin = 128 * 1024
/** The limit for the batches that are read ahead, for all readers of the node together. */
const heldBytesMax = 16 * 1024 * 1024
/** A reader that has not come back after so many ticks has ended or gone elsewhere. */
const keptTicks = 10

type Batches = readonly Uint8Array[]

/** The files of one partition. */
export interface ReadSource {
  /** Changes when the files may have other batches at the same offsets. */
  readonly key: string
  read(offset: number, bytesMax: number): Promise<Batches>
  /** Whether only the files have the batch at this offset. */
  has(offset: number): boolean
}

interface EarlyRead {
  /** The batches. After an error the list is empty, and the reader gets the error from its own read. */
  readonly batches: Promise<Batches>
  readonly bytes: number
  ticksLeft: number
}

/**
 * Reads and checks the next batches of a partition while its consumer is busy with the last ones. Most clients send the next
 * Fetch only when they have used up the last response, so they would wait for the whole read.
 *
 * A result is never evicted before `keptTicks` have passed. So readers that jump waste at most `heldBytesMax` in that time, and
 * too many readers do not push each other out.
 */
export class ReadAhead {
  readonly #reads = new Map<string, EarlyRead>()
  #heldBytes = 0

  /** Returns what `source.read` would, and begins to read the batches that follow. */
  async read(source: ReadSource, offset: number, bytesMax: number): Promise<Batches> {
    const early = await this.#take(keyOf(source, offset, bytesMax))
    const batches = early !== undefined && early.length > 0 ? early : await source.read(offset, bytesMax)
    const bytes = batches.reduce((sum, { length }) => sum + length, 0)
    const last = batches.at(-1)
    if (last !== undefined && bytes >= readBytesMin)
      this.#start(source, lastOffsetOf(last) + 1, bytesMax, bytes)
    return batches
  }

  tick(): void {
    for (const [key, read] of this.#reads) {
      if (--read.ticksLeft > 0) continue
      void this.#take(key)?.then((batches) => {
        for (const batch of batches) freeMemory(batch)
      })
    }
  }

  #start(source: ReadSource, offset: number, bytesMax: number, bytes: number): void {
    const key = keyOf(source, offset, bytesMax)
    if (this.#heldBytes + bytes > heldBytesMax || this.#reads.has(key) || !source.has(offset)) return
    this.#heldBytes += bytes
    this.#reads.set(key, {
      batches: source.read(offset, bytesMax).catch(() => []),
      bytes,
      ticksLeft: keptTicks,
    })
  }

  #take(key: string): Promise<Batches> | undefined {
    const read = this.#reads.get(key)
    if (read === undefined) return undefined
    this.#reads.delete(key)
    this.#heldBytes -= read.bytes
    return read.batches
  }
}

function keyOf({ key }: ReadSource, offset: number, bytesMax: number): string {
  return `${key} ${offset} ${bytesMax}`
}
