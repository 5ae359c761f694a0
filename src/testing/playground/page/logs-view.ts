/** The logs of all nodes, one below the other, with one column for each index. */

import { type ComponentChild, h } from 'preact'
import type { Playground, ShownEntry, ShownNode } from '../index.ts'
import { roleText, termClass } from './stage-view.ts'

export function logsView(
  playground: Playground,
  entriesMax: number,
  keys: readonly string[],
): ComponentChild {
  const nodes = playground.names.map((name) => playground.show(name, entriesMax))
  const lastIndex = Math.max(...nodes.map((node) => node.lastIndex))
  const firstIndex = Math.max(1, lastIndex - entriesMax + 1)
  const indexes = Array.from({ length: entriesMax }, (_, i) => firstIndex + i)
  return h(
    'table',
    { class: 'logs' },
    h(
      'caption',
      {},
      'The log of each node',
      h('span', {}, 'Filled: committed. Dashed: not yet. Grey: deleted, a snapshot has it.'),
    ),
    h(
      'thead',
      {},
      h(
        'tr',
        {},
        h('th', { scope: 'col' }, 'node'),
        ...indexes.map((index) => h('th', { scope: 'col' }, String(index))),
        ...keys.map((key) => h('th', { scope: 'col', class: 'state' }, key)),
      ),
    ),
    h(
      'tbody',
      {},
      ...nodes.map((node) => {
        const entries = new Map(node.entries.map((entry) => [entry.index, entry]))
        return h(
          'tr',
          { key: node.name, class: node.condition },
          h('th', { scope: 'row', title: roleText(node) }, node.name),
          ...indexes.map((index) => entryView(node, index, entries.get(index))),
          ...keys.map((key) => h('td', { class: 'state' }, playground.valueOn(node.name, key) ?? '–')),
        )
      }),
    ),
  )
}

function entryView(
  { lowWaterMark }: ShownNode,
  index: number,
  entry: ShownEntry | undefined,
): ComponentChild {
  if (entry === undefined) {
    const isReleased = index <= lowWaterMark
    return h('td', {
      class: isReleased ? 'released' : 'none',
      title: isReleased ? 'in the snapshot' : undefined,
    })
  }
  const { term, text, isCommitted } = entry
  const what = text === '' ? 'an entry of the cluster itself' : text
  const words = `${what}, term ${term}, ${isCommitted ? 'committed' : 'not committed'}`
  return h(
    'td',
    { class: `entry ${termClass(term)}${isCommitted ? ' committed' : ''}`, title: words },
    h('span', { class: 'text' }, text === '' ? '·' : text),
    h('span', { class: 'number' }, String(term)),
  )
}
