import { clusterFindings } from './cluster-rules.ts'
import type { Checkup, Finding } from './contract.ts'
import { nodeFindings } from './node-rules.ts'
import { serviceFindings } from './service-rules.ts'

const levels: readonly Finding['level'][] = ['error', 'warning', 'note']

/** The findings of all rules and `others`, the worst first. Equal ones of several nodes become one. */
export function findingsOf(checkup: Checkup, others: readonly Finding[]): Finding[] {
  const all = [
    ...clusterFindings(checkup),
    ...checkup.nodes.flatMap((node) => [...nodeFindings(node, checkup), ...serviceFindings(node, checkup)]),
    ...others,
  ]
  const merged = new Map<string, Finding>()
  for (const finding of all) {
    const key = `${finding.level} ${finding.check} ${finding.problem}`
    const nodes = [...new Set([...(merged.get(key)?.nodes ?? []), ...finding.nodes])]
    merged.set(key, { ...finding, nodes })
  }
  return levels.flatMap((level) => [...merged.values()].filter((finding) => finding.level === level))
}
