import { type ComponentChild, h } from 'preact'
import type { LetterPage, ReportedLetter } from '../queue-data.ts'
import type { Tools } from './actions.ts'
import { addressText } from './address.ts'
import { fromCutBase64 } from './bytes.ts'
import { countOf, sizeText } from './format.ts'
import { blockView } from './list-parts.ts'
import { allLettersAction, letterAction } from './queue-actions.ts'
import { localTimeText } from './record-choice.ts'
import { valueText } from './value-text.ts'

/** A page of the dead letters of a queue. Each opens to its error, stack and data. */
export function lettersView(
  queue: string,
  { topic, ranges, letters }: LetterPage,
  tools: Tools | undefined,
): ComponentChild {
  if (ranges.length === 0) return h('p', { class: 'quiet-text' }, 'There are no dead letters.')
  /** Without a letter, for all. */
  const actionsView = (letter?: ReportedLetter): ComponentChild => {
    if (tools === undefined) return undefined
    const actions = (['retry', 'delete'] as const).map((removal) =>
      letter === undefined
        ? allLettersAction({ queue, ranges, removal }, tools.refresh)
        : letterAction({ queue, ranges, removal }, letter, tools.refresh),
    )
    return h(
      'div',
      { class: 'actions' },
      actions.map((action) => tools.confirmations.view(action)),
    )
  }
  const rows = letters.map((letter) =>
    h(
      'li',
      { key: `${letter.partition}/${letter.offset}` },
      h('details', {}, summaryView(letter), contentView(letter, topic), actionsView(letter)),
    ),
  )
  return [
    actionsView(),
    rows.length === 0
      ? h('p', { class: 'quiet-text' }, 'This page has no letters.')
      : h('ul', { class: 'records' }, rows),
  ]
}

function summaryView({ timeMs, id, error }: ReportedLetter): ComponentChild {
  return h(
    'summary',
    {},
    h('time', { class: 'quiet-text' }, localTimeText(timeMs)),
    h('span', { class: 'preview job-id' }, id),
    h('span', { class: 'preview' }, error),
  )
}

function contentView(letter: ReportedLetter, topic: string): ComponentChild {
  const { id, partition, offset, attempts, error, stack, valueBytes } = letter
  const value = fromCutBase64(letter.value, valueBytes)
  const href = addressText('topic', topic, { partition, start: 'offset', at: offset })
  return [
    h(
      'p',
      {},
      'Job ',
      h('code', {}, id),
      `, ${countOf(attempts, 'failed attempt')}. `,
      h('a', { href }, 'Show its record'),
    ),
    blockView('Error', stack.includes(error) ? stack : `${error}\n${stack}`.trimEnd()),
    blockView('Data', valueText(value)),
    value.length < valueBytes &&
      h('p', { class: 'quiet-text' }, `This is only the beginning of ${sizeText(valueBytes)}.`),
  ]
}
