/** Identifies a cell: its size class, and its position in that class. */
export type Address = number

export const noAddress: Address = -1

/** The memory of several cells, with a second view for their numbers. */
export interface Page {
  readonly bytes: Uint8Array
  readonly numbers: DataView
}

interface SizeClass {
  readonly size: number
  readonly pages: Page[]
  /** The first `count` cells are in use. */
  count: number
}

export const cellSizeMax = 4_096
const sizeStep = 16
/** Multiples of the step, each at most a sixteenth larger than the one before, where the step allows that. */
const sizes: readonly number[] = Array.from({ length: cellSizeMax / sizeStep }, (_, i) => i + 1)
  .filter((steps) => steps >= 4 && steps % Math.max(1, 2 ** (Math.floor(Math.log2(steps)) - 4)) === 0)
  .map((steps) => steps * sizeStep)
const classBySteps = Uint8Array.from({ length: cellSizeMax / sizeStep + 1 }, (_, steps) =>
  sizes.findIndex((size) => size >= steps * sizeStep),
)

/** An address has 31 bits, so V8 needs no object for it. */
const positionBits = 24
const positionMask = 2 ** positionBits - 1
const pageBits = 10
const pageCellCount = 2 ** pageBits

/**
 * A slab allocator outside the heap for millions of small records. Each size class stays compact: its last cell moves into a
 * freed one. So freed memory is returned, even if later records have other sizes.
 */
export class Cells {
  readonly #classes: (SizeClass | undefined)[] = sizes.map(() => undefined)

  /** The memory of all pages. */
  get heldBytes(): number {
    const pages = this.#classes.flatMap((sizeClass) => sizeClass?.pages ?? [])
    return pages.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  /** A cell with at least `size` bytes of any content, or `noAddress` if there is none. */
  take(size: number): Address {
    if (size > cellSizeMax) return noAddress
    const number = classOf(size)
    this.#classes[number] ??= { size: sizes[number] as number, pages: [], count: 0 }
    const sizeClass = this.#classes[number]
    if (sizeClass.count > positionMask) return noAddress
    makeRoom(sizeClass)
    return (number << positionBits) | sizeClass.count++
  }

  /** Whether `take` would give a cell of the same size. */
  fits(address: Address, size: number): boolean {
    return size <= cellSizeMax && classOf(size) === address >> positionBits
  }

  /** Frees a cell. Returns the former address of the one that is now in its place, or `noAddress`. */
  free(address: Address): Address {
    const sizeClass = this.#classOf(address)
    const last = (address & ~positionMask) | --sizeClass.count
    if (last !== address) {
      const first = this.offsetOf(last)
      const content = this.pageOf(last).bytes.subarray(first, first + sizeClass.size)
      this.pageOf(address).bytes.set(content, this.offsetOf(address))
    }
    returnRoom(sizeClass)
    return last === address ? noAddress : last
  }

  /** Prefetches a cell. */
  touch(address: Address): number {
    const { bytes } = this.pageOf(address)
    const first = this.offsetOf(address)
    return (bytes[first] as number) ^ (bytes[first + this.#classOf(address).size - 1] as number)
  }

  /** Valid until the next `take` or `free`. */
  pageOf(address: Address): Page {
    return this.#classOf(address).pages[(address & positionMask) >> pageBits] as Page
  }

  offsetOf(address: Address): number {
    return (address & (pageCellCount - 1)) * this.#classOf(address).size
  }

  #classOf(address: Address): SizeClass {
    return this.#classes[address >> positionBits] as SizeClass
  }
}

function classOf(size: number): number {
  return classBySteps[Math.ceil(size / sizeStep)] as number
}

/** Makes room for one more cell. The first page grows with its cells, because many sizes are rare. */
function makeRoom({ size, pages, count }: SizeClass): void {
  const number = count >> pageBits
  const full = pages[number]?.bytes
  if (full !== undefined && (count % pageCellCount) * size < full.length) return
  const bytes = new Uint8Array(size * (number === 0 ? Math.max(1, 2 * count) : pageCellCount))
  if (full !== undefined) bytes.set(full)
  pages[number] = pageWith(bytes)
}

/** Shrinks after a cell was freed, with some slack, so that the next record does not allocate again. */
function returnRoom({ size, pages, count }: SizeClass): void {
  if (count < (pages.length - 1.5) * pageCellCount) pages.pop()
  const { bytes } = pages[0] as Page
  if (bytes.length > size && 4 * count * size <= bytes.length)
    pages[0] = pageWith(bytes.slice(0, bytes.length / 2))
}

function pageWith(bytes: Uint8Array): Page {
  return { bytes, numbers: new DataView(bytes.buffer) }
}
