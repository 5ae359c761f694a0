/** `ratio`: how many times as good as the first server. `ms`: at most so many, whatever the first server needs. */
export type Target = { readonly ratio: number } | { readonly ms: number }

export interface TableRow {
  readonly work: string
  /** Its name tells the unit, and whether more is better. */
  readonly metric: string
  readonly target: Target | undefined
  /** Of both servers. */
  readonly values: readonly [number, number]
}

/** A table in markdown. A ratio above 1 means that the second server is better. */
export function tableOf(
  servers: readonly [string, string],
  rows: readonly TableRow[],
  hasTargets: boolean,
): string {
  const head = ['work', ...(hasTargets ? ['target'] : []), ...servers, 'ratio', ...(hasTargets ? [''] : [])]
  const cells = rows.map(({ work, metric, target, values: [left, right] }) => {
    // Load tools report whole milliseconds, so both can be 0.
    const ratio = left === right ? 1 : metric.endsWith('PerSecond') ? right / left : left / right
    const text = show(left, metric)
    const common = [text, show(right, metric), ratio.toFixed(ratio < 10 ? 2 : 0)]
    if (!hasTargets) return [work, ...common]
    if (target === undefined) return [work, '', ...common, '']
    const isMet = 'ms' in target ? right <= target.ms : ratio >= target.ratio
    return [
      work,
      'ms' in target ? `${target.ms} ms` : `${target.ratio}x`,
      ...common,
      isMet ? 'met' : '**not met**',
    ]
  })
  return markdownOf(head, cells)
}

export function markdownOf(head: readonly string[], cells: readonly (readonly string[])[]): string {
  const widths = head.map((title, i) => Math.max(3, title.length, ...cells.map((row) => row[i]?.length ?? 0)))
  const line = (row: readonly string[]): string =>
    `| ${row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(' | ')} |`
  return [line(head), line(widths.map((width) => '-'.repeat(width))), ...cells.map(line)].join('\n')
}

function show(value: number, metric: string): string {
  if (metric.endsWith('PerSecond')) return `${Math.round(value).toLocaleString('en')}/s`
  if (metric.endsWith('Bytes')) return `${Math.round(value / 1024 / 1024).toLocaleString('en')} MiB`
  return `${value >= 100 ? Math.round(value).toLocaleString('en') : value.toFixed(1)} ms`
}
