// The alert rules and the dashboard in packaging/monitoring, and the metrics and labels that their expressions need.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'

export interface Rule {
  readonly alert: string
  readonly expr: string
  readonly annotations: { readonly summary: string; readonly description: string }
}

interface Panel {
  readonly title: string
  readonly targets?: readonly { readonly expr: string; readonly legendFormat?: string }[]
}

export interface Query {
  readonly title: string
  readonly expression: string
  /** The texts that show labels of its result. */
  readonly template: string
}

export const folder: string = join(import.meta.dirname, '../../../packaging/monitoring')
const read = (name: string): string => readFileSync(join(folder, name), 'utf8')

export const rules: readonly Rule[] = (
  parse(read('alerts.yaml')) as { groups: { rules: Rule[] }[] }
).groups.flatMap((group) => group.rules)

export const ruleQueries: readonly Query[] = rules.map(({ alert, expr, annotations }) => ({
  title: alert,
  expression: expr,
  template: annotations.summary + annotations.description,
}))

/** With the values that Grafana would give to their variables. */
export const panelQueries: readonly Query[] = (
  JSON.parse(read('dashboard.json')) as { panels: Panel[] }
).panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr, legendFormat = '' }) => ({
    title,
    expression: expr.replaceAll('$job', 'quorate').replaceAll('$__rate_interval', '5m'),
    template: legendFormat,
  })),
)

/** What a query needs and the text of /metrics lacks. Each metric needs a sample, so that its labels are known. */
export function missingFor({ title, expression, template }: Query, metrics: string): string[] {
  // Prometheus adds these.
  const labelsByName = new Map([['up', new Set(['job', 'instance'])]])
  for (const [, name = '', pairs = ''] of metrics.matchAll(/^(\w+)(\{.*\})? /gm)) {
    const known = labelsByName.get(name) ?? ['job', 'instance']
    labelsByName.set(name, new Set([...known, ...groupsOf(pairs, /(\w+)="/g)]))
  }
  const grouping = / by \(([^)]*)\) /g
  const bare = expression
    .replace(/"[^"]*"|\[\w+\]|offset \w+/g, '')
    .replace(grouping, '')
    .replace(/ on \([^)]*\)/g, '')
  const selectors = [...bare.matchAll(/\b(?!(?:and|or|unless)\b)([a-z]\w*)\b(?!\()(\{[^}]*\})?/g)]
  const missing = selectors.flatMap(([, name = '', matchers = '']) => {
    const labels = labelsByName.get(name)
    if (labels === undefined) return [name]
    return groupsOf(matchers, /(\w+)[=!]/g).flatMap((label) => (labels.has(label) ? [] : `${name}{${label}}`))
  })
  const kept = groupsOf(expression, grouping).flatMap((list) => list.split(', '))
  const ofAll = selectors.flatMap(([, name = '']) => [...(labelsByName.get(name) ?? [])])
  const shown = groupsOf(template, /\{\{(?: \$labels\.)?(\w+)/g)
  return [
    ...missing,
    ...kept.filter((label) => !ofAll.includes(label)),
    ...shown.filter((label) => !(kept.length > 0 ? kept : ofAll).includes(label)),
  ].map((what) => `${title}: ${what}`)
}

function groupsOf(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, group = '']) => group)
}
