// Checks one recorded history with the checkers of the simulator.
import { checkTopicTransactions } from '../../src/testing/simulator/checkers/check-topic-transactions.ts'
import { checkTopics } from '../../src/testing/simulator/checkers/check-topics.ts'
import {
  checkKv,
  checkLeases,
  checkTransactions,
  checkWatches,
  type RecordedCall,
  type RevisionRecord,
  type TopicHistory,
  type Violation,
} from '../../src/testing/simulator/index.ts'
import { checkKvBySearch } from '../support/simulator/check-kv-search.ts'
import type { Recorder } from './recorder.ts'

/**
 * Prefix of keys that are also checked by a search that ignores revisions. They sort before the drawn keys, whose spans may have
 * no end, and after the keys with a lease.
 */
export const searchedKeys = 'f'
/** Limit of model steps for one pair of keys. A correct history needs a few steps for each call. */
const stepsMax = 2_000_000

/** `clockRateMax`: the highest rate of the nodes' clocks compared with true time. */
export function judge(recorder: Recorder, clockRateMax: number): Violation[] {
  const { calls, leases, watches, collector } = recorder
  const log = collector.records()
  const { sightings } = collector
  const answers = calls.flatMap(({ outcome }) =>
    outcome.kind === 'answered' ? [{ revision: outcome.revision, seenAt: outcome.returnedAt }] : [],
  )
  return [
    ...collector.violations,
    ...checkKv({ calls, log, sightings, leases: leases.map(({ id }) => id) }),
    ...checkTransactions({ calls, log }),
    ...checkLeases(log, leases, [...answers, ...sightings], clockRateMax),
    ...checkWatches(log, watches),
    ...checkKvBySearch({ calls: calls.filter(isSearched), leases: [] }, { revisions: 'ignored', stepsMax }),
  ]
}

export function judgeTopics(history: TopicHistory): Violation[] {
  return [...checkTopics(history), ...checkTopicTransactions(history)]
}

/** Counts acknowledged writes whose value is missing in the log at their revision. */
export function countLost(calls: readonly RecordedCall[], log: readonly RevisionRecord[]): number {
  const byRevision = new Map(log.map((record) => [record.revision, record]))
  return calls.filter((call) => {
    const { request, outcome } = call
    if (outcome.kind !== 'answered' || request.kind !== 'put') return false
    const record = byRevision.get(outcome.revision)
    const isHere = record?.events.some(
      (event) =>
        event.kind === 'put' &&
        event.pair.key === request.key &&
        (request.ignoreValue === true || event.pair.value === request.value),
    )
    return isHere !== true
  }).length
}

/** Whether a call uses only the searched keys. There are few such calls; they compare no revisions and have no leases. */
function isSearched({ request }: RecordedCall): boolean {
  const spans = request.kind === 'transaction' ? request.compare : [request]
  return spans.length > 0 && spans.every(({ key }) => key.startsWith(searchedKeys))
}
