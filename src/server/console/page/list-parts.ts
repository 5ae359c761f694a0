/** What the lists of topics, groups and search results have in common. */
import { type ComponentChild, h } from 'preact'
import { searchedLengthMax } from '../text-pattern.ts'
import type { Address } from './address.ts'
import type { RequestError } from './api.ts'
import { countText } from './format.ts'
import { piecesOf } from './text-pieces.ts'

const rowsPerPage = 50
const typingMs = 200

/** Which part of a long list is shown: a page of the names that contain a text. */
export class ListChoice {
  readonly #chosen: () => void
  filter = ''
  /** From 1 on. */
  page = 1
  #timer: number | undefined

  /** `chosen` is called when the user has changed it. */
  constructor(chosen: () => void) {
    this.#chosen = chosen
  }

  /** The choice as options of the page's address. */
  get options(): { readonly filter: string; readonly page: number | undefined } {
    return { filter: this.filter, page: this.page === 1 ? undefined : this.page }
  }

  /** The choice as parameters of a request. */
  get query(): Readonly<Record<string, string>> {
    return { filter: this.filter, skip: String((this.page - 1) * rowsPerPage), limit: String(rowsPerPage) }
  }

  open({ options }: Address): void {
    this.close()
    this.filter = options.get('filter') ?? ''
    this.page = /^[1-9]\d{0,8}$/.test(options.get('page') ?? '') ? Number(options.get('page')) : 1
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  filterView(label: string): ComponentChild {
    const input = searchInput(label, this.filter, (text) => {
      this.filter = text
      this.page = 1
      clearTimeout(this.#timer)
      this.#timer = setTimeout(this.#chosen, typingMs)
    })
    return h('div', { class: 'search' }, input)
  }

  pagerView(total: number): ComponentChild {
    if (total <= rowsPerPage && this.page === 1) return undefined
    const last = Math.max(Math.ceil(total / rowsPerPage), 1)
    const to = (page: number): (() => void) | undefined =>
      page === this.page
        ? undefined
        : () => {
            this.page = page
            this.#chosen()
          }
    const position = (this.page - 1) * rowsPerPage
    return pagerView(
      { position, count: Math.min(rowsPerPage, total - position), total },
      to(Math.min(Math.max(this.page - 1, 1), last)),
      to(Math.min(this.page + 1, last)),
    )
  }
}

/** `position` is the number of rows before the page. A button without a function stays, because it may have the focus. */
export function pagerView(
  { position, count, total }: Readonly<Record<'position' | 'count' | 'total', number>>,
  previous: (() => void) | undefined,
  next: (() => void) | undefined,
): ComponentChild {
  const step = (text: string, onClick: (() => void) | undefined): ComponentChild =>
    h('button', { type: 'button', class: 'quiet', 'aria-disabled': onClick === undefined, onClick }, text)
  const shown = count <= 0 ? 'None' : `${countText(position + 1)}–${countText(position + count)}`
  return h(
    'div',
    { class: 'steps pager' },
    h('span', { class: 'quiet-text' }, `${shown} of ${countText(total)}`),
    step('Previous', previous),
    step('Next', next),
  )
}

export function searchInput(label: string, value: string, typed: (text: string) => void): ComponentChild {
  return h('input', {
    type: 'search',
    value,
    'aria-label': label,
    placeholder: label,
    maxlength: searchedLengthMax,
    autocomplete: 'off',
    autocapitalize: 'off',
    spellcheck: false,
    onInput: (event: Event) => typed((event.target as HTMLInputElement).value),
  })
}

/** `choices`: texts by value. */
export function selectView(
  label: string,
  choices: readonly (readonly [value: string, text: string])[],
  chosen: string,
  choose: (value: string) => void,
): ComponentChild {
  return h(
    'select',
    {
      'aria-label': label,
      value: chosen,
      onChange: (event: Event) => choose((event.target as HTMLSelectElement).value),
    },
    choices.map(([value, text]) => h('option', { key: value, value }, text)),
  )
}

/** A handler of `keydown` with which the arrow keys go through the elements of a selector. */
export function arrowKeys(selector: string): (event: KeyboardEvent) => void {
  return (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    const all = [...document.querySelectorAll<HTMLElement>(selector)]
    const at = all.indexOf(event.target as HTMLElement)
    if (step === undefined || at === -1) return
    event.preventDefault()
    all[at + step]?.focus()
  }
}

/** Shown in place of a report that has not come: "Reading", or the error. */
export function waitingView(error: RequestError | undefined): ComponentChild {
  return error === undefined
    ? h('p', { class: 'quiet-text' }, 'Reading …')
    : h('p', { class: 'notice bad' }, error.message)
}

/** A warning above a report that could not be read again. */
export function staleView(error: RequestError | undefined): ComponentChild {
  return (
    error &&
    h('p', { class: 'notice bad', role: 'alert' }, `${error.message} What you see may be out of date.`)
  )
}

export function factsView(facts: Readonly<Record<string, ComponentChild>>): ComponentChild {
  return h(
    'dl',
    { class: 'facts' },
    Object.entries(facts).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))),
  )
}

/** The content of an element with a text of any length. */
export function piecesView(text: string): ComponentChild {
  const pieces = piecesOf(text)
  return pieces.length === 1 ? text : pieces.map((piece) => h('span', { class: 'piece' }, piece))
}

/** A long text under its label. Nothing if it is empty. */
export function blockView(label: string, text = ''): ComponentChild {
  return (
    text !== '' && [
      h('p', { class: 'quiet-text' }, label),
      h('pre', { class: 'value', tabindex: 0, role: 'region', 'aria-label': label }, piecesView(text)),
    ]
  )
}

/** The first cell names its row. The table can take the focus, so that the keyboard scrolls it in a narrow window. */
export function tableView(
  label: string,
  titles: readonly string[],
  rows: readonly (readonly ComponentChild[])[],
): ComponentChild {
  const row = ([first, ...others]: readonly ComponentChild[]): ComponentChild =>
    h(
      'tr',
      {},
      h('th', { scope: 'row' }, first),
      others.map((cell, at) => h('td', { 'data-title': titles[at + 1] }, cell)),
    )
  const head = h(
    'tr',
    {},
    titles.map((text) => h('th', { scope: 'col' }, text)),
  )
  return h(
    'div',
    { class: 'table', role: 'group', 'aria-label': label, tabindex: 0 },
    h('table', {}, h('thead', {}, head), h('tbody', {}, rows.map(row))),
  )
}
