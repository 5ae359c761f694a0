import { type ComponentChild, h } from 'preact'
import type { RedisDatabases, RedisSlowLog } from '../redis-data.ts'
import { RequestError } from './api.ts'
import { fromBase64, nameOf } from './bytes.ts'
import { type Chart, chartsView } from './chart.ts'
import { countText, listText, millisecondsText, sizeText } from './format.ts'
import type { HistoryWatch } from './history-watch.ts'
import { tableView } from './list-parts.ts'
import { hitPercent, latest, type NodeSamples, perSecond, type Sample, totalOf } from './series.ts'

/** A longer command is folded. */
const commandSizeMax = 56

export const commandsChart: Chart = {
  title: 'Redis commands per second',
  summary: perSecond('redisCommands'),
  least: 10,
  format: countText,
}

const charts: readonly Chart[] = [
  commandsChart,
  { title: 'Hit rate', summary: hitPercent, least: 100, format: percentText },
  { title: 'Memory of the keys', summary: latest('redisBytes'), least: 1_000_000, format: sizeText },
]

/** Memory, hit rate and traffic of each node. */
export function activityView(history: HistoryWatch, settings: RedisDatabases | undefined): ComponentChild {
  const startMs = (history.readMs ?? 0) - history.spanMs
  const nodes = history.nodes.map((node) => ({
    ...node,
    samples: node.samples.filter(({ endMs }) => endMs >= startMs),
  }))
  const columns = [
    'Node',
    'Memory now',
    'Clients now',
    'Commands',
    'Hit rate',
    'Hits',
    'Misses',
    'Evicted',
    'Expired',
  ]
  const rows = nodes.map((node) => [
    [node.name, ' ', node.isSilent && h('span', { class: 'tag bad' }, 'No answer')],
    ...figuresOf([node]),
  ])
  const total = nodes.some(({ isSilent }) => isSilent) ? 'Together, as far as known' : 'Together'
  return [
    chartsView(history, charts),
    h(
      'section',
      { 'aria-label': 'Nodes' },
      h('h2', {}, 'Nodes'),
      tableView(
        'Figures',
        columns,
        nodes.length > 1 ? [...rows, [h('strong', {}, total), ...figuresOf(nodes)]] : rows,
      ),
      h(
        'p',
        { class: 'quiet-text note' },
        'The counts cover the time of the charts. A read counts where it runs: for a consistent database, at the leader. ',
        'Each replica takes memory. ',
        settings && `The limit is ${sizeText(settings.memoryBytesMax)}, with the policy ${settings.policy}.`,
      ),
    ),
  ]
}

export function slowLogView(
  log: RedisSlowLog | RequestError | undefined,
  history: HistoryWatch,
): ComponentChild {
  if (log === undefined) return h('p', { class: 'quiet-text' }, 'Reading …')
  if (log instanceof RequestError) {
    const text = log.kind === 'forbidden' ? 'The slow log needs the role root.' : log.message
    return h('p', { class: 'notice bad' }, text)
  }
  const silent = history.nodes.filter(({ isSilent }) => isSilent).map(({ name }) => name)
  const rows = log.entries.map(({ second, durationMs, args, client, node, isSharded }) => [
    new Date(second * 1_000).toLocaleString(),
    millisecondsText(durationMs),
    commandView(args.map(argumentText).join(' ')),
    isSharded ? `${node}, sharded` : node,
    client,
  ])
  const rule =
    log.thresholdMs < 0 ? 'The slow log is off' : `Commands of ${millisecondsText(log.thresholdMs)} or more`
  return h(
    'section',
    { class: 'slow-log', 'aria-label': 'Slow log' },
    h(
      'p',
      { class: 'quiet-text' },
      `${rule}. To change it: `,
      h('code', {}, 'CONFIG SET slowlog-log-slower-than MICROSECONDS'),
    ),
    silent.length > 0 &&
      h('p', { class: 'notice warning' }, `The entries of ${listText(silent)} may be missing.`),
    rows.length === 0
      ? h('p', {}, 'No command was slow.')
      : tableView('Slow commands', ['Time', 'Duration', 'Command', 'Node', 'Client'], rows),
  )
}

function commandView(text: string): ComponentChild {
  if (text.length <= commandSizeMax) return h('code', {}, text)
  return h(
    'details',
    {},
    h('summary', {}, h('code', {}, `${text.slice(0, commandSizeMax - 4)} …`)),
    h('code', {}, text),
  )
}

function figuresOf(nodes: readonly NodeSamples[]): readonly string[] {
  const samples: readonly Sample[] = nodes.flatMap((node) => node.samples)
  const now = (gauge: 'redisBytes' | 'redisClients'): number | undefined => {
    const values = nodes.flatMap((node) => (node.isSilent ? [] : (latest(gauge)(node.samples) ?? [])))
    return values.length === 0 ? undefined : values.reduce((sum, value) => sum + value)
  }
  const [commands = '', ...others] = (
    ['redisCommands', 'redisHits', 'redisMisses', 'redisEvicted', 'redisExpired'] as const
  ).map((counter) => countText(samples.length === 0 ? undefined : totalOf(samples, counter)))
  const gauges = [sizeText(now('redisBytes')), countText(now('redisClients'))]
  return [...gauges, commands, percentText(hitPercent(samples)), ...others]
}

function percentText(percent: number | undefined): string {
  return percent === undefined ? '–' : `${Math.floor(percent * 10) / 10} %`
}

function argumentText(base64: string): string {
  const text = nameOf(fromBase64(base64))
  return /^[^\s"]+$/.test(text) ? text : `"${text.replaceAll('"', '\\"')}"`
}
