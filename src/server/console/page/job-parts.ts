/** What the views of queues and jobs have in common. */
import { type ComponentChild, h } from 'preact'
import type { Page } from '../queue-data.ts'
import { addressText } from './address.ts'
import { escaped } from './escapes.ts'
import { pagerView } from './list-parts.ts'
import { localTimeText } from './record-choice.ts'

export const none = '–'
/** The earlier pages that an address remembers. From the oldest of them, Previous leads to the first page. */
const trailMax = 40

export function codeView(text: string | undefined): ComponentChild {
  return text === undefined ? none : h('code', {}, escaped(text))
}

export function timeText(timeMs: number | undefined): string {
  return timeMs === undefined ? none : localTimeText(timeMs).replace(/\.\d{3}$/, '')
}

export function stateView(state: string): ComponentChild {
  const level = { paused: 'warning', stalled: 'bad', dead: 'bad' }[state]
  return level === undefined ? state : h('span', { class: `tag ${level}` }, state)
}

/** Returns a link to a job. Without a number, it opens whichever job has this id by then. */
export function jobLink(
  queue: string,
  { id, number }: { readonly id: string; readonly number?: number },
): ComponentChild {
  return h('a', { class: 'job-id', href: addressText('queue', queue, { job: id, number }) }, escaped(id))
}

export function sectionView(title: string, ...content: ComponentChild[]): ComponentChild {
  return h('section', { key: title, 'aria-label': title }, h('h2', {}, title), ...content)
}

/**
 * Returns the cursor of the current page. The server tells only where the next page begins, so the address keeps a *trail*: the
 * cursors of all pages so far.
 */
export function lastOfTrail(trail = ''): string | undefined {
  return trail.split('.').at(-1) || undefined
}

export function trailPagerView(
  { items, position, total, next }: Page<unknown>,
  trail: string | undefined,
  go: (trail: string | undefined) => void,
): ComponentChild {
  if (trail === undefined && next === undefined) return undefined
  const beginnings = trail?.split('.') ?? []
  return pagerView(
    { position, count: items.length, total },
    trail === undefined ? undefined : () => go(beginnings.slice(0, -1).join('.') || undefined),
    next === undefined ? undefined : () => go([...beginnings, next].slice(-trailMax).join('.')),
  )
}
