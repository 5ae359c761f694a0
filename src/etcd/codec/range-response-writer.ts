import { emptyBytes, putBytes } from '../../base/util/index.ts'
import { encodeRangeResponse, type KeyValue, type ResponseHeader } from './kv.ts'

/** Small responses share a page of this size. A part that does not fit into a page gets a larger one. */
const pageBytes = 64 * 1024
/** Space for a pair without key and value: six tags, five numbers and three lengths. */
const fixedBytesMax = 6 + 5 * 10 + 3 * 5

/** Free end of the last used page. The next response begins there. */
let sparePage: Uint8Array = emptyBytes
let spareStart = 0
/** The last header and its encoding, cached because all reads between two writes have the same header. */
let lastHeader: { readonly header: ResponseHeader; readonly bytes: Uint8Array } | undefined

/**
 * Encodes a RangeResponse while the state machine reads the pairs. `add` copies each pair into the response, so no list of
 * pairs is needed. A large response consists of several pieces.
 *
 * It writes forwards, unlike MessageWriter, because the first pairs must be written before the last ones are known.
 *
 * RangeResponse { header ResponseHeader=1, kvs repeated KeyValue=2, more bool=3, count count=4 }
 * KeyValue { key bytes=1, createRevision count=2, modRevision count=3, version count=4, value bytes=5, lease id=6 }
 */
export class RangeResponseWriter {
  readonly #pieces: Uint8Array[] = []
  #page: Uint8Array
  /** The current piece is [start, end) of the page. */
  #start: number
  #end: number
  /** Total size of `#pieces`. */
  #closedBytes = 0

  constructor(header: ResponseHeader | undefined) {
    this.#page = sparePage
    this.#start = spareStart
    this.#end = spareStart
    // Takes the spare page. A response that starts before this one is finished gets a new page.
    sparePage = emptyBytes
    spareStart = 0
    if (header !== undefined) this.#copy(encodedHeader(header))
  }

  /** Appends a pair. Its revisions and version must not be negative. */
  add(pair: KeyValue): void {
    const { key, value, createRevision, modRevision, version, lease } = pair
    const head = headBytes(key, createRevision, modRevision, version)
    const valueHead = value.length === 0 ? 0 : 1 + varintBytes(value.length)
    const leaseBytes = lease === 0n ? 0 : 1 + idBytes(lease)
    this.#ensureSpace(fixedBytesMax + key.length)
    this.#byte(0x12)
    this.#varint(head + valueHead + value.length + leaseBytes)
    if (key.length > 0) {
      this.#byte(0xa)
      this.#varint(key.length)
      this.#copy(key)
    }
    this.#count(0x10, createRevision)
    this.#count(0x18, modRevision)
    this.#count(0x20, version)
    if (value.length > 0) {
      this.#byte(0x2a)
      this.#varint(value.length)
      this.#copy(value)
    }
    if (lease !== 0n) {
      this.#ensureSpace(fixedBytesMax)
      this.#byte(0x30)
      this.#id(lease)
    }
  }

  /** Bytes written so far. */
  get size(): number {
    return this.#closedBytes + this.#end - this.#start
  }

  /** Copies the bytes in [start, end) of the response into a buffer of exactly that size. */
  copy(start: number, end: number): Uint8Array {
    const bytes = new Uint8Array(end - start)
    let at = 0
    for (const part of this.parts(start, end)) {
      bytes.set(part, at)
      at += part.length
    }
    return bytes
  }

  /** Returns the bytes in [start, end) of the response without a copy. */
  parts(start: number, end: number): Uint8Array[] {
    const parts: Uint8Array[] = []
    // Callers want pairs that they have just added, so the search starts at the end.
    let last = this.size
    let piece: Uint8Array | undefined = this.#piece()
    for (
      let index = this.#pieces.length;
      piece !== undefined && last > start;
      piece = this.#pieces[--index]
    ) {
      const first = last - piece.length
      if (first < end) parts.push(piece.subarray(Math.max(0, start - first), end - first))
      last = first
    }
    return parts.reverse()
  }

  /** Appends encoded pairs that `copy` returned, for this or another response. The bytes are not copied. */
  addBytes(bytes: Uint8Array): void {
    this.#closePiece()
    this.#pieces.push(bytes)
    this.#closedBytes += bytes.length
  }

  /** Returns the whole message, whose bytes belong to the caller. Call nothing else afterwards. */
  finish(more: boolean, count: number): Uint8Array | readonly Uint8Array[] {
    this.#ensureSpace(fixedBytesMax)
    this.#count(0x18, Number(more))
    this.#count(0x20, count)
    const last = this.#piece()
    if (this.#page.length <= pageBytes) {
      sparePage = this.#page
      spareStart = this.#end
    }
    if (this.#pieces.length === 0) return last
    this.#pieces.push(last)
    return this.#pieces
  }

  #piece(): Uint8Array {
    return new Uint8Array(this.#page.buffer, this.#start, this.#end - this.#start)
  }

  #closePiece(): void {
    if (this.#end === this.#start) return
    this.#pieces.push(this.#piece())
    this.#closedBytes += this.#end - this.#start
    this.#start = this.#end
  }

  /** Starts a new page if the current one has less free space. */
  #ensureSpace(bytes: number): void {
    if (this.#page.length - this.#end >= bytes) return
    this.#closePiece()
    this.#page = new Uint8Array(Math.max(pageBytes, bytes))
    this.#start = 0
    this.#end = 0
  }

  /** Copies bytes into the page, and continues on the next page when it is full. */
  #copy(bytes: Uint8Array): void {
    let rest = bytes
    for (;;) {
      const free = this.#page.length - this.#end
      if (rest.length <= free) break
      this.#page.set(rest.subarray(0, free), this.#end)
      this.#end += free
      rest = rest.subarray(free)
      this.#ensureSpace(rest.length)
    }
    putBytes(this.#page, this.#end, rest)
    this.#end += rest.length
  }

  #byte(value: number): void {
    this.#page[this.#end++] = value
  }

  #count(tag: number, value: number): void {
    if (value === 0) return
    this.#byte(tag)
    this.#varint(value)
  }

  /** `value` is an integer in [0, 2^53). */
  #varint(value: number): void {
    let rest = value
    for (; rest >= 0x80; rest = rest < 0x8000_0000 ? rest >>> 7 : Math.floor(rest / 0x80)) {
      this.#byte((rest & 0x7f) | 0x80)
    }
    this.#byte(rest)
  }

  #id(value: bigint): void {
    let rest = BigInt.asUintN(64, value)
    for (; rest >= 0x80n; rest >>= 7n) this.#byte(Number(rest & 0x7fn) | 0x80)
    this.#byte(Number(rest))
  }
}

function encodedHeader(header: ResponseHeader): Uint8Array {
  if (lastHeader === undefined || !isSameHeader(lastHeader.header, header))
    lastHeader = { header, bytes: encodeRangeResponse({ header, kvs: [], more: false, count: 0 }) }
  return lastHeader.bytes
}

function isSameHeader(one: ResponseHeader, other: ResponseHeader): boolean {
  if (one.revision !== other.revision || one.raftTerm !== other.raftTerm) return false
  return one.memberId === other.memberId && one.clusterId === other.clusterId
}

function headBytes(key: Uint8Array, ...counts: readonly [number, number, number]): number {
  let bytes = key.length === 0 ? 0 : 1 + varintBytes(key.length) + key.length
  for (const count of counts) if (count > 0) bytes += 1 + varintBytes(count)
  return bytes
}

function varintBytes(value: number): number {
  let bytes = 1
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++
  return bytes
}

function idBytes(value: bigint): number {
  let bytes = 1
  for (let rest = BigInt.asUintN(64, value); rest >= 0x80n; rest >>= 7n) bytes++
  return bytes
}
