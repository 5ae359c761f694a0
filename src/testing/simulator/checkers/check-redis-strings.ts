import type { Violation } from './history.ts'
import type { FinalData, SharedHistory, TextCall } from './redis-history.ts'

export const textPromises = {
  source: 'Redis data: every text has a writer',
  replaced: 'Redis data: a text that was seen and replaced does not return',
  kept: 'Redis data: an answered write is only lost to a later write or a removal',
} as const

/** The writes that a replica certainly had at a moment. */
interface Known {
  readonly calls: Set<TextCall>
  /** The writes that those calls have replaced or removed, directly or not. */
  readonly replaced: Set<TextCall>
}

interface Moment {
  readonly at: number
  readonly isCall: boolean
  readonly call: TextCall
}

/**
 * Checks last-write-wins registers. A call replaces everything that its member certainly had when it began. So each member
 * shows its clients what they have written there, and causes come before their effects. Of writes without knowledge of each
 * other, any may win.
 */
export function checkRedisStrings({ texts, final }: Pick<SharedHistory, 'texts' | 'final'>): Violation[] {
  const registers = new Set([...texts.map(({ register }) => register), ...(final?.texts.keys() ?? [])])
  return [...registers].flatMap((register) =>
    checkPlace(
      register,
      texts.filter((call) => call.register === register),
      final,
    ),
  )
}

function checkPlace(register: string, calls: readonly TextCall[], final: FinalData | undefined): Violation[] {
  const violations: Violation[] = []
  const writers = new Map(calls.flatMap((call) => (call.kind === 'write' ? [[call.text, call]] : [])))
  const copies = new Map<string, Known>()
  const before = new Map<TextCall, Known>()
  const judge = (who: string, text: string | undefined, known: Known, readAt: number): void => {
    const facts = `${who} has ${text ?? 'nothing'} at ${register}`
    const writer = writers.get(text)
    if (text !== undefined) {
      if (writer === undefined) violations.push({ promise: textPromises.source, facts })
      else if (known.replaced.has(writer)) violations.push({ promise: textPromises.replaced, facts })
      return
    }
    const lost = [...known.calls].find((call) => call.kind === 'write' && !mayBeRemoved(call, calls, readAt))
    if (lost)
      violations.push({ promise: textPromises.kept, facts: `${facts}, and ${lost.text} was answered` })
  }
  for (const { isCall, call } of momentsOf(calls)) {
    const known = copies.get(call.copy) ?? { calls: new Set(), replaced: new Set() }
    copies.set(call.copy, known)
    if (isCall) {
      before.set(call, { calls: new Set(known.calls), replaced: new Set(known.replaced) })
      continue
    }
    const seen = before.get(call) ?? known
    if (call.kind === 'read') judge(`a read at ${call.copy}`, call.text, seen, call.returnedAt ?? 0)
    const source = call.kind === 'read' ? writers.get(call.text) : call
    if (source !== undefined) learn(known, source, before.get(source))
  }
  if (final !== undefined) {
    const all: Known = { calls: new Set(), replaced: new Set() }
    for (const [copy, known] of copies) {
      if (final.copies.has(copy)) for (const call of known.calls) learn(all, call, before.get(call))
    }
    judge('the cluster', final.texts.get(register), all, Number.POSITIVE_INFINITY)
  }
  return violations
}

/** Returns the starts and returns of calls by time. Starts come before returns of the same moment, so such calls overlap. */
function momentsOf(calls: readonly TextCall[]): Moment[] {
  const moments = calls.flatMap((call): Moment[] => [
    { at: call.calledAt, isCall: true, call },
    ...(call.returnedAt === undefined ? [] : [{ at: call.returnedAt, isCall: false, call }]),
  ])
  return moments.sort((one, other) => one.at - other.at || Number(other.isCall) - Number(one.isCall))
}

function learn(known: Known, call: TextCall, before: Known | undefined): void {
  known.calls.add(call)
  for (const earlier of before?.calls ?? []) known.replaced.add(earlier)
  for (const earlier of before?.replaced ?? []) known.replaced.add(earlier)
}

/** Whether a removal can have seen this write, and a read that ended at `readAt` can have seen the removal. */
function mayBeRemoved(write: TextCall, calls: readonly TextCall[], readAt: number): boolean {
  return calls.some(
    ({ kind, calledAt, returnedAt = Number.POSITIVE_INFINITY }) =>
      kind === 'remove' && calledAt <= readAt && returnedAt >= write.calledAt,
  )
}
