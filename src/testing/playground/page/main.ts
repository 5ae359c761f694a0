/**
 * The page that shows a cluster in slow motion. It needs no server: the cluster runs in the browser (src/testing/playground). For
 * each picture, the whole page is drawn again.
 */

import { type ComponentChild, h, render } from 'preact'
import { type SceneRun, scenes } from '../index.ts'
import { choiceView, controlsView } from './controls-view.ts'
import { logsView } from './logs-view.ts'
import { Player } from './player.ts'
import { type Choice, stageView } from './stage-view.ts'
import { legendView, scenesView, storyView } from './story-view.ts'

const entriesWide = 10
const entriesNarrow = 6
const keysShown = 2

const app = document.getElementById('app') as HTMLElement
const isNarrow = matchMedia('(max-width: 40rem)')
const isStill = matchMedia('(prefers-reduced-motion: reduce)')
const player = new Player()
let choice: Choice | undefined

function pageView(): ComponentChild[] {
  const { run, scene, notice } = player
  document.title = `${scene.title} – Quorate`
  return [
    h('header', {}, brandView(), scenePicker()),
    notice !== '' && h('p', { class: 'notice warning', role: 'alert' }, notice),
    h(
      'main',
      { class: 'playground' },
      h('div', { class: 'about' }, h('h1', {}, scene.title), h('p', {}, scene.watchFor)),
      h(
        'div',
        { class: 'theatre' },
        run === undefined ? h('p', { class: 'starting' }, 'The cluster starts …') : filmView(run),
        controlsView(player),
      ),
      h(
        'div',
        { class: 'details' },
        run !== undefined && [logsPart(run), legendView(), storyView(player, run)],
      ),
      h('h2', { class: 'more' }, 'More to watch'),
      scenesView(scene.name),
    ),
  ]
}

function brandView(): ComponentChild {
  const mark = h(
    'svg',
    { class: 'brand-mark', viewBox: '0 0 32 32', 'aria-hidden': 'true' },
    h('circle', { cx: 16, cy: 8, r: 5.5 }),
    h('circle', { cx: 8, cy: 22, r: 5.5 }),
    h('circle', { class: 'open', cx: 24, cy: 22, r: 4.5 }),
  )
  // Without a server there is no other page.
  if (location.protocol === 'file:') return h('span', { class: 'brand' }, mark, 'Quorate')
  return h('a', { class: 'brand', href: '/' }, mark, 'Quorate')
}

function scenePicker(): ComponentChild {
  const pick = (event: Event): void => {
    location.hash = (event.target as HTMLSelectElement).value
  }
  const { name: current } = player.scene
  const options = scenes.map(({ name, title }) =>
    h('option', { value: name, selected: name === current }, title),
  )
  return h('select', { key: current, 'aria-label': 'Scene', onChange: pick }, ...options)
}

function filmView({ playground, saying }: SceneRun): ComponentChild[] {
  const [before, last] = [playground.sentences.at(-2), playground.sentences.at(-1)]
  return [
    h('p', { class: 'saying' }, unbroken(saying)),
    stageView({ playground, nowMs: player.shownMs, choice, isStill: isStill.matches, choose }),
    h(
      'div',
      { class: 'sentences' },
      h('p', { class: 'before' }, unbroken(before?.text)),
      h('p', { 'aria-live': 'polite' }, unbroken(last?.text)),
    ),
    choiceView(player, playground, choice, () => {
      choice = undefined
    }),
  ]
}

/** "x = 1" stays on one line. */
function unbroken(text = ''): string {
  return text.replaceAll(' = ', '\u00a0=\u00a0')
}

function logsPart({ playground }: SceneRun): ComponentChild {
  const entriesMax = isNarrow.matches ? entriesNarrow : entriesWide
  const keys = [...playground.clients.keys].slice(0, keysShown)
  return h('div', { class: 'logs-frame' }, logsView(playground, entriesMax, keys))
}

/** A click on a link cuts or mends it at once. A node has several actions, so its buttons appear. */
function choose(next: Choice): void {
  const [one, other] = next
  const links = player.run?.playground.links
  if (other === undefined) choice = choice?.length === 1 && choice[0] === one ? undefined : next
  else if (links !== undefined) {
    player.act(
      `${links.isBlocked(one, other) || links.isBlocked(other, one) ? 'mend' : 'cut'} ${one} ${other}`,
    )
    choice = next
  }
}

/** The state on the screen, so that a picture that stays the same is not drawn again. */
let drawn = ''

function frame(realMs: number): void {
  player.frame(realMs)
  const wanted = [player.state, choice, isNarrow.matches, isStill.matches].join()
  if (wanted !== drawn) render(pageView(), app)
  drawn = wanted
  requestAnimationFrame(frame)
}

addEventListener('hashchange', () => {
  choice = undefined
  player.open(location.hash)
  scrollTo({ top: 0 })
})
addEventListener('keydown', (event) => {
  const isFree = event.target === document.body && !event.ctrlKey && !event.metaKey && !event.altKey
  if (event.key === 'Escape') choice = undefined
  else if (isFree && event.key === ' ') {
    event.preventDefault()
    player.toggle()
  } else if (isFree && event.key === 'ArrowRight') player.step()
})
player.open(location.hash)
requestAnimationFrame(frame)
