// Builds the cell of a key straight from the bytes of a chunk. A snapshot is little else than such keys.
import { type Cell, copyRange, noCell, putNumber, putSize, sizeOfNumber, sizeOfSize } from '../cells/index.ts'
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
import { mix, sumOfBytes, sumOfScalar } from './sums.ts'

/**
 * Reads a `string` effect, or a `create` effect with the items that follow it, and then perhaps the key's expiry. The cell is
 * what these effects would give one by one. It stops before an item that needs more than to be appended.
 */
export class KeyLoader {
  /** The first row that the last `load` has not used. */
  end = 0
  readonly #rows: EffectDecoder
  readonly #fieldSums = new Int32Array(smallCountMax)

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
    copyRange(rows.bytes, first, first + size, key.bytes, key.valueFirst)
    key.setSum(sumOfBytes(rows.bytes, first, first + size))
    return key.cell
  }

  #loadItems(createRow: number, type: SmallType, key: KeyCell, expiresAt: number | undefined): Cell {
    const rows = this.#rows
    const first = createRow + 1
    const isFieldNumber = type === 'list'
    const isValueNumber = type === 'sortedSet'
    let sum = sumOfScalar(type)
    let size = countSize
    let end = first
    for (; end - first < smallCountMax && this.#isItemAt(end, type); end++) {
      const valueSize = type === 'set' ? 0 : this.#packedSizeOf(end, places.value, isValueNumber)
      const itemSize = this.#packedSizeOf(end, places.field, isFieldNumber) + valueSize
      if (size + itemSize > smallSizeMax) break
      const fieldSum = this.#sumOf(end, places.field, isFieldNumber)
      if (!this.#comesLast(type, first, end, fieldSum)) break
      this.#fieldSums[end - first] = fieldSum
      sum = (sum + mix(fieldSum, this.#sumOf(end, places.value, isValueNumber))) | 0
      size += itemSize
    }
    key.create(rows.keys[createRow] as string, formOf(type), size, this.#endAt(end, expiresAt))
    key.setSum(sum)
    const { bytes, valueFirst } = key
    bytes[valueFirst] = end - first
    for (let row = first, at = valueFirst + countSize; row < end; row++) {
      at = this.#pack(row, places.field, isFieldNumber, bytes, at)
      if (type !== 'set') at = this.#pack(row, places.value, isValueNumber, bytes, at)
    }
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
    for (let at = 0; at < row - first; at++) if (this.#fieldSums[at] === fieldSum) return false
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

  #packedSizeOf(row: number, place: Place, isNumber: boolean): number {
    if (isNumber) return sizeOfNumber(this.#rows.numberAt(row, place))
    const size = this.#rows.sizeOf(row, place)
    return sizeOfSize(size) + size
  }

  #sumOf(row: number, place: Place, isNumber: boolean): number {
    const rows = this.#rows
    if (isNumber) return sumOfScalar(rows.numberAt(row, place))
    const first = rows.firstOf(row, place)
    return sumOfBytes(rows.bytes, first, first + rows.sizeOf(row, place))
  }

  #pack(row: number, place: Place, isNumber: boolean, bytes: Uint8Array, at: number): number {
    const rows = this.#rows
    if (isNumber) return putNumber(bytes, at, rows.numberAt(row, place))
    const first = rows.firstOf(row, place)
    const size = rows.sizeOf(row, place)
    const textAt = putSize(bytes, at, size)
    copyRange(rows.bytes, first, first + size, bytes, textAt)
    return textAt + size
  }
}

/** The type that a `create` effect names, if such a collection begins small. */
export function smallTypeAt(rows: EffectDecoder, row: number): SmallType | undefined {
  for (const type of smallTypes) if (rows.hasTextAt(row, places.value, type)) return type
  return undefined
}
