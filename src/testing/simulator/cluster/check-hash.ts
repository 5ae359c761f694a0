import type { Violation } from '../checkers/index.ts'
import type { HashAnswer } from './server-interface.ts'

/** The hash that one server reported for its own state. */
export interface HashReport extends HashAnswer {
  readonly server: string
}

/** Checks that states with equal revision and equal compact revision have equal hashes, on all servers and at all times. */
export function checkHashes(reports: readonly HashReport[]): Violation[] {
  const first = new Map<string, HashReport>()
  const violations: Violation[] = []
  for (const report of reports) {
    const moment = `revision ${report.revision} compacted at ${report.compactRevision}`
    const other = first.get(moment)
    if (other === undefined) first.set(moment, report)
    else if (other.hash !== report.hash) {
      const facts = `${moment}: ${other.hash} at ${other.server}, ${report.hash} at ${report.server}`
      violations.push({ promise: 'equal hash at equal revision', facts })
    }
  }
  return violations
}
