// The table and the chart of `npm run bench`.
import { drawRatios } from '../chart.ts'
import { markdownOf } from '../table.ts'

/** The system that Quorate replaces, Quorate, and a minimal server. */
export type Side = 'peer' | 'quorate' | 'limit'
/** More is better for the first two, and less for the others. */
export type Unit = '/s' | ' MB/s' | ' s' | ' MiB'
/** In a stored result, null stands for a time without end. */
type Figures = { readonly [side in Side]?: number | null | undefined }

export interface Row {
  readonly work: string
  readonly peer: string
  readonly unit: Unit
  /** How many times as good as the peer Quorate should be. */
  readonly target?: number | undefined
  readonly values: Figures
  readonly p99Ms: Figures
  /** The values of a run with `--data 10`. */
  readonly tenfold?: Figures | undefined
}

/** With this share of the minimal server's speed, little is left to gain. */
const nearLimitShare = 0.85

export function tableOfRows(rows: readonly Row[]): string {
  const head = [
    'work',
    'peer',
    'Quorate',
    'ratio',
    '10x data',
    'target',
    'limit',
    'p99 in ms: peer, Quorate',
    '',
  ]
  const cells = rows.flatMap((row, i) => {
    const { work, peer, unit, target, values, p99Ms } = row
    const line = [
      work,
      `${show(values.peer)}${unit}`,
      `${show(values.quorate)}${unit}`,
      ratioOf(row, 'quorate')?.toFixed(2) ?? '',
      ratioOf({ unit, values: row.tenfold ?? {} }, 'quorate')?.toFixed(2) ?? '',
      `${target ?? ''}`,
      ratioOf(row, 'limit')?.toFixed(2) ?? '',
      p99Ms.peer === undefined ? '' : `${show(p99Ms.peer)}, ${show(p99Ms.quorate)}`,
      verdictOf(row),
    ]
    return peer === rows[i - 1]?.peer ? [line] : [head.map((_, at) => (at === 0 ? `**${peer}**` : '')), line]
  })
  return markdownOf(head, cells)
}

export function chartOfRows(rows: readonly Row[]): string {
  const bars = rows.flatMap((row) => {
    const { peer: group, work: name, target } = row
    const [ratio = 0, limit] = [ratioOf(row, 'quorate'), ratioOf(row, 'limit')]
    return target === undefined ? [] : [{ group, name, ratio, target, limit }]
  })
  return drawRatios('Quorate divided by the system that it replaces; more is better', bars)
}

function ratioOf({ unit, values }: Pick<Row, 'unit' | 'values'>, side: Side): number | undefined {
  if (values[side] === undefined) return undefined
  const [own, peer] = [values[side] ?? Number.POSITIVE_INFINITY, values.peer ?? Number.POSITIVE_INFINITY]
  return unit.endsWith('/s') ? own / peer : peer / own
}

function verdictOf(row: Row): string {
  const [ratio = 0, limit] = [ratioOf(row, 'quorate'), ratioOf(row, 'limit')]
  if (row.target === undefined) return ''
  if (ratio >= row.target) return 'met'
  return limit !== undefined && ratio >= nearLimitShare * limit ? 'near the limit' : '**not met**'
}

function show(value: number | null | undefined): string {
  if (typeof value !== 'number' || value === Number.POSITIVE_INFINITY) return '∞'
  return value >= 100 ? Math.round(value).toLocaleString('en') : value.toFixed(1)
}
