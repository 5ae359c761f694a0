// Line charts side by side as SVG, over the number of nodes on a logarithmic axis.

export interface Panel {
  readonly title: string
  /** One or two, each with a value for every number of nodes. */
  readonly lines: readonly { readonly name: string; readonly values: readonly number[] }[]
}

const size = { panel: 290, height: 280, left: 48, plot: 220, top: 96, bottom: 232 } as const
/** The dashes tell the lines apart without colour. */
const styles = ['stroke="#1f62b5"', 'stroke="#c2570c" stroke-dasharray="5 3"'] as const

export function drawChart(title: string, nodes: readonly number[], panels: readonly Panel[]): string {
  const width = size.panel * panels.length
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${size.height}" font-family="sans-serif" font-size="12">`,
    `<title>${title}</title>`,
    `<rect width="${width}" height="${size.height}" fill="#fff"/>`,
    `<text x="12" y="24" font-size="15" font-weight="bold">${title}</text>`,
    ...panels.flatMap((panel, at) => [
      `<g transform="translate(${at * size.panel + size.left})">`,
      ...drawPanel(panel, nodes),
      '</g>',
    ]),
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
