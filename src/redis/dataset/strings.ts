/**
 * Strings in cells. One of up to `pageSize` bytes is the value in its key's cell. A longer one has a cell for each page, so a
 * write copies only what it touches, and its value is `u32 size | i32 cell of each page`. A page of zeros needs no cell.
 *
 * Each function takes the open cell of the key.
 */
import {
  allocateMemory,
  assert,
  freeMemory,
  latin1FromBytes,
  latin1FromRange,
  putCharacters,
  putLatin1,
  stringOf,
  type Text,
} from '../../base/util/index.ts'
import { type Cell, copyRange, costOf, noCell } from '../cells/index.ts'
import type { KeyCell } from './key-cell.ts'
import { sumOfBytes, sumOfText } from './sums.ts'

export const pageSize: number = 16 * 1024
const wordSize = 4
const freedPerStep = 64

/** The room that `fillString` needs in a new cell. */
export function roomFor(text: Text): number {
  return text.length <= pageSize ? text.length : 0
}

export function fillString(key: KeyCell, text: Text): void {
  if (text.length <= pageSize) putCharacters(key.page, key.valueFirst, text)
  else {
    resize(key, text.length)
    put(key, 0, stringOf(text))
  }
  key.setSum(sumOf(key))
}

export function stringSize(key: KeyCell): number {
  return key.isPaged ? key.numbers.getUint32(key.valueFirst, true) : key.valueEnd - key.valueFirst
}

/** The memory outside the key's cell. Pages of zeros count, because any write may fill them. */
export function pageBytes(key: KeyCell): number {
  const size = stringSize(key)
  const rest = size % pageSize
  return Math.floor(size / pageSize) * costOf(pageSize) + (rest === 0 ? 0 : costOf(rest))
}

/** The bytes [first, end), as far as the string has them. */
export function sliceString(key: KeyCell, first: number, wantedEnd: number): string {
  assert(first >= 0, 'a slice begins within its string')
  const end = Math.min(wantedEnd, stringSize(key))
  if (first >= end) return ''
  if (!key.isPaged) return latin1FromRange(key.bytes, key.valueFirst + first, key.valueFirst + end)
  const { cells } = key
  const single = end - first <= pageSize - (first % pageSize) ? pageAt(key, first) : noCell
  if (single !== noCell) {
    const offset = cells.offsetOf(single) + (first % pageSize)
    return latin1FromRange(cells.pageOf(single).bytes, offset, offset + end - first)
  }
  const joined = allocateMemory(end - first)
  for (let at = first; at < end;) {
    const size = Math.min(end - at, pageSize - (at % pageSize))
    const page = pageAt(key, at)
    if (page === noCell) joined.fill(0, at - first, at - first + size)
    else {
      const offset = cells.offsetOf(page) + (at % pageSize)
      copyRange(cells.pageOf(page).bytes, offset, offset + size, joined, at - first)
    }
    at += size
  }
  const text = latin1FromBytes(joined)
  if (joined.length > pageSize) freeMemory(joined)
  return text
}

/** Gives the string this size, with zeros for new bytes, and writes as much of the part as fits. */
export function writeString(key: KeyCell, offset: number, part: string, size: number): void {
  resize(key, size)
  put(key, offset, part.slice(0, Math.max(0, size - offset)))
  key.setSum(sumOf(key))
}

/** Frees the pages from this one on, in steps. */
export function dropPages(key: KeyCell, firstPage: number): void {
  const { cells } = key
  const pages: Cell[] = []
  for (let at = firstPage * pageSize; at < stringSize(key); at += pageSize) pages.push(pageAt(key, at))
  cells.drop({
    freeSome() {
      for (const page of pages.splice(-freedPerStep)) if (page !== noCell) cells.free(page)
      return pages.length > 0
    },
  })
}

function resize(key: KeyCell, size: number): void {
  const before = stringSize(key)
  if (size === before) return
  if (size > pageSize !== key.isPaged) changeForm(key, size)
  else if (key.isPaged) resizePages(key, before, size)
  else {
    const kept = Math.min(before, size)
    const first = key.splice(key.valueFirst + kept, before - kept, size - kept)
    key.bytes.fill(0, first, key.valueEnd)
  }
}

function changeForm(key: KeyCell, size: number): void {
  const kept = sliceString(key, 0, size)
  if (key.isPaged) dropPages(key, 0)
  key.setForm(key.form, !key.isPaged)
  key.clearValue(key.isPaged ? wordSize : size)
  if (key.isPaged) resizePages(key, 0, size)
  put(key, 0, kept)
}

function resizePages(key: KeyCell, before: number, size: number): void {
  const [countBefore, count] = [Math.ceil(before / pageSize), Math.ceil(size / pageSize)]
  const keptCount = Math.min(countBefore, count)
  if (count < countBefore) dropPages(key, count)
  const first = key.splice(
    key.valueFirst + wordSize * (1 + keptCount),
    wordSize * (countBefore - keptCount),
    wordSize * (count - keptCount),
  )
  for (let at = first; at < key.valueEnd; at += wordSize) key.numbers.setInt32(at, noCell, true)
  key.numbers.setUint32(key.valueFirst, size, true)
  const lastAt = (keptCount - 1) * pageSize
  const last = keptCount === 0 ? noCell : pageAt(key, lastAt)
  if (last === noCell) return
  const { cells } = key
  const [oldSize, newSize] = [cells.sizeOf(last), Math.min(pageSize, size - lastAt)]
  cells.resize(last, newSize)
  cells.pageOf(last).bytes.fill(0, cells.offsetOf(last) + oldSize, cells.offsetOf(last) + newSize)
}

/** Writes `part` at `offset`. The string must be long enough already. */
function put(key: KeyCell, offset: number, part: string): void {
  if (!key.isPaged) {
    putLatin1(key.bytes, key.valueFirst + offset, part)
    return
  }
  const { cells } = key
  for (let done = 0; done < part.length;) {
    const at = offset + done
    const piece = part.slice(done, done + pageSize - (at % pageSize))
    let page = pageAt(key, at)
    if (page === noCell) {
      const size = Math.min(pageSize, stringSize(key) - at + (at % pageSize))
      page = cells.take(size)
      key.numbers.setInt32(wordOf(key, at), page, true)
      if (piece.length < size)
        cells.pageOf(page).bytes.fill(0, cells.offsetOf(page), cells.offsetOf(page) + size)
    }
    putLatin1(cells.pageOf(page).bytes, cells.offsetOf(page) + (at % pageSize), piece)
    done += piece.length
  }
}

function sumOf(key: KeyCell): number {
  if (!key.isPaged) return sumOfBytes(key.bytes, key.valueFirst, key.valueEnd)
  const { cells } = key
  const charCodeAt = (at: number): number => {
    const page = pageAt(key, at)
    return page === noCell ? 0 : (cells.pageOf(page).bytes[cells.offsetOf(page) + (at % pageSize)] as number)
  }
  return sumOfText({ length: stringSize(key), charCodeAt })
}

/** The page with this byte of the string. */
function pageAt(key: KeyCell, at: number): Cell {
  return key.numbers.getInt32(wordOf(key, at), true)
}

function wordOf(key: KeyCell, at: number): number {
  return key.valueFirst + wordSize * (1 + Math.floor(at / pageSize))
}
