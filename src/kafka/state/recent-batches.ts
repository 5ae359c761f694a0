import {
  allocateMemory,
  assert,
  beginDetaching,
  emptyBytes,
  freeMemory,
  RingQueue,
} from '../../base/util/index.ts'

interface RecentBatch {
  readonly tail: PartitionTail
  readonly baseOffset: number
  readonly endOffset: number
  readonly bytes: Uint8Array
}

/** The approximate memory that a batch needs besides its bytes. */
const overheadBytes = 300
const compactedAt = 64
const slabBytesMax = 4 * 1024 * 1024
/** A slab takes at most this fraction (one in so many) of the memory, and a batch at most this fraction of a slab. */
const slabShares = 4
/** So many bytes of the header of a dropped batch are overwritten, so that nobody can take it for a batch. */
const erasedBytes = 17

/** Memory for several batches. It is used again when all of them are dropped. */
interface Slab {
  readonly memory: Uint8Array
  usedBytes: number
  batches: number
}

export interface RecentBatchesOptions {
  /** Memory for recent batches. */
  readonly recentBytesMax: number
  /** The pool of empty slabs, shared with other partition groups. Default: a pool of its own, of half of `recentBytesMax`. */
  readonly spareSlabs?: SpareSlabs | undefined
}

/**
 * Keeps the memory of empty slabs for later batches. A busy group needs more than its share until its files are written, so all
 * groups of a node use the same spares.
 */
export class SpareSlabs {
  readonly #bytesMax: number
  readonly #spares: Uint8Array[] = []
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Returns memory of `size` bytes with arbitrary content. Spares of another size are from before a resize, and are dropped. */
  take(size: number): Uint8Array {
    for (let spare = this.#spares.pop(); spare !== undefined; spare = this.#spares.pop()) {
      this.#bytes -= spare.length
      if (spare.length === size) return spare
    }
    return allocateMemory(size)
  }

  give(memory: Uint8Array): void {
    if (this.#bytes + memory.length > this.#bytesMax) freeMemory(memory)
    else {
      this.#spares.push(memory)
      this.#bytes += memory.length
    }
  }
}

/** The batches of one partition that are in memory: those at its end, without gaps. `RecentBatches` adds and drops them. */
export class PartitionTail {
  #batches: RecentBatch[] = []
  /** The index of the oldest batch in `#batches`. Those before it are dropped. */
  #first = 0

  add(batch: RecentBatch): void {
    this.#batches.push(batch)
  }

  get bytes(): number {
    return this.#batches.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  dropFirst(): void {
    this.#batches[this.#first] = { tail: this, baseOffset: -1, endOffset: -1, bytes: emptyBytes }
    this.#first++
    const isEmpty = this.#first === this.#batches.length
    if (!isEmpty && (this.#first < compactedAt || this.#first * 2 < this.#batches.length)) return
    this.#batches = this.#batches.slice(this.#first)
    this.#first = 0
  }

  /**
   * Returns whole batches, beginning with the one that contains `offset`: the first one always, more while they have at most
   * `bytesMax` together. Undefined if that one is not in memory. The batches are copies, one after the other in one buffer,
   * because the memory of dropped batches is used again.
   */
  read(offset: number, bytesMax: number): Uint8Array[] | undefined {
    const batches = this.#batches
    const oldest = batches[this.#first]
    if (oldest === undefined || offset < oldest.baseOffset) return undefined
    const first = this.#placeOf(offset)
    let [end, size] = [first, 0]
    for (; end < batches.length; end++) {
      const { length } = (batches[end] as RecentBatch).bytes
      if (end > first && size + length > bytesMax) break
      size += length
    }
    const copy = allocateMemory(size)
    let at = 0
    return batches.slice(first, end).map(({ bytes }) => {
      copy.set(bytes, at)
      at += bytes.length
      return copy.subarray(at - bytes.length, at)
    })
  }

  /** The batch that contains `offset`, not copied. Undefined if it is not in memory. */
  peek(offset: number): Uint8Array | undefined {
    const oldest = this.#batches[this.#first]
    if (oldest === undefined || offset < oldest.baseOffset) return undefined
    return this.#batches[this.#placeOf(offset)]?.bytes
  }

  /** Returns the index of the first batch that ends after `offset`. */
  #placeOf(offset: number): number {
    let low = this.#first
    let high = this.#batches.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#batches[middle] as RecentBatch).endOffset > offset) high = middle
      else low = middle + 1
    }
    return low
  }
}

/**
 * Bounds the memory of recent batches. All partitions share one order, and the oldest batch is dropped first. A batch stays until
 * the partition files contain it, even if that exceeds the bound, because readers find it nowhere else.
 *
 * Batches are in slabs that are used again. If each had memory of its own, the garbage collector would run for every few
 * megabytes that producers send, and take a quarter of the CPU time. So only the changes of the files may refer to these batches,
 * and only until they are durable.
 */
export class RecentBatches {
  #bytesMax = 0
  /** `replication` limits the batches that are not in the files, so the queue needs no limit of its own. */
  readonly #queue = new RingQueue<RecentBatch>(Number.MAX_SAFE_INTEGER)
  #bytes = 0
  #added = 0
  /** The number of added batches that are in the files. */
  #durable = 0
  #slabBytes = 0
  /** The slabs, by the buffer of their memory. */
  readonly #slabs = new Map<ArrayBufferLike, Slab>()
  readonly #spares: SpareSlabs
  #openSlab: Slab | undefined

  constructor({ recentBytesMax, spareSlabs = new SpareSlabs(recentBytesMax / 2) }: RecentBatchesOptions) {
    this.#spares = spareSlabs
    this.resize(recentBytesMax)
  }

  get bytesMax(): number {
    return this.#bytesMax
  }

  /** Changes the bound. A slab of the old size stays until its batches are dropped. */
  resize(bytesMax: number): void {
    if (bytesMax === this.#bytesMax) return
    this.#bytesMax = bytesMax
    this.#slabBytes = Math.min(Math.floor(bytesMax / slabShares), slabBytesMax)
    this.#closeSlab()
    this.#dropOldest()
  }

  /** Number of batches that were ever added. */
  get added(): number {
    return this.#added
  }

  /** Returns memory for the batch that is added next. */
  take(size: number): Uint8Array {
    // Topics pass so many bytes through buffers that the garbage collector would cost more than detaching does.
    beginDetaching()
    if (size > this.#slabBytes / slabShares) return allocateMemory(size)
    let slab = this.#openSlab
    if (slab === undefined || slab.usedBytes + size > this.#slabBytes) {
      this.#closeSlab()
      slab = { memory: this.#spares.take(this.#slabBytes), usedBytes: 0, batches: 0 }
      this.#slabs.set(slab.memory.buffer, slab)
      this.#openSlab = slab
    }
    slab.usedBytes += size
    return slab.memory.subarray(slab.usedBytes - size, slab.usedBytes)
  }

  #closeSlab(): void {
    if (this.#openSlab?.batches === 0) this.#emptied(this.#openSlab)
    this.#openSlab = undefined
  }

  #emptied({ memory }: Slab): void {
    this.#slabs.delete(memory.buffer)
    this.#spares.give(memory)
  }

  /** Adds a batch whose bytes are in memory that `take` returned. */
  add(batch: RecentBatch): void {
    const slab = this.#slabs.get(batch.bytes.buffer)
    if (slab !== undefined) slab.batches++
    batch.tail.add(batch)
    this.#queue.push(batch)
    this.#bytes += batch.bytes.length + overheadBytes
    this.#added++
    this.#dropOldest()
  }

  /** Notes that the first `added` batches are in the files, so they may be dropped. */
  durable(added: number): void {
    this.#durable = added
    this.#dropOldest()
  }

  #dropOldest(): void {
    while (this.#bytes > this.#bytesMax && this.#added - this.#queue.size < this.#durable) {
      const oldest = this.#queue.shift()
      if (oldest === undefined) return
      oldest.tail.dropFirst()
      this.#bytes -= oldest.bytes.length + overheadBytes
      this.#release(oldest.bytes)
    }
  }

  #release(bytes: Uint8Array): void {
    const slab = this.#slabs.get(bytes.buffer)
    if (slab === undefined) return
    // A reader that still refers to the batch finds no batch there, instead of the records of another one.
    bytes.fill(0xff, 0, erasedBytes)
    slab.batches--
    assert(slab.batches >= 0, 'a batch is released once')
    if (slab.batches === 0 && slab !== this.#openSlab) this.#emptied(slab)
  }
}
