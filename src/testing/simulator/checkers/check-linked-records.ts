/**
 * Checks transactions that change a key and append records: the log of revisions says which of them happened, and the topic must
 * agree with it when the faults are over.
 */
import type { TopicHistory } from './check-topics.ts'
import type { Violation } from './history.ts'
import type { RevisionRecord } from './kv-model.ts'

/** The promises of transactions on keys and records, as docs/internals/verification.md has them. */
export const linkedPromises = {
  missing: 'if a transaction changes its keys, all its records are appended',
  alone: 'if a transaction does not change its keys, no record is appended',
  order: 'records of transactions on keys have the order of the revisions',
} as const

export function checkLinkedRecords(
  log: readonly RevisionRecord[],
  { linked = [], final }: TopicHistory,
): Violation[] {
  if (final === undefined) return []
  const violations: Violation[] = []
  const revisions = new Map<string, number>()
  for (const { revision, events } of log)
    for (const event of events) if (event.kind === 'put') revisions.set(event.pair.value, revision)
  const places = final.map((values) => new Map(values.map((value, offset) => [value, offset])))
  const found = linked.flatMap(({ keyValue, records }) =>
    records.map(({ partition, value }) => {
      const revision = revisions.get(keyValue)
      return { partition, value, revision, offset: places[partition]?.get(value) }
    }),
  )
  for (const { partition, value, revision, offset } of found) {
    if (revision !== undefined && offset === undefined)
      violations.push({ promise: linkedPromises.missing, facts: `"${value}" of revision ${revision}` })
    if (revision === undefined && offset !== undefined)
      violations.push({
        promise: linkedPromises.alone,
        facts: `"${value}" is at ${offset} of partition ${partition}`,
      })
  }
  const stored = found.flatMap(({ partition, revision, offset }) =>
    revision === undefined || offset === undefined ? [] : [{ partition, revision, offset }],
  )
  stored.sort((left, right) => left.partition - right.partition || left.revision - right.revision)
  for (const [i, { partition, revision, offset }] of stored.entries()) {
    const before = stored[i - 1]
    if (before?.partition !== partition || before.offset < offset) continue
    const facts = `partition ${partition} has revision ${before.revision} at ${before.offset} and ${revision} at ${offset}`
    violations.push({ promise: linkedPromises.order, facts })
  }
  return violations
}
