/**
 * Checks that a consistent Redis database is strictly serializable: some order of the calls explains every reply, and keeps the
 * order of calls that did not overlap. A call is a whole transaction or script, so this is linearizability of the database.
 * Rounds share no key, and each is searched by itself.
 *
 * The search finds every fault except those of Pub/Sub messages. To name common faults, the round's log is checked first: it is a
 * list to which each call appends a unique value.
 */
import { partitionCalls, searchLinearization, type TimedCall } from './check-linearizable.ts'
import {
  type AtomicCall,
  type AtomicValue,
  type ConsistentHistory,
  describeAtomicCall,
} from './consistent-history.ts'
import { type AtomicModel, dataModel, lockModel } from './consistent-model.ts'
import type { Violation } from './history.ts'

export const consistentPromises = {
  once: 'consistent Redis: no write runs twice',
  failed: 'consistent Redis: after an error other than OUTCOMEUNKNOWN, nothing has happened',
  kept: 'consistent Redis: no acknowledged write is lost',
  committed: 'consistent Redis: no reply and no message shows uncommitted data',
  serializable: 'consistent Redis: calls are strictly serializable',
  locks: 'consistent Redis: a lock has one owner, and ends on time by a clock that never goes back',
} as const

const searchStepsMax = 2_000_000

export function checkConsistent({ calls, heard, clockErrorMs }: ConsistentHistory): Violation[] {
  const violations = partitionCalls(calls, ({ round }) => [round]).flatMap((round) =>
    round[0]?.round.startsWith('lock')
      ? search(lockModel(clockErrorMs), round, consistentPromises.locks)
      : (checkLog(round) ?? search(dataModel, round, consistentPromises.serializable)),
  )
  return [...violations, ...checkMessages(calls, heard)]
}

function checkLog(calls: readonly AtomicCall[]): Violation[] | undefined {
  const final = calls.findLast(({ isFinal, outcome }) => isFinal && outcome.kind === 'answered')
  const [log] = final === undefined ? [] : logsReadBy(final)
  if (log === undefined) return undefined
  for (const call of calls) {
    const promise = brokenBy(call, log)
    if (promise !== undefined) return [{ promise, facts: `${describeAtomicCall(call)}; the log is ${log}` }]
  }
  return undefined
}

function brokenBy(call: AtomicCall, log: readonly AtomicValue[]): string | undefined {
  for (const value of appendedBy(call)) {
    const count = log.filter((one) => one === value).length
    if (count > 1) return consistentPromises.once
    if (count === 1 && call.outcome.kind === 'failed') return consistentPromises.failed
    if (count === 0 && call.outcome.kind === 'answered') return consistentPromises.kept
  }
  const isPrefix = (read: readonly AtomicValue[]): boolean => read.every((value, i) => value === log[i])
  return logsReadBy(call).every(isPrefix) ? undefined : consistentPromises.committed
}

function appendedBy({ round, commands }: AtomicCall): string[] {
  return commands.flatMap(([name, key, value = '']) =>
    name === 'RPUSH' && key === `${round}:log` ? [value] : [],
  )
}

function logsReadBy({ round, commands, outcome }: AtomicCall): (readonly AtomicValue[])[] {
  if (outcome.kind !== 'answered') return []
  return commands.flatMap(([name, key], i) =>
    name === 'LRANGE' && key === `${round}:log` ? [outcome.replies[i] as readonly AtomicValue[]] : [],
  )
}

function checkMessages(calls: readonly AtomicCall[], heard: ConsistentHistory['heard']): Violation[] {
  const finals = calls.filter(({ isFinal, outcome }) => isFinal && outcome.kind === 'answered')
  const rounds = new Set(finals.map(({ round }) => round))
  const logged = new Set(finals.flatMap(logsReadBy).flat())
  const lost = new Set(
    calls
      .filter(({ round }) => rounds.has(round))
      .flatMap(appendedBy)
      .filter((value) => !logged.has(value)),
  )
  return heard.flatMap((messages) =>
    messages.flatMap((message, i): Violation[] => {
      const facts = `the message ${message}`
      if (messages.indexOf(message) < i) return [{ promise: consistentPromises.once, facts }]
      return lost.has(message) ? [{ promise: consistentPromises.committed, facts }] : []
    }),
  )
}

function search<State>(
  model: AtomicModel<State>,
  round: readonly AtomicCall[],
  promise: string,
): Violation[] {
  const timed = round.filter(({ outcome }) => outcome.kind !== 'failed').map(timedOf)
  const { verdict, longest } = searchLinearization(model, timed, searchStepsMax)
  if (verdict === 'linearizable') return []
  const lines = (places: readonly number[]): string[] =>
    places.flatMap((place) =>
      timed[place] === undefined ? [] : `  ${describeAtomicCall(timed[place].input)}`,
    )
  const rest = [...timed.keys()].filter((place) => !longest.includes(place))
  const facts = [`${verdict}; the longest order is`, ...lines(longest), 'and leaves', ...lines(rest)]
  return [{ promise, facts: facts.join('\n') }]
}

function timedOf(call: AtomicCall): TimedCall<AtomicCall, readonly AtomicValue[]> {
  const { outcome, mayBeStale, calledAt } = call
  const answer =
    outcome.kind === 'answered' ? { output: outcome.replies, returnedAt: outcome.returnedAt } : undefined
  return { input: call, calledAt: mayBeStale ? 0 : calledAt, answer }
}
