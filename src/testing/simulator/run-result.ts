/** What a simulated run leaves behind: its counts and its history, the checks of that history, and its line in a report. */
import {
  type ConsistentHistory,
  checkConsistent,
  checkGroupMembers,
  checkKv,
  checkLeases,
  checkLinkedRecords,
  checkRedis,
  checkSessions,
  checkTopics,
  checkTopicTransactions,
  checkTransactions,
  checkWatches,
  describeConsistent,
  describeTopic,
  type KvHistory,
  type LeasePeace,
  type LeaseRecord,
  type NumberedRequest,
  type RecordedCall,
  type RecordedWatch,
  type SharedCall,
  type SharedHistory,
  type Sighting,
  type TopicHistory,
  type Violation,
} from './checkers/index.ts'
import type { FaultKind, SimulationOptions } from './cluster/index.ts'
import { clockRateMax } from './faults/index.ts'

export interface SimulationResult {
  readonly seed: number
  readonly options: SimulationOptions
  readonly violations: readonly Violation[]
  /** Equal for two runs of the same seed and options. */
  readonly digest: number
  readonly events: number
  readonly virtualMs: number
  readonly calls: { readonly answered: number; readonly failed: number; readonly unknown: number }
  /** Answered calls that are not reads. Their effect must not be lost. */
  readonly acknowledgedWrites: number
  /** Events that all watches together received. */
  readonly watchedEvents: number
  readonly revisions: number
  readonly faults: ReadonlyMap<FaultKind, number>
  /** Answered membership changes, and wiped disks. */
  readonly changes: ReadonlyMap<string, number>
  /** How often the run reached each mark (marks.ts). */
  readonly marks: ReadonlyMap<string, number>
  /** Starts of servers, without the first start of each. */
  readonly restarts: number
  readonly history: RunHistory
}

/** All records of a run that the checkers read. */
export interface RunHistory extends KvHistory {
  readonly leaseRecords: readonly LeaseRecord[]
  readonly leasePeace: LeasePeace | undefined
  readonly numbered: readonly NumberedRequest[]
  readonly watches: readonly RecordedWatch[]
  /** Undefined if the run had no topic. */
  readonly topics?: TopicHistory | undefined
  /** Undefined if the run had no clients of Redis in this mode. */
  readonly shared?: SharedHistory | undefined
  readonly consistent?: ConsistentHistory | undefined
}

/** Violations that the records of the clients show. */
export function checkHistory(history: RunHistory): Violation[] {
  const { calls, log, sightings, leaseRecords, leasePeace, watches, topics, shared, consistent } = history
  return [
    ...checkKv(history),
    ...checkTransactions(history),
    ...checkSessions(history),
    ...checkLeases(log, leaseRecords, allSightings(calls, sightings), clockRateMax, leasePeace),
    ...checkWatches(log, watches),
    ...(topics === undefined
      ? []
      : [
          ...checkTopics(topics),
          ...checkGroupMembers(topics.generations ?? [], topics.offsets),
          ...checkTopicTransactions(topics),
          ...checkLinkedRecords(log, topics),
        ]),
    ...(shared === undefined ? [] : checkRedis(shared)),
    ...(consistent === undefined ? [] : checkConsistent(consistent)),
  ]
}

/** All moments at which clients saw a revision: in responses and on watches. */
function allSightings(calls: readonly RecordedCall[], sightings: readonly Sighting[]): Sighting[] {
  const answered = calls.flatMap(({ outcome }) =>
    outcome.kind === 'answered' ? [{ revision: outcome.revision, seenAt: outcome.returnedAt }] : [],
  )
  return [...answered, ...sightings]
}

/** Describes a run in one line. */
export function describeRun(result: SimulationResult): string {
  const { answered, failed, unknown } = result.calls
  const { topics, shared, consistent } = result.history
  const counts = (map: ReadonlyMap<string, number>): string =>
    map.size === 0 ? 'none' : [...map].map(([kind, count]) => `${kind}=${count}`).join(' ')
  return [
    `seed ${result.seed}`,
    result.violations.length === 0 ? 'ok' : 'FAILED',
    `nodes ${result.options.nodes}`,
    ...(result.options.groups === undefined ? [] : [`groups ${result.options.groups + 1}`]),
    ...(topics === undefined ? [] : [describeTopic(topics)]),
    ...(shared === undefined ? [] : [describeRedis(shared)]),
    ...(consistent === undefined ? [] : [describeConsistent(consistent)]),
    ...(result.options.dataMembers ? [`data members ${result.options.dataMembers}`] : []),
    ...(result.options.dataNodes ? [`data nodes ${result.options.dataNodes}`] : []),
    ...(result.options.lockClients ? ['locks'] : []),
    ...(result.options.jobWorkers ? [`jobs ${result.marks.get('job committed') ?? 0}`] : []),
    ...(result.options.users ? ['users'] : []),
    `calls ${answered}/${failed}/${unknown}`,
    `revisions ${result.revisions}`,
    `restarts ${result.restarts}`,
    `virtual ${(result.virtualMs / 1000).toFixed(1)} s`,
    `events ${result.events}`,
    `digest ${result.digest.toString(16).padStart(8, '0')}`,
    `faults ${counts(result.faults)}`,
    ...(result.options.members ? [`changes ${counts(result.changes)}`] : []),
  ].join('  ')
}

/** How many requests of Redis clients have a reply. */
function describeRedis({ texts, amounts, items, sessions, agreed }: SharedHistory): string {
  const count = (calls: readonly SharedCall[]): string =>
    `${calls.filter(({ returnedAt }) => returnedAt !== undefined).length}/${calls.length}`
  return `redis ${count([...texts, ...amounts, ...items, ...sessions])}  agreed ${count(agreed)}`
}
