/** The scrub and the repairs of a node, in its status and its metrics. */
import type { WiredNode } from '../wiring/index.ts'
import { counter, type Family, gauge } from './metric-text.ts'
import type { ServerStatus } from './status.ts'

type Damage = Required<Pick<ServerStatus, 'scrub' | 'incompleteGroups'>>

export function damageOf({ scrubber, node }: Pick<WiredNode, 'scrubber' | 'node'>): Damage {
  const { status } = scrubber
  const unrepaired = [...new Set([...status.unrepaired, ...node.damage.damagedSegments])]
  return { scrub: { ...status, unrepaired }, incompleteGroups: node.damage.incompleteGroups }
}

export function damageProblems({ scrub: { unrepaired }, incompleteGroups }: Damage): string[] {
  // Group 0 is left out, because its own status has this problem.
  const groups = incompleteGroups.filter((group) => group !== 0)
  const problems: string[] = []
  if (groups.length > 0)
    problems.push(
      `the log may have lost entries of ${some('group', groups)}, and waits for a leader that has them`,
    )
  if (unrepaired.length > 0) problems.push(`damage in ${some('file', unrepaired)} is not repaired yet`)
  return problems
}

export function damageFamilies({ scrub, incompleteGroups }: Damage, reportCount: number): readonly Family[] {
  const passEnd = scrub.lastPassEndMs === 0 ? [] : [{ labels: {}, value: scrub.lastPassEndMs / 1_000 }]
  return [
    counter(
      'quorate_damage_reports_total',
      'Times that a start, a read or the scrub has met a damaged file.',
      reportCount,
    ),
    counter('quorate_scrub_checked_bytes_total', 'Bytes that the scrub has verified.', scrub.checkedBytes),
    counter(
      'quorate_scrub_damaged_files_total',
      'Damaged files that the scrub has found.',
      scrub.damagedFiles,
    ),
    counter(
      'quorate_scrub_repaired_files_total',
      'Damaged files that were repaired after the scrub found them.',
      scrub.repairedFiles,
    ),
    gauge('quorate_scrub_last_pass_timestamp_seconds', 'When the scrub last finished all files.', passEnd),
    gauge('quorate_unrepaired_files', 'Damaged files that wait for their repair.', scrub.unrepaired.length),
    gauge('quorate_incomplete_logs', 'Groups that wait for entries lost to damage.', incompleteGroups.length),
  ]
}

function some(noun: string, all: readonly (string | number)[]): string {
  return `${noun} ${all[0]}${all.length > 1 ? ` and ${all.length - 1} more` : ''}`
}
