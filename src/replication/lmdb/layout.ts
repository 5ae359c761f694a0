import { QuorateError } from '../../base/util/index.ts'

/**
 * The layout of a store file on 64-bit machines, all little-endian: MDB_page, MDB_meta, MDB_db, MDB_node and MDB_ovpage in mdb.c
 * of lmdb 3.5.12. Tests compare it with files that the library wrote.
 *
 *   page = u64 number | u64 transaction | u16 zero | u16 kind | u16 places end | u16 nodes begin | u16 place* | nodes
 *   root = page header | u32 magic | u32 version | u64 zero | u64 map size | free pages | main tree | u64 last page |
 *          u64 transaction | u64 boot
 *   tree = u32 page size (in free pages) | u16 flags | u16 depth | u64 branches | u64 leaves | u64 overflow pages |
 *          u64 entries | u64 number of its first page
 *   node = u32 data size | u16 flags | u16 key size | key | data
 *   node of a branch = u48 number of a page | u16 key size | key
 *   large data = u64 number of its first page | u64 transaction | u64 pages
 *   large page = u64 number | u64 transaction | u16 zero | u16 kind | u32 pages | data
 *   free list = u64 count | i64 entry*; an entry is 0, a page, or -n before the first of n pages
 *
 * Places count from the end of the page header. Pages 0 and 1 start with the roots of even and odd transactions. The last synced
 * root is in the second half of page 0; there the fields before the map size are missing.
 */
export const headerBytes = 24
export const nodeHeaderBytes = 8
export const largeDataBytes = 24
export const treeBytes = 48
export const depthMax = 32
export const pageKinds = { branch: 1, leaf: 2, large: 4, root: 8 } as const
export const nodeKinds = { large: 1, tree: 2 } as const

export const magic = 0xbeefc0de
export const version = 2
const noPage = 2n ** 64n - 1n
/** The flags of a root: MDB_INTEGERKEY, which the tree of free pages has, and a flag that the npm package adds. */
const rootFlags = 0x0808
/** Set in a root that was not synced when it was written. */
const provisionalFlag = 0x1000
/** The largest plausible map size. No supported platform gives a process more address space. */
const mapBytesMax = 2 ** 46

export interface Tree {
  readonly flags: number
  readonly depth: number
  readonly branches: number
  readonly leaves: number
  readonly overflows: number
  readonly entries: number
  /** Undefined if the tree is empty. */
  readonly firstPage: number | undefined
}

export interface Root {
  readonly pageSize: number
  readonly transaction: number
  readonly isProvisional: boolean
  readonly lastPage: number
  readonly freePages: Tree
  readonly main: Tree
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

export function damage(path: string, page: number, what: string): QuorateError {
  return new QuorateError('data-damaged', `${path}, page ${page}: ${what}`)
}

export function readU64(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32
}

export function readTree(view: DataView, at: number): Tree {
  const firstPage = view.getBigUint64(at + 40, true)
  return {
    flags: view.getUint16(at + 4, true),
    depth: view.getUint16(at + 6, true),
    branches: readU64(view, at + 8),
    leaves: readU64(view, at + 16),
    overflows: readU64(view, at + 24),
    entries: readU64(view, at + 32),
    firstPage: firstPage === noPage ? undefined : Number(firstPage),
  }
}

/**
 * Returns the root that lmdb starts from with `safeRestore`, from the first two pages (mdb_env_pick_meta, mdb_env_open).
 * Error `data-damaged` if any of the three roots is invalid.
 */
export function readStartRoot(path: string, head: Uint8Array, pageSize: number): Root {
  const view = viewOf(head)
  for (const page of [0, 1]) {
    if (view.getUint16(page * pageSize + 18, true) !== pageKinds.root)
      throw damage(path, page, 'it is not a root')
  }
  const read = (at: number): Root => {
    const problem = problemOfRoot(view, at, pageSize)
    if (problem !== undefined)
      throw damage(path, Math.floor(at / pageSize), `the root at ${at} has ${problem}`)
    return readRoot(view, at)
  }
  const [even, synced, odd] = [read(0), read(pageSize / 2), read(pageSize)]
  const safe = saferOf(saferOf(even, odd), synced)
  const newest = even.transaction >= odd.transaction ? even : odd
  // If the newest root is of another transaction, lmdb overwrites it with the safe one. Otherwise it reads page 0 for an even
  // transaction, and page 1 for an odd one.
  if (newest.transaction !== safe.transaction) return safe
  return { ...(safe.transaction % 2 === 0 ? even : odd), transaction: safe.transaction }
}

function problemOfRoot(view: DataView, at: number, pageSize: number): string | undefined {
  const { transaction, lastPage } = readRoot(view, at)
  const mapBytes = readU64(view, at + 40)
  if (view.getUint32(at + 48, true) !== pageSize) return 'a different page size'
  if ((view.getUint16(at + 52, true) & ~provisionalFlag) !== rootFlags) return 'unknown flags'
  if (view.getUint16(at + 100, true) !== 0) return 'a main tree with unknown flags'
  if (mapBytes > mapBytesMax || (lastPage + 1) * pageSize > mapBytes) return 'an impossible size'
  if (!Number.isSafeInteger(transaction)) return 'an impossible transaction number'
  return undefined
}

function readRoot(view: DataView, at: number): Root {
  return {
    pageSize: view.getUint32(at + 48, true),
    transaction: readU64(view, at + 152),
    isProvisional: (view.getUint16(at + 52, true) & provisionalFlag) !== 0,
    lastPage: readU64(view, at + 144),
    freePages: readTree(view, at + 48),
    main: readTree(view, at + 96),
  }
}

/** The two roots of a store without any commit (mdb_env_init_meta). */
export function emptyRoots(): Uint8Array {
  const pageSize = 4096
  const bytes = new Uint8Array(2 * pageSize)
  const view = viewOf(bytes)
  for (const page of [0, 1]) {
    const at = page * pageSize
    view.setUint32(at, page, true)
    view.setUint16(at + 18, pageKinds.root, true)
    view.setUint32(at + 24, magic, true)
    view.setUint32(at + 28, version, true)
    view.setUint32(at + 40, bytes.length, true)
    view.setUint32(at + 48, pageSize, true)
    view.setUint16(at + 52, rootFlags, true)
    view.setBigUint64(at + 88, noPage, true)
    view.setBigUint64(at + 136, noPage, true)
    view.setUint32(at + 144, 1, true)
  }
  return bytes
}

/** Returns the newer of two roots, or the older one if the newer is provisional. Source: mdb_pick_meta. */
function saferOf(left: Root, right: Root): Root {
  const newer = left.transaction >= right.transaction ? left : right
  if (right.transaction === 0) return left
  if (!newer.isProvisional) return newer
  return left.transaction > right.transaction ? right : left
}
