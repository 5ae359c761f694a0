// What becomes of a record that is behind the watermark. The sender applies these rules with its own watermark, so the outcome
// does not depend on how fast tasks read. The receiver's watermark is greater only if it has left that sender out as idle.
import { emitsChanges, firstEndOf, type KeyedNode, lastEndOf, type Operator } from '../plan/index.ts'
import type { Line } from './packs.ts'

/**
 * Returns the entry to use for a `line` that is behind `watermarkMs`. It has the kind `l` (late) if no result can include it.
 * Otherwise it has the position at which it takes effect.
 */
export function behind<Given extends Line>(node: KeyedNode, line: Given, watermarkMs: number): Given {
  const { operator, isOrdered } = node
  const { timeMs } = line
  const late: Given = { ...line, kind: 'l', positionMs: timeMs }
  const moved: Given = { ...line, positionMs: watermarkMs }
  if (line.key === undefined) return moved
  switch (operator.kind) {
    case 'window':
      if (lastEndOf(operator.windows, timeMs) <= watermarkMs) return late
      return firstEndOf(operator.windows, timeMs) <= watermarkMs ? moved : line
    case 'session':
      return moved
    case 'stream-join':
      return timeMs + operator.withinMs < watermarkMs ? late : moved
    case 'lookup':
      return line.kind === '1' && node.late.length > 0 ? late : moved
    case 'process':
      return isOrdered ? late : line
    case 'table':
      // The row gets the watermark as its time: a receiver forgets a tombstone at the watermark, so no row may be older.
      return isOrdered ? moved : { ...moved, timeMs: watermarkMs }
    case 'aggregate':
    case 'table-join':
      return isOrdered ? moved : line
  }
}

/** Whether the entry is a change of a table. Such a change is never too late: it takes effect at its position. */
export function isChangeOfTable(node: KeyedNode, { kind }: Line): boolean {
  return emitsChanges(node) || (node.operator.kind === 'lookup' && kind === '0')
}

/** Whether a join has a result for a record of this port without a partner, and so for one without a key. */
export function keepsUnmatched(operator: Operator, port: 0 | 1): boolean {
  if (operator.kind === 'lookup') return operator.join === 'left' && port === 1
  return (
    operator.kind === 'stream-join' && (operator.join === 'outer' || (operator.join === 'left' && port === 0))
  )
}
