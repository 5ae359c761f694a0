import { copyBytes, keyAfter } from '../../base/util/index.ts'
import type { KeyRange, Pair, StoreReader, TableName } from './contract.ts'

/** The number of pairs that are read with one scan. Starts small, because many ranges need only one pair. */
const firstSlicePairs = 16
const slicePairsMax = 256
/** A slice ends after the pair that passes this size, so that large values are not read ahead. */
const sliceBytesMax = 64 * 1024

/** Implements `range` with one `scan` for each slice. So no cursor stays open between two pairs. */
export function* rangeInSlices(
  reader: Pick<StoreReader, 'scan'>,
  table: TableName,
  range: KeyRange,
): IterableIterator<Pair> {
  let rest = range
  let left = range.limit ?? Number.POSITIVE_INFINITY
  for (let pairs = firstSlicePairs; left > 0; pairs = slicePairsMax) {
    const limit = Math.min(pairs, left)
    const found: Pair[] = []
    let bytes = 0
    const isWhole = reader.scan(table, { ...rest, limit }, (key, value) => {
      found.push({ key, value: copyBytes(value) })
      bytes += value.length
      return bytes <= sliceBytesMax
    })
    for (const pair of found) yield pair
    const last = found.at(-1)
    if (last === undefined || (isWhole && found.length < limit)) return
    left -= found.length
    rest = range.reverse === true ? { ...range, end: last.key } : { ...range, first: keyAfter(last.key) }
  }
}
