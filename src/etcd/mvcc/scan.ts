import { compareBytes, equalBytes } from '../../base/util/index.ts'
import type { KeyRange, Pair } from '../../replication/tables/index.ts'
import type { KeyIndex } from './key-index.ts'
import { firstOfRoot, historyEnd, isHistoryOf, layerTag, rootLayer, spanSize, tagged } from './key-layers.ts'
import {
  historyKey,
  joinParts,
  type KeyBounds,
  linkChild,
  rowKeyOfHistory,
  rowModRevision,
  rowSub,
} from './rows.ts'
import { prefixRange, type Tables } from './tables.ts'
import { stepBack, type Version, versionOfHistory, versionOfRow } from './versions.ts'

/**
 * Called for each visible key in order, with the position of its record. `row` is the live row when the newest version
 * is the visible one; it is borrowed. Returns false to stop.
 */
export type Visit = (
  encodedKey: Uint8Array,
  modRevision: number,
  sub: number,
  row: Uint8Array | undefined,
) => boolean

/** Called for each key that did not exist at the revision, of which there can be very many. Returns false to stop. */
export type VisitAbsent = (encodedKey: Uint8Array) => boolean

/** Visits the newest version of each live key within `bounds`. Returns false when the visitor stopped. */
export function scanNewest(index: KeyIndex, bounds: KeyBounds, visit: Visit): boolean {
  return index.scan(bounds, (encodedKey, row) => visit(encodedKey, rowModRevision(row), rowSub(row), row))
}

/** As `scanNewest`, but as of `revision`. Merges the live keys with the keys in `history`. */
export function scanAt(
  { index, tables }: { index: KeyIndex; tables: Tables },
  revision: number,
  bounds: KeyBounds,
  visit: Visit,
  visitAbsent: VisitAbsent,
): boolean {
  const live = index.cursor(bounds)
  const historicKeys = keysInHistory(
    { tables, revision, layer: rootLayer, path: noPath },
    bounds.first,
    bounds.end,
  )
  let historic = historicKeys.next().value
  while (live.encodedKey !== undefined || historic !== undefined) {
    const order = compareHeads(live.encodedKey, historic?.encodedKey)
    const newest = order <= 0 ? versionOfRow(live.row) : undefined
    const isNewest = newest !== undefined && newest.revision <= revision
    const later = (order >= 0 ? historic?.later : undefined) ?? newest
    const version = isNewest ? newest : stepBackFrom(tables, later, revision)
    const encodedKey = (order <= 0 ? live.encodedKey : historic?.encodedKey) as Uint8Array
    if (version === undefined) {
      if (!visitAbsent(encodedKey)) return false
    } else if (!visit(encodedKey, version.revision, version.sub, isNewest ? live.row : undefined))
      return false
    if (order <= 0) live.advance()
    if (order >= 0) historic = historicKeys.next().value
  }
  return true
}

/** A key with rows in `history`. `later` is its first version or tombstone there after the requested revision. */
interface HistoricKey {
  readonly encodedKey: Uint8Array
  readonly later: Version | undefined
}

const noPath = new Uint8Array(0)

interface LayerScan {
  readonly tables: Tables
  readonly revision: number
  readonly layer: number
  /** Start of the encoded keys in this layer, which the links above it hold. */
  readonly path: Uint8Array
}

/**
 * Row key without the prefix of its layer. The root layer has no prefix. Creating a subarray there would take a quarter
 * of a scan's time.
 */
function afterTag(rowKey: Uint8Array, tagSize: number): Uint8Array {
  return tagSize === 0 ? rowKey : rowKey.subarray(tagSize)
}

/** After this many rows of one key in `history`, a seek is faster than reading on. Most keys have fewer. */
const walkedRowsMax = 32

/** Yields the keys of a layer and the layers below it, in order. */
function* keysInHistory(
  scan: LayerScan,
  lower: Uint8Array,
  upper: Uint8Array | undefined,
): Generator<HistoricKey, undefined, void> {
  const { tables, revision, layer, path } = scan
  const tagSize = layerTag(layer).length
  const range = layerRange(layer, lower, upper)
  const links = new RowCursor(tables, 'links', range)
  const rows = new RowCursor(tables, 'history', range)
  for (;;) {
    const rowKey = rows.pair === undefined ? undefined : rowKeyOfHistory(rows.pair.key)
    const link = links.pair
    if (link !== undefined && compareHeads(link.key, rowKey) < 0) {
      links.advance()
      const rest = link.key.subarray(tagSize)
      yield* keysInHistory(innerScan(scan, link), innerBound(lower, rest) ?? noPath, innerBound(upper, rest))
    } else if (rowKey !== undefined) {
      const later = firstAfter(rows, rowKey, revision)
      yield { encodedKey: joinParts(path, afterTag(rowKey, tagSize)), later }
    } else return undefined
  }
}

function stepBackFrom(tables: Tables, later: Version | undefined, revision: number): Version | undefined {
  return later === undefined ? undefined : stepBack(tables, later, revision)
}

/** Moves `rows` past one key and returns the key's first version or tombstone after `revision`. */
function firstAfter(rows: RowCursor, rowKey: Uint8Array, revision: number): Version | undefined {
  let first: Version | undefined
  for (let walked = 0; rows.pair !== undefined && isHistoryOf(rows.pair.key, rowKey); walked++) {
    const version = versionOfHistory(rows.pair.key)
    if (first === undefined && version.revision > revision) first = version
    if (first === undefined && walked === walkedRowsMax) rows.seek(historyKey(rowKey, revision + 1, 0))
    else if (first !== undefined && walked >= walkedRowsMax) rows.seek(historyEnd(rowKey))
    else rows.advance()
  }
  return first
}

/**
 * Bounds for the row keys of a layer. If a bound is longer than a span, the range includes the link row for its first
 * part.
 */
function layerRange(layer: number, lower: Uint8Array, upper: Uint8Array | undefined): KeyRange {
  const tag = layerTag(layer)
  const whole = prefixRange(tag)
  const first = tagged(tag, lower.subarray(0, spanSize))
  const range: KeyRange = { first: layer === rootLayer && first.length === 0 ? firstOfRoot : first }
  if (upper === undefined) {
    if (layer !== rootLayer && whole.end !== undefined) range.end = whole.end
  } else if (upper.length <= spanSize) {
    range.end = tagged(tag, upper)
  } else {
    range.end = tagged(tag, joinParts(upper.subarray(0, spanSize), Uint8Array.of(0)))
  }
  return range
}

function innerScan(scan: LayerScan, link: Pair): LayerScan {
  const rest = link.key.subarray(layerTag(scan.layer).length)
  return { ...scan, layer: linkChild(link.value), path: joinParts(scan.path, rest) }
}

/**
 * The rest of a bound inside the layer that a link row leads to. Undefined when the bound does not limit that layer.
 */
function innerBound(bound: Uint8Array | undefined, rest: Uint8Array): Uint8Array | undefined {
  if (bound === undefined || bound.length <= spanSize) return undefined
  return equalBytes(bound.subarray(0, spanSize), rest) ? bound.subarray(spanSize) : undefined
}

/** Compares two keys. Undefined sorts last. */
function compareHeads(left: Uint8Array | undefined, right: Uint8Array | undefined): number {
  if (left === undefined) return 1
  if (right === undefined) return -1
  return compareBytes(left, right)
}

class RowCursor {
  pair: Pair | undefined
  readonly #tables: Tables
  readonly #table: 'links' | 'history'
  readonly #range: KeyRange
  #pairs: Iterator<Pair, unknown>

  constructor(tables: Tables, table: 'links' | 'history', range: KeyRange) {
    this.#tables = tables
    this.#table = table
    this.#range = range
    this.#pairs = tables.range(table, range)
    this.advance()
  }

  advance(): void {
    const result = this.#pairs.next()
    this.pair = result.done === true ? undefined : result.value
  }

  seek(first: Uint8Array): void {
    this.#pairs = this.#tables.range(this.#table, { ...this.#range, first })
    this.advance()
  }
}
