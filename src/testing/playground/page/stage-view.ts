/** The picture: nodes on a ring, the links between them, and the messages on their way. */

import { type ComponentChild, h } from 'preact'
import {
  type Call,
  type MessageKind,
  type Playground,
  progressOf,
  type ShownNode,
  type TravellingMessage,
} from '../index.ts'

const width = 460
const height = 392
/** The empty margin at the left and right, which the view box cuts off. */
const margin = 40
const centre = { x: width / 2, y: 218 }
const ringRadius = 148
const nodeRadius = 33
/** Messages of the two directions pass each other at this distance. */
const laneOffset = 5
/** How long the response to a client stays beside its node. */
const answerMs = 500
const termColours = 6
/** With reduced motion, messages are drawn at this fraction of their way, which shows their direction. */
const stillAt = 0.62

interface Point {
  readonly x: number
  readonly y: number
}

export type Choice = readonly [string] | readonly [string, string]

export interface StageOptions {
  readonly playground: Playground
  /** Simulated time, with the fraction of a millisecond that makes movement smooth. */
  readonly nowMs: number
  readonly choice: Choice | undefined
  /** True if the viewer prefers reduced motion, so that messages do not move. */
  readonly isStill: boolean
  choose(choice: Choice): void
}

export function stageView(options: StageOptions): ComponentChild {
  const { playground, nowMs, isStill } = options
  const { names, links } = playground
  const places = new Map(names.map((name, i) => [name, placeOf(i, names.length)]))
  const placeOfNode = (name: string): Point => places.get(name) ?? centre
  const pairs = names.flatMap((one, i) => names.slice(i + 1).map((other) => [one, other] as const))
  const shown = isStill ? oneForEachWay(links.messages) : [...links.messages]
  const messages = shown.map((message) => {
    const ends = { from: placeOfNode(message.from), to: placeOfNode(message.to) }
    const progress = isStill && message.heldAt === undefined ? stillAt : progressOf(message, nowMs)
    return messageView(message, onLane(ends, progress))
  })
  return h(
    'svg',
    {
      class: 'stage',
      viewBox: `${margin} 0 ${width - 2 * margin} ${height}`,
      role: 'group',
      'aria-label': 'The cluster',
    },
    h('g', {}, ...pairs.map((pair) => linkView(options, pair, [placeOfNode(pair[0]), placeOfNode(pair[1])]))),
    h('g', {}, ...names.map((name) => nodeView(options, name, placeOfNode(name)))),
    h('g', { class: 'messages', 'aria-hidden': 'true' }, ...messages),
    h(
      'g',
      { 'aria-hidden': 'true' },
      ...names.map((name) => clientView(lastCallOf(playground, name), placeOfNode(name))),
    ),
  )
}

/** Picks one message for each direction, preferably with a text, because messages that do not move would cover each other. */
function oneForEachWay(messages: Iterable<TravellingMessage>): TravellingMessage[] {
  const chosen = new Map<string, TravellingMessage>()
  for (const message of messages) {
    const way = `${message.from} ${message.to}`
    if (message.text !== '' || chosen.get(way)?.text === undefined) chosen.set(way, message)
  }
  return [...chosen.values()]
}

/** The colour of a term. Its number is always beside it. */
export function termClass(term: number): string {
  return term === 0 ? 'term-none' : `term-${(term - 1) % termColours}`
}

function placeOf(i: number, count: number): Point {
  const angle = ((i / count) * 2 - 0.5) * Math.PI
  // A triangle has its centre of gravity lower than a pentagon.
  const [radius, y] = count === 3 ? [ringRadius + 16, centre.y + 21] : [ringRadius, centre.y]
  return { x: centre.x + radius * Math.cos(angle), y: y + radius * Math.sin(angle) }
}

// ---- links ----------------------------------------------------------------------------------------------------

function linkView(
  { playground, choice, choose }: StageOptions,
  [one, other]: readonly [string, string],
  ends: readonly [Point, Point],
): ComponentChild {
  const { links } = playground
  const there = links.isBlocked(one, other)
  const back = links.isBlocked(other, one)
  const [from, to] = [towards(ends[0], ends[1], nodeRadius), towards(ends[1], ends[0], nodeRadius)]
  const line = { x1: round(from.x), y1: round(from.y), x2: round(to.x), y2: round(to.y) }
  const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 }
  const state =
    there && back
      ? 'cut'
      : there
        ? `open only from ${other} to ${one}`
        : back
          ? `open only from ${one} to ${other}`
          : 'open'
  const isChosen = choice?.[0] === one && choice[1] === other
  const classes = ['link', there && back && 'cut', there !== back && 'one-way', isChosen && 'chosen']
  const act = (): void => choose([one, other])
  return h(
    'g',
    {
      key: `${one} ${other}`,
      class: classes.filter(Boolean).join(' '),
      role: 'button',
      tabindex: 0,
      'aria-label': `Link between ${one} and ${other}: ${state}`,
      onClick: act,
      onKeyDown: pressed(act),
    },
    h('line', { class: 'hit', ...line }),
    h('line', { class: 'line', ...line }),
    (there || back) && blockView(middle, there === back ? undefined : there ? ends : [ends[1], ends[0]]),
  )
}

/** A cross, and for one direction the arrow that it stops. */
function blockView({ x, y }: Point, direction: readonly [Point, Point] | undefined): ComponentChild {
  const angle =
    direction &&
    (Math.atan2(direction[1].y - direction[0].y, direction[1].x - direction[0].x) * 180) / Math.PI
  return h(
    'g',
    { class: 'block', transform: `translate(${round(x)} ${round(y)})` },
    h('circle', { r: 11 }),
    angle === undefined
      ? h('path', { d: 'M-4.5-4.5 4.5 4.5M4.5-4.5-4.5 4.5' })
      : h('path', { transform: `rotate(${round(angle)})`, d: 'M-6 0H3M-1-4 3 0-1 4M6-5V5' }),
  )
}

// ---- nodes ----------------------------------------------------------------------------------------------------

const roleTexts = {
  leader: 'leader',
  follower: 'follower',
  'pre-candidate': 'asks around',
  candidate: 'candidate',
} as const

export function roleText({ condition, role }: ShownNode): string {
  if (condition === 'off') return 'off'
  if (condition === 'frozen') return 'frozen'
  return condition === 'starts' ? 'starts' : roleTexts[role]
}

function nodeView(
  { playground, choice, choose }: StageOptions,
  name: string,
  { x, y }: Point,
): ComponentChild {
  const node = playground.show(name, 0)
  const { condition, role, term, silence } = node
  const isChosen = choice?.length === 1 && choice[0] === name
  const act = (): void => choose([name])
  const isAwake = condition === 'runs'
  const classes = ['node', condition, isAwake && role, termClass(term), isChosen && 'chosen']
  return h(
    'g',
    {
      key: name,
      class: classes.filter(Boolean).join(' '),
      transform: `translate(${round(x)} ${round(y)})`,
      role: 'button',
      tabindex: 0,
      'aria-label': `${name}, ${roleText(node)}, term ${term}`,
      onClick: act,
      onKeyDown: pressed(act),
    },
    h('circle', { class: 'disc', r: nodeRadius - 5 }),
    h('circle', { class: 'track', r: nodeRadius }),
    isAwake &&
      silence > 0.02 &&
      h('circle', {
        class: 'silence',
        r: nodeRadius,
        pathLength: 100,
        transform: 'rotate(-90)',
        'stroke-dasharray': `${round(Math.min(1, silence) * 100)} 100`,
      }),
    isAwake && role === 'leader' && h('path', { class: 'crown', d: 'M-9-19v-8l4.5 4 4.5-6 4.5 6 4.5-4v8z' }),
    h('text', { class: 'name', y: 2 }, name),
    h('text', { class: 'term', y: 15 }, term === 0 ? '' : `term ${term}`),
    h('text', { class: 'role', y: nodeRadius + 15 }, roleText(node)),
  )
}

function lastCallOf({ clients: { calls }, nowMs }: Playground, name: string): Call | undefined {
  const call = calls.findLast(({ node }) => node === name)
  const isOver = call?.outcome !== undefined && nowMs - call.outcome.atMs > answerMs
  return isOver ? undefined : call
}

/** The request of a client of this node, and whether it got a response. */
function clientView(call: Call | undefined, { x, y }: Point): ComponentChild {
  if (call === undefined) return undefined
  const { outcome, text } = call
  const mark = outcome === undefined ? '…' : outcome.isOk ? '✓' : '?'
  const label = `${text} ${mark}`
  const half = 8 + label.length * 3.4
  const state = outcome === undefined ? 'waits' : outcome.isOk ? 'done' : 'failed'
  return h(
    'g',
    { class: `client ${state}`, transform: `translate(${round(x)} ${round(y - nodeRadius - 17)})` },
    h('path', { d: 'M-4 9 0 14 4 9z' }),
    h('rect', { x: -half, y: -9, width: 2 * half, height: 19, rx: 9.5 }),
    h('text', { y: 5 }, label),
  )
}

// ---- messages -------------------------------------------------------------------------------------------------

function messageView(message: TravellingMessage, { x, y }: Point): ComponentChild {
  const { id, kind, text, term, isPreVote, heldAt } = message
  const classes = ['message', kind, termClass(term), heldAt !== undefined && 'held', isPreVote && 'pre']
  return h(
    'g',
    {
      key: `m${id}`,
      class: classes.filter(Boolean).join(' '),
      transform: `translate(${round(x)} ${round(y)})`,
    },
    messageShape(kind, text),
  )
}

/** A heart, a text in a frame, or a dot. */
export function messageShape(kind: MessageKind, text: string): ComponentChild {
  if (kind === 'heartbeat') return h('path', { d: 'M0 5.5C-9-1-5-7.5 0-3 5-7.5 9-1 0 5.5z' })
  if (text === '') return h('circle', { r: kind === 'entries' ? 5 : 2.5 })
  const half = text.length === 1 ? 7 : 5 + text.length * 3.1
  const rx = kind === 'entries' || kind === 'forwarded' ? 3 : 7
  return [h('rect', { x: -half, y: -7, width: 2 * half, height: 14, rx }), h('text', { y: 3.5 }, text)]
}

/** Returns the point at `progress` between two nodes, shifted to the right of the direction of travel. */
function onLane({ from, to }: { readonly from: Point; readonly to: Point }, progress: number): Point {
  const start = towards(from, to, nodeRadius)
  const end = towards(to, from, nodeRadius)
  const length = Math.hypot(end.x - start.x, end.y - start.y)
  const side = { x: (-(end.y - start.y) / length) * laneOffset, y: ((end.x - start.x) / length) * laneOffset }
  return {
    x: start.x + (end.x - start.x) * progress + side.x,
    y: start.y + (end.y - start.y) * progress + side.y,
  }
}

function towards(from: Point, to: Point, distance: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y)
  return {
    x: from.x + ((to.x - from.x) / length) * distance,
    y: from.y + ((to.y - from.y) / length) * distance,
  }
}

function round(value: number): number {
  return Math.round(value * 10) / 10
}

/** Enter and the space bar do what a click does. */
function pressed(act: () => void): (event: KeyboardEvent) => void {
  return (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return
    event.preventDefault()
    event.stopPropagation()
    act()
  }
}
