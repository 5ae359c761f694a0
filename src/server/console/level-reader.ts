import { keyAfter } from '../../base/util/index.ts'
import type { RangeResponse } from '../../etcd/codec/index.ts'
import { folderOf, hasPrefix, prefixEnd } from './key-level.ts'
import { localRange, type RangeRequest, type VisitorCalls } from './own-calls.ts'
import type { Level, LevelEntry } from './page-data.ts'

export interface LevelRequest {
  readonly prefix: Uint8Array
  /** The first key of the page. Empty: the first key of the level. */
  readonly from: Uint8Array
  readonly limit: number
  /** As in `folderOf`. */
  readonly separators: Uint8Array
}

/** Keys that one call reads. A level with many keys needs few calls, and one with many folders reads few keys in vain. */
const keysPerCall = 32
/** Folders with nothing but one folder inside are shown as one, down to this depth. */
const joinedFoldersMax = 16

type ReadRange = (key: Uint8Array, end: Uint8Array, changes: Partial<RangeRequest>) => Promise<RangeResponse>

/**
 * Reads a level of the key tree. etcd's API has no such call, and reading all keys below a prefix takes seconds for a million of
 * them. So this reader jumps over each folder. It only calls the method `Range`, with its errors.
 */
export async function readLevel(
  calls: Pick<VisitorCalls, 'range'>,
  { prefix, from, limit, separators }: LevelRequest,
): Promise<Level> {
  const range: ReadRange = (key, end, changes) => calls.range(localRange(key, end, changes))
  const end = prefixEnd(prefix)
  // The entries of the level. A folder comes with its first key, and is counted at the end.
  const found: (LevelEntry | { readonly folder: Uint8Array; readonly firstKey: Uint8Array })[] = []
  const finish = async (next?: Uint8Array): Promise<Level> => {
    const entries = await Promise.all(
      found.map((entry) => ('firstKey' in entry ? describeFolder(entry, separators, range) : entry)),
    )
    return next === undefined ? { entries } : { entries, next: base64(next) }
  }
  let position = from.length === 0 ? startOf(prefix) : from
  for (;;) {
    const { kvs, more } = await range(position, end, { limit: keysPerCall })
    let folder: Uint8Array | undefined
    for (const { key, modRevision, lease } of kvs) {
      if (folder !== undefined && hasPrefix(key, folder)) continue
      if (found.length === limit) return finish(key)
      folder = folderOf(prefix, key, separators)
      if (folder === undefined) {
        found.push({ key: base64(key), modRevision, hasLease: lease !== 0n })
        position = keyAfter(key)
      } else {
        found.push({ folder, firstKey: key })
        position = prefixEnd(folder)
      }
    }
    if (!more) return finish()
  }
}

async function describeFolder(
  { folder: outer, firstKey }: { readonly folder: Uint8Array; readonly firstKey: Uint8Array },
  separators: Uint8Array,
  range: ReadRange,
): Promise<LevelEntry> {
  const countIn = async (prefix: Uint8Array): Promise<number> =>
    (await range(prefix, prefixEnd(prefix), { countOnly: true })).count
  const count = await countIn(outer)
  let folder = outer
  for (let depth = 1; depth < joinedFoldersMax; depth++) {
    const inner = folderOf(folder, firstKey, separators)
    if (inner === undefined || (await countIn(inner)) !== count) break
    folder = inner
  }
  return { folder: base64(folder), count }
}

/** An empty key is no key, so the first possible one is a zero byte. */
function startOf(prefix: Uint8Array): Uint8Array {
  return prefix.length === 0 ? Uint8Array.of(0) : prefix
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
