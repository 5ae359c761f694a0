/**
 * Checks sessions: each numbered request takes effect at most once, and every response to it equals the first one, at any server
 * and after any number of retries. The check finds effects by the values of puts, which are unique in a history.
 *
 * Puts that keep the existing value are the exception. If one was answered, its revision shows that it wrote the value again. If
 * its outcome is unknown, the key is ignored. Takes linear time in responses and log.
 */
import { saysItChanged } from './check-kv.ts'
import type { CallOutcome, RecordedCall, Violation } from './history.ts'
import { describeRequest } from './history.ts'
import { describeResult, type ModelRequest, operationsOf, type RevisionRecord } from './kv-model.ts'

/** One numbered request of a session, with all outcomes that its client saw. */
export interface NumberedRequest {
  readonly session: bigint
  readonly number: number
  readonly request: ModelRequest
  /** One for each attempt, in any order. */
  readonly outcomes: CallOutcome[]
}

export interface SessionHistory {
  /** All calls of all clients. Each numbered request appears once. */
  readonly calls: readonly RecordedCall[]
  readonly log: readonly RevisionRecord[]
  readonly numbered: readonly NumberedRequest[]
}

/** The effects of all puts, and which of them are certainly explained by an answered call. */
interface Writes {
  /** Revisions at which a value was put, by key and value. */
  readonly revisions: ReadonlyMap<string, ReadonlySet<number>>
  /** Revisions that an answered call created. */
  readonly claimed: ReadonlySet<number>
  /** Keys whose value a call with unknown outcome may have written again. */
  readonly maybeKept: ReadonlySet<string>
}

export function checkSessions({ calls, log, numbered }: SessionHistory): Violation[] {
  const writes = {
    revisions: revisionsOfPuts(log),
    claimed: revisionsOfResponses(calls),
    maybeKept: maybeKept(calls),
  }
  return numbered.flatMap((asked) => [...checkResponses(asked), ...checkEffects(asked, writes)])
}

function checkResponses(asked: NumberedRequest): Violation[] {
  const answers = new Set<string>()
  for (const outcome of asked.outcomes) {
    if (outcome.kind === 'answered') answers.add(`${describeResult(outcome.result)} at ${outcome.revision}`)
  }
  if (answers.size < 2) return []
  return [
    { promise: 'a retry gets the first answer', facts: `${describe(asked)}: ${[...answers].join(' and ')}` },
  ]
}

function checkEffects(asked: NumberedRequest, { revisions, claimed, maybeKept }: Writes): Violation[] {
  const own = asked.outcomes.flatMap((outcome) => (outcome.kind === 'answered' ? [outcome.revision] : []))
  const seen = new Set<number>()
  for (const step of operationsOf(asked.request)) {
    if (step.kind !== 'put' || maybeKept.has(step.key)) continue
    for (const revision of revisions.get(nameOf(step.key, step.value)) ?? []) {
      if (own.includes(revision) || !claimed.has(revision)) seen.add(revision)
    }
  }
  if (seen.size < 2) return []
  return [
    {
      promise: 'a numbered request happens once',
      facts: `${describe(asked)}: revisions ${[...seen].join(', ')}`,
    },
  ]
}

function revisionsOfPuts(log: readonly RevisionRecord[]): Map<string, Set<number>> {
  const revisions = new Map<string, Set<number>>()
  for (const { revision, events } of log) {
    for (const event of events) {
      if (event.kind === 'delete') continue
      const name = nameOf(event.pair.key, event.pair.value)
      revisions.set(name, (revisions.get(name) ?? new Set()).add(revision))
    }
  }
  return revisions
}

function revisionsOfResponses(calls: readonly RecordedCall[]): Set<number> {
  return new Set(
    calls.flatMap(({ outcome }) =>
      outcome.kind === 'answered' && saysItChanged(outcome.result) ? [outcome.revision] : [],
    ),
  )
}

function maybeKept(calls: readonly RecordedCall[]): Set<string> {
  const unknown = calls.filter(({ outcome }) => outcome.kind === 'unknown')
  const steps = unknown.flatMap(({ request }) => operationsOf(request))
  return new Set(steps.flatMap((step) => (step.kind === 'put' && step.ignoreValue ? [step.key] : [])))
}

function nameOf(key: string, value: string): string {
  return `${key.length} ${key}${value}`
}

function describe({ session, number, request }: NumberedRequest): string {
  return `request ${number} of session ${session}: ${describeRequest(request)}`
}
