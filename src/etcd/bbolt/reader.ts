import { ByteReader, compareBytes, latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import {
  bucketFlag,
  bucketHeadSize,
  elementSize,
  type Meta,
  pageHeadSize,
  pageKind,
  readMeta,
  readNumber,
  readPageHead,
} from './format.ts'

/** A file, or the start of one. */
export interface BoltSource {
  readonly size: number
  /** Returns the bytes [position, position + count), which are in the file. They must stay unchanged. */
  read(position: number, count: number): Uint8Array
}

export interface BoltPair {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** bbolt uses the page size of the machine that created the file. */
const possiblePageSizes: readonly number[] = [1024, 2048, 4096, 8192, 16_384, 32_768, 65_536]
const pageSizeMin = 1024
/** Limit for a page with its overflow. Only a large value makes a page overflow, and no value of etcd is nearly this large. */
const pageBytesMax = 1024 * 1024 * 1024
const recentBytesMax = 64 * 1024 * 1024
/** Limit for the depth of a tree. A branch has at least two children, so no valid file is deeper. */
const depthMax = 64

/** Reads the buckets of a file. All methods throw `data-damaged` if the file is not valid. */
export class BoltReader {
  readonly #source: BoltSource
  readonly #meta: Meta
  /** The value of each bucket's entry, by name. */
  readonly #buckets = new Map<string, Uint8Array>()
  readonly #recentPages = new Map<number, Uint8Array>()
  #recentBytes = 0

  constructor(source: BoltSource) {
    this.#source = source
    this.#meta = findMeta(source)
    for (const { key, value, flags } of this.#elements(this.#meta.root)) {
      if ((flags & bucketFlag) === 0) throw damaged('its root has something else than buckets')
      this.#buckets.set(latin1FromBytes(key), value.slice())
    }
  }

  /** Bytes of the pages in use. The file may be longer. */
  get sizeBytes(): number {
    return this.#meta.pageSize * this.#meta.pageCount
  }

  /** The names of the buckets, in their order. */
  get buckets(): readonly string[] {
    return [...this.#buckets.keys()]
  }

  /** The pairs of a bucket in the order of their keys. A bucket that does not exist has none. */
  *pairs(bucket: string): Generator<BoltPair, void, void> {
    const entry = this.#buckets.get(bucket)
    if (entry === undefined) return
    if (entry.length < bucketHeadSize) throw damaged(`the entry of the bucket "${bucket}" is too short`)
    const root = readNumber(new ByteReader(entry))
    if (root === undefined) throw damaged(`the bucket "${bucket}" has no valid page`)
    const elements =
      root === 0 ? elementsOf(entry.subarray(bucketHeadSize), 'a bucket') : this.#elements(root)
    let last: Uint8Array | undefined
    for (const { key, value, flags } of elements) {
      if ((flags & bucketFlag) !== 0) throw damaged(`the bucket "${bucket}" contains another one`)
      if (last !== undefined && compareBytes(last, key) >= 0)
        throw damaged(`the bucket "${bucket}" is not sorted`)
      last = key
      yield { key, value }
    }
  }

  /** The value of one key. It reads a page for each level of the tree, and keeps some of them for the next call. */
  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    const entry = this.#buckets.get(bucket)
    const root = entry && readNumber(new ByteReader(entry))
    if (entry === undefined || root === undefined) return undefined
    let page = root === 0 ? entry.subarray(bucketHeadSize) : this.#recent(root)
    for (let depth = 0; depth < depthMax; depth++) {
      const isBranch = readPageHead(page)?.kind === pageKind.branch
      const at = lastNotAfter(page, key, isBranch)
      if (at === undefined) return undefined
      if (!isBranch) return valueAt(page, at, key)
      const child = readNumber(new ByteReader(page, at + 8))
      if (child === undefined) throw damaged('a page refers to one that no file has')
      page = this.#recent(child)
    }
    throw damaged(`it has more than ${depthMax} levels`)
  }

  #recent(page: number): Uint8Array {
    const known = this.#recentPages.get(page)
    if (known !== undefined) return known
    const bytes = this.#read(page)
    this.#recentBytes += bytes.length
    if (this.#recentBytes > recentBytesMax) {
      this.#recentPages.clear()
      this.#recentBytes = bytes.length
    }
    this.#recentPages.set(page, bytes)
    return bytes
  }

  /** The elements of all leaves below a page. */
  *#elements(root: number): Generator<LeafElement, void, void> {
    const visited = new Uint8Array(Math.ceil(this.#meta.pageCount / 8))
    /** The pages still to visit on each level, the next one last. */
    const levels: number[][] = [[root]]
    for (let pages = levels.at(-1); pages !== undefined; pages = levels.at(-1)) {
      const page = pages.pop()
      if (page === undefined) {
        levels.pop()
        continue
      }
      const bytes = this.#read(page, visited)
      const kind = readPageHead(bytes)?.kind
      if (kind === pageKind.leaf) yield* elementsOf(bytes, `page ${page}`)
      else if (kind !== pageKind.branch) throw damaged(`page ${page} is neither a leaf nor a branch`)
      else if (levels.length === depthMax) throw damaged(`it has more than ${depthMax} levels`)
      else levels.push(childrenOf(bytes, page).reverse())
    }
  }

  /** Returns a page with its overflow. `visited` has a bit for each page that was read; reading one twice is an error. */
  #read(page: number, visited?: Uint8Array): Uint8Array {
    const { pageSize, pageCount } = this.#meta
    if (page < 2 || page >= pageCount) throw damaged(`it refers to page ${page} of ${pageCount}`)
    const bytes = this.#source.read(page * pageSize, pageSize)
    const head = readPageHead(bytes)
    if (head === undefined || head.page !== page) throw damaged(`page ${page} has the number of another page`)
    const end = page + 1 + head.overflow
    const size = (end - page) * pageSize
    if (end > pageCount || size > pageBytesMax) throw damaged(`page ${page} continues after the end`)
    for (let at = page; visited !== undefined && at < end; at++) {
      const bit = 1 << (at & 7)
      if (((visited[at >> 3] as number) & bit) !== 0) throw damaged(`page ${at} is used twice`)
      visited[at >> 3] = (visited[at >> 3] as number) | bit
    }
    return head.overflow === 0 ? bytes : this.#source.read(page * pageSize, size)
  }
}

interface LeafElement extends BoltPair {
  readonly flags: number
}

/** Yields the elements of a leaf. `where` names the page in errors. */
function* elementsOf(page: Uint8Array, where: string): Generator<LeafElement, void, void> {
  const elementsEnd = endOfElements(page, where)
  // Keys and values must not overlap. Otherwise a small page could stand for any amount of data.
  let free = elementsEnd
  for (let at = pageHeadSize; at < elementsEnd; at += elementSize) {
    const fields = new ByteReader(page, at)
    const flags = fields.u32()
    const start = at + fields.u32()
    const keyEnd = start + fields.u32()
    const end = keyEnd + fields.u32()
    if (start < free || end > page.length) throw damaged(`an element of ${where} is out of place`)
    free = end
    yield { flags, key: page.subarray(start, keyEnd), value: page.subarray(keyEnd, end) }
  }
}

function childrenOf(bytes: Uint8Array, page: number): number[] {
  const end = endOfElements(bytes, `page ${page}`)
  const children: number[] = []
  for (let at = pageHeadSize; at < end; at += elementSize) {
    const child = readNumber(new ByteReader(bytes, at + 8))
    if (child === undefined) throw damaged(`page ${page} refers to a page that no file has`)
    children.push(child)
  }
  return children
}

/** The position of the last element whose key is not after `key`. A branch's elements have no flags field. */
function lastNotAfter(page: Uint8Array, key: Uint8Array, isBranch: boolean): number | undefined {
  let [low, high] = [0, (endOfElements(page, 'a page') - pageHeadSize) / elementSize]
  while (low < high) {
    const middle = (low + high) >>> 1
    const at = pageHeadSize + middle * elementSize
    if (compareBytes(keyAt(page, at, isBranch ? 0 : 4), key) <= 0) low = middle + 1
    else high = middle
  }
  return low === 0 ? undefined : pageHeadSize + (low - 1) * elementSize
}

function keyAt(page: Uint8Array, at: number, offset: number): Uint8Array {
  const fields = new ByteReader(page, at + offset)
  const start = at + fields.u32()
  const end = start + fields.u32()
  if (end > page.length) throw damaged('a key is out of place')
  return page.subarray(start, end)
}

function valueAt(page: Uint8Array, at: number, key: Uint8Array): Uint8Array | undefined {
  const found = keyAt(page, at, 4)
  if (compareBytes(found, key) !== 0) return undefined
  const start = found.byteOffset - page.byteOffset + found.length
  const end = start + new ByteReader(page, at + 12).u32()
  if (end > page.length) throw damaged('a value is out of place')
  return page.subarray(start, end)
}

/** Returns the position after the elements of a page, where its keys and values begin. */
function endOfElements(page: Uint8Array, where: string): number {
  const head = page.length < pageHeadSize ? undefined : readPageHead(page)
  const end = pageHeadSize + (head?.count ?? 0) * elementSize
  if (head === undefined || end > page.length) throw damaged(`${where} is shorter than its elements`)
  return end
}

/**
 * Returns the valid meta with the later transaction. The second meta begins the second page, whose size the first meta gives.
 * Other page sizes are tried only if the first meta is damaged, because a value in the file can look like a meta.
 */
function findMeta(source: BoltSource): Meta {
  const metaAt = (position: number): Meta | undefined =>
    position + pageSizeMin > source.size ? undefined : readMeta(source.read(position, pageSizeMin))
  const first = metaAt(0)
  const sizes = first === undefined ? possiblePageSizes : [first.pageSize]
  const second = sizes.map(metaAt).find((meta, at) => meta?.pageSize === sizes[at])
  const newest = first === undefined || (second?.transaction ?? -1) > first.transaction ? second : first
  if (newest === undefined) throw damaged('it does not begin like one')
  const { pageSize, pageCount } = newest
  if (!possiblePageSizes.includes(pageSize)) throw damaged(`it has pages of ${pageSize} bytes`)
  if (pageSize * pageCount > source.size) {
    throw damaged(`it has ${source.size} bytes instead of ${pageSize * pageCount}`)
  }
  return newest
}

function damaged(cause: string): QuorateError {
  return new QuorateError('data-damaged', `this is not a whole bbolt database: ${cause}`)
}
