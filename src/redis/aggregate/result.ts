import { assert, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Result, Value } from './contract.ts'
import { Budget } from './limits.ts'
import { formatNumber, formatUnits, isList, isSelection, itemsOf, measureList, sizeOf } from './values.ts'

/** A row with more names and values than this is measured in steps. */
const shortRowMax = 256

/** The rows of a finished pipeline. Each row has alternating names and values. */
export class ResultRows implements Result {
  /** The number that replies give as the total. */
  total = 0
  readonly #rows: (readonly Value[] | undefined)[] = []
  #readCount = 0
  #sizeBytes = 0;

  /** Throws `Refused` at a limit of the budget. */
  *add(row: readonly Value[], budget: Budget): Steps<void> {
    if (row.length > shortRowMax) yield* measureList(row, budget)
    const size = sizeOf(row)
    budget.hold(size)
    budget.checkRowCount(this.#rows.push(row))
    this.#sizeBytes += size
  }

  rowsLeft(): number {
    return this.#rows.length - this.#readCount
  }

  sizeBytes(): number {
    return this.#sizeBytes
  }

  *read(count: number, version: 2 | 3): Steps<Reply> {
    assert(count >= 0, 'a page has no negative size')
    // The memory of the rows bounds this work, so the budget only paces it.
    const budget = new Budget({ workUnitsMax: Number.POSITIVE_INFINITY })
    const replies: Reply[] = version === 2 ? [this.total] : []
    for (let left = count; left > 0 && this.rowsLeft() > 0; left--) {
      const row = this.#rows[this.#readCount] as readonly Value[]
      this.#rows[this.#readCount++] = undefined
      this.#sizeBytes -= sizeOf(row)
      const items = yield* repliesOf(row, budget)
      replies.push(version === 2 ? items : { map: ['extra_attributes', { map: items }, 'values', []] })
    }
    if (version === 2) return replies
    const head = ['attributes', [], 'format', { status: 'STRING' }]
    return { map: [...head, 'results', replies, 'total_results', this.total, 'warning', []] }
  }
}

/** Numbers are strings in both versions of the protocol. */
function* repliesOf(values: readonly Value[], budget: Budget): Steps<Reply[]> {
  const replies: Reply[] = []
  budget.pace(2)
  if (budget.takePause()) yield
  for (const value of values) {
    if (typeof value === 'number') replies.push(formatNumber(value))
    else if (typeof value === 'string' || value === null) replies.push(value)
    else if (isSelection(value)) replies.push(value.text)
    else {
      const items = yield* repliesOf(itemsOf(value), budget)
      replies.push(isList(value) ? items : { map: items })
    }
    budget.pace(typeof value === 'number' && !Number.isSafeInteger(value) ? formatUnits : 1)
    if (budget.takePause()) yield
  }
  return replies
}
