// Judges the events of one lane, and what the cluster has stored for it. No I/O.
import type { ClientEvent } from './events.ts'

/** A lane whose writes all stay visible: a partition, a list, or the history of a key. */
export interface LogRules {
  readonly kind: 'log'
  /**
   * `always`: no number follows a higher one that was acknowledged. `unless-delayed`: nor here, except for an abandoned write
   * that the network held back, which no server can tell from a new one. `none`: the client's own retries reorder.
   */
  readonly order: 'always' | 'unless-delayed' | 'none'
  /** The client may change the order when it sends a pipeline again. The order of its replies is the one that it has sent. */
  readonly ordersByReplies?: true
  /** Whether the client repeats writes that may have happened. */
  readonly mayRepeat: boolean
  readonly mayFail: boolean
  /** A consumer may go back after a rebalance, and a watcher never does. A share group gets the records in any order. */
  readonly reader: 'consumer' | 'watcher' | 'share' | 'none'
}

/** A lane that creates a key with a TTL, waits for its end, and begins again. */
export interface ExpiryRules {
  readonly kind: 'expiry'
  readonly ttlMs: number
  readonly lateMsMax: number
  /** A new leader gives a lease its whole TTL again, as in etcd. */
  readonly restartsAfterFault: boolean
}

/** `value` is a lane that overwrites one key. */
export type Rules = LogRules | ExpiryRules | { readonly kind: 'value' }

export interface Stored {
  readonly position: number
  readonly number: number
}

export interface Period {
  readonly fromMs: number
  readonly untilMs: number
}

export interface History {
  readonly events: readonly ClientEvent[]
  /** In the order of their positions. Only for a log. */
  readonly stored: readonly Stored[]
  readonly faults: readonly Period[]
  /** The times in which the network held back what clients sent to a node. */
  readonly delays: readonly Period[]
}

export interface Finding {
  /** `delayed` is no violation: it is a reordered or undone write that the network held back. */
  readonly kind:
    | 'lost'
    | 'undone'
    | 'reordered'
    | 'repeated'
    | 'invented'
    | 'misread'
    | 'fatal'
    | 'expired-early'
    | 'expired-late'
    | 'unchecked'
    | 'delayed'
  /** When the write was called, or else when the event happened. */
  readonly atMs: number
  readonly facts: string
}

/** A program notes a call this much before its bytes leave, at most. */
const sendingMsMax = 100

export function checkLane(rules: Rules, history: History): Finding[] {
  const fatal = eventsOf(history, 'fatal').map(({ atMs, detail }) => finding('fatal', atMs, detail))
  if (!hasProgressed(rules, history.events, 0))
    return [...fatal, finding('unchecked', 0, 'the lane has never worked')]
  if (rules.kind === 'value') return [...fatal, ...checkValue(history)]
  if (rules.kind === 'expiry') return [...fatal, ...checkExpiry(rules, history)]
  return [
    ...fatal,
    ...checkWrites(rules, history),
    ...checkOrder(rules, history),
    ...checkReader(rules, history),
  ]
}

/** Whether a write that was called after `sinceMs` was acknowledged and seen by the lane's reader, or a key has expired since. */
export function hasProgressed(rules: Rules, events: readonly ClientEvent[], sinceMs: number): boolean {
  const recent = events.slice(events.findLastIndex(({ atMs }) => atMs < sinceMs) + 1)
  if (rules.kind === 'expiry') return recent.some(({ kind }) => kind === 'expired')
  const first = recent.find(({ kind }) => kind === 'called')?.number ?? Number.POSITIVE_INFINITY
  const has = (wanted: ClientEvent['kind']): boolean =>
    recent.some(({ kind, number }) => kind === wanted && number >= first)
  if (rules.kind === 'value') return has('acknowledged') && has('read')
  if (rules.reader === 'share' && !hasReceivedAllBefore(events, first)) return false
  return has('acknowledged') && (rules.reader === 'none' || has('received'))
}

function hasReceivedAllBefore(events: readonly ClientEvent[], end: number): boolean {
  const received = new Set(events.filter(({ kind }) => kind === 'received').map(({ number }) => number))
  return events.every(({ kind, number }) => kind !== 'acknowledged' || number >= end || received.has(number))
}

/** Whether a write that was called during the fault has failed, or has waited for `waitMs`. */
export function wasDisturbed(events: readonly ClientEvent[], fault: Period, waitMs: number): boolean {
  const calls = new Map<number, number>()
  return events.some(({ kind, number, atMs }) => {
    if (kind === 'called' && atMs >= fault.fromMs && atMs < fault.untilMs) calls.set(number, atMs)
    const calledMs = calls.get(number)
    if (calledMs === undefined) return false
    return kind === 'failed' || (kind === 'acknowledged' && atMs - calledMs >= waitMs)
  })
}

function* checkWrites(rules: LogRules, history: History): Generator<Finding> {
  const calls = callTimes(history)
  const numberAt = new Map(history.stored.map(({ position, number }) => [position, number]))
  const copies = Map.groupBy(history.stored, ({ number }) => number)
  for (const { kind, number, detail } of history.events) {
    const atMs = calls.get(number) ?? 0
    if (kind === 'acknowledged' && !copies.has(number)) yield finding('lost', atMs, `${number} is missing`)
    else if (kind === 'acknowledged' && detail !== '' && numberAt.get(Number(detail)) !== number)
      yield finding('lost', atMs, `${number} is not at ${detail}, where it was acknowledged`)
    if (kind === 'aborted' && copies.has(number)) yield finding('invented', atMs, `${number} was aborted`)
    if (kind === 'failed' && !rules.mayFail) yield finding('fatal', atMs, `${number} failed: ${detail}`)
  }
  for (const [number, all] of copies) {
    const atMs = calls.get(number)
    if (atMs === undefined) yield finding('invented', 0, `${number} was never written`)
    else if (all.length > 1 && !rules.mayRepeat)
      yield finding('repeated', atMs, `${number} is at ${all.map(({ position }) => position).join(' and ')}`)
  }
}

/** Only the acknowledged copy of a number counts, because a client that repeats a pipeline stores 5 6 5 6. */
function* checkOrder(rules: LogRules, history: History): Generator<Finding> {
  if (rules.order === 'none') return
  const calls = callTimes(history)
  const positions = new Map(eventsOf(history, 'acknowledged').map(({ number, detail }) => [number, detail]))
  const replies = history.events.filter(({ kind }) => kind === 'acknowledged' || kind === 'failed')
  const replyRanks = new Map(replies.map(({ number }, rank) => [number, rank]))
  const rankOf = ({ number }: Stored): number =>
    rules.ordersByReplies ? (replyRanks.get(number) ?? Number.POSITIVE_INFINITY) : number
  let latest: Stored | undefined
  for (const stored of history.stored) {
    const { number, position } = stored
    const isAcknowledged = positions.get(number) === '' || positions.get(number) === String(position)
    if (latest !== undefined && rankOf(stored) < rankOf(latest)) {
      const atMs = calls.get(number) ?? 0
      const isExcused = rules.order === 'unless-delayed' && !isAcknowledged && wasDelayed(history, atMs)
      const facts = `${number} is at ${position}, after ${latest.number} at ${latest.position}`
      yield finding(isExcused ? 'delayed' : 'reordered', atMs, facts)
    } else if (isAcknowledged) latest = stored
  }
}

/** The reader gets the stored numbers from the first on, without a gap. For a share group, a gap is a lack of progress. */
function* checkReader(rules: LogRules, history: History): Generator<Finding> {
  const indexes = new Map(history.stored.map(({ position }, index) => [position, index]))
  let unread = 0
  for (const { number, detail, atMs } of eventsOf(history, 'received')) {
    const index = indexes.get(Number(detail))
    if (index === undefined || history.stored[index]?.number !== number) {
      yield finding('misread', atMs, `${number} was received at ${detail}, but is not stored there`)
      continue
    }
    if (rules.reader === 'share') continue
    if (index > unread)
      yield finding('misread', atMs, `the reader skipped ${index - unread} before ${detail}`)
    if (index < unread && rules.reader === 'watcher') yield finding('misread', atMs, `${detail} came again`)
    unread = Math.max(unread, index + 1)
  }
}

/** A read returns at least what was last acknowledged or read. */
function* checkValue(history: History): Generator<Finding> {
  const calls = callTimes(history)
  let [least, most] = [0, 0]
  for (const { kind, number, atMs } of history.events) {
    if (kind === 'called') most = number
    if (kind === 'read' && number > most) yield finding('invented', atMs, `${number} was never written`)
    if (kind === 'read' && number < least) {
      const calledMs = calls.get(number) ?? atMs
      const isExcused = number > 0 && wasDelayed(history, calledMs)
      yield finding(
        isExcused ? 'delayed' : 'undone',
        calledMs,
        `the key went back from ${least} to ${number}`,
      )
    }
    if (kind === 'acknowledged' || kind === 'read') least = number
  }
}

function* checkExpiry(rules: ExpiryRules, history: History): Generator<Finding> {
  const calls = callTimes(history)
  let startedMs = 0
  let reported = 0
  for (const { kind, number, atMs, detail } of history.events) {
    const calledMs = calls.get(number) ?? 0
    if (kind === 'acknowledged') startedMs = atMs
    if (kind === 'expired' && atMs < calledMs + rules.ttlMs)
      yield finding('expired-early', calledMs, `${number} was gone after ${atMs - calledMs} ms`)
    if (kind !== 'present' || number === reported) continue
    const readMs = Number(detail)
    const fault = rules.restartsAfterFault
      ? history.faults.findLast(({ fromMs }) => fromMs <= atMs)
      : undefined
    const lateMs = readMs - Math.max(startedMs, fault?.untilMs ?? 0) - rules.ttlMs
    if (lateMs <= rules.lateMsMax) continue
    reported = number
    // A copy of the write that the network held back begins the TTL again.
    const isExcused = !rules.restartsAfterFault && wasDelayed(history, calledMs)
    yield finding(isExcused ? 'delayed' : 'expired-late', calledMs, `${number} lived ${lateMs} ms too long`)
  }
}

function wasDelayed({ delays }: History, calledMs: number): boolean {
  return delays.some(({ fromMs, untilMs }) => calledMs >= fromMs - sendingMsMax && calledMs < untilMs)
}

function callTimes(history: History): Map<number, number> {
  return new Map(eventsOf(history, 'called').map(({ number, atMs }) => [number, atMs]))
}

function eventsOf({ events }: History, wanted: ClientEvent['kind']): ClientEvent[] {
  return events.filter(({ kind }) => kind === wanted)
}

function finding(kind: Finding['kind'], atMs: number, facts: string): Finding {
  return { kind, atMs, facts }
}
