import { type ComponentChild, h } from 'preact'
import type { Difference } from '../../../base/text/index.ts'
import { differenceOf } from './difference.ts'
import { countOf } from './format.ts'
import { piecesView } from './list-parts.ts'

/** The last comparison. It is cached, because the page is drawn every second, and comparing long values takes a while. */
let latest:
  | { readonly before: Uint8Array; readonly after: Uint8Array; readonly difference: Difference }
  | undefined

export function differenceView(before: Uint8Array, after: Uint8Array, label: string): ComponentChild {
  if (latest?.before !== before || latest.after !== after) {
    latest = { before, after, difference: differenceOf(before, after) }
  }
  const { lines, note } = latest.difference
  return [
    lines.length > 0 &&
      h(
        'div',
        { class: 'value diff', tabindex: 0, role: 'region', 'aria-label': label },
        lines.map((line) =>
          typeof line === 'number'
            ? h('p', { class: 'skipped' }, `${countOf(line, 'line')} without a change`)
            : h(
                'p',
                { class: line.kind },
                h('span', { class: 'sign' }, { same: ' ', added: '+', removed: '−' }[line.kind]),
                h('span', {}, piecesView(line.text)),
              ),
        ),
      ),
    note !== undefined && h('p', { class: 'quiet-text' }, note),
  ]
}
