/**
 * Checks strict serializability of the key-value store in linear time. The revision of each response already gives the order
 * that must explain the history, so no search is necessary. (Sources: etcd's robustness tests; Herlihy and Wing 1990 for the
 * rule of real time.)
 *
 * The input is all calls of all clients, and the complete log of revisions. A correct history follows these rules:
 * 1. The log has no gap, and each record follows from the state before it (versions, create revisions).
 * 2. Each record has exactly one cause: an answered write, a write with unknown outcome, or the end of a lease.
 * 3. Each response equals the response of the model at its revision. Therefore no acknowledged write is lost or happens twice.
 * 4. Real time holds: a call sees at least the highest revision that any client had seen before the call began, and a write
 *    gets a higher one. Serializable reads are exempt, but they never go back within one life of a server.
 * 5. The log contains no write that certainly failed.
 * 6. A serializable read returns a state that existed: its revision was committed, and the write of that revision began before
 *    the read returned. The revision is not older than the minimum that the read requested.
 *
 * Cost: one pass over calls and records, with one step of the model for each, and a sort by time. If no answered write explains
 * a record, all unknown calls that may delete a key or keep a value are tried.
 */
import { assert, present } from '../../../base/util/index.ts'
import { describeCall, describeRequest, type RecordedCall, type Sighting, type Violation } from './history.ts'
import {
  describeEvent,
  describeResult,
  emptyRevision,
  KvModel,
  type ModelEvent,
  type ModelResult,
  operationsOf,
  type RevisionRecord,
} from './kv-model.ts'

export interface KvHistory {
  readonly calls: readonly RecordedCall[]
  /** All records in order, from the first change on. */
  readonly log: readonly RevisionRecord[]
  readonly sightings: readonly Sighting[]
  /** All leases that clients tried to grant. Each ends at most once, and its end deletes its keys in one revision. */
  readonly leases: readonly bigint[]
}

/** An answered call with its position in the order, as the check of real time needs it. */
interface PlacedCall {
  readonly call: RecordedCall
  readonly revision: number
  readonly returnedAt: number
  readonly isWrite: boolean
}

export function checkKv(history: KvHistory): Violation[] {
  const logViolations = checkLog(history.log)
  // If the log is wrong, most other violations would only be its consequences.
  if (logViolations.length > 0) return logViolations
  const violations: Violation[] = []
  const report = (promise: string, facts: string): void => {
    violations.push({ promise, facts })
  }
  const { unexplained, placed } = replay(history, report)
  assignUnknown(history, unexplained, placed, report)
  checkLeastRevisions(history.calls, report)
  checkRealTime(history, placed, report)
  checkMonotone(history.calls, report)
  return violations
}

/** Rule 1: each record follows from the state before it. */
export function checkLog(log: readonly RevisionRecord[]): Violation[] {
  const model = new KvModel()
  for (const record of log) {
    const facts = (why: string): Violation[] => {
      const events = record.events.map(describeEvent).join(', ')
      return [{ promise: 'log of revisions', facts: `revision ${record.revision}: ${why} [${events}]` }]
    }
    if (record.revision !== model.revision + 1) return facts(`follows ${model.revision}`)
    if (record.events.length === 0) return facts('changes nothing')
    const seen = new Set<string>()
    for (const event of record.events) {
      const key = event.kind === 'put' ? event.pair.key : event.key
      if (seen.has(key)) return facts(`changes ${key} twice`)
      seen.add(key)
      const before = model.get(key)
      if (event.kind === 'delete') {
        if (before === undefined) return facts(`deletes ${key}, which is not there`)
        continue
      }
      const { pair } = event
      const isRight =
        pair.modRevision === record.revision &&
        pair.version === (before?.version ?? 0) + 1 &&
        pair.createRevision === (before?.createRevision ?? record.revision)
      if (!isRight) return facts(`${key} has wrong counters`)
    }
    model.apply(record)
  }
  return []
}

type Report = (promise: string, facts: string) => void
/** A record that no answered write explains, and its possible causes. */
interface UnexplainedRecord {
  readonly record: RevisionRecord
  /** Calls with unknown outcome, and the lease whose end the record may be. */
  readonly candidates: readonly (RecordedCall | bigint)[]
}

/** Checks rule 3, and rule 2 for answered writes and leases, in one pass over the log. */
function replay(
  history: KvHistory,
  report: Report,
): { unexplained: UnexplainedRecord[]; placed: PlacedCall[] } {
  const answered = new Map<number, RecordedCall[]>()
  const oldReads = new Map<number, RecordedCall[]>()
  for (const call of history.calls) {
    if (call.outcome.kind === 'answered') add(answered, call.outcome.revision, call)
  }
  const unknown = new UnknownWrites(history.calls)
  const leases = new Set(history.leases)
  const model = new KvModel()
  const unexplained: UnexplainedRecord[] = []
  const placed: PlacedCall[] = []

  const place = (call: RecordedCall, isWrite: boolean): void => {
    assert(call.outcome.kind === 'answered', 'only answered calls have a position')
    const { returnedAt, revision } = call.outcome
    placed.push({ call, revision, returnedAt, isWrite })
  }
  const answerAt = (call: RecordedCall): void => {
    if (call.atRevision === 0) checkResponse(model, call, report)
    else add(oldReads, call.atRevision, call)
    place(call, false)
  }

  for (const call of answered.get(emptyRevision) ?? []) {
    if (!isWrite(call)) answerAt(call)
    else report('an acknowledged write is in the log', `${describeCall(call)} answered the empty revision`)
  }
  for (const record of history.log) {
    const calls = answered.get(record.revision) ?? []
    const claims = calls.filter(isWrite)
    for (const call of claims) {
      checkEvents(model, call, record, report)
      checkResponse(model, call, report)
      place(call, true)
    }
    if (claims.length > 1) {
      report(
        'each revision has only one cause',
        `revision ${record.revision}: ${claims.map(describeCall).join(' and ')}`,
      )
    }
    if (claims.length === 0) {
      unexplained.push({
        record,
        candidates: [...endedLease(model, record, leases), ...unknown.matching(model, record)],
      })
    }
    model.apply(record)
    for (const call of calls) if (!claims.includes(call)) answerAt(call)
  }
  for (const [revision, calls] of answered) {
    if (revision >= emptyRevision && revision <= model.revision) continue
    for (const call of calls) {
      const facts = `${describeCall(call)} answered revision ${revision}, the last one is ${model.revision}`
      report(
        isWrite(call) ? 'an acknowledged call is never lost' : 'a read returns a revision that existed',
        facts,
      )
    }
  }
  for (const { revision, seenAt } of history.sightings) {
    if (revision <= model.revision) continue
    const facts = `revision ${revision} was seen at ${seenAt}, the last one is ${model.revision}`
    report('a revision that was seen is in the log', facts)
  }
  checkOldReads(history, oldReads, report)
  return { unexplained, placed }
}

/** Whether the response shows that the call created its revision. Otherwise the call only saw the revision. */
export function saysItChanged(result: ModelResult): boolean {
  if (result.kind === 'transaction') return result.results.some(saysItChanged)
  return result.kind === 'put' || (result.kind === 'delete' && result.deleted > 0)
}

function isWrite({ outcome }: RecordedCall): boolean {
  return outcome.kind === 'answered' && saysItChanged(outcome.result)
}

function checkEvents(model: KvModel, call: RecordedCall, record: RevisionRecord, report: Report): void {
  const { events } = model.evaluate(call.request)
  if (sameEvents(events, record.events)) return
  const wanted = events.map(describeEvent).join(', ')
  const got = record.events.map(describeEvent).join(', ')
  report(
    'an acknowledged write is in the log',
    `${describeCall(call)} answered revision ${record.revision}, which holds [${got}] and not [${wanted}]`,
  )
}

function checkResponse(model: KvModel, call: RecordedCall, report: Report): void {
  if (call.outcome.kind !== 'answered') return
  const wanted = describeResult(model.evaluate(call.request).result)
  const got = describeResult(call.outcome.result)
  if (wanted === got) return
  report(
    'an answer is correct at its revision',
    `${describeCall(call)} at ${model.revision}: ${got}, not ${wanted}`,
  )
}

/** Checks each range at an older revision against the state at that revision. */
function checkOldReads(history: KvHistory, reads: ReadonlyMap<number, RecordedCall[]>, report: Report): void {
  const model = new KvModel()
  const answer = (): void => {
    for (const call of reads.get(model.revision) ?? []) checkResponse(model, call, report)
  }
  answer()
  for (const record of history.log) {
    model.apply(record)
    answer()
  }
  for (const [revision, calls] of reads) {
    for (const call of calls) {
      const answered = call.outcome.kind === 'answered' ? call.outcome.revision : 0
      if (revision <= Math.min(answered, model.revision)) continue
      report(
        'a read returns a revision that existed',
        `${describeCall(call)}: ${revision} when ${answered} was the last`,
      )
    }
  }
}

/** Writes with unknown outcome, indexed by their possible effects. */
class UnknownWrites {
  readonly #byPut = new Map<string, RecordedCall[]>()
  /** Calls that may delete a key or keep a value, by their text. Equal requests have equal effects and are tried once. */
  readonly #others = new Map<string, RecordedCall[]>()

  constructor(calls: readonly RecordedCall[]) {
    for (const call of calls) {
      if (call.outcome.kind !== 'unknown') continue
      const puts = new Set<string>()
      let isOther = false
      for (const step of operationsOf(call.request)) {
        if (step.kind === 'put' && step.ignoreValue !== true) puts.add(putName(step.key, step.value))
        else if (step.kind !== 'range') isOther = true
      }
      for (const put of puts) add(this.#byPut, put, call)
      if (isOther) add(this.#others, describeRequest(call.request), call)
    }
  }

  /** Returns the calls that would create exactly this record in the current state. */
  matching(model: KvModel, record: RevisionRecord): ReadonlySet<RecordedCall> {
    const fits = (call: RecordedCall): boolean =>
      sameEvents(model.evaluate(call.request).events, record.events)
    const put = record.events.find((event) => event.kind === 'put')
    const found = new Set<RecordedCall>()
    if (put !== undefined) {
      const calls = this.#byPut.get(putName(put.pair.key, put.pair.value)) ?? []
      for (const call of calls) if (fits(call)) found.add(call)
    }
    for (const calls of this.#others.values()) {
      const [first] = calls
      if (first !== undefined && fits(first)) for (const call of calls) found.add(call)
    }
    return found
  }
}

function putName(key: string, value: string): string {
  return `${key.length} ${key}${value}`
}

/** Returns the lease whose end explains this record, if there is one. It deletes exactly the keys of the lease, in key order. */
function endedLease(model: KvModel, record: RevisionRecord, leases: ReadonlySet<bigint>): bigint[] {
  const keys: string[] = []
  for (const event of record.events) {
    if (event.kind === 'put') return []
    keys.push(event.key)
  }
  const lease = model.get(keys[0] ?? '')?.lease ?? 0n
  const isEnd = leases.has(lease) && keys.join('\n') === model.keysOfLease(lease).join('\n')
  return isEnd ? [lease] : []
}

function sameEvents(left: readonly ModelEvent[], right: readonly ModelEvent[]): boolean {
  return (
    left.length === right.length &&
    left.every((event, i) => describeEvent(event) === describeEvent(present(right[i], 'same length')))
  )
}

/**
 * Checks rule 2 for unknown outcomes. Each remaining record gets a cause of its own, which began before any client had seen the
 * record or a later one. Several calls may explain several records, so this is a matching.
 */
function assignUnknown(
  history: KvHistory,
  unexplained: readonly UnexplainedRecord[],
  placed: PlacedCall[],
  report: Report,
): void {
  const floorAt = floorOf(history, placed)
  const owner = new Map<RecordedCall | bigint, UnexplainedRecord>()
  const assign = (cause: UnexplainedRecord, tried: Set<RecordedCall | bigint>): boolean => {
    for (const one of cause.candidates) {
      const isLate = typeof one !== 'bigint' && floorAt(one.calledAt) >= cause.record.revision
      if (isLate || tried.has(one)) continue
      tried.add(one)
      const other = owner.get(one)
      if (other !== undefined && !assign(other, tried)) continue
      owner.set(one, cause)
      return true
    }
    return false
  }
  for (const cause of unexplained) {
    if (assign(cause, new Set())) continue
    const events = cause.record.events.map(describeEvent).join(', ')
    const fits = `${cause.candidates.length} calls of unknown outcome or leases fit, but began too late or caused others`
    report('every revision has a cause', `revision ${cause.record.revision} [${events}]: ${fits}`)
  }
}

/** Returns a function that gives the highest revision seen by any client strictly before a time. */
function floorOf(history: KvHistory, placed: readonly PlacedCall[]): (time: number) => number {
  const seen = [
    ...placed.map(({ returnedAt, revision }) => ({ seenAt: returnedAt, revision })),
    ...history.sightings,
  ].sort((left, right) => left.seenAt - right.seenAt)
  const highest: number[] = []
  for (const { revision } of seen) highest.push(Math.max(revision, highest.at(-1) ?? 0))
  return (time) => {
    let first = 0
    for (let end = seen.length; first < end;) {
      const middle = (first + end) >> 1
      if (present(seen[middle], 'inside').seenAt < time) first = middle + 1
      else end = middle
    }
    return highest[first - 1] ?? 0
  }
}

/** Rule 4 for linearizable calls. */
function checkRealTime(history: KvHistory, placed: readonly PlacedCall[], report: Report): void {
  const floorAt = floorOf(history, placed)
  for (const { call, revision, isWrite } of placed) {
    if (call.isSerializable) continue
    const floor = floorAt(call.calledAt)
    if (isWrite ? revision > floor : revision >= floor) continue
    report(
      isWrite ? 'writes follow real time' : 'reads are not stale',
      `${describeCall(call)} has revision ${revision}, but ${floor} had been seen before it began`,
    )
  }
}

/** Rule 4 for serializable reads: responses from one life of a server to one client never go back. */
function checkMonotone(calls: readonly RecordedCall[], report: Report): void {
  // `floor`: the highest revision in responses that had returned. `open`: responses that had not returned yet.
  const sessions = new Map<string, { floor: number; open: { revision: number; returnedAt: number }[] }>()
  for (const call of [...calls].sort((left, right) => left.calledAt - right.calledAt)) {
    if (call.outcome.kind !== 'answered') continue
    const name = `${call.client} ${call.server}`
    const session = sessions.get(name) ?? { floor: 0, open: [] }
    sessions.set(name, session)
    const { revision, returnedAt } = call.outcome
    for (const earlier of session.open) {
      if (earlier.returnedAt < call.calledAt) session.floor = Math.max(session.floor, earlier.revision)
    }
    session.open = session.open.filter((earlier) => earlier.returnedAt >= call.calledAt)
    session.open.push({ revision, returnedAt })
    if (call.isSerializable && revision < session.floor) {
      report('a session never goes back', `${describeCall(call)} saw ${revision} after ${session.floor}`)
    }
  }
}

/** Rule 6, the minimum revision of reads. */
function checkLeastRevisions(calls: readonly RecordedCall[], report: Report): void {
  for (const call of calls) {
    const { outcome, leastRevision = 0 } = call
    if (outcome.kind !== 'answered' || outcome.revision >= leastRevision) continue
    report(
      'a read waits for its minimum revision',
      `${describeCall(call)}: ${outcome.revision} of ${leastRevision}`,
    )
  }
}

function add<Key>(map: Map<Key, RecordedCall[]>, key: Key, call: RecordedCall): void {
  const list = map.get(key)
  if (list === undefined) map.set(key, [call])
  else list.push(call)
}
