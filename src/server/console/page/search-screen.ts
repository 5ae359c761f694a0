import { type ComponentChild, h } from 'preact'
import { addressText } from './address.ts'
import { currentUser } from './api.ts'
import { arrowKeys, searchInput } from './list-parts.ts'
import type { Screen, Shell } from './screen.ts'
import { SearchRun } from './search-run.ts'

const moveFocus = arrowKeys('.everywhere input, .found a')

/** The search box of the header, and its results: what the finder of each screen finds. */
export function searchScreen(
  { render }: Shell,
  screens: readonly Screen[],
): Screen & { boxView(): ComponentChild } {
  let typed = ''
  let text = ''
  let runs: readonly SearchRun[] = []

  function search(next: string): void {
    for (const run of runs) run.stop()
    typed = text = next
    runs =
      text === ''
        ? []
        : screens.flatMap(({ finder }) => (finder === undefined ? [] : new SearchRun(finder, text, render)))
    for (const run of runs) void run.continue()
  }

  function submit(event: Event): void {
    event.preventDefault()
    const address = addressText('search', undefined, { q: typed.trim() })
    if (location.hash === address) search(typed.trim())
    else location.hash = address
  }

  return {
    words: ['results', 'search'],
    open: ({ options }) => search(options.get('q') ?? ''),
    close: () => search(''),
    refresh: () => search(text),
    error: () => runs.find(({ error }) => error?.kind === 'login')?.error,
    boxView: () =>
      h(
        'form',
        {
          class: 'everywhere',
          role: 'search',
          'aria-label': 'Keys, topics and groups',
          onSubmit: submit,
          onKeyDown: moveFocus,
        },
        searchInput('Search', typed, (next) => {
          typed = next
        }),
        h('kbd', { 'aria-hidden': 'true' }, '/'),
      ),
    view: () => [
      h('h1', {}, text === '' ? 'Search' : `Names that contain “${text}”`),
      text === '' && h('p', { class: 'quiet-text' }, 'Type a part of the name of a key, a topic or a group.'),
      text !== '' &&
        currentUser() !== undefined &&
        h('p', { class: 'quiet-text' }, `Among what ${currentUser()} may see.`),
      runs.map(runView),
    ],
  }
}

function runView(run: SearchRun): ComponentChild {
  const { finder, items, status, error, isRunning, canContinue } = run
  const onClick = (): void => (isRunning ? run.stop() : void run.continue())
  return h(
    'section',
    { class: 'found', 'aria-label': finder.title, onKeyDown: moveFocus },
    h('h2', {}, finder.title),
    h(
      'ul',
      {},
      items.map(({ name, href, note }) =>
        h(
          'li',
          { key: href },
          h(
            'a',
            { class: 'row', href },
            h('span', { class: 'name' }, name),
            note && h('span', { class: 'tag' }, note),
          ),
        ),
      ),
    ),
    h(
      'div',
      { class: 'steps' },
      h('p', { class: error === undefined ? 'quiet-text' : 'notice warning', role: 'status' }, status),
      canContinue &&
        h(
          'button',
          { type: 'button', class: 'quiet', onClick },
          isRunning ? 'Stop' : error === undefined ? 'Continue' : 'Try again',
        ),
    ),
  )
}
