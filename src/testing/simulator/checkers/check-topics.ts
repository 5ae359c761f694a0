/**
 * Checks what producers, consumers and servers saw of the partitions of a topic. Every value is unique in a history, so each
 * stored record belongs to one batch.
 */
import type { Violation } from './history.ts'

/** The promises of topics, as docs/internals/verification.md has them. */
export const topicPromises = {
  acknowledged: 'an acknowledged record is not lost',
  once: 'a record is stored once, however often its producer sends it',
  order: 'the records of a producer keep their order',
  newest: 'a record comes after all that were acknowledged before it was sent',
  offset: 'an offset has one record, on all servers and at all times',
  gap: 'offsets have no gaps',
  poll: 'a consumer gets the records from its offset on, in order',
  stays: 'a record that was read stays',
  sent: 'only accepted records are stored',
  committed: 'a committed offset is neither lost nor set back',
  deleted: 'a deleted record does not return',
} as const

/** One batch, with all its retries. */
export interface SentBatch {
  readonly producer: string
  /** True if the producer numbers its batches and retries each until it is answered. Other producers send a batch once. */
  readonly isNumbered: boolean
  readonly partition: number
  readonly values: readonly string[]
  /** When it was sent for the first time. */
  readonly sentAt: number
  outcome: BatchOutcome
}

/** A transaction. Its name is the `producer` of its batches. */
export interface SentTransaction {
  readonly name: string
  /** When its producer asked for the commit for the first time. Undefined: never. */
  commitAt: number | undefined
  /** `unknown`: the producer got no response. */
  outcome: 'committed' | 'aborted' | 'unknown'
}

/** `failed`: it was certainly not stored. `unknown`: it may be stored now, later or never. */
export type BatchOutcome =
  | { readonly kind: 'answered'; readonly returnedAt: number; readonly baseOffset: number }
  | { readonly kind: 'failed' }
  | { readonly kind: 'unknown' }

export interface SeenRecord {
  readonly offset: number
  /** The value, or the result of `markerValue` for a transaction marker. */
  readonly value: string
}

/** A record as a server has stored it. */
export interface StoredRecord extends SeenRecord {
  readonly server: string
  readonly partition: number
}

/** A response to a consumer that asked for the records from `offset` on. */
export interface Poll {
  readonly consumer: string
  readonly partition: number
  readonly offset: number
  readonly calledAt: number
  readonly returnedAt: number
  /** Undefined: the server said that the partition does not have this offset. */
  readonly records: readonly SeenRecord[] | undefined
  /** The records that a read-committed consumer delivers. Undefined for a consumer that reads uncommitted records. */
  readonly committed?: readonly SeenRecord[] | undefined
}

/** A member of a consumer group in one generation. */
export interface Committer {
  readonly member: string
  readonly generation: number
}

/** An offset that a consumer group commits, or looks up. */
export interface OffsetCall {
  readonly kind: 'commit' | 'lookup'
  readonly group: string
  readonly partition: number
  readonly calledAt: number
  /** The offset, or -1 if a lookup found none. */
  offset: number
  /** The member that commits. Undefined if the group has no members. */
  readonly committer?: Committer | undefined
  outcome:
    | { readonly kind: 'answered'; readonly returnedAt: number }
    | { readonly kind: 'failed' | 'unknown' }
}

/** A request to delete all records of a partition before `offset`. */
export interface Deletion {
  readonly partition: number
  readonly offset: number
  readonly calledAt: number
  /** If false, the deletion may happen now, later or never. */
  isAnswered: boolean
}

/** The partitions that a member got. */
export interface MemberGeneration {
  readonly group: string
  readonly generation: number
  readonly member: string
  readonly partitions: readonly number[]
  /** When the member learned of them. */
  readonly returnedAt: number
}

/** A transaction on keys and records. Its values are unique in a run. */
export interface LinkedRecord {
  /** The value that it puts into its key when its compares hold. */
  readonly keyValue: string
  readonly records: readonly { readonly partition: number; readonly value: string }[]
}

export interface TopicHistory {
  /** The batches, in the order in which each producer created them. */
  readonly sent: readonly SentBatch[]
  /** Each record as the first server had it, and again for each server that had another value at its offset. */
  readonly stored: readonly StoredRecord[]
  readonly polls: readonly Poll[]
  readonly offsets: readonly OffsetCall[]
  readonly deletions?: readonly Deletion[]
  readonly transactions?: readonly SentTransaction[]
  /** The partitions that members of consumer groups got. Default: none. */
  readonly generations?: readonly MemberGeneration[]
  /** The etcd transactions that put a key and append records. Default: none. */
  readonly linked?: readonly LinkedRecord[]
  /**
   * All values of each partition, as a consumer read them to the end when the faults were over; deleted ones as the first server
   * had them. Undefined if the cluster did not serve.
   */
  readonly final: readonly (readonly string[])[] | undefined
}

const markerStart = 'end of a transaction'

/** Returns the value that stands for a transaction marker. A marker has an offset, but clients do not show it to programs. */
export function markerValue(offset: number, isCommitted: boolean): string {
  return `${markerStart} at ${offset}: ${isCommitted ? 'committed' : 'aborted'}`
}

export function checkTopics(history: TopicHistory): Violation[] {
  const { partitions, violations } = collect(history)
  return [
    ...violations,
    ...checkPolls(history),
    ...[...partitions].flatMap(([partition, values]) => checkPartition(history, partition, values)),
    ...checkOffsetCalls(history.offsets),
  ]
}

interface Collected {
  /** The first value that anyone saw at each offset of each partition. */
  readonly partitions: ReadonlyMap<number, readonly string[]>
  readonly violations: readonly Violation[]
}

/** Compares all values that anyone saw at an offset. */
function collect({ stored, polls, final, sent }: TopicHistory): Collected {
  const partitions = new Map<number, string[]>(sent.map(({ partition }) => [partition, []]))
  const finders = new Map<string, string>()
  const violations: Violation[] = []
  const see = (finder: string, partition: number, { offset, value }: SeenRecord): void => {
    const values = partitions.get(partition) ?? []
    partitions.set(partition, values)
    const place = `partition ${partition} offset ${offset}`
    const known = values[offset]
    if (known === undefined) {
      values[offset] = value
      finders.set(place, finder)
    } else if (known !== value) {
      const facts = `${place} is "${known}" (${finders.get(place)}) and "${value}" (${finder})`
      violations.push({ promise: topicPromises.offset, facts })
    }
  }
  for (const record of stored) see(record.server, record.partition, record)
  for (const poll of polls)
    for (const record of poll.records ?? []) see(poll.consumer, poll.partition, record)
  for (const [partition, values] of (final ?? []).entries())
    for (const [offset, value] of values.entries()) see('the last reader', partition, { offset, value })
  return { partitions, violations }
}

function checkPartition(history: TopicHistory, partition: number, values: readonly string[]): Violation[] {
  const violations: Violation[] = []
  const report = (promise: string, facts: string): void => {
    violations.push({ promise, facts: `partition ${partition}: ${facts}` })
  }
  const offsets = new Map<string, number>()
  const sent = history.sent.filter((batch) => batch.partition === partition)
  const batches = new Map(sent.flatMap((batch) => batch.values.map((value) => [value, batch])))
  for (let offset = 0; offset < values.length; offset++) {
    const value = values[offset]
    if (value === undefined) {
      report(topicPromises.gap, `nobody saw offset ${offset} of ${values.length}`)
      continue
    }
    if (value.startsWith(markerStart)) continue
    const first = offsets.get(value)
    if (first !== undefined) report(topicPromises.once, `"${value}" is at ${first} and ${offset}`)
    offsets.set(value, first ?? offset)
    const kind = batches.get(value)?.outcome.kind
    if (kind === undefined) report(topicPromises.sent, `nobody sent "${value}" at ${offset}`)
    if (kind === 'failed') report(topicPromises.sent, `"${value}" was refused and is at ${offset}`)
  }
  const final = history.final?.[partition]
  if (final !== undefined && final.length < values.length)
    report(topicPromises.stays, `it ends at ${final.length}, but offset ${values.length - 1} was seen before`)
  for (const { values: own, outcome } of sent) {
    if (outcome.kind !== 'answered') continue
    for (const [i, value] of own.entries()) {
      const offset = outcome.baseOffset + i
      const found = final === undefined ? (values[offset] ?? value) : final[offset]
      if (found === value) continue
      report(topicPromises.acknowledged, `"${value}" was acknowledged at ${offset}, which has "${found}"`)
    }
  }
  checkOrder(sent, offsets, report)
  return violations
}

type Report = (promise: string, facts: string) => void

function checkOrder(sent: readonly SentBatch[], offsets: ReadonlyMap<string, number>, report: Report): void {
  /** The last record that was found of each producer. */
  const lasts = new Map<string, { readonly value: string; readonly offset: number }>()
  const missing = new Map<string, string>()
  for (const { producer, isNumbered, values } of sent) {
    // Only numbered producers keep their order. A plain one may send a batch on a new connection before the last is answered.
    if (!isNumbered) continue
    for (const value of values) {
      const offset = offsets.get(value)
      if (offset === undefined) {
        if (!missing.has(producer)) missing.set(producer, value)
        continue
      }
      const last = lasts.get(producer)
      const lacking = missing.get(producer)
      if (last !== undefined && offset < last.offset)
        report(topicPromises.order, `"${last.value}" is at ${last.offset} and "${value}" at ${offset}`)
      if (lacking !== undefined)
        report(topicPromises.order, `"${value}" is at ${offset}, but "${lacking}" before it is missing`)
      lasts.set(producer, { value, offset })
      missing.delete(producer)
    }
  }
  const newest = newestAnswered(sent)
  for (const { values, sentAt } of sent) {
    const offset = offsets.get(values[0] ?? '')
    const before = newest(sentAt)
    if (offset === undefined || offset > before) continue
    const facts = `"${values[0]}" is at ${offset}, and was sent at ${sentAt} when ${before} was acknowledged`
    report(topicPromises.newest, facts)
  }
}

/** Returns the highest offset that was acknowledged before a time; -1 if there was none. */
function newestAnswered(sent: readonly SentBatch[]): (time: number) => number {
  const answered = sent
    .flatMap(({ outcome, values }) =>
      outcome.kind === 'answered'
        ? [{ at: outcome.returnedAt, last: outcome.baseOffset + values.length - 1 }]
        : [],
    )
    .sort((left, right) => left.at - right.at)
  let highest = -1
  const highests = answered.map(({ last }) => {
    highest = Math.max(highest, last)
    return highest
  })
  return (time) => {
    let low = 0
    let high = answered.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((answered[middle]?.at ?? 0) < time) low = middle + 1
      else high = middle
    }
    return highests[low - 1] ?? -1
  }
}

function checkPolls({ polls, deletions = [] }: TopicHistory): Violation[] {
  return polls.flatMap(({ consumer, partition, offset, records, calledAt, returnedAt }): Violation[] => {
    const mayBeDeleted = (): boolean =>
      deletions.some((one) => one.partition === partition && one.offset > offset && one.calledAt < returnedAt)
    if (records === undefined && mayBeDeleted()) return []
    const who = `${consumer} asked partition ${partition} for ${offset} at ${calledAt.toFixed(2)}`
    // Consumers ask only for offsets up to the end of what they have read.
    if (records === undefined) return [{ promise: topicPromises.stays, facts: `${who}, which was not there` }]
    const wrong = records.findIndex((record, i) => record.offset !== offset + i)
    if (wrong === -1) return []
    return [
      {
        promise: topicPromises.poll,
        facts: `${who} and got ${records[wrong]?.offset} as number ${wrong + 1}`,
      },
    ]
  })
}

/** A lookup must find the last commit that was answered before it, or one that may have replaced that. */
function checkOffsetCalls(calls: readonly OffsetCall[]): Violation[] {
  return calls.flatMap((lookup) => {
    const { kind, group, partition, offset, outcome } = lookup
    if (kind !== 'lookup' || outcome.kind !== 'answered') return []
    const commits = calls.filter(
      (call) =>
        call.kind === 'commit' &&
        call.group === group &&
        call.partition === partition &&
        call.outcome.kind !== 'failed' &&
        call.calledAt <= outcome.returnedAt,
    )
    const before = commits.flatMap((commit) =>
      commit.outcome.kind === 'answered' && commit.outcome.returnedAt < lookup.calledAt ? [commit] : [],
    )
    const lastBegan = Math.max(-1, ...before.map(({ calledAt }) => calledAt))
    const isPossible = (commit: OffsetCall): boolean =>
      commit.outcome.kind !== 'answered' || commit.outcome.returnedAt >= lastBegan
    const possible = commits.filter(isPossible).map((commit) => commit.offset)
    if (before.length === 0) possible.push(-1)
    if (possible.includes(offset)) return []
    const facts = `${group} partition ${partition} has ${offset} at ${lookup.calledAt.toFixed(2)}, not ${possible.join(' or ')}`
    return [{ promise: topicPromises.committed, facts }]
  })
}

/** How much the clients of the topic have done. */
export function describeTopic({ sent, polls, final = [] }: TopicHistory): string {
  const records = final.reduce((sum, values) => sum + values.length, 0)
  return `partitions ${final.length}  batches ${sent.length}  records ${records}  polls ${polls.length}`
}
