import { type ComponentChild, h } from 'preact'
import type { ReplicasReport, ReportedMove, ReportedNode, ReportedReplicaGroup } from '../page-data.ts'
import { RequestError, readReplicas } from './api.ts'
import { countText, durationText, sizeText } from './format.ts'
import { staleView, tableView, waitingView } from './list-parts.ts'
import { isShort, replicaSummary } from './replica-health.ts'

/** The most rows of moves and of groups. Further ones are only counted. */
const rowsMax = 100
const none = '–'

/** The nodes with their replicas. `refresh` reads them again. */
export class ReplicaList {
  readonly #changed: () => void
  report: ReplicasReport | undefined
  error: RequestError | undefined

  constructor(changed: () => void) {
    this.#changed = changed
  }

  async refresh(): Promise<void> {
    try {
      this.report = await readReplicas()
      this.error = undefined
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.error = error
    }
    this.#changed()
  }
}

export function replicasView({ report, error }: ReplicaList): ComponentChild {
  if (report === undefined) return waitingView(error)
  const { nodes, moves, groups, isActive, isMeasured, settings } = report
  const { tone, title, text } = replicaSummary(report)
  const hasSizes = isMeasured || !isActive
  const size = (bytes: number): string => sizeText(hasSizes ? bytes : undefined)
  const bytesMax = Math.max(1, ...nodes.map(({ bytes }) => bytes))
  const byName = nodes.toSorted((left, right) => left.name.localeCompare(right.name, 'en', { numeric: true }))
  return [
    h('section', { class: `summary ${tone}`, 'aria-live': 'polite' }, h('h1', {}, title), h('p', {}, text)),
    staleView(error),
    !hasSizes &&
      h(
        'p',
        { class: 'notice warning' },
        'The leader of the voters has not answered, so sizes and waiting moves are unknown.',
      ),
    isActive &&
      settings.isPaused &&
      h('p', { class: 'notice' }, 'Balancing is paused. Repairs and drains go on.'),
    table(
      'Nodes',
      ['Node', 'State', 'Roles', 'Zone', 'Host', 'Replicas', 'Leaders', 'Size'],
      byName.map((node) => [
        ...[
          node.name || node.id,
          stateView(node, isMeasured),
          [...(node.isVoter ? ['etcd'] : []), ...node.roles].join(', ') || none,
          node.zone || none,
          node.host,
        ],
        ...[
          countText(node.replicas),
          countText(node.leaders),
          [size(node.bytes), hasSizes && meter(node.bytes / bytesMax)],
        ],
      ]),
      nodes.length,
    ),
    table(
      'Moves',
      ['Group', 'From', 'To', 'Reason', 'Size', 'Progress'],
      moves
        .slice(0, rowsMax)
        .map((move) => [
          ...[move.group, move.from.join(', ') || none, move.to.join(', ') || none, move.reason || none],
          ...[size(move.bytes), progressView(move, isMeasured)],
        ]),
      moves.length,
    ),
    table(
      'Groups',
      ['Group', 'Data', 'Leader', 'Replicas', 'Running', 'Size'],
      groups
        .toSorted((left, right) => urgencyOf(right) - urgencyOf(left))
        .slice(0, rowsMax)
        .map((group) => [
          ...[group.number, group.role === 'kafka' ? 'topics' : 'Redis', group.leader || tag('none', 'bad')],
          ...[group.voters.join(', '), copiesView(group), size(group.bytes)],
        ]),
      groups.length,
    ),
  ]
}

function table(
  title: string,
  titles: readonly string[],
  rows: readonly (readonly ComponentChild[])[],
  count: number,
): ComponentChild {
  if (count === 0) return undefined
  return h(
    'section',
    { key: title, 'aria-label': title },
    h('h2', {}, title),
    tableView(`Table of ${title.toLowerCase()}`, titles, rows),
    count > rows.length &&
      h('p', { class: 'quiet-text' }, `${countText(count - rows.length)} more are not shown.`),
  )
}

/** Only the leader of the voters knows for how long a node has been silent. */
function stateView(
  { silentSeconds, isDraining, replicas, hasRedisSlots }: ReportedNode,
  isMeasured: boolean,
): ComponentChild {
  if (silentSeconds > 0)
    return tag(isMeasured ? `No answer for ${durationText(silentSeconds)}` : 'No answer', 'bad')
  return isDraining ? tag(replicas === 0 && !hasRedisSlots ? 'Drained' : 'Draining', 'warning') : tag('Up')
}

function progressView(
  { isRunning, bytes, copiedBytes, obstacle }: ReportedMove,
  isMeasured: boolean,
): ComponentChild {
  const share = bytes === 0 ? 0 : copiedBytes / bytes
  return [
    isRunning && (isMeasured ? [`${Math.floor(100 * share)} %`, meter(share)] : 'Running '),
    obstacle !== '' && h('span', { class: 'obstacle' }, `Waits: ${obstacle}`),
  ]
}

function copiesView(group: ReportedReplicaGroup): ComponentChild {
  const text = `${group.liveCopies} of ${group.copies}`
  return isShort(group) ? tag(text, 'warning') : text
}

function urgencyOf(group: ReportedReplicaGroup): number {
  return group.leader === '' ? 2 : Number(isShort(group))
}

function tag(text: string, tone = ''): ComponentChild {
  return h('span', { class: `tag ${tone}` }, text)
}

function meter(share: number): ComponentChild {
  return h('span', { class: 'meter', 'aria-hidden': 'true', style: { '--share': share.toFixed(3) } })
}
