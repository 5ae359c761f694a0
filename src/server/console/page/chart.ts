import { type ComponentChild, h } from 'preact'
import { listText } from './format.ts'
import type { HistoryWatch } from './history-watch.ts'
import { hourMs, type Line, lineOf, niceMaximum, type Point, type Summary, sampleMs } from './series.ts'

/** A chart with a line for each node. A sum would silently lack a node that is down or has restarted. */
export interface Chart {
  readonly title: string
  readonly summary: Summary
  /** The scale never ends below this value, so that noise stays small. */
  readonly least: number
  format(value: number): string
}

/** The computed lines of a chart. They are cached, because the page is drawn more often than the history changes. */
interface Plot {
  readonly nodes: HistoryWatch['nodes']
  readonly spanMs: number
  readonly lines: readonly Line[]
  readonly top: number
  readonly paths: readonly string[]
}

const [width, height] = [1_000, 100]
const pointCountMax = 240
const colorCount = 5
const spans: readonly (readonly [spanMs: number, name: string])[] = [
  [300_000, '5 min'],
  [900_000, '15 min'],
  [hourMs, '1 hour'],
]
const plots = new WeakMap<Chart, Plot>()

/** The place of the pointer, shared by all charts: 0 is the left edge, and 1 now. */
let pointed: number | undefined
let redraw: () => void = () => undefined

export function onPointed(callback: () => void): void {
  redraw = callback
}

/** The charts, and the choice of their time. */
export function chartsView(history: HistoryWatch, charts: readonly Chart[]): ComponentChild {
  const silent = history.nodes.filter(({ isSilent }) => isSilent).map(({ name }) => name)
  const button = ([spanMs, name]: (typeof spans)[number]): ComponentChild => {
    const onClick = (): void => {
      history.spanMs = spanMs
      redraw()
    }
    return h('button', { type: 'button', 'aria-pressed': String(history.spanMs === spanMs), onClick }, name)
  }
  return h(
    'section',
    { 'aria-label': 'Charts' },
    h(
      'div',
      { class: 'charts-head' },
      h('h2', {}, 'Activity'),
      silent.length > 0 && h('p', { class: 'quiet-text' }, `No history from ${listText(silent)} now.`),
      h('div', { class: 'choice', role: 'group', 'aria-label': 'Time of the charts' }, spans.map(button)),
    ),
    h(
      'div',
      { class: 'charts' },
      charts.map((chart) => chartView(history, chart)),
    ),
  )
}

/** The SVG has only shapes; all text is HTML, which does not stretch with the width. */
function chartView(history: HistoryWatch, chart: Chart): ComponentChild {
  const { title, format } = chart
  const { spanMs, readMs } = history
  const { lines, top, paths } = plotOf(history, chart)
  const shownMs = (readMs ?? 0) - (1 - (pointed ?? 1)) * spanMs
  const legend = lines.map((line, at) => {
    const point = nearest(line, shownMs, stepOf(spanMs))
    return h(
      'li',
      { class: `line-${at % colorCount}` },
      lines.length > 1 && h('span', { class: 'line-name' }, line.name),
      h('strong', {}, point === undefined ? '–' : format(point.value)),
    )
  })
  return h(
    'figure',
    { class: 'chart', key: title },
    h('figcaption', {}, h('h3', {}, title), h('ul', { class: 'legend' }, legend)),
    h(
      'div',
      { class: 'plot', onPointerMove: point, onPointerLeave: unpoint },
      h(
        'svg',
        { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
        [0, height / 2, height].map((at) => h('line', { class: 'grid', x1: 0, x2: width, y1: at, y2: at })),
        paths.map((d, at) => h('path', { class: `stroke stroke-${at % colorCount}`, d })),
        pointed !== undefined &&
          h('line', { class: 'pointed', x1: pointed * width, x2: pointed * width, y1: 0, y2: height }),
      ),
      h('span', { class: 'scale top' }, format(top)),
      h('span', { class: 'scale middle' }, format(top / 2)),
      paths.every((path) => path === '') &&
        h(
          'p',
          { class: 'quiet-text' },
          readMs === undefined ? 'Reading …' : 'Nothing to measure in this time.',
        ),
    ),
    h(
      'p',
      { class: 'times', 'aria-hidden': 'true' },
      h('span', {}, `${spans.find(([ms]) => ms === spanMs)?.[1]} ago`),
      h('span', {}, pointed === undefined ? 'now' : new Date(shownMs).toLocaleTimeString()),
    ),
  )
}

function plotOf({ nodes, spanMs, readMs = 0 }: HistoryWatch, chart: Chart): Plot {
  const known = plots.get(chart)
  if (known?.nodes === nodes && known.spanMs === spanMs) return known
  const startMs = readMs - spanMs
  const lines = nodes.map((node) => {
    const samples = node.samples.filter(({ endMs }) => endMs >= startMs)
    return lineOf({ ...node, samples }, stepOf(spanMs), chart.summary)
  })
  const top = niceMaximum(
    lines.flatMap(({ runs }) => runs.flat().map(({ value }) => value)),
    chart.least,
  )
  const place = ({ atMs, value }: Point): string =>
    `${(((atMs - startMs) / spanMs) * width).toFixed(1)} ${(height - (value / top) * height).toFixed(1)}`
  // With `h0`, a run of one point is a dot.
  const paths = lines.map(({ runs }) => runs.map((run) => `M${run.map(place).join('L')}h0`).join(''))
  const plot = { nodes, spanMs, lines, top, paths }
  plots.set(chart, plot)
  return plot
}

function stepOf(spanMs: number): number {
  return spanMs / pointCountMax
}

/** The point whose time includes `atMs`, or the newest one if that is recent. */
function nearest({ runs }: Line, atMs: number, stepMs: number): Point | undefined {
  const points = runs.flat()
  const next = points.find((point) => point.atMs >= atMs)
  if (next !== undefined) return next.atMs - atMs <= Math.max(stepMs, sampleMs) * 1.5 ? next : undefined
  const last = points.at(-1)
  return last !== undefined && atMs - last.atMs <= 2 * sampleMs ? last : undefined
}

function point(event: PointerEvent): void {
  const box = (event.currentTarget as Element).getBoundingClientRect()
  pointed = Math.min(Math.max((event.clientX - box.left) / box.width, 0), 1)
  redraw()
}

function unpoint(): void {
  pointed = undefined
  redraw()
}
