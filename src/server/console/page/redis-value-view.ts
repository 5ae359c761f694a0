import { type ComponentChild, h } from 'preact'
import { indentJson } from '../../../base/text/index.ts'
import type { RedisStreamGroup } from '../redis-data.ts'
import { fromBase64, hexLines, nameOf, textOf } from './bytes.ts'
import { countOf, countText, durationText, sizeText } from './format.ts'
import { factsView, piecesView, tableView } from './list-parts.ts'
import type { Cell, RedisPages, ValuePage } from './redis-pages.ts'

export const typeTexts: Readonly<Record<string, string>> = {
  string: 'string',
  hash: 'hash',
  list: 'list',
  set: 'set',
  zset: 'sorted set',
  stream: 'stream',
  'ReJSON-RL': 'JSON',
}

/** The name of the length, and the headings of the columns. */
const layouts: Readonly<Record<string, readonly [length: string, ...columns: string[]]>> = {
  hash: ['Fields', 'Field', 'Value'],
  list: ['Elements', 'Index', 'Element'],
  set: ['Members', 'Member'],
  zset: ['Members', 'Member', 'Score'],
  stream: ['Entries', 'Id, newest first', 'Fields'],
  'ReJSON-RL': ['Values', 'Path', 'JSON'],
}
/** A longer cell is folded. */
const lineSizeMax = 120
const byName = new Intl.Collator('en', { numeric: true })
/** Contents are cached, because the page is drawn every second, and formatting a long value takes a while. */
const contents = new WeakMap<ValuePage, ComponentChild>()

export function typeTag(type: string): ComponentChild {
  return h('span', { class: `tag type-${type}` }, typeTexts[type] ?? type)
}

export function ttlText(ttlMs: number): string {
  return durationText(Math.ceil(ttlMs / 1_000))
}

/** `back` is the address of the list. */
export function valueView(pages: RedisPages, back: string): ComponentChild {
  const { key, page, error } = pages
  return h(
    'article',
    { class: 'key-pane', 'aria-label': 'Selected key' },
    h('a', { class: 'back', href: back }, '‹ All keys'),
    h('h2', { class: 'key-name' }, nameOf(key) || '""'),
    error !== undefined && h('p', { class: 'notice bad' }, error.message),
    page === null && h('p', { class: 'notice warning' }, 'This key does not exist, or has expired.'),
    page === undefined && error === undefined && h('p', { class: 'quiet-text' }, 'Reading …'),
    page && [keyFactsView(page), groupsView(page.groups), stepsView(pages, page), contentOf(page)],
  )
}

function keyFactsView({ type, ttlMs, bytes, length }: ValuePage): ComponentChild {
  return factsView({
    Type: typeTexts[type] ?? type,
    [layouts[type]?.[0] ?? 'Length']: type === 'string' ? sizeText(length) : countText(length),
    Expires: ttlMs === undefined ? 'never' : `in ${ttlText(ttlMs)}`,
    Memory: sizeText(bytes),
  })
}

function stepsView(pages: RedisPages, { next }: ValuePage): ComponentChild {
  const { pageNumber } = pages
  const button = (text: string, disabled: boolean, onClick: () => void): ComponentChild =>
    h('button', { type: 'button', class: 'quiet', disabled, onClick }, text)
  return (
    (pageNumber > 1 || next !== undefined) &&
    h(
      'div',
      { class: 'steps' },
      button('‹ Previous', pageNumber === 1, () => pages.back()),
      h('span', { class: 'quiet-text' }, `Page ${countText(pageNumber)}`),
      button('Next ›', next === undefined, () => pages.forward()),
    )
  )
}

function groupsView(groups: readonly RedisStreamGroup[]): ComponentChild {
  const rows = groups.map(({ name, consumerCount, pendingCount, lag, lastId }) => [
    nameOf(fromBase64(name)),
    ...[consumerCount, pendingCount, lag].map(countText),
    lastId,
  ])
  return (
    rows.length > 0 &&
    tableView('Consumer groups', ['Consumer group', 'Consumers', 'Pending', 'Lag', 'Last delivered'], rows)
  )
}

function contentOf(page: ValuePage): ComponentChild {
  const content = contents.get(page) ?? contentView(page)
  contents.set(page, content)
  return content
}

function contentView({ type, rows, length }: ValuePage): ComponentChild {
  if (type === 'string') {
    const bytes = rows[0]?.[0]?.bytes ?? new Uint8Array(0)
    if (length === 0) return h('p', { class: 'quiet-text' }, 'The value is empty.')
    return h('pre', { class: 'value', tabindex: 0 }, piecesView(wholeText(bytes, bytes.length < length)))
  }
  if (rows.length === 0) return h('p', { class: 'quiet-text' }, 'Nothing is here.')
  const columns = layouts[type]?.slice(1) ?? []
  const table = (cells: readonly (readonly ComponentChild[])[]): ComponentChild =>
    h('div', { class: `redis-rows of-${type}` }, tableView('Value', columns, cells))
  if (type === 'stream') return table(rows.map(entryCells))
  const label = (row: readonly Cell[]): string => nameOf(row[0]?.bytes.subarray(0, 64) ?? new Uint8Array(0))
  const isOrdered = type === 'list' || type === 'zset' || type === 'ReJSON-RL'
  const sorted = isOrdered ? rows : rows.toSorted((one, other) => byName.compare(label(one), label(other)))
  return table(sorted.map((row) => row.map(cellView)))
}

function entryCells([id, count, ...cells]: readonly Cell[]): readonly ComponentChild[] {
  const [idText = '', countedText] = [id, count].map((cell) => cell && textOf(cell.bytes))
  const time = new Date(Number.parseInt(idText, 10))
  const leftCount = Number(countedText) - cells.length / 2
  return [
    [idText, time.getFullYear() >= 2000 && h('time', {}, time.toLocaleString())],
    [
      h(
        'dl',
        {},
        cells.map((cell, at) => h(at % 2 === 0 ? 'dt' : 'dd', {}, cellView(cell))),
      ),
      leftCount > 0 && h('p', { class: 'quiet-text' }, `and ${countOf(leftCount, 'more field')}`),
    ],
  ]
}

function cellView({ bytes, size }: Cell): ComponentChild {
  if (size <= lineSizeMax) return nameOf(bytes)
  const isCut = bytes.length < size
  const note = isCut ? `The first ${sizeText(bytes.length)} of ${sizeText(size)}` : sizeText(size)
  return h(
    'details',
    {},
    h('summary', {}, nameOf(wholeCharacters(bytes.subarray(0, lineSizeMax)))),
    h('pre', { class: 'value' }, piecesView(wholeText(bytes, isCut))),
    h('p', { class: 'quiet-text' }, note),
  )
}

/** JSON with indentation, other text as it is, and anything else as in a hex editor. */
function wholeText(bytes: Uint8Array, isPart: boolean): string {
  const text = textOf(isPart ? wholeCharacters(bytes) : bytes)
  return text === undefined ? hexLines(bytes) : isPart ? text : (indentJson(text) ?? text)
}

/** Returns the bytes without the incomplete UTF-8 characters at both ends. Bytes that are no text stay as they are. */
function wholeCharacters(bytes: Uint8Array): Uint8Array {
  let start = 0
  while (start < 3 && (bytes[start] ?? 0) >> 6 === 0b10) start++
  const candidates = [0, 1, 2, 3].map((cut) => bytes.subarray(start, bytes.length - cut))
  return candidates.find((part) => textOf(part) !== undefined) ?? bytes
}
