// Builds the cell of a key straight from the bytes of a chunk. Most of a snapshot consists of keys that can be built this way.
import { type Cell, copyRange, noCell, putNumber, putSize } from '../cells/index.ts'
import { type EffectDecoder, type Place, places } from './effect-decoder.ts'
import { forms, type KeyCell } from './key-cell.ts'
import {
  countSize,
  formOf,
  type SmallType,
  smallCountMax,
  smallSizeMax,
  smallTypes,
} from './small-collection.ts'
import { pageSize } from './strings.ts'
import { copyAndSum, mix, sumOfScalar } from './sums.ts'

const typeSums = Object.fromEntries(smallTypes.map((type) => [type, sumOfScalar(type)])) as Record<
  SmallType,
  number
>
/**
 * Scratch space for the packed items of one collection, with room for a size or number beyond the limit, and their fields' sums.
 */
const packed = new Uint8Array(smallSizeMax + 16)
const fieldSums = new Int32Array(smallCountMax)

/**
 * Reads a `string` effect, or a `create` effect with the items that follow it, and then perhaps the key's expiry. The cell is
 * what these effects would give one by one. It stops before an item that cannot simply be appended.
 */
export class KeyLoader {
  /** The first row that the last `load` has not used. */
  end = 0
  readonly #rows: EffectDecoder
  /** The end of what is in `packed`. */
  #at = 0

  constructor(rows: EffectDecoder) {
    this.#rows = rows
  }

  /** Returns a cell that is in no database, or `noCell` if the value is not small. `expiresAt` is the key's present expiry. */
  load(row: number, key: KeyCell, expiresAt: number | undefined): Cell {
    const rows = this.#rows
    if (rows.kindAt(row) === 'string') return this.#loadString(row, key, expiresAt)
    const type = smallTypeAt(rows, row)
    return type === undefined ? noCell : this.#loadItems(row, type, key, expiresAt)
  }

  #loadString(row: number, key: KeyCell, expiresAt: number | undefined): Cell {
    const rows = this.#rows
    const size = rows.sizeOf(row, places.value)
    if (size > pageSize) return noCell
    const first = rows.firstOf(row, places.value)
    key.create(rows.keys[row] as string, forms.string, size, this.#endAt(row + 1, expiresAt))
    key.setSum(copyAndSum(rows.bytes, first, size, key.bytes, key.valueFirst))
    return key.cell
  }

  #loadItems(createRow: number, type: SmallType, key: KeyCell, expiresAt: number | undefined): Cell {
    const rows = this.#rows
    const first = createRow + 1
    let sum = typeSums[type]
    let size = countSize
    let end = first
    for (; end - first < smallCountMax && this.#isItemAt(end, type); end++) {
      this.#at = size
      const fieldSum =
        type === 'list' ? this.#packNumber(end, places.field) : this.#packText(end, places.field)
      let valueSum = 0
      if (type === 'sortedSet') valueSum = this.#packNumber(end, places.value)
      else if (type !== 'set') valueSum = this.#packText(end, places.value)
      if (this.#at > smallSizeMax || !this.#comesLast(type, first, end, fieldSum)) break
      fieldSums[end - first] = fieldSum
      sum = (sum + mix(fieldSum, valueSum)) | 0
      size = this.#at
    }
    packed[0] = end - first
    key.create(rows.keys[createRow] as string, formOf(type), size, this.#endAt(end, expiresAt))
    copyRange(packed, 0, size, key.bytes, key.valueFirst)
    key.setSum(sum)
    return key.cell
  }

  #isItemAt(row: number, type: SmallType): boolean {
    const rows = this.#rows
    if (!rows.continuesAt(row) || rows.kindAt(row) !== type || !rows.hasValueAt(row)) return false
    return type !== 'set' || rows.sizeOf(row, places.value) === 0
  }

  /** Whether the item is certainly new, and belongs after those from the row `first` on. */
  #comesLast(type: SmallType, first: number, row: number, fieldSum: number): boolean {
    const rows = this.#rows
    if (row === first) return true
    if (type === 'list') return rows.numberAt(row - 1, places.field) < rows.numberAt(row, places.field)
    for (let at = 0; at < row - first; at++) if (fieldSums[at] === fieldSum) return false
    if (type !== 'sortedSet') return true
    const [before, score] = [rows.numberAt(row - 1, places.value), rows.numberAt(row, places.value)]
    return (
      before < score ||
      (before === score && rows.textAt(row - 1, places.field) < rows.textAt(row, places.field))
    )
  }

  /** Sets `end` to this row, or to the next if this one has the key's expiry. Returns the expiry that the key then has. */
  #endAt(row: number, expiresAt: number | undefined): number | undefined {
    const rows = this.#rows
    const isExpiry = rows.continuesAt(row) && rows.kindAt(row) === 'expiry'
    this.end = isExpiry ? row + 1 : row
    if (!isExpiry) return expiresAt
    return rows.hasValueAt(row) ? rows.numberAt(row, places.value) : undefined
  }

  /** Appends a number to `packed`. This and `#packText` return the checksum term of what they have packed. */
  #packNumber(row: number, place: Place): number {
    const number = this.#rows.numberAt(row, place)
    if (this.#at <= smallSizeMax) this.#at = putNumber(packed, this.#at, number)
    return sumOfScalar(number)
  }

  /** Appends a text to `packed`. A text that does not fit only advances `#at`, so that the caller notices the overflow. */
  #packText(row: number, place: Place): number {
    const rows = this.#rows
    const size = rows.sizeOf(row, place)
    if (this.#at + size > smallSizeMax) {
      this.#at += size
      return 0
    }
    const at = putSize(packed, this.#at, size)
    this.#at = at + size
    return copyAndSum(rows.bytes, rows.firstOf(row, place), size, packed, at)
  }
}

/** The type that a `create` effect names, if such a collection begins small. */
export function smallTypeAt(rows: EffectDecoder, row: number): SmallType | undefined {
  for (const type of smallTypes) if (rows.hasTextAt(row, places.value, type)) return type
  return undefined
}
