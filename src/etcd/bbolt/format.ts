import { ByteReader, ByteWriter } from '../../base/util/index.ts'

/**
 * All numbers are little-endian.
 *   page    = u64 number | u16 kind | u16 elements | u32 overflow pages | content
 *   leaf    = (u32 flags | u32 position | u32 key size | u32 value size)* | keys and values
 *   branch  = (u32 position | u32 key size | u64 page)* | keys
 *   bucket  = u64 root page (0: inline) | u64 sequence | [leaf page without padding]     the value of an entry with flag 1
 *   meta    = u32 magic | u32 version | u32 page size | u32 flags | bucket | u64 page of free list | u64 pages
 *             | u64 transaction | u64 checksum over all before
 * A position counts from the start of its element.
 */
export const pageHeadSize = 16
export const elementSize = 16
export const bucketHeadSize = 16
export const pageKind = { branch: 0x01, leaf: 0x02, meta: 0x04, freeList: 0x10 } as const
export const bucketFlag = 1

const magic = 0xed0c_daed
const formatVersion = 2
const metaSize = 64
export const checkedSize: number = metaSize - 8

export interface Meta {
  readonly pageSize: number
  /** Page of the root bucket. Its pairs are the buckets. */
  readonly root: number
  readonly freeList: number
  /** Pages in use. The file may be longer. */
  readonly pageCount: number
  readonly transaction: number
}

export interface PageHead {
  readonly page: number
  readonly kind: number
  readonly count: number
  readonly overflow: number
}

export function writePageHead(to: ByteWriter, head: PageHead): void {
  to.u53(head.page)
  to.u16(head.kind)
  to.u16(head.count)
  to.u32(head.overflow)
}

/** Reads the head of a page. Returns undefined if its page number is too large for any file. */
export function readPageHead(bytes: Uint8Array): PageHead | undefined {
  const reader = new ByteReader(bytes)
  const page = readNumber(reader)
  if (page === undefined) return undefined
  return { page, kind: reader.u16(), count: reader.u16(), overflow: reader.u32() }
}

export function writeMeta(to: ByteWriter, meta: Meta): void {
  const fields = new ByteWriter(metaSize)
  fields.u32(magic)
  fields.u32(formatVersion)
  fields.u32(meta.pageSize)
  fields.u32(0)
  fields.u53(meta.root)
  fields.u53(0)
  fields.u53(meta.freeList)
  fields.u53(meta.pageCount)
  fields.u53(meta.transaction)
  to.raw(fields.view())
  to.u64(metaChecksum(fields.view()))
}

/** Returns undefined if the bytes after the head of the page are no valid meta. */
export function readMeta(page: Uint8Array): Meta | undefined {
  if (page.length < pageHeadSize + metaSize) return undefined
  const content = page.subarray(pageHeadSize, pageHeadSize + metaSize)
  const reader = new ByteReader(content)
  if (reader.u32() !== magic || reader.u32() !== formatVersion) return undefined
  if (new ByteReader(content, checkedSize).u64() !== metaChecksum(content)) return undefined
  const pageSize = reader.u32()
  reader.u32()
  const root = readNumber(reader)
  reader.u64()
  // A file without a free list has the highest u64 here.
  const freeList = readNumber(reader) ?? 0
  const pageCount = readNumber(reader)
  const transaction = readNumber(reader)
  if (root === undefined || pageCount === undefined || transaction === undefined) return undefined
  return { pageSize, root, freeList, pageCount, transaction }
}

/** Reads a u64. Returns undefined if it is above 2^53 - 1, which no valid file needs. */
export function readNumber(reader: ByteReader): number | undefined {
  const number = reader.u64()
  return number > BigInt(Number.MAX_SAFE_INTEGER) ? undefined : Number(number)
}

/** 64-bit FNV-1a over the fields before the checksum. */
export function metaChecksum(meta: Uint8Array): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n
  for (const byte of meta.subarray(0, checkedSize))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n)
  return hash
}
