import { compareBytes, keyAfter } from '../../base/util/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { type KeyRange, localRange, type VisitorCalls } from './own-calls.ts'
import type { KeyMatches } from './page-data.ts'
import { textPattern } from './text-pattern.ts'

export interface KeySearch {
  readonly text: string
  /** The `next` of the step before, or empty. */
  readonly from: Uint8Array
  /** The user whose roles give the ranges to search, if the visitor may not read all keys. */
  readonly user: string | undefined
}

type Calls = Pick<VisitorCalls, 'range' | 'readableRanges'>

const keysPerCall = 1_000
/** One step ends after so many calls, bytes of keys, or matches. */
const callsMax = 25
const bytesMax = 8 * 1024 * 1024
const matchesMax = 20

const zero = Uint8Array.of(0)
const decoder = new TextDecoder()

/** One step of the search for keys that contain a text, in any case. etcd has no such call, so it reads all keys. */
export async function searchKeys(calls: Calls, search: KeySearch): Promise<KeyMatches> {
  try {
    return await searchRanges(calls, [{ key: zero, end: undefined }], search)
  } catch (error) {
    const isDenied = error instanceof GrpcError && error.status === grpcStatus.permissionDenied
    if (!isDenied || search.user === undefined) throw error
    return {
      ...(await searchRanges(calls, await calls.readableRanges(search.user), search)),
      isRestricted: true,
    }
  }
}

/** Searches the ranges in key order, each key once even if they overlap. */
async function searchRanges(
  calls: Calls,
  ranges: readonly KeyRange[],
  { text, from }: KeySearch,
): Promise<KeyMatches> {
  const pattern = textPattern(text)
  const keys: string[] = []
  let [position, scanned, bytes, callCount] = [from, 0, 0, 0]
  const paused = (): KeyMatches => ({ keys, scanned, next: base64(position) })
  for (const { key: first, end } of [...ranges].sort((left, right) => compareBytes(left.key, right.key))) {
    if (compareBytes(position, first) < 0) position = first
    while (end === undefined || compareBytes(position, end) < 0) {
      if (++callCount > callsMax || bytes > bytesMax) return paused()
      const { kvs, more } = await calls.range(localRange(position, end ?? zero, { limit: keysPerCall }))
      for (const { key } of kvs) {
        if (keys.length === matchesMax) return paused()
        if (pattern.test(decoder.decode(key))) keys.push(base64(key))
        position = keyAfter(key)
        scanned++
        bytes += key.length
      }
      if (more) continue
      if (end === undefined) return { keys, scanned }
      position = end
    }
  }
  return { keys, scanned }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
