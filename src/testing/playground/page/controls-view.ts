/** The buttons: those for playback, and those for the node or link that the viewer has selected. */

import { type ComponentChild, h } from 'preact'
import type { Playground } from '../index.ts'
import { type Player, speeds } from './player.ts'
import type { Choice } from './stage-view.ts'

const icons = {
  play: 'M6 4v12l10-6z',
  pause: 'M5 4h3.5v12H5zM11.5 4H15v12h-3.5z',
  step: 'M4 4v12l8-6zM13.5 4H16v12h-2.5z',
  shuffle:
    'M3 5h3l8 10h2v-2l3 3-3 3v-2h-3L5 7H3zM3 15h3l2-2.6-1.3-1.6L5 13H3zM13 5h3V3l3 3-3 3V7h-2l-2.3 2.9-1.3-1.6z',
  again: 'M10 4a6 6 0 1 1-5.7 4.1l1.9.6A4 4 0 1 0 10 6v3L5.5 5 10 1z',
} as const

export function controlsView(player: Player): ComponentChild {
  const { run, isPlaying } = player
  return h(
    'div',
    { class: 'controls', role: 'group', 'aria-label': 'Controls' },
    iconButton(isPlaying ? 'pause' : 'play', isPlaying ? 'Pause' : 'Play', () => player.toggle()),
    iconButton('step', 'To the next event', () => player.step()),
    iconButton('again', 'From the beginning', () => player.seek(0)),
    iconButton('shuffle', 'With another leader and other delays', () => player.reseed()),
    speedView(player),
    run !== undefined && writeButton(player, run.playground),
  )
}

function iconButton(icon: keyof typeof icons, label: string, act: () => void): ComponentChild {
  const path = h('path', { d: icons[icon] })
  return h(
    'button',
    { type: 'button', class: `icon ${icon}`, 'aria-label': label, title: label, onClick: act },
    h('svg', { viewBox: '0 0 20 20', 'aria-hidden': 'true' }, path),
  )
}

function speedView(player: Player): ComponentChild {
  const text = speeds[player.speed]?.text ?? ''
  return h(
    'label',
    { class: 'speed' },
    h('input', {
      type: 'range',
      min: 0,
      max: speeds.length - 1,
      value: player.speed,
      'aria-label': 'Speed',
      'aria-valuetext': text,
      onInput: (event: Event) => {
        player.speed = Number((event.target as HTMLInputElement).value)
      },
    }),
    h('span', {}, text),
  )
}

/** The button for a write. It goes to the leader, or else to any node that runs. */
function writeButton(player: Player, playground: Playground): ComponentChild {
  const runs = (name: string): boolean => playground.show(name, 0).condition === 'runs'
  const node = playground.leader ?? playground.names.find(runs)
  if (node === undefined) return undefined
  const value = nextValue(playground)
  const act = (): void => player.act(`write ${node} x ${value}`)
  return h('button', { type: 'button', class: 'write', onClick: act }, `Write x = ${value}`)
}

function nextValue({ clients: { calls } }: Playground): number {
  return 1 + Math.max(0, ...calls.map(({ text }) => Number(/^x = (\d+)$/.exec(text)?.[1] ?? 0)))
}

/** The actions for the chosen node or link. */
export function choiceView(
  player: Player,
  playground: Playground,
  choice: Choice | undefined,
  close: () => void,
): ComponentChild {
  const button = ([text, action]: readonly [string, string]): ComponentChild =>
    h('button', { type: 'button', class: 'action', onClick: () => player.act(action) }, text)
  const [one, other] = choice ?? []
  if (one === undefined || !choice?.every((name) => playground.names.includes(name))) {
    const isOver = player.run?.isOver === true
    const text = isOver
      ? 'Now it is your turn: cut a link, or stop a node.'
      : 'Click a link to cut it, or a node to stop it.'
    return h('div', { class: isOver ? 'choice-bar over' : 'choice-bar' }, text)
  }
  const actions = other === undefined ? nodeActions(playground, one) : linkActions(playground, one, other)
  return h(
    'div',
    { class: 'choice-bar', role: 'group', 'aria-label': 'Actions' },
    h('b', {}, other === undefined ? one : `${one} – ${other}`),
    actions.map(button),
    h('button', { type: 'button', class: 'quiet', 'aria-label': 'Close', onClick: close }, '×'),
  )
}

type Actions = (readonly [string, string])[]

function linkActions({ links }: Playground, one: string, other: string): Actions {
  const isThereOpen = !links.isBlocked(one, other)
  const isBackOpen = !links.isBlocked(other, one)
  if (isThereOpen !== isBackOpen) return [['Mend', `mend ${one} ${other}`]]
  const cut: readonly [string, string] = isThereOpen
    ? ['Cut', `cut ${one} ${other}`]
    : ['Mend', `mend ${one} ${other}`]
  if (!isThereOpen) return [cut]
  return [
    cut,
    [`Stop only ${one} → ${other}`, `block ${one} ${other}`],
    [`Stop only ${other} → ${one}`, `block ${other} ${one}`],
  ]
}

function nodeActions(playground: Playground, name: string): Actions {
  const { condition } = playground.show(name, 0)
  const others = playground.names.filter((other) => other !== name)
  const isAlone = others.every((other) => playground.links.isBlocked(name, other))
  const link: readonly [string, string] = isAlone
    ? ['Mend its links', `rejoin ${name}`]
    : ['Cut its links', `isolate ${name}`]
  const power: readonly [string, string] = ['Cut the power', `unplug ${name}`]
  if (condition === 'off') return [['Start', `start ${name}`], link]
  if (condition === 'frozen') return [['Wake up', `start ${name}`], power, link]
  if (condition === 'starts') return [power, link]
  return [
    power,
    ['Freeze', `pause ${name}`],
    link,
    ['Write here', `write ${name} x ${nextValue(playground)}`],
    ['Read here', `read ${name} x`],
  ]
}
