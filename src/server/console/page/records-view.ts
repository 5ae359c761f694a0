import { type ComponentChild, h } from 'preact'
import { textPattern } from '../text-pattern.ts'
import { mergedPartitionsMax, type ReportedRecord, type ScanReport } from '../topic-data.ts'
import { addressText } from './address.ts'
import { fromBase64, fromCutBase64, nameOf } from './bytes.ts'
import { countOf, countText, listText, sizeText } from './format.ts'
import { arrowKeys, piecesView, searchInput, selectView } from './list-parts.ts'
import type { RecordBrowser } from './record-browser.ts'
import { hasPlace, isBackward, localTimeText, partitionChoices, type RecordChoice } from './record-choice.ts'
import { valueText } from './value-text.ts'

/** The form above the records. */
export interface RecordForm {
  /** What its fields say. */
  readonly draft: RecordChoice
  edit(change: Partial<RecordChoice>): void
  submit(): void
}

/** Characters of a value in the list of records, and those before a match. Opening a record shows it whole. */
const previewMax = 200
const contextMax = 24
const partitionsNamedMax = 8

const parts = [
  ['', 'everywhere'],
  ['key', 'in keys'],
  ['value', 'in values'],
  ['headers', 'in headers'],
] as const
const starts = [
  ['', 'Newest first'],
  ['oldest', 'Oldest first'],
  ['offset', 'From an offset'],
  ['time', 'From a time'],
] as const
const directions = [
  ['', 'and later'],
  ['earlier', 'and earlier'],
] as const

/** Previews are cached, because the page is drawn every second. */
const previews = new WeakMap<ReportedRecord, ComponentChild>()

export function recordsView(
  browser: RecordBrowser,
  form: RecordForm,
  partitions: number,
  changed: () => void,
): ComponentChild {
  const { progress, error, choice } = browser
  const { records, last } = progress
  const skipped = last?.skipped ?? []
  const canContinue = last === undefined || last.left > 0 || skipped.length > 0 || !isBackward(choice)
  const button = (browser.isRunning || canContinue) && stepButton(browser)
  return h(
    'section',
    { 'aria-label': 'Records' },
    h('h3', {}, 'Records'),
    formView(form, partitions),
    error !== undefined && h('p', { class: 'notice bad', role: 'alert' }, error.message),
    choice.q !== '' &&
      progress.undecoded !== undefined &&
      h(
        'p',
        { class: 'notice warning' },
        `Some values were searched as they are stored: ${progress.undecoded}.`,
      ),
    skipped.length > 0 && h('p', { class: 'notice warning' }, skippedText(skipped)),
    h(
      'div',
      { class: 'steps progress' },
      h('p', { class: 'quiet-text', role: 'status' }, statusText(browser, partitions)),
      (choice.q !== '' || records.length === 0) && button,
    ),
    records.length > 0 &&
      h(
        'p',
        { class: 'record-columns quiet-text', 'aria-hidden': 'true' },
        ['Time', 'Partition · offset', 'Key and value'].map((title) => h('span', {}, title)),
      ),
    h(
      'ol',
      { class: 'records', onKeyDown: arrowKeys('.records summary') },
      records.map((record) => recordView(record, browser, changed)),
    ),
    records.length > 0 && button,
  )
}

function formView({ draft, edit, submit }: RecordForm, partitions: number): ComponentChild {
  const choose = (change: Partial<RecordChoice>): void => {
    edit(change)
    const next = { ...draft, ...change }
    if (!hasPlace(next) || next.at !== '') submit()
  }
  const onInput = (event: Event): void => edit({ at: (event.target as HTMLInputElement).value })
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    submit()
  }
  const place = { key: draft.start, name: 'at', required: true, onInput, value: draft.at }
  const offsetLabel =
    /^\d+$/.test(draft.partition) || partitions === 1 ? 'Offset' : 'Offset in each partition'
  const choices = partitionChoices(partitions)
  const isListed = choices.some(([value]) => value === draft.partition)
  return h(
    'form',
    { class: 'record-form', role: 'search', 'aria-label': 'Records', onSubmit },
    h(
      'div',
      { class: 'steps' },
      searchInput('Search records', draft.q, (q) => edit({ q })),
      selectView('Where to search', parts, draft.in, (value) => choose({ in: value })),
      h('button', {}, draft.q === '' ? 'Show' : 'Search'),
    ),
    h(
      'div',
      { class: 'steps' },
      selectView(
        'Partitions',
        isListed ? choices : [[draft.partition, draft.partition], ...choices],
        draft.partition,
        (partition) => choose({ partition }),
      ),
      selectView('Start', starts, draft.start, (start) => choose({ start, at: '', toward: '' })),
      draft.start === 'offset' &&
        h('input', {
          ...place,
          inputmode: 'numeric',
          autocomplete: 'off',
          'aria-label': offsetLabel,
          placeholder: offsetLabel,
        }),
      draft.start === 'time' &&
        h('input', { ...place, type: 'datetime-local', step: 'any', 'aria-label': 'Time' }),
      hasPlace(draft) && selectView('Direction', directions, draft.toward, (toward) => choose({ toward })),
    ),
  )
}

/** One button stops and continues, so that it keeps the focus. */
function stepButton(browser: RecordBrowser): ComponentChild {
  const { isRunning, choice, progress, error } = browser
  const { left = 1, skipped = [] } = progress.last ?? {}
  const more = choice.q !== '' ? 'Continue' : isBackward(choice) ? 'Older' : 'Newer'
  const atEnd = skipped.length > 0 ? 'Try again' : 'Look for new records'
  const text = isRunning ? 'Stop' : error !== undefined ? 'Try again' : left > 0 ? more : atEnd
  const onClick = (): void => (isRunning ? browser.stop() : browser.continue())
  return h('button', { type: 'button', class: 'quiet', onClick }, text)
}

/** Returns the status line. It says "no record" only about what was read to its end. */
function statusText(
  { progress, choice, isRunning, isLive, error }: RecordBrowser,
  partitions: number,
): string {
  const { last, found, scanned, records } = progress
  if (last === undefined)
    return isRunning ? 'Reading …' : error === undefined ? 'Stopped before the first record.' : ''
  const isDone = last.left === 0 && last.skipped.length === 0
  const scope =
    choice.partition === '' && partitions > mergedPartitionsMax
      ? ` of partitions 0–${mergedPartitionsMax - 1}`
      : ''
  const dropped = found > records.length ? ` The last ${countText(records.length)} are shown.` : ''
  const rest =
    last.left > 0
      ? ` Up to ${countText(last.left)} more ${isRunning ? 'to search …' : 'are not searched yet.'}`
      : ''
  if (choice.q !== '') {
    const matches = found === 0 ? `No match${isDone ? '' : ' so far'}` : `${countText(found)} found`
    const all = isDone && !hasPlace(choice) ? 'all ' : ''
    return `${matches} in ${all}${countOf(scanned.records, 'record')}${scope} (${sizeText(scanned.bytes)}).${rest}${dropped}`
  }
  if (found === 0) return isDone ? `There are no records${scope} here.` : 'No record was read yet.'
  const live = isLive ? ' New ones appear by themselves.' : ''
  return `${countOf(found, 'record')}${scope}${isDone ? ', and no more' : ''}.${dropped}${live}`
}

function skippedText(skipped: ScanReport['skipped']): string {
  const named = skipped.slice(0, partitionsNamedMax).map(({ partition }) => String(partition))
  const others = skipped.length > named.length ? [`${skipped.length - named.length} more`] : []
  const reasons = [...new Set(skipped.map(({ reason }) => reason))].slice(0, 2).join('; ')
  return `Records of partition${skipped.length === 1 ? '' : 's'} ${listText([...named, ...others])} are missing: ${reasons}.`
}

function recordView(
  record: ReportedRecord,
  { opened, topic, choice }: RecordBrowser,
  changed: () => void,
): ComponentChild {
  const { partition, offset, timestamp } = record
  const id = `${partition}/${offset}`
  const onToggle = (event: Event): void => {
    if ((event.target as HTMLDetailsElement).open) opened.add(id)
    else opened.delete(id)
    changed()
  }
  if (!previews.has(record)) previews.set(record, previewOf(record, choice))
  return h(
    'li',
    { key: id },
    h(
      'details',
      { onToggle, open: opened.has(id) },
      h(
        'summary',
        {},
        h('time', { class: 'quiet-text' }, localTimeText(timestamp)),
        h(
          'span',
          { class: 'place quiet-text', title: `Partition ${partition}, offset ${offset}` },
          `${partition} · ${countText(offset)}`,
        ),
        h('span', { class: 'preview' }, previews.get(record)),
      ),
      opened.has(id) && contentView(record, topic),
    ),
  )
}

function previewOf(record: ReportedRecord, choice: RecordChoice): ComponentChild {
  const pattern = choice.q === '' ? undefined : textPattern(choice.q)
  const patternFor = (part: string): RegExp | undefined =>
    ['', 'all', part].includes(choice.in) ? pattern : undefined
  const value = shownBytes(record)
  const header = record.headers.map(headerText).find((text) => patternFor('headers')?.test(text))
  return [
    record.key !== undefined &&
      h('strong', {}, excerpt(nameOf(fromBase64(record.key)), patternFor('key')), ' '),
    header !== undefined && h('span', { class: 'quiet-text' }, excerpt(header, pattern), ' '),
    value === undefined ? 'deletes its key' : excerpt(nameOf(value), patternFor('value')),
  ]
}

/** The beginning of a text, or its part around the first match. */
function excerpt(text: string, pattern: RegExp | undefined): ComponentChild {
  const match = pattern?.exec(text)
  if (match === undefined || match === null) return text.slice(0, previewMax)
  const end = match.index + match[0].length
  const before = [...text.slice(0, match.index)]
  return [
    `${before.length > contextMax ? '…' : ''}${before.slice(-contextMax).join('')}`,
    h('mark', {}, match[0]),
    text.slice(end, end + previewMax),
  ]
}

function contentView(record: ReportedRecord, topic: string): ComponentChild {
  const { partition, offset, key, valueBytes, headers, isCut, schema } = record
  const value = shownBytes(record)
  return [
    h(
      'p',
      { class: 'quiet-text' },
      h(
        'a',
        { href: addressText('topic', topic, { partition, start: 'offset', at: offset }) },
        `Partition ${partition}, offset ${countText(offset)}`,
      ),
      `, ${sizeText(schema?.storedBytes ?? valueBytes)}`,
      schema !== undefined && schema.problem === undefined && `, decoded with schema ${schema.id}`,
    ),
    schema?.problem !== undefined &&
      h('p', { class: 'notice warning' }, `The value is shown as it is stored: ${schema.problem}.`),
    key !== undefined &&
      h('p', {}, h('span', { class: 'quiet-text' }, 'Key '), h('code', {}, nameOf(fromBase64(key)))),
    headers.map((header) =>
      h('p', {}, h('span', { class: 'quiet-text' }, 'Header '), h('code', {}, headerText(header))),
    ),
    value !== undefined && h('pre', { class: 'value' }, piecesView(valueText(value))),
    (isCut || (value?.length ?? 0) < valueBytes) &&
      h('p', { class: 'quiet-text' }, 'This is only its beginning.'),
  ]
}

function shownBytes({ value, valueBytes }: ReportedRecord): Uint8Array | undefined {
  return value === undefined ? undefined : fromCutBase64(value, valueBytes)
}

function headerText({ name, value }: ReportedRecord['headers'][number]): string {
  return `${name}: ${nameOf(fromBase64(value))}`
}
