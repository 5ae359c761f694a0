// The table and the chart of `npm run bench`.
import { drawRatios } from '../chart.ts'
import type { Machine } from '../machine.ts'
import { markdownOf } from '../table.ts'

/** The system that Quorate replaces, Quorate, and a minimal server. */
export type Side = 'peer' | 'quorate' | 'limit'
/** More is better for the first three, and less for the others. */
export type Unit = '/s' | ' MB/s' | ' keys' | ' s' | ' ms' | ' MiB' | ' B'
/** In a stored result, null stands for a time without end. */
type Figures = { readonly [side in Side]?: number | null | undefined }

export interface Row {
  /** The name for `--rows`. The rows of one measurement share it. */
  readonly id: string
  readonly heading: string
  readonly work: string
  readonly unit: Unit
  readonly values: Figures
  readonly p99Ms: Figures
}

/** What a run stores beside its samples. */
export interface Result {
  readonly date: string
  readonly commit: string
  readonly dirty: boolean
  readonly machine: Machine
  readonly versions: Readonly<Record<string, string>>
  readonly settings: { readonly data: number; readonly scale: number }
  readonly rows: readonly Row[]
}

export function tableOfRows(rows: readonly Row[]): string {
  const head = ['work', 'peer', 'Quorate', 'ratio', 'limit', 'p99 in ms: peer, Quorate']
  const cells = rows.flatMap((row, i) => {
    const { work, heading, unit, values, p99Ms } = row
    const line = [
      work,
      values.peer === undefined ? '' : `${show(values.peer)}${unit}`,
      `${show(values.quorate)}${unit}`,
      showRatio(row, 'quorate'),
      showRatio(row, 'limit'),
      p99Ms.peer === undefined ? '' : `${show(p99Ms.peer)}, ${show(p99Ms.quorate)}`,
    ]
    if (heading === rows[i - 1]?.heading) return [line]
    return [head.map((_, at) => (at === 0 ? `**${heading}**` : '')), line]
  })
  return markdownOf(head, cells)
}

/** The geometric mean of the ratios under each heading, and the worst of them. */
export function tableOfMeans(rows: readonly Row[]): string {
  const compared = rows.flatMap((row) => {
    const ratio = ratioOf(row, 'quorate')
    return ratio === undefined ? [] : [{ ...row, ratio }]
  })
  const cells = [...Map.groupBy(compared, ({ heading }) => heading)].map(([heading, theirs]) => {
    const mean = Math.exp(theirs.reduce((sum, { ratio }) => sum + Math.log(ratio), 0) / theirs.length)
    const worst = theirs.reduce((one, other) => (other.ratio < one.ratio ? other : one))
    return [heading, mean.toFixed(2), `${worst.ratio.toFixed(2)}: ${worst.work}`]
  })
  return markdownOf(['rows', 'geometric mean', 'worst'], cells)
}

export function chartOfRows(rows: readonly Row[]): string {
  const compared = rows.filter(({ values }) => values.peer !== undefined)
  const bars = compared.map((row) => ({
    group: row.heading,
    name: row.work,
    ratio: ratioOf(row, 'quorate') ?? 0,
    label: showRatio(row, 'quorate'),
    limit: ratioOf(row, 'limit'),
  }))
  return drawRatios('Quorate beside the systems that it replaces; further right is better', bars)
}

export function showRatio(row: Row, side: Side): string {
  const ratio = ratioOf(row, side)
  if (ratio === undefined) return ''
  return ratio < 10 ? ratio.toFixed(2) : show(ratio)
}

function ratioOf({ unit, values }: Row, side: Side): number | undefined {
  if (values[side] === undefined || values.peer === undefined) return undefined
  const [own, peer] = [values[side] ?? Number.POSITIVE_INFINITY, values.peer ?? Number.POSITIVE_INFINITY]
  return unit.endsWith('/s') || unit === ' keys' ? own / peer : peer / own
}

function show(value: number | null | undefined): string {
  if (typeof value !== 'number' || value === Number.POSITIVE_INFINITY) return '∞'
  return value >= 100 ? Math.round(value).toLocaleString('en') : value.toFixed(1)
}
