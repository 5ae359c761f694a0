// Charts as SVG: lines over the number of nodes, and bars of ratios. Both have a logarithmic axis.

export interface Panel {
  readonly title: string
  /** One or two, each with a value for every number of nodes. */
  readonly lines: readonly { readonly name: string; readonly values: readonly number[] }[]
}

export interface Bar {
  /** The heading above it and its neighbours. */
  readonly group: string
  readonly name: string
  readonly ratio: number
  /** The ratio as text, since a bar ends at the edge of the chart. */
  readonly label: string
  readonly limit: number | undefined
}

const bars = {
  width: 800,
  left: 340,
  plot: 400,
  top: 84,
  row: 17,
  ticks: [0.125, 0.25, 0.5, 1, 2, 4, 8, 16],
} as const
const size = { panel: 290, height: 280, left: 48, plot: 220, top: 96, bottom: 232 } as const
/** The dashes tell the lines apart without colour. */
const styles = ['stroke="#1f62b5"', 'stroke="#c2570c" stroke-dasharray="5 3"'] as const

/** Line charts side by side. */
export function drawChart(title: string, nodes: readonly number[], panels: readonly Panel[]): string {
  const drawn = panels.flatMap((panel, at) => [
    `<g transform="translate(${at * size.panel + size.left})">`,
    ...drawPanel(panel, nodes),
    '</g>',
  ])
  return svgOf(title, size.panel * panels.length, size.height, drawn)
}

/** Each bar leads from 1 to its ratio. */
export function drawRatios(title: string, all: readonly Bar[]): string {
  const [least, most] = [Math.min(...bars.ticks), Math.max(...bars.ticks)]
  const xOf = (ratio: number): number =>
    Math.round(
      bars.left +
        (bars.plot * Math.log(Math.min(most, Math.max(least, ratio)) / least)) / Math.log(most / least),
    )
  const bar = (ratio: number, y: number): string =>
    `<path d="M${xOf(1)} ${y}H${xOf(ratio)}" stroke-width="11" stroke="${ratio >= 1 ? '#1f62b5' : '#f0a868'}"/>`
  const limitMark = (x: number, y: number): string =>
    `<circle cx="${x}" cy="${y}" r="3.5" fill="#fff" stroke="#000"/>`
  const text = (x: number, y: number, words: string | number, style = ''): string =>
    `<text x="${x}" y="${y + 4}"${style}>${words}</text>`
  let y = bars.top - bars.row
  const rows = all.flatMap(({ group, name, ratio, label, limit }, i) => {
    const isFirst = group !== all[i - 1]?.group
    y += isFirst ? 2 * bars.row + 6 : bars.row
    return [
      ...(isFirst ? [text(12, y - bars.row, group, ' font-weight="bold"')] : []),
      text(24, y, name),
      bar(ratio, y),
      ...(limit === undefined ? [] : [limitMark(xOf(limit), y)]),
      text(bars.width - 12, y, label, ' text-anchor="end"'),
    ]
  })
  const grid = bars.ticks.flatMap((tick) => [
    `<path d="M${xOf(tick)} ${bars.top}V${y + 10}" stroke="${tick === 1 ? '#666' : '#ddd'}"/>`,
    text(xOf(tick), bars.top - 10, tick, ' text-anchor="middle"'),
  ])
  const legend = [limitMark(18, 46), text(28, 46, 'limit: a Node server that only reads, syncs and replies')]
  return svgOf(title, bars.width, y + 22, [...legend, ...grid, ...rows])
}

function svgOf(title: string, width: number, height: number, elements: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    `<text x="12" y="24" font-size="15" font-weight="bold">${title}</text>`,
    ...elements,
    '</svg>\n',
  ].join('\n')
}

function drawPanel({ title, lines }: Panel, nodes: readonly number[]): string[] {
  const [first, last] = [Math.min(...nodes), Math.max(...nodes)]
  const most = Math.max(...lines.flatMap(({ values }) => values))
  const unit = 10 ** Math.floor(Math.log10(most))
  const top = Math.ceil(most / unit) * unit
  const xOf = (count: number): string =>
    ((size.plot * Math.log(count / first)) / Math.log(last / first)).toFixed(1)
  const yOf = (value: number): string => (size.bottom - ((size.bottom - size.top) * value) / top).toFixed(1)
  return [
    `<text y="56" font-weight="bold">${title}</text>`,
    ...[0, top / 2, top].flatMap((value) => [
      `<path d="M0 ${yOf(value)}h${size.plot}" stroke="#ccc"/>`,
      `<text x="-6" y="${yOf(value)}" dy="4" text-anchor="end">${value}</text>`,
    ]),
    ...nodes.map(
      (count) => `<text x="${xOf(count)}" y="${size.bottom + 17}" text-anchor="middle">${count}</text>`,
    ),
    `<text x="${size.plot / 2}" y="${size.bottom + 36}" text-anchor="middle">simulated nodes</text>`,
    ...lines.flatMap(({ name, values }, at) => {
      const points = values.map((value, i) => `${xOf(nodes[i] ?? first)},${yOf(value)}`).join(' ')
      return [
        `<polyline points="${points}" fill="none" stroke-width="2" ${styles[at]}/>`,
        `<path d="M${at * 116} 73h20" stroke-width="2" ${styles[at]}/>`,
        `<text x="${at * 116 + 25}" y="77">${name}</text>`,
      ]
    }),
  ]
}
