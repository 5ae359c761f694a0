import { copyBytes } from '../../base/util/index.ts'
import type { KeyValue, OperationResult, TransactionResult, WatchEvent } from '../../etcd/mvcc/index.ts'
import type { KeyValueList } from '../api/index.ts'

/**
 * Results of the state machine contain its own memory. These functions copy them, so that a caller cannot change the state. Every
 * result with bytes must pass through one of them. `fields.ts` does the same for arguments.
 */
export function copyPair(pair: KeyValue): KeyValue {
  return { ...pair, key: copyBytes(pair.key), value: copyBytes(pair.value) }
}

export function copyPairs(pairs: readonly KeyValue[]): KeyValue[] {
  return pairs.map(copyPair)
}

export function copyEvent({ kind, pair, previous }: WatchEvent): WatchEvent {
  return { kind, pair: copyPair(pair), previous: previous === undefined ? undefined : copyPair(previous) }
}

export function copyTransactionResult(result: TransactionResult): TransactionResult {
  return { ...result, results: result.results.map(copyResult) }
}

function copyResult(result: OperationResult): OperationResult {
  switch (result.kind) {
    case 'range':
      return { ...result, pairs: copyPairs(result.pairs) }
    case 'put':
      return { ...result, previous: result.previous === undefined ? undefined : copyPair(result.previous) }
    case 'deleteRange':
      return { ...result, previous: copyPairs(result.previous) }
    case 'transaction':
      return copyTransactionResult(result)
  }
}

/** Bytes to copy before other work gets a turn. */
const turnBytesMax = 512 * 1024
/** Copying a pair takes as much time as this many bytes, in addition to its content. */
const pairBytes = 256

/**
 * Copies a list. Calls `yieldTurn` regularly, because lists can be long. The additional properties are not enumerable, so that
 * the result compares equal to a plain array.
 */
export async function copyList(
  pairs: readonly KeyValue[],
  { revision, count, more }: Pick<KeyValueList, 'revision' | 'count' | 'more'>,
  yieldTurn: () => Promise<void>,
): Promise<KeyValueList> {
  const copy: KeyValue[] = []
  let left = turnBytesMax
  for (const pair of pairs) {
    copy.push(copyPair(pair))
    left -= pairBytes + pair.key.length + pair.value.length
    if (left > 0) continue
    await yieldTurn()
    left = turnBytesMax
  }
  const properties = { revision: { value: revision }, count: { value: count }, more: { value: more } }
  return Object.defineProperties(copy, properties) as KeyValue[] & KeyValueList
}
