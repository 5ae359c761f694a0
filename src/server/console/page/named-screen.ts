import { type ComponentChild, h } from 'preact'
import { addressText } from './address.ts'
import { currentUser } from './api.ts'
import { arrowKeys, ListChoice, staleView, waitingView } from './list-parts.ts'
import { Reading } from './reading.ts'
import type { Screen, Shell } from './screen.ts'
import { nameFinder, type Query } from './topic-api.ts'

/** Changes options in the address of the open item, and reads it again. Undefined removes one. */
export type Choose = (changes: Readonly<Record<string, string | number | undefined>>) => void

/** Things that have a list at `#words`, and each a page at `#word/name`. */
interface NamedThings<List, Item> {
  readonly word: 'group' | 'queue' | 'schema'
  /** The word for one item in a sentence. */
  readonly noun: string
  readonly title: string
  readonly heading: string
  readonly pollMs: number
  /** The options that the address of an item may have. */
  readonly options: readonly string[]
  /** Whether each change of the options is a step in the browser's history, so that Back stays with the item. */
  readonly hasHistory?: boolean
  readList(query: Query, signal: AbortSignal): Promise<List>
  /** Undefined: there is none of this name. */
  readItem(name: string, options: Query, signal: AbortSignal): Promise<Item | undefined>
  listView(list: List, link: (name: string) => ComponentChild): ComponentChild
  itemView(item: Item, choose: Choose, options: Query): ComponentChild
}

interface Selected<Item> {
  readonly name: string
  options: Query
  readonly reading: Reading<{ readonly item: Item | undefined }>
}

/** A screen with a list that has a filter and pages, or with one item of it. */
export function namedScreen<List extends { readonly total: number }, Item>(
  { render, replaceAddress }: Shell,
  things: NamedThings<List, Item>,
): Screen {
  const { word, noun, title, pollMs } = things
  const all = new Reading<List>(render)
  let selected: Selected<Item> | undefined
  const list = new ListChoice(() => {
    replaceAddress(addressText(`${word}s`, undefined, list.options))
    void poll()
  })

  async function poll(): Promise<void> {
    if (selected === undefined) return await all.read((signal) => things.readList(list.query, signal))
    const { name, options, reading } = selected
    await reading.read(async (signal) => ({ item: await things.readItem(name, options, signal) }))
  }

  function knownOptions(given: Parameters<Choose>[0]): Query {
    const names = things.options.filter((name) => given[name] !== undefined)
    return Object.fromEntries(names.map((name) => [name, String(given[name])]))
  }

  const choose: Choose = (changes) => {
    if (selected === undefined) return
    selected.options = knownOptions({ ...selected.options, ...changes })
    const address = addressText(word, selected.name, { ...list.options, ...selected.options })
    if (things.hasHistory && address !== location.hash) history.pushState(null, '', address)
    else replaceAddress(address)
    void poll()
  }

  function listView({ report, error }: Reading<List>): ComponentChild {
    const link = (name: string): ComponentChild =>
      h('a', { class: `${noun}-link`, href: addressText(word, name, list.options) }, name)
    const whose = currentUser() === undefined ? '' : ' that you may see'
    const emptyText =
      list.filter === '' ? `There are no ${noun}s${whose}.` : `No ${noun}${whose} has this in its name.`
    const label = `${noun.charAt(0).toUpperCase()}${noun.slice(1)}s`
    return h(
      'section',
      { 'aria-label': label, onKeyDown: arrowKeys(`main :is(input, .${noun}-link)`) },
      h('h1', {}, things.heading),
      list.filterView(`Filter ${noun}s`),
      report === undefined ? waitingView(error) : staleView(error),
      report !== undefined &&
        (report.total === 0
          ? error === undefined && h('p', { class: 'quiet-text' }, emptyText)
          : things.listView(report, link)),
      report !== undefined && list.pagerView(report.total),
    )
  }

  function itemView({ name, options, reading: { report, error } }: Selected<Item>): ComponentChild {
    return [
      h(
        'div',
        {},
        h('a', { class: 'up', href: addressText(`${word}s`, undefined, list.options) }, `‹ All ${noun}s`),
        h('h1', { class: 'key-name' }, name),
      ),
      report === undefined ? waitingView(error) : staleView(error),
      report !== undefined &&
        (report.item === undefined
          ? h('p', { class: 'notice warning' }, `There is no such ${noun}.`)
          : things.itemView(report.item, choose, options)),
    ]
  }

  return {
    words: [`${word}s`, word],
    title,
    pollMs,
    open: (address) => {
      const name = address.word === word ? address.name : undefined
      const options = knownOptions(Object.fromEntries(address.options))
      selected = name === undefined ? undefined : { name, options, reading: new Reading(render) }
      list.open(address)
      void poll()
    },
    close: () => list.close(),
    poll,
    error: () => (selected?.reading ?? all).error,
    view: () => (selected === undefined ? listView(all) : itemView(selected)),
    finder: nameFinder(title, word),
  }
}
