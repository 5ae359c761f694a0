import { assert, ByteWriter, compareBytes } from '../../base/util/index.ts'
import {
  bucketFlag,
  bucketHeadSize,
  elementSize,
  pageHeadSize,
  pageKind,
  writeMeta,
  writePageHead,
} from './format.ts'

export const pageSize = 4096
/** The file begins with two metas and an empty list of free pages. The metas are known only at the end. */
const headPages = 3
const freeListPage = 2
/** As in bbolt: a bucket up to this size is stored in its entry. */
const inlineSizeMax: number = pageSize / 4
/** bbolt requires that a branch has at least two elements. */
const branchElementsMin = 2

export interface BucketWriter {
  /** Keys come in ascending order. Both arrays must stay unchanged until the end of the bucket. */
  put(key: Uint8Array, value: Uint8Array): void
  end(): void
}

/**
 * Writes a file in one pass. The pages in `take` follow each other from `headSize` on, and the head comes last:
 *
 *   bucket = writer.beginBucket(name); bucket.put(key, value)...; bucket.end()   for each bucket, also at the same time
 *   writer.finish()
 */
export class BoltWriter {
  /** The file begins with this many bytes, which `finish` returns. */
  static readonly headSize: number = headPages * pageSize
  readonly #pages = new PageOutput()
  readonly #buckets: { readonly name: Uint8Array; readonly value: Uint8Array }[] = []
  #openCount = 0

  /** Bytes of finished pages that were not taken yet. */
  get waitingBytes(): number {
    return this.#pages.waitingBytes
  }

  /** Returns the finished pages since the last call. */
  take(): Uint8Array {
    return this.#pages.take()
  }

  beginBucket(name: Uint8Array): BucketWriter {
    const tree = new TreeWriter(this.#pages)
    this.#openCount++
    return {
      put: (key, value) => tree.put(key, value, 0),
      end: () => {
        this.#buckets.push({ name, value: tree.finishBucket() })
        this.#openCount--
      },
    }
  }

  /** Returns the first `headSize` bytes of the file. The last pages are ready in `take`. */
  finish(): Uint8Array {
    assert(this.#openCount === 0, 'every bucket has ended')
    this.#buckets.sort((left, right) => compareBytes(left.name, right.name))
    const tree = new TreeWriter(this.#pages)
    for (const { name, value } of this.#buckets) tree.put(name, value, bucketFlag)
    const root = tree.finish()
    const to = new ByteWriter(BoltWriter.headSize)
    for (const transaction of [0, 1]) {
      writePageHead(to, { page: transaction, kind: pageKind.meta, count: 0, overflow: 0 })
      writeMeta(to, { pageSize, root, freeList: freeListPage, pageCount: this.#pages.next, transaction })
      pad(to)
    }
    writePageHead(to, { page: freeListPage, kind: pageKind.freeList, count: 0, overflow: 0 })
    pad(to)
    return to.copy()
  }
}

/** Numbers the pages and collects their bytes. */
class PageOutput {
  /** Number of the next page. */
  next = headPages
  #bytes = new ByteWriter(64 * 1024)

  get waitingBytes(): number {
    return this.#bytes.size
  }

  take(): Uint8Array {
    const bytes = this.#bytes.copy()
    this.#bytes.reset()
    return bytes
  }

  /** Writes the elements as a page, with overflow if needed, and returns its number. */
  write(elements: Elements): number {
    const page = this.next
    const pages = Math.ceil(elements.size / pageSize)
    elements.write(this.#bytes, page, pages - 1)
    pad(this.#bytes)
    this.next += pages
    return page
  }
}

/** Writes the pages of one bucket from the leaves up. Each level has one unfinished page. */
class TreeWriter {
  readonly #pages: PageOutput
  /** The leaf, then the branches above it. */
  readonly #levels: Elements[] = [new Elements(pageKind.leaf)]
  #last: Uint8Array | undefined

  constructor(pages: PageOutput) {
    this.#pages = pages
  }

  put(key: Uint8Array, value: Uint8Array, flags: number): void {
    assert(key.length > 0, 'bbolt has no empty keys')
    assert(this.#last === undefined || compareBytes(this.#last, key) < 0, 'the keys of a bucket ascend')
    this.#last = key
    const leaf = this.#levels[0] as Elements
    if (leaf.count > 0 && leaf.sizeWith(key, value) > pageSize) this.#flush(0, leaf.count)
    leaf.add({ key, value, flags })
  }

  /** Returns the value for the entry of this bucket. */
  finishBucket(): Uint8Array {
    const to = new ByteWriter(bucketHeadSize)
    const leaf = this.#levels[0] as Elements
    const isInline = this.#levels.length === 1 && leaf.size <= inlineSizeMax
    to.u53(isInline ? 0 : this.finish())
    to.u53(0)
    if (isInline) leaf.write(to, 0, 0)
    return to.copy()
  }

  /** Writes what is left and returns the root page. */
  finish(): number {
    for (let at = 0; ; at++) {
      const level = this.#levels[at] as Elements
      const isTop = at === this.#levels.length - 1
      const only = level.first
      if (isTop && at > 0 && level.count === 1 && only !== undefined) return only.page ?? 0
      if (isTop) return this.#pages.write(level)
      this.#flush(at, level.count)
    }
  }

  /** Writes the first `count` elements of a level as one page, and adds that page to the level above. */
  #flush(at: number, count: number): void {
    const taken = (this.#levels[at] as Elements).split(count)
    const { first } = taken
    assert(first !== undefined, 'a page has an element')
    const page = this.#pages.write(taken)
    const above = this.#levels[at + 1] ?? new Elements(pageKind.branch)
    this.#levels[at + 1] = above
    above.add({ key: first.key, page })
    // The last elements stay, so that the last page of the level has enough of them.
    const full = above.count - branchElementsMin
    if (above.size > pageSize && full >= branchElementsMin) this.#flush(at + 1, full)
  }
}

interface Element {
  readonly key: Uint8Array
  /** `value` and `flags` are set in a leaf. */
  readonly value?: Uint8Array
  readonly flags?: number
  /** The child page, set in a branch. */
  readonly page?: number
}

/** The elements of a page that is not written yet. */
class Elements {
  readonly #kind: number
  #elements: Element[] = []
  /** Size of the page with these elements, without padding. */
  size = pageHeadSize

  constructor(kind: number) {
    this.#kind = kind
  }

  get count(): number {
    return this.#elements.length
  }

  get first(): Element | undefined {
    return this.#elements[0]
  }

  sizeWith(key: Uint8Array, value: Uint8Array): number {
    return this.size + elementSize + key.length + value.length
  }

  add(element: Element): void {
    this.#elements.push(element)
    this.size += sizeOf(element)
  }

  /** Removes the first `count` elements and returns them. */
  split(count: number): Elements {
    const taken = new Elements(this.#kind)
    const rest = this.#elements.splice(count)
    for (const element of this.#elements) taken.add(element)
    this.#elements = rest
    this.size = pageHeadSize + rest.reduce((size, element) => size + sizeOf(element), 0)
    return taken
  }

  write(to: ByteWriter, page: number, overflow: number): void {
    const count = this.#elements.length
    writePageHead(to, { page, kind: this.#kind, count, overflow })
    let position = elementSize * count
    for (const { key, value, flags = 0, page: child } of this.#elements) {
      if (value === undefined) {
        to.u32(position)
        to.u32(key.length)
        to.u53(child ?? 0)
      } else {
        to.u32(flags)
        to.u32(position)
        to.u32(key.length)
        to.u32(value.length)
      }
      position += key.length + (value?.length ?? 0) - elementSize
    }
    for (const { key, value } of this.#elements) {
      to.raw(key)
      if (value !== undefined) to.raw(value)
    }
  }
}

function sizeOf({ key, value }: Element): number {
  return elementSize + key.length + (value?.length ?? 0)
}

const zeros = new Uint8Array(pageSize)

/** Adds zeros up to the end of the page. */
function pad(to: ByteWriter): void {
  to.raw(zeros.subarray(0, (pageSize - (to.size % pageSize)) % pageSize))
}
