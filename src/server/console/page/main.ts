/**
 * The program of the page. It asks the server for the members once a second, and for what is shown every few seconds, but only
 * while the page is visible. Everything that changes leads to `render`, which draws the whole page again with Preact.
 */

import { type ComponentChild, h, render as renderInto } from 'preact'
import type { ClusterReport } from '../page-data.ts'
import type { Tools } from './actions.ts'
import { currentUser, forgetUser, mayChange, RequestError, readCluster } from './api.ts'
import { fromAddress, toAddress, toBase64 } from './bytes.ts'
import { onPointed } from './chart.ts'
import { clusterView, type Occurrence } from './cluster-view.ts'
import { Confirmations } from './confirmations.ts'
import { newKeyView } from './editor-view.ts'
import { focusSoon } from './focus.ts'
import { leaderOf, nameOfMember } from './health.ts'
import { KeyEditor } from './key-editor.ts'
import { KeyHistory } from './key-history.ts'
import { KeyTree } from './key-tree.ts'
import { type KeyChoice, keyView } from './key-view.ts'
import { LockList } from './lock-list.ts'
import { locksView } from './locks-view.ts'
import { LogBrowser } from './log-browser.ts'
import { logView } from './log-view.ts'
import { LoginForm } from './login-view.ts'
import { ReplicaList, replicasView } from './replicas-view.ts'
import { type Sample, withSample } from './series.ts'
import { TopicBrowser } from './topic-browser.ts'
import { topicsView } from './topics-view.ts'

const clusterMs = 1_000
const keyMs = 2_000
const locksMs = 2_000
const topicsMs = 5_000
const logMs = 1_000
const replicasMs = 1_000
const occurrencesMax = 50
/** A member that responds late once is not worth a word. */
const silentMs = 3_000

const app = document.getElementById('app') as HTMLElement
let samples: readonly Sample[] = []
let occurrences: readonly Occurrence[] = []
let respondedMs = performance.now()
let history: KeyHistory | undefined
let choice: KeyChoice = { revision: 0, mode: 'value' }
let isRenderPlanned = false

let log = new LogBrowser(render)
let tree = new KeyTree(render)
let locks = new LockList(render)
let topics = new TopicBrowser(render)
let replicas = new ReplicaList(render)
/** With whose permissions they read. */
let reader = currentUser()
const tools: Tools = {
  editor: new KeyEditor({
    changed: render,
    saved: () => {
      refresh()
      focusSoon('main')
    },
  }),
  confirmations: new Confirmations(render),
  changed: render,
  refresh,
}
const login = new LoginForm({
  changed: render,
  done: () => {
    if (location.hash === '#login') location.hash = '#keys'
    if (currentUser() !== reader) {
      forgetData()
      openAddress()
    }
    reader = currentUser()
    refresh()
  },
})

/** The next user may not see what another one has read. */
function forgetData(): void {
  log = new LogBrowser(render)
  tree = new KeyTree(render)
  locks = new LockList(render)
  topics = new TopicBrowser(render)
  replicas = new ReplicaList(render)
  history = undefined
}

/** Reads everything again, except for the members. */
function refresh(): void {
  tree.refresh()
  void history?.refresh()
  void locks.refresh()
  void topics.refresh()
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
  const screen = currentScreen()
  const cluster = samples.at(-1)?.cluster
  const here = cluster?.members.find(({ id }) => id === cluster.memberId)
  const silentFor = performance.now() - respondedMs
  document.title = here === undefined ? 'Quorate' : `${nameOfMember(here)} – Quorate`
  const link = (href: string, text: string, isCurrent: boolean): ComponentChild =>
    h('a', { href, 'aria-current': isCurrent ? 'page' : undefined }, text)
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
      h(
        'nav',
        { 'aria-label': 'Screens' },
        link('#cluster', 'Cluster', screen === 'cluster'),
        link('#replicas', 'Replicas', screen === 'replicas'),
        link('#log', 'Log', screen === 'log'),
        link('#keys', 'Keys', screen === 'keys'),
        link('#locks', 'Locks', screen === 'locks'),
        link('#topics', 'Topics', screen === 'topics'),
      ),
      h('div', { class: 'user' }, userView(cluster?.changes)),
    ),
    silentFor > silentMs &&
      h(
        'p',
        { class: 'notice bad', role: 'alert' },
        'The server does not answer. This is what it said last.',
      ),
    // It takes the focus from a button that has done its work and is gone.
    h('main', { class: screen, key: screen, tabindex: -1 }, screenView(screen)),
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

type Screen = 'cluster' | 'replicas' | 'log' | 'keys' | 'locks' | 'topics' | 'entry'

function currentScreen(): Screen {
  if (location.hash === '#replicas') return 'replicas'
  if (location.hash === '#log') return 'log'
  if (location.hash.startsWith('#key')) return 'keys'
  if (location.hash === '#locks') return 'locks'
  if (location.hash === '#login') return 'entry'
  return location.hash.startsWith('#topic') ? 'topics' : 'cluster'
}

function screenView(screen: Screen): ComponentChild {
  if (screen === 'cluster') return clusterView(samples, occurrences)
  if (screen === 'replicas')
    return replicas.error?.kind === 'login' ? login.view(replicas.error.message) : replicasView(replicas)
  if (screen === 'log') {
    return log.error?.kind === 'login' ? login.view(log.error.message) : logView(log, samples.at(-1)?.cluster)
  }
  if (screen === 'keys') return keysView()
  if (screen === 'entry') return login.view('Users can change keys, locks and groups here.')
  const error = screen === 'locks' ? locks.error : topics.error
  if (error?.kind === 'login') return login.view(error.message)
  const allowed = mayChange() ? tools : undefined
  return screen === 'locks' ? locksView(locks, allowed) : topicsView(topics, allowed)
}

function keysView(): ComponentChild {
  const error = tree.error ?? history?.error
  if (error?.kind === 'login') {
    return login.view(
      tools.editor.hasDrafts ? `${error.message} What you have written is kept.` : error.message,
    )
  }
  const allowed = mayChange() ? tools : undefined
  const isNew = location.hash === '#key-new' && allowed !== undefined
  return h(
    'div',
    { class: history === undefined && !isNew ? 'panes' : 'panes with-key' },
    tree.view(history && toBase64(history.key)),
    isNew
      ? newKeyView(tools.editor, render)
      : history === undefined
        ? h(
            'p',
            { class: 'key-pane quiet-text nothing' },
            'Choose a key to see its value, its history and its lease.',
          )
        : keyView(
            history,
            choice,
            (next) => {
              choice = next
              render()
            },
            allowed,
          ),
  )
}

function logOut(): void {
  const { editor } = tools
  if (editor.hasDrafts && !confirm('Log out and lose the changes that you have not saved?')) return
  editor.discardAll()
  forgetUser()
  forgetData()
  location.hash = '#cluster'
  refresh()
  render()
}

/** The part of the address after this word, decoded. Undefined if there is none, or if it is damaged. */
function addressed<Value>(word: string, decode: (text: string) => Value): Value | undefined {
  const start = `#${word}/`
  try {
    return location.hash.startsWith(start) ? decode(location.hash.slice(start.length)) : undefined
  } catch {
    return undefined
  }
}

function openAddress(): void {
  if (currentScreen() === 'log') void log.refresh()
  if (currentScreen() === 'replicas') void replicas.refresh()
  const key = addressed('key', fromAddress)
  if (key === undefined) history = undefined
  else if (history === undefined || toAddress(history.key) !== toAddress(key)) {
    history = new KeyHistory(key, render)
    choice = { revision: 0, mode: 'value' }
    void history.refresh()
    if (tools.editor.draftOf(key) !== undefined) focusSoon('.editor textarea')
  }
  if (location.hash === '#key-new') focusSoon('.key-pane input')
  if (currentScreen() === 'locks') void locks.refresh()
  if (currentScreen() === 'entry') focusSoon('.login input')
  if (currentScreen() === 'topics') topics.open(addressed('topic', decodeURIComponent))
  render()
}

async function watchCluster(): Promise<void> {
  if (document.hidden) return
  try {
    const cluster = await readCluster()
    const before = samples.at(-1)?.cluster
    if (before !== undefined) note(before, cluster)
    respondedMs = performance.now()
    samples = withSample(samples, { atMs: respondedMs, cluster })
  } catch (error) {
    if (!(error instanceof RequestError)) throw error
  }
  render()
}

function note(before: ClusterReport, after: ClusterReport): void {
  const time = new Date().toLocaleTimeString()
  const add = (text: string): void => {
    occurrences = [{ time, text }, ...occurrences].slice(0, occurrencesMax)
  }
  for (const member of after.members) {
    const earlier = before.members.find(({ id }) => id === member.id)
    const name = nameOfMember(member)
    if (earlier === undefined) add(`${name} was added`)
    else if (earlier.silence !== 'unreachable' && member.silence === 'unreachable')
      add(`${name} stopped answering`)
    else if (earlier.silence === 'unreachable' && member.silence !== 'unreachable')
      add(`${name} answers again`)
  }
  for (const member of before.members) {
    if (!after.members.some(({ id }) => id === member.id)) add(`${nameOfMember(member)} was removed`)
  }
  const leader = leaderOf(after)
  const term = leader?.report?.term
  if (leader === undefined) {
    if (leaderOf(before) !== undefined) add('The leader was lost, and an election began')
  } else if (term !== leaderOf(before)?.report?.term)
    add(`${nameOfMember(leader)} was elected in term ${term}`)
}

/** Starts the next round only when the last one has ended. */
function repeat(work: () => Promise<void>, pauseMs: number): void {
  void work().finally(() => setTimeout(() => repeat(work, pauseMs), pauseMs))
}

onPointed(render)
addEventListener('beforeunload', (event) => {
  if (tools.editor.hasDrafts) event.preventDefault()
})
addEventListener('hashchange', openAddress)
document.addEventListener('visibilitychange', () => {
  // The server was not polled meanwhile.
  respondedMs = performance.now()
  void watchCluster()
})
openAddress()
repeat(watchCluster, clusterMs)
repeat(async () => {
  if (!document.hidden && currentScreen() === 'keys') await history?.refresh()
}, keyMs)
repeat(async () => {
  if (!document.hidden && currentScreen() === 'locks') await locks.refresh()
}, locksMs)
repeat(async () => {
  if (!document.hidden && currentScreen() === 'topics') await topics.refresh()
}, topicsMs)
repeat(async () => {
  if (!document.hidden && currentScreen() === 'log') await log.refresh()
}, logMs)
repeat(async () => {
  if (!document.hidden && currentScreen() === 'replicas') await replicas.refresh()
}, replicasMs)
