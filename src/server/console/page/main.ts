/**
 * The program of the page: the frame around the screens. It asks for the members once a second, and lets the open screen
 * poll, but only while the page is visible. Everything that changes leads to `render`, which draws the page again with Preact.
 */

import { type ComponentChild, h, render as renderInto } from 'preact'
import type { ClusterReport } from '../page-data.ts'
import type { Tools } from './actions.ts'
import { parseAddress } from './address.ts'
import { currentUser, forgetUser, mayChange } from './api.ts'
import { onPointed } from './chart.ts'
import { ClusterWatch } from './cluster-screen.ts'
import { Confirmations } from './confirmations.ts'
import { focusSoon } from './focus.ts'
import { nameOfMember } from './health.ts'
import { KeyEditor } from './key-editor.ts'
import { LoginForm } from './login-view.ts'
import type { Screen, Shell } from './screen.ts'
import { createScreens } from './screens.ts'
import { searchScreen } from './search-screen.ts'

const clusterMs = 1_000
/** The page warns after this long without a response, so that one late response causes no warning. */
const silentMs = 3_000

const app = document.getElementById('app') as HTMLElement
const watch = new ClusterWatch()
const tools: Tools = {
  editor: new KeyEditor({
    changed: render,
    saved: () => {
      refresh()
      focusSoon('main')
    },
  }),
  confirmations: new Confirmations(render),
  refresh,
}
const shell: Shell = {
  render,
  tools: () => (mayChange() ? tools : undefined),
  cluster: () => watch.newest,
  replaceAddress: (text) => history.replaceState(null, '', text),
}
const login = new LoginForm({
  changed: render,
  done: () => {
    if (location.hash === '#login') location.hash = '#keys'
    if (currentUser() === reader) refresh()
    else forgetData()
  },
})
const loginScreen: Screen = {
  words: ['entry', 'login'],
  open: () => focusSoon('.login input'),
  error: () => undefined,
  view: () => login.view('Users can change keys, locks, groups and job queues here.'),
}

let screens = createScreens(shell, watch)
let search = searchScreen(shell, screens)
let screen = loginScreen
/** The user with whose permissions the screens have read their data. */
let reader = currentUser()
let stopPolling = (): void => undefined
let isRenderPlanned = false

/** Discards what the screens have read, because the next user may not see it. */
function forgetData(): void {
  tools.confirmations.dismiss()
  screens = createScreens(shell, watch)
  search = searchScreen(shell, screens)
  reader = currentUser()
  openAddress()
}

function refresh(): void {
  if (screen.refresh === undefined) void screen.poll?.()
  else screen.refresh()
}

function render(): void {
  if (isRenderPlanned) return
  isRenderPlanned = true
  queueMicrotask(() => {
    isRenderPlanned = false
    renderInto(pageView(), app)
  })
}

function pageView(): ComponentChild[] {
  const cluster = watch.newest
  const here = cluster?.members.find(({ id }) => id === cluster.memberId)
  document.title = here === undefined ? 'Quorate' : `${nameOfMember(here)} – Quorate`
  const link = (each: Screen): ComponentChild =>
    each.title !== undefined &&
    h('a', { href: `#${each.words[0]}`, 'aria-current': each === screen ? 'page' : undefined }, each.title)
  const [name] = screen.words
  return [
    h(
      'header',
      {},
      h(
        'a',
        { class: 'brand', href: '#cluster' },
        h('span', { class: 'mark', 'aria-hidden': 'true' }),
        'Quorate',
      ),
      h('nav', { 'aria-label': 'Screens' }, screens.map(link)),
      search.boxView(),
      h('div', { class: 'user' }, userView(cluster?.changes)),
    ),
    performance.now() - watch.respondedMs > silentMs &&
      h(
        'p',
        { class: 'notice bad', role: 'alert' },
        'The server does not answer. This is what it said last.',
      ),
    // `main` can take the focus, for when a button has done its work and is gone.
    h('main', { class: name, key: name, tabindex: -1 }, screenView()),
    h(
      'footer',
      {},
      h('a', { href: '/patterns' }, 'Playground'),
      ': cut links and power off nodes of a cluster in your browser.',
    ),
  ]
}

function userView(changes: ClusterReport['changes']): ComponentChild {
  const user = currentUser()
  if (user !== undefined) {
    return [
      h('span', { class: 'name' }, user),
      h('button', { type: 'button', class: 'quiet', onClick: logOut }, 'Log out'),
    ]
  }
  if (changes === 'allowed') return h('a', { class: 'button quiet', href: '#login' }, 'Log in')
  const reason =
    changes === 'never' ? 'This address is for reading.' : 'Changes need access control and a login.'
  return changes && h('span', { class: 'tag', title: reason }, 'read-only')
}

function screenView(): ComponentChild {
  const error = screen.error()
  if (error?.kind !== 'login') return screen.view()
  return login.view(
    tools.editor.hasDrafts ? `${error.message} What you have written is kept.` : error.message,
  )
}

function logOut(): void {
  const { editor } = tools
  if (editor.hasDrafts && !confirm('Log out and lose the changes that you have not saved?')) return
  editor.discardAll()
  forgetUser()
  location.hash = '#cluster'
  forgetData()
}

function openAddress(): void {
  const address = parseAddress(location.hash)
  const next =
    [...screens, search, loginScreen].find(({ words }) => words.includes(address.word)) ?? screens[0]
  if (next !== screen) {
    screen.close?.()
    screen = next
    stopPolling()
    if (next.pollMs !== undefined) stopPolling = repeat(async () => next.poll?.(), next.pollMs)
  }
  screen.open(address)
  render()
}

async function watchCluster(): Promise<void> {
  await watch.poll()
  render()
}

/** Runs `work` after each pause, while the page is visible. Returns the function that stops it. */
function repeat(work: () => Promise<void>, pauseMs: number): () => void {
  let isStopped = false
  const round = async (): Promise<void> => {
    if (isStopped) return
    try {
      if (!document.hidden) await work()
    } finally {
      setTimeout(round, pauseMs)
    }
  }
  setTimeout(round, pauseMs)
  return () => {
    isStopped = true
  }
}

onPointed(render)
addEventListener('beforeunload', (event) => {
  if (tools.editor.hasDrafts) event.preventDefault()
})
addEventListener('hashchange', openAddress)
addEventListener('keydown', (event) => {
  const isTyping = (event.target as Element).matches('input, textarea, select')
  if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return
  event.preventDefault()
  const box = document.querySelector<HTMLInputElement>('.everywhere input')
  box?.focus()
  box?.select()
})
document.addEventListener('visibilitychange', () => {
  // The server was not polled meanwhile.
  watch.respondedMs = performance.now()
  if (!document.hidden) void watchCluster()
})
openAddress()
void watchCluster().finally(() => repeat(watchCluster, clusterMs))
