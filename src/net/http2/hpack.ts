/**
 * HPACK (RFC 7541): decodes the request headers of a connection and encodes its response headers. Section numbers in this file
 * refer to that RFC.
 *
 * Terms: a *block* is the encoded form of a *header list*. The *static table* is fixed. The *dynamic table* holds fields of
 * earlier blocks, and both sides must keep the same one.
 *
 * Invariants
 * 1. Every block is decoded, in the order of arrival, even when its list is refused. Otherwise the tables would differ.
 * 2. After an invalid block the connection must end, because later blocks can no longer be understood.
 * 3. A list above its limit is still read to the end for the sake of the table, but no further field is stored. A
 *    block in parts is decoded part by part, so memory is bounded by the limits and not by the size of the block.
 * 4. Equal blocks have equal lists as long as the table does not change. So the last lists are cached, and a client
 *    that repeats its requests gets the same object each time.
 */
import {
  assert,
  ByteWriter,
  concatBytes,
  copyBytes,
  ErrorWithoutStack,
  emptyBytes,
  equalBytes,
  latin1FromBytes,
} from '../../base/util/index.ts'
import { decodeHuffman, huffmanCodedMax, huffmanDecodedMax } from './huffman.ts'

/** The fields of one request or response, in order. Immutable, because equal lists may share one object. */
export interface HeaderList {
  /** Names and values alternate. Each character is one byte. */
  readonly fields: readonly string[]
  /** The list exceeded its limit. `fields` only holds the fields before the one that exceeded it. */
  readonly isTooLarge: boolean
}

export const noHeaders: HeaderList = { fields: [], isTooLarge: false }

export function headerList(fields: readonly string[]): HeaderList {
  return { fields, isTooLarge: false }
}

/** Returns the value of the first field with that name. */
export function fieldOf({ fields }: HeaderList, name: string): string | undefined {
  const at = nameIndex(fields, name)
  return at < 0 ? undefined : fields[at + 1]
}

/** Returns the index of the first field with that name, or -1. `indexOf` would also find a value that equals the name. */
export function nameIndex(fields: HeaderList['fields'], name: string): number {
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] === name) return i
  }
  return -1
}

/** The size of a field as section 4.1 counts it, and RFC 9113 (section 6.5.2) for the limit of a list. */
function fieldBytes(name: string, value: string): number {
  return name.length + value.length + 32
}

/** The static table (Appendix A). Names and values alternate. The first field has index 1. */
const staticFields: readonly string[] = [
  [':authority', '', ':method', 'GET', ':method', 'POST', ':path', '/', ':path', '/index.html'],
  [':scheme', 'http', ':scheme', 'https', ':status', '200', ':status', '204', ':status', '206'],
  [':status', '304', ':status', '400', ':status', '404', ':status', '500', 'accept-charset', ''],
  ['accept-encoding', 'gzip, deflate', 'accept-language', '', 'accept-ranges', '', 'accept', ''],
  ['access-control-allow-origin', '', 'age', '', 'allow', '', 'authorization', '', 'cache-control', ''],
  ['content-disposition', '', 'content-encoding', '', 'content-language', '', 'content-length', ''],
  ['content-location', '', 'content-range', '', 'content-type', '', 'cookie', '', 'date', '', 'etag', ''],
  ['expect', '', 'expires', '', 'from', '', 'host', '', 'if-match', '', 'if-modified-since', ''],
  ['if-none-match', '', 'if-range', '', 'if-unmodified-since', '', 'last-modified', '', 'link', ''],
  ['location', '', 'max-forwards', '', 'proxy-authenticate', '', 'proxy-authorization', '', 'range', ''],
  ['referer', '', 'refresh', '', 'retry-after', '', 'server', '', 'set-cookie', ''],
  ['strict-transport-security', '', 'transfer-encoding', '', 'user-agent', '', 'vary', '', 'via', ''],
  ['www-authenticate', ''],
].flat()

const staticFieldCount: number = staticFields.length / 2

/**
 * The dynamic table of one direction of a connection (sections 2.3.2 and 4).
 *
 * The index space covers both tables: 1 to 61 are the static fields, 62 is the newest field of this table.
 */
class DynamicTable {
  #bytesMax: number
  #bytes = 0
  /** Names and values alternate, oldest first. Entries before `#first` are evicted. */
  #fields: string[] = []
  #first = 0
  #version = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Changes whenever an index may refer to another field. */
  get version(): number {
    return this.#version
  }

  get bytesMax(): number {
    return this.#bytesMax
  }

  /** Returns undefined when no field has that index. */
  name(index: number): string | undefined {
    return this.#at(index, 0)
  }

  value(index: number): string | undefined {
    return this.#at(index, 1)
  }

  /** A field larger than the table evicts everything and is not stored (section 4.4). */
  insert(name: string, value: string): void {
    this.#version++
    const size = fieldBytes(name, value)
    this.#evictTo(this.#bytesMax - size)
    if (size > this.#bytesMax) return
    this.#fields.push(name, value)
    this.#bytes += size
  }

  /** Same effect as inserting a field that is larger than the table. */
  empty(): void {
    this.#version++
    this.#evictTo(0)
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax
    if (this.#bytes <= bytesMax) return
    this.#version++
    this.#evictTo(bytesMax)
  }

  /** Returns the index of the newest equal field, or undefined. */
  find(name: string, value: string): number | undefined {
    for (let at = this.#fields.length - 2; at >= this.#first; at -= 2) {
      if (this.#fields[at] === name && this.#fields[at + 1] === value) {
        return staticFieldCount + (this.#fields.length - at) / 2
      }
    }
    return undefined
  }

  #at(index: number, part: 0 | 1): string | undefined {
    if (index <= staticFieldCount) return index === 0 ? undefined : staticFields[2 * (index - 1) + part]
    const at = this.#fields.length - 2 * (index - staticFieldCount)
    return at < this.#first ? undefined : this.#fields[at + part]
  }

  #evictTo(bytesMax: number): void {
    while (this.#bytes > bytesMax && this.#first < this.#fields.length) {
      const [name, value] = [this.#fields[this.#first], this.#fields[this.#first + 1]]
      this.#bytes -= fieldBytes(name as string, value as string)
      this.#first += 2
    }
    assert(this.#bytes >= 0, 'the table size is not negative')
    // Remove evicted entries in bulk, so that one eviction costs the same at any table size.
    if (this.#first > 64 && 2 * this.#first > this.#fields.length) {
      this.#fields = this.#fields.slice(this.#first)
      this.#first = 0
    }
  }
}

// ---- decoder ------------------------------------------------------------------------------------------------------

export interface HpackDecoderLimits {
  /** Size limit of the dynamic table, as announced to the client. */
  readonly tableBytesMax: number
  /** Size limit of a list, with 32 extra bytes per field. */
  readonly listBytesMax: number
}

/** The block is invalid: the connection has to end with COMPRESSION_ERROR. */
export class HpackError extends ErrorWithoutStack {
  override readonly name = 'HpackError'
}

/**
 * The bytes end inside a field. That is an error only in the last part of a block. `missingValueBytes` counts the missing
 * bytes of the field's value, if its length is known.
 */
class CutFieldError extends HpackError {
  readonly missingValueBytes: number

  constructor(message: string, missingValueBytes = 0) {
    super(message)
    this.missingValueBytes = missingValueBytes
  }
}

/** Cached blocks per connection. A client usually repeats a few calls. */
const cachedBlockCountMax = 8
const cachedBlockBytesMax = 256
const scratchBytesMin = 256
/** Largest integer accepted in a block. It is above every limit, and far below the range where numbers lose precision. */
const integerMax = 2 ** 28

interface CachedBlock {
  readonly block: Uint8Array
  readonly list: HeaderList
}

/** A list whose block is being decoded. */
interface OpenList {
  readonly fields: string[]
  bytes: number
  isTooLarge: boolean
  /** A table size update is only valid before the first field (section 4.2). */
  mayResize: boolean
}

/** A block of which more parts are to come. */
interface OpenBlock {
  readonly list: OpenList
  /** The start of a field that continues in the next part. */
  fieldStart: Uint8Array
  /** Bytes of the next parts that belong to a value that is not stored. */
  bytesToSkip: number
}

/** Decodes all blocks of one connection, in order. */
export class HpackDecoder {
  readonly #table: DynamicTable
  readonly #limits: HpackDecoderLimits
  #scratch: Uint8Array = emptyBytes
  /** Cache of decoded blocks. It is valid for one version of the table. */
  #cachedBlocks: CachedBlock[] = []
  #cachedVersion = 0
  #nextCacheSlot = 0
  #block: Uint8Array = emptyBytes
  #position = 0
  /** Start of the current field in `#block`. */
  #fieldStart = 0
  #open: OpenBlock | undefined
  #droppedCount = 0

  constructor(limits: HpackDecoderLimits) {
    this.#limits = limits
    this.#table = new DynamicTable(limits.tableBytesMax)
  }

  /**
   * Decodes a whole block. Equal blocks return the same object where possible.
   *
   * Throws an HpackError, after which the decoder must not be used.
   */
  decode(block: Uint8Array): HeaderList {
    const known = this.#findCached(block)
    if (known !== undefined) return known
    const { version } = this.#table
    const open = createOpenList()
    const cut = this.#readFields(open, block)
    if (cut !== undefined) throw cut
    const list = listOf(open)
    if (this.#table.version === version) this.#cacheList(block, list)
    return list
  }

  /** Decodes the next part of a block. Returns the list with the last part, and undefined before. */
  decodePart(part: Uint8Array, isLast: boolean): HeaderList | undefined {
    this.#open ??= { list: createOpenList(), fieldStart: emptyBytes, bytesToSkip: 0 }
    const open = this.#open
    const skipped = Math.min(open.bytesToSkip, part.length)
    open.bytesToSkip -= skipped
    const block = concatBytes([open.fieldStart, part.subarray(skipped)])
    open.fieldStart = emptyBytes
    const cut = this.#readFields(open.list, block)
    if (cut !== undefined && !isLast) this.#storeCutField(open, block, cut)
    if (!isLast) return undefined
    if (cut !== undefined) throw cut
    if (open.bytesToSkip > 0) throw new HpackError('the block ends inside a field')
    this.#open = undefined
    return listOf(open.list)
  }

  /**
   * Stores the start of a field that continues in the next part.
   *
   * A value too long for both the list and the table is skipped instead. The effect on both is the same: the list becomes too
   * large, and inserting such a field would empty the table.
   */
  #storeCutField(open: OpenBlock, block: Uint8Array, cut: CutFieldError): void {
    const fieldStart = block.subarray(this.#fieldStart)
    const storedBytesMax = Math.max(this.#limits.listBytesMax, huffmanCodedMax(this.#limits.tableBytesMax))
    if (fieldStart.length + cut.missingValueBytes <= storedBytesMax) {
      open.fieldStart = copyBytes(fieldStart)
      return
    }
    if (cut.missingValueBytes === 0) throw new HpackError(`name is longer than ${storedBytesMax} bytes`)
    open.list.isTooLarge = true
    open.bytesToSkip = cut.missingValueBytes
    if (((fieldStart[0] as number) & 0xc0) === 0x40) this.#table.empty()
  }

  /** Returns how many fields were read beyond the limit of their lists since the last call. */
  takeDroppedCount(): number {
    const count = this.#droppedCount
    this.#droppedCount = 0
    return count
  }

  #findCached(block: Uint8Array): HeaderList | undefined {
    if (this.#cachedVersion !== this.#table.version) return undefined
    for (const { block: known, list } of this.#cachedBlocks) {
      if (equalBytes(known, block)) return list
    }
    return undefined
  }

  #cacheList(block: Uint8Array, list: HeaderList): void {
    if (block.length > cachedBlockBytesMax) return
    if (this.#cachedVersion !== this.#table.version) {
      this.#cachedVersion = this.#table.version
      this.#cachedBlocks = []
      this.#nextCacheSlot = 0
    }
    this.#cachedBlocks[this.#nextCacheSlot] = { block: copyBytes(block), list }
    this.#nextCacheSlot = (this.#nextCacheSlot + 1) % cachedBlockCountMax
  }

  /**
   * Adds the fields of `block` to `list`. If the last field is cut, returns its error; that field has changed nothing and
   * starts at `#fieldStart`.
   */
  #readFields(list: OpenList, block: Uint8Array): CutFieldError | undefined {
    this.#block = block
    this.#position = 0
    try {
      while (this.#position < block.length) {
        this.#fieldStart = this.#position
        this.#readField(list, block[this.#position] as number)
      }
      return undefined
    } catch (error) {
      if (error instanceof CutFieldError) return error
      throw error
    } finally {
      // The block is a view that would keep the whole read in memory.
      this.#block = emptyBytes
    }
  }

  #readField(list: OpenList, first: number): void {
    if ((first & 0xe0) === 0x20) {
      if (!list.mayResize) throw new HpackError('table size update after a field')
      this.#resize()
      return
    }
    list.mayResize = false
    if (list.isTooLarge) this.#droppedCount++
    // Beyond the limit, only insertions matter. An index is only checked: one byte may stand for 4 KiB.
    if (list.isTooLarge && first >= 0x80) {
      this.#fieldIndex()
      return
    }
    const { fields } = list
    const at = fields.length
    if (first >= 0x80) this.#indexed(fields)
    else if (first >= 0x40) this.#literal(6, fields, true)
    else this.#literal(4, fields, false)
    list.bytes += fieldBytes(fields[at] as string, fields[at + 1] as string)
    list.isTooLarge ||= list.bytes > this.#limits.listBytesMax
    if (list.isTooLarge) fields.length = at
  }

  /** Reads a dynamic table size update (section 6.3). */
  #resize(): void {
    const bytesMax = this.#integer(5)
    if (bytesMax > this.#limits.tableBytesMax) {
      throw new HpackError(`table size ${bytesMax} is above the limit ${this.#limits.tableBytesMax}`)
    }
    this.#table.resize(bytesMax)
  }

  /** Reads an indexed field (section 6.1). */
  #indexed(fields: string[]): void {
    const index = this.#fieldIndex()
    fields.push(this.#table.name(index) as string, this.#table.value(index) as string)
  }

  #fieldIndex(): number {
    const index = this.#integer(7)
    if (this.#table.name(index) === undefined) throw new HpackError(`no field has index ${index}`)
    return index
  }

  /** Reads a literal field (section 6.2). */
  #literal(prefixBits: number, fields: string[], isInserted: boolean): void {
    const index = this.#integer(prefixBits)
    const name = index === 0 ? this.#string(false) : this.#table.name(index)
    if (name === undefined) throw new HpackError(`no name has index ${index}`)
    const value = this.#string(true)
    if (isInserted) this.#table.insert(name, value)
    fields.push(name, value)
  }

  /** Reads an integer (section 5.1). */
  #integer(prefixBits: number): number {
    const prefixMax = (1 << prefixBits) - 1
    const prefix = this.#byte() & prefixMax
    if (prefix < prefixMax) return prefix
    let value = prefixMax
    for (let scale = 1; scale <= integerMax; scale *= 128) {
      const byte = this.#byte()
      value += (byte & 0x7f) * scale
      if (value > integerMax) break
      if (byte < 0x80) return value
    }
    throw new HpackError('integer is too large')
  }

  /** Reads a string (section 5.2). */
  #string(isValue: boolean): string {
    const isCoded = ((this.#block[this.#position] ?? 0) & 0x80) !== 0
    const length = this.#integer(7)
    const start = this.#position
    const end = start + length
    if (end > this.#block.length) {
      const missing = isValue ? end - this.#block.length : 0
      throw new CutFieldError(`string of ${length} bytes ends outside its block`, missing)
    }
    this.#position = end
    if (!isCoded) return latin1FromBytes(this.#block.subarray(start, end))
    const decodedBytesMax = huffmanDecodedMax(length)
    if (this.#scratch.length < decodedBytesMax)
      this.#scratch = new Uint8Array(Math.max(decodedBytesMax, scratchBytesMin))
    const count = decodeHuffman(this.#block, start, end, this.#scratch)
    if (count < 0) throw new HpackError('invalid Huffman code')
    return latin1FromBytes(this.#scratch.subarray(0, count))
  }

  #byte(): number {
    const byte = this.#block[this.#position]
    if (byte === undefined) throw new CutFieldError('the block ends inside a field')
    this.#position++
    return byte
  }
}

function createOpenList(): OpenList {
  return { fields: [], bytes: 0, isTooLarge: false, mayResize: true }
}

function listOf({ fields, isTooLarge }: OpenList): HeaderList {
  return { fields, isTooLarge }
}

// ---- encoder ------------------------------------------------------------------------------------------------------

/** Largest dynamic table in use, whatever the client allows. Repeated response headers are few and short. */
const encoderTableBytesMax = 4096
/** Constant lists whose encoded blocks are cached. */
const encodedListCountMax = 16

const staticIndexes: ReadonlyMap<string, number> = indexStaticFields()

/**
 * Encodes response headers. Blocks must be sent in the order in which they are encoded, because each may change the table.
 *
 * Strings are never Huffman-coded: repeated fields are sent as indexes anyway.
 */
export class HpackEncoder {
  readonly #table = new DynamicTable(encoderTableBytesMax)
  #blocks = new Map<HeaderList, Uint8Array>()
  #blocksVersion = 0
  /** The smallest table size that the client allowed since the last block. Undefined: the size has not changed. */
  #smallest: number | undefined

  /** Applies the client's SETTINGS_HEADER_TABLE_SIZE. The next block announces the new size (sections 4.2 and 6.3). */
  allowTable(bytes: number): void {
    const bytesMax = Math.min(bytes, encoderTableBytesMax)
    if (bytesMax === this.#table.bytesMax) return
    this.#smallest = Math.min(this.#smallest ?? bytesMax, bytesMax)
    this.#table.resize(this.#smallest)
    this.#table.resize(bytesMax)
  }

  /**
   * Encodes a list that is sent repeatedly. Pass the same object each time.
   *
   * Its fields are added to the dynamic table, so from the second time on the block consists of a few indexes. The returned
   * bytes are cached: do not change them.
   */
  encodeConstant(list: HeaderList): Uint8Array {
    if (this.#smallest === undefined && this.#blocksVersion === this.#table.version) {
      const known = this.#blocks.get(list)
      if (known !== undefined) return known
    }
    const { version } = this.#table
    const isResized = this.#smallest !== undefined
    const block = this.#encode(list, true)
    if (this.#table.version === version && !isResized) this.#cache(list, block)
    return block
  }

  /** Encodes a list that is sent once. It adds nothing to the dynamic table. */
  encode(list: HeaderList): Uint8Array {
    return this.#encode(list, false)
  }

  #cache(list: HeaderList, block: Uint8Array): void {
    if (this.#blocksVersion !== this.#table.version || this.#blocks.size >= encodedListCountMax) {
      this.#blocksVersion = this.#table.version
      this.#blocks = new Map()
    }
    this.#blocks.set(list, block)
  }

  #encode(list: HeaderList, isConstant: boolean): Uint8Array {
    const writer = new ByteWriter()
    this.#announceSize(writer)
    const { fields } = list
    for (let i = 0; i < fields.length; i += 2) {
      this.#field(writer, fields[i] as string, fields[i + 1] as string, isConstant)
    }
    return writer.copy()
  }

  #announceSize(writer: ByteWriter): void {
    const smallest = this.#smallest
    if (smallest === undefined) return
    this.#smallest = undefined
    if (smallest < this.#table.bytesMax) writeInteger(writer, 0x20, 5, smallest)
    writeInteger(writer, 0x20, 5, this.#table.bytesMax)
  }

  #field(writer: ByteWriter, name: string, value: string, isIndexed: boolean): void {
    const index = staticIndexes.get(`${name}\n${value}`) ?? this.#table.find(name, value)
    if (index !== undefined) {
      writeInteger(writer, 0x80, 7, index)
      return
    }
    const nameIndex = staticIndexes.get(name) ?? 0
    if (isIndexed) writeInteger(writer, 0x40, 6, nameIndex)
    else writeInteger(writer, 0, 4, nameIndex)
    if (nameIndex === 0) writeString(writer, name)
    writeString(writer, value)
    if (isIndexed) this.#table.insert(name, value)
  }
}

/** Maps "name\nvalue" to the index of each static field, and each name to the first index that has it. */
function indexStaticFields(): ReadonlyMap<string, number> {
  const indexes = new Map<string, number>()
  for (let index = staticFieldCount; index >= 1; index--) {
    const name = staticFields[2 * (index - 1)] as string
    const value = staticFields[2 * (index - 1) + 1] as string
    if (value !== '') indexes.set(`${name}\n${value}`, index)
    indexes.set(name, index)
  }
  return indexes
}

/** Integer representation (section 5.1). */
function writeInteger(writer: ByteWriter, pattern: number, prefixBits: number, value: number): void {
  const prefixMax = (1 << prefixBits) - 1
  if (value < prefixMax) {
    writer.u8(pattern | value)
    return
  }
  writer.u8(pattern | prefixMax)
  let rest = value - prefixMax
  for (; rest >= 128; rest = Math.floor(rest / 128)) writer.u8((rest % 128) | 0x80)
  writer.u8(rest)
}

/** String literal without Huffman coding (section 5.2). */
function writeString(writer: ByteWriter, text: string): void {
  writeInteger(writer, 0, 7, text.length)
  for (let i = 0; i < text.length; i++) writer.u8(text.charCodeAt(i))
}
