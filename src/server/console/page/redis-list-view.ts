import { type ComponentChild, h } from 'preact'
import type { RedisDatabase } from '../redis-data.ts'
import { nameOf, toBase64 } from './bytes.ts'
import { countOf, countText, sizeText } from './format.ts'
import { arrowKeys, searchInput, selectView } from './list-parts.ts'
import { colon, databaseText, linkTo, type Place, wholeDatabase } from './redis-place.ts'
import { type Line, lineCountMax, type Order, type RedisScan } from './redis-scan.ts'
import { ttlText, typeTag, typeTexts } from './redis-value-view.ts'

export interface ListState {
  readonly place: Place
  readonly databases: readonly RedisDatabase[]
  readonly scan: RedisScan
  readonly order: Order
  /** The text in the field, which the scan follows after a pause. */
  readonly typed: string
  type(text: string): void
  sort(order: Order): void
  refresh(): void
}

const modeTexts = {
  consistent: 'One leader orders all commands, and a majority stores them.',
  'always-writable': 'Every node takes writes, and they merge later. This is what one replica has.',
}

/** The choice of a database and of keys. */
export function filterView({ place, databases, typed, type, refresh }: ListState): ComponentChild {
  const go = (next: Place): void => {
    location.hash = linkTo(next)
  }
  const choiceOf = ({ name, keyCount }: Pick<RedisDatabase, 'name' | 'keyCount'>): [string, string] => {
    const count = keyCount === undefined ? '' : ` · ${keyCount === 0 ? 'empty' : countOf(keyCount, 'key')}`
    return [name, databaseText(name) + count]
  }
  const current = databases.find(({ name }) => name === place.database)
  const shown = current === undefined ? [...databases, { name: place.database }] : databases
  return h(
    'form',
    { class: 'redis-filter', role: 'search', onSubmit: (event: Event) => event.preventDefault() },
    selectView('Database', shown.map(choiceOf), place.database, (name) => go(wholeDatabase(name))),
    current &&
      h('span', { class: 'tag mode', title: modeTexts[current.mode] }, current.mode.replace('-', ' ')),
    searchInput('A beginning, or a pattern: user:*:cart', typed, type),
    selectView('Type', [['', 'all types'], ...Object.entries(typeTexts)], place.type, (type) =>
      go({ ...place, type }),
    ),
    h(
      'label',
      {},
      h('input', {
        type: 'checkbox',
        checked: !place.isFlat,
        onChange: () => go({ ...place, isFlat: !place.isFlat }),
      }),
      'Folders',
    ),
    h('button', { type: 'button', class: 'quiet', onClick: refresh }, 'Refresh'),
  )
}

export function listView({ place, scan, order, sort }: ListState): ComponentChild {
  const lines = scan.lines(order)
  const selected = place.key && toBase64(place.key)
  const heading = (by: Order, text: string): ComponentChild =>
    h(
      'button',
      { type: 'button', class: `by-${by}`, 'aria-pressed': String(order === by), onClick: () => sort(by) },
      text,
    )
  return h(
    'section',
    { class: 'tree-pane', 'aria-label': 'Redis keys' },
    pathView(place),
    lines.length > 0 &&
      h('div', { class: 'redis-columns', role: 'group', 'aria-label': 'Sort by' }, [
        heading('name', 'Name'),
        heading('ttl', 'TTL'),
        heading('size', 'Memory'),
      ]),
    h(
      'div',
      { class: 'tree', onKeyDown: arrowKeys('.tree .row') },
      lines.map((line) => lineView(line, place, scan.isComplete, line.id === selected)),
    ),
    progressView(scan, lines),
  )
}

/** A link for each folder above. It drops a text that names a deeper folder. */
function pathView(place: Place): ComponentChild {
  const { folder } = place
  const ends = [0, ...[...folder.keys()].filter((at) => folder[at] === colon).map((at) => at + 1)]
  const text = /^[*?[]/.test(place.text) ? place.text : ''
  return h(
    'p',
    { class: 'redis-path' },
    ends.map((end, at) => {
      const label = at === 0 ? databaseText(place.database) : nameOf(folder.subarray(ends[at - 1], end))
      const href = linkTo({ ...place, text, folder: folder.subarray(0, end) })
      return end === folder.length ? h('strong', {}, label) : h('a', { href }, label)
    }),
  )
}

function lineView(line: Line, place: Place, isComplete: boolean, isSelected: boolean): ComponentChild {
  const name = h('span', { class: 'name' }, line.label)
  if ('count' in line) {
    const href = linkTo({ ...place, folder: line.name })
    const count = isComplete ? countOf(line.count, 'key') : `${countText(line.count)}+ keys`
    return h('a', { key: line.id, class: 'row folder', href }, name, h('span', { class: 'count' }, count))
  }
  const { type, ttlMs, bytes } = line.facts
  return h(
    'a',
    {
      key: line.id,
      class: isSelected ? 'row key selected' : 'row key',
      href: linkTo({ ...place, key: line.name }),
      'aria-current': isSelected ? 'true' : undefined,
    },
    name,
    typeTag(type),
    h('span', { class: 'count ttl' }, ttlMs === undefined ? '–' : ttlText(ttlMs)),
    h('span', { class: 'count size' }, sizeText(bytes)),
  )
}

function progressView(scan: RedisScan, lines: readonly Line[]): ComponentChild {
  const { filter, error, isRunning, isComplete, omittedCount } = scan
  const count = lines.reduce((sum, line) => sum + ('count' in line ? line.count : 1), omittedCount)
  const isFiltered = filter.text !== '' || filter.type !== '' || filter.folder.length > 0
  const isFull = !isComplete && lines.length >= lineCountMax
  const share = scan.progress < 0.01 ? 'less than 1 %' : `${Math.floor(scan.progress * 100)} %`
  const button = (text: string, onClick: () => void): ComponentChild =>
    h('button', { type: 'button', class: 'quiet', onClick }, text)
  const none = isFiltered ? 'No key matches.' : 'This database is empty. Try: redis-cli set hello world'
  const found = isComplete ? countOf(count, 'key') : `${countOf(count, 'key')} in ${share} of the database`
  return h(
    'div',
    { class: 'redis-progress', 'aria-live': 'polite' },
    error === undefined
      ? h('p', { class: 'quiet-text' }, isComplete && count === 0 ? none : isRunning ? `${found} …` : found)
      : h(
          'p',
          { class: 'error' },
          error.kind === 'forbidden'
            ? `${error.message} Type how the keys begin that it may read.`
            : error.message,
        ),
    isRunning && button('Stop', () => scan.stop()),
    !(isRunning || isComplete || isFull || error?.kind === 'forbidden') &&
      button(error === undefined ? 'Scan more' : 'Try again', () => void scan.goOn()),
    (isFull || omittedCount > 0) &&
      h(
        'p',
        { class: 'quiet-text' },
        isFull
          ? 'The list is full. Narrow the pattern.'
          : `${countText(omittedCount)} of them are not listed: too many share a hash tag, or their names are too long.`,
      ),
  )
}
