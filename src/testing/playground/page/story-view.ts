/** The texts beside the picture: what happened so far, what the signs mean, and which other scenes there are. */

import { type ComponentChild, h } from 'preact'
import { type MessageKind, type SceneRun, scenes } from '../index.ts'
import type { Player } from './player.ts'
import { messageShape } from './stage-view.ts'

const sentencesShown = 14
/** A replay of a moment begins this long before it. */
const leadMs = 60

export function storyView(player: Player, { playground, nowMs }: SceneRun): ComponentChild {
  const beginMs = playground.nowMs - nowMs
  const newest = playground.sentences.slice(-sentencesShown).reverse()
  return h(
    'section',
    { class: 'story' },
    h('h2', {}, 'What happened'),
    h(
      'ol',
      {},
      ...newest.map(({ atMs, kind, text }) => {
        const time = atMs - beginMs
        const again = (): void => player.seek(Math.max(0, Math.floor(time) - leadMs))
        return h(
          'li',
          { class: `kind-${kind}` },
          h(
            'button',
            { type: 'button', title: 'Show this again', onClick: again },
            `${(time / 1000).toFixed(2)} s`,
          ),
          h('span', {}, text),
        )
      }),
    ),
  )
}

const signs: readonly (readonly [MessageKind, string, string])[] = [
  ['heartbeat', '', '“I am alive”'],
  ['entries', 'x=1', 'an entry of the log'],
  ['stored', '✓', '“I have it on my disk”'],
  ['refused', '✗', '“That does not fit”'],
  ['vote-request', 'vote?', '“May I lead?”'],
]

export function legendView(): ComponentChild {
  return h(
    'ul',
    { class: 'legend', 'aria-label': 'Signs' },
    ...signs.map(([kind, text, meaning]) =>
      h(
        'li',
        {},
        h(
          'svg',
          { viewBox: '-22 -9 44 18', 'aria-hidden': 'true' },
          h('g', { class: `message term-0 ${kind}` }, messageShape(kind, text)),
        ),
        meaning,
      ),
    ),
  )
}

export function scenesView(current: string): ComponentChild {
  return h(
    'nav',
    { class: 'scenes', 'aria-label': 'Scenes' },
    ...scenes.map(({ name, title, watchFor }) =>
      h(
        'a',
        { href: `#${name}`, 'aria-current': name === current ? 'page' : undefined },
        h('b', {}, title),
        h('span', {}, watchFor),
      ),
    ),
  )
}
