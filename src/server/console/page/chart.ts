import { type ComponentChild, h } from 'preact'
import { type Line, niceMaximum, type Point, shownMs } from './series.ts'

export interface ChartOptions {
  readonly id: string
  readonly title: string
  readonly lines: readonly Line[]
  readonly nowMs: number
  /** The scale never ends below this value, so that noise stays small. */
  readonly least: number
  format(value: number): string
}

const height = 100
/** A line ends where values are missing for longer. */
const gapMs = 3_500

/** The time under the pointer, shared by all charts: milliseconds before now. */
let pointedAgoMs: number | undefined
let redraw: () => void = () => undefined

export function onPointed(callback: () => void): void {
  redraw = callback
}

/** A line chart of the last two minutes. The SVG has only shapes; all text is HTML, which does not stretch with the width. */
export function chart({ id, title, lines, nowMs, least, format }: ChartOptions): ComponentChild {
  const top = niceMaximum(
    lines.flatMap(({ points }) => points.map(({ value }) => value)),
    least,
  )
  const x = (atMs: number): number => ((atMs - nowMs + shownMs) / shownMs) * 1_000
  const y = (value: number): number => height - (value / top) * height
  const shownAtMs = nowMs - (pointedAgoMs ?? 0)
  const legend = lines.map(({ name, points }, i) => {
    const point = nearest(points, shownAtMs)
    const value = point === undefined ? '–' : format(point.value)
    return h(
      'li',
      { class: `line-${i}` },
      ...(lines.length === 1 ? [] : [h('span', { class: 'line-name' }, name)]),
      h('strong', {}, value),
    )
  })
  return h(
    'figure',
    { class: 'chart', key: id },
    h('figcaption', {}, h('h3', {}, title), h('ul', { class: 'legend' }, legend)),
    h(
      'div',
      { class: 'plot', onPointerMove: point, onPointerLeave: unpoint },
      h('span', { class: 'scale top' }, format(top)),
      h('span', { class: 'scale middle' }, format(top / 2)),
      h(
        'svg',
        { viewBox: `0 0 1000 ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
        [0, height / 2, height].map((at) => h('line', { class: 'grid', x1: 0, x2: 1_000, y1: at, y2: at })),
        lines.map(({ points }, i) => shape(points, i, lines.length === 1, x, y)),
        pointedAgoMs !== undefined &&
          h('line', { class: 'pointed', x1: x(shownAtMs), x2: x(shownAtMs), y1: 0, y2: height }),
      ),
      lines.every(({ points }) => points.length === 0) &&
        h('p', { class: 'quiet-text' }, 'Nothing to measure in this time.'),
    ),
    h(
      'p',
      { class: 'times', 'aria-hidden': 'true' },
      h('span', {}, '2 min ago'),
      h('span', {}, pointedAgoMs === undefined ? 'now' : `${Math.round(pointedAgoMs / 1_000)} s ago`),
    ),
  )
}

function shape(
  points: readonly Point[],
  i: number,
  isFilled: boolean,
  x: (atMs: number) => number,
  y: (value: number) => number,
): ComponentChild {
  const runs: Point[][] = []
  for (const point of points) {
    const run = runs.at(-1)
    const last = run?.at(-1)
    if (run === undefined || last === undefined || point.atMs - last.atMs > gapMs) runs.push([point])
    else run.push(point)
  }
  const place = ({ atMs, value }: Point): string => `${x(atMs).toFixed(1)} ${y(value).toFixed(1)}`
  const path = runs.map((run) => `M${run.map(place).join('L')}`).join('')
  const area = runs
    .map((run) => `M${x(run[0]?.atMs ?? 0).toFixed(1)} ${height}L${run.map(place).join('L')}V${height}Z`)
    .join('')
  return [
    isFilled && h('path', { class: `area-${i}`, d: area }),
    h('path', { class: `stroke stroke-${i}`, d: path }),
  ]
}

function nearest(points: readonly Point[], atMs: number): Point | undefined {
  const point = points.findLast((candidate) => candidate.atMs <= atMs + 500)
  return point !== undefined && atMs - point.atMs <= gapMs ? point : undefined
}

function point(event: PointerEvent): void {
  const { left, width } = (event.currentTarget as Element).getBoundingClientRect()
  pointedAgoMs = Math.min(Math.max(1 - (event.clientX - left) / width, 0), 1) * shownMs
  redraw()
}

function unpoint(): void {
  pointedAgoMs = undefined
  redraw()
}
