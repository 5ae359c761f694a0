import { countInSteps, eachInSteps, mapInSteps, type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import {
  type Delivery,
  deliveryAt,
  deliveryField,
  encodeDelivery,
  type StreamEntry,
  type StreamGroup,
} from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { type EventRule, firstKey, newConsumers, noEvents } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { replyTooLarge } from './reply-list.ts'
import { findEntry, ShownEntries, showEntry } from './stream.ts'
import {
  findGroup,
  type GroupName,
  groupState,
  noGroup,
  noteAttempt,
  noteDelivery,
  saveGroup,
  showDeliveryCount,
} from './stream-groups.ts'
import { firstId, nextId, noId, readBound, readId, showId } from './stream-ids.ts'
import { nameProblem } from './stream-requests.ts'

/** XAUTOCLAIM scans this many pending entries for each one that it may claim. */
const attemptsPerClaim = 10

const { read, update } = presets({ group: 'stream', type: 'stream' })
/** The facts of the commands that a consumer needs in order to remove entries. They may run on a full node. */
const consuming = { ...update, flags: ['fast'], mayGrow: false, merge: 'none' } as const
const claims: EventRule = {
  sources: firstKey,
  probes: ([, key = '', group = '']) => [['XINFO', 'CONSUMERS', key, group]],
  events: newConsumers,
}

/** The commands on the pending entries list (PEL): entries that were delivered and not acknowledged. */
export const streamClaims: Readonly<Record<string, Command>> = {
  XACK: { ...consuming, arity: -4, events: noEvents, run: acknowledge },
  XPENDING: { ...read, arity: -3, flags: ['unreplicated'], run: listPending },
  XCLAIM: { ...consuming, arity: -6, events: claims, run: claim },
  XAUTOCLAIM: { ...consuming, arity: -6, keyFlags: ['RW delete'], events: claims, run: claimNext },
}

function* acknowledge(keyspace: Keyspace, [key = '', group = '', ...args]: readonly string[]): Steps<Reply> {
  if (findGroup(keyspace, { key, group }) === undefined) return 0
  const ids = yield* mapInSteps(args, (arg) => readId(arg))
  if (!ids.every((id) => id !== undefined)) return noId
  return yield* countInSteps(ids, (id) => keyspace.removeField(key, 'stream', deliveryField(group, id)))
}

function* listPending(keyspace: Keyspace, [key = '', group = '', ...args]: readonly string[]): Steps<Reply> {
  const found = findGroup(keyspace, { key, group })
  if (args.length === 0) return found === undefined ? noGroup({ key, group }) : summary(found)
  const hasIdle = /^idle$/i.test(args[0] ?? '')
  const idleMs = hasIdle ? parseIndex(args[1] ?? '') : 0
  if (idleMs === undefined) return errors.notInteger
  const [first = '', last = '', countMax, consumer, ...rest] = args.slice(hasIdle ? 2 : 0)
  if (countMax === undefined || rest.length > 0) return errors.syntax
  const count = parseIndex(countMax)
  if (count === undefined) return errors.notInteger
  const [start, end] = [readBound(first, false), readBound(last, true)]
  if (typeof start === 'object') return start
  if (typeof end === 'object') return end
  if (found === undefined) return noGroup({ key, group })
  const deliveries = consumer === undefined ? found.deliveries : found.consumers.get(consumer)?.deliveries
  const shown: Reply[] = []
  const { nowMs } = keyspace
  // A shortcut for the frequent polls of blocked consumers that claim: their group has the index by time.
  const oldest = found.byTime?.at(0)
  if (oldest !== undefined && !isIdle(oldest, nowMs, idleMs)) return []
  for (const one of deliveriesFrom(deliveries, start)) {
    if (shown.length >= count || one.id > end) break
    yield
    if (!isIdle(one, nowMs, idleMs)) continue
    const ageMs = one.release === undefined ? Math.max(0, nowMs - one.atMs) : -1
    shown.push([showId(one.id), one.consumer, ageMs, showDeliveryCount(one.count)])
  }
  return shown
}

/** The count, the first and last id, and the count of each consumer. */
function summary({ deliveries, consumers }: StreamGroup): Reply {
  const [first, last] = [deliveries.at(0), deliveries.at(deliveries.count - 1)]
  if (first === undefined || last === undefined) return [0, null, null, { noList: true }]
  const counts = [...consumers].flatMap(([name, own]) =>
    own.deliveries.count === 0 ? [] : [[name, `${own.deliveries.count}`] as const],
  )
  return [
    deliveries.count,
    showId(first.id),
    showId(last.id),
    counts.sort(([one], [other]) => (one < other ? -1 : 1)),
  ]
}

const batchSize = 16

/** Yields the deliveries from an id on. The caller may change or remove those that it has got. */
function* deliveriesFrom(
  deliveries: StreamGroup['deliveries'] | undefined,
  start: string,
): Iterable<Delivery> {
  for (let first: string | undefined = start; deliveries !== undefined && first !== undefined;) {
    const at: number = deliveries.rankOf(deliveryAt(first))
    const batch: readonly Delivery[] = deliveries.slice(at, at + batchSize)
    yield* batch
    first = batch.length < batchSize ? undefined : nextId((batch.at(-1) as Delivery).id)
  }
}

interface ClaimOptions {
  readonly atMs: number
  readonly count: number | undefined
  readonly isForced: boolean
  readonly isOnlyIds: boolean
  readonly lastId: string
}

function* claim(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  const [key = '', group = '', consumer = '', idle = '', ...rest] = args
  const name = { key, group }
  const found = findGroup(keyspace, name)
  if (found === undefined) return noGroup(name)
  const problem = nameProblem(consumer)
  if (problem !== undefined) return problem
  const idleMs = parseIndex(idle)
  if (idleMs === undefined) return { error: 'ERR Invalid min-idle-time argument for XCLAIM' }
  const ids: string[] = []
  yield* someInSteps(rest, (arg) => {
    const id = readId(arg)
    if (id !== undefined) ids.push(id)
    return id === undefined
  })
  const options = readClaimOptions(keyspace, rest.slice(ids.length))
  if ('error' in options) return options
  const state = groupState(found)
  if (options.lastId > state.lastId) saveGroup(keyspace, name, { ...state, lastId: options.lastId })
  const claimed: Reply[] = []
  const shown = new ShownEntries()
  for (const id of ids) {
    if (shown.isFull) return replyTooLarge
    yield
    const before = found.deliveries.find(deliveryAt(id))
    const entry = findEntry(keyspace, key, id)
    if (entry === undefined) {
      // A deleted entry leaves the pending list.
      if (before !== undefined) keyspace.removeField(key, 'stream', deliveryField(group, id))
      continue
    }
    if (before === undefined ? !options.isForced : !isIdle(before, keyspace.nowMs, idleMs)) continue
    const count = options.count ?? (before?.count ?? 1) + Number(!options.isOnlyIds)
    deliver(keyspace, name, { id, consumer, atMs: options.atMs, count })
    claimed.push(options.isOnlyIds ? showId(id) : shown.show(entry))
  }
  noteAttempt(keyspace, name, consumer)
  return claimed
}

function readClaimOptions({ nowMs }: Keyspace, args: readonly string[]): ClaimOptions | Refusal {
  let options: ClaimOptions = {
    atMs: nowMs,
    count: undefined,
    isForced: false,
    isOnlyIds: false,
    lastId: firstId,
  }
  for (let i = 0; i < args.length; i++) {
    const option = (args[i] as string).toUpperCase()
    const value = args[i + 1]
    if (option === 'FORCE') options = { ...options, isForced: true }
    else if (option === 'JUSTID') options = { ...options, isOnlyIds: true }
    else if (/^(IDLE|TIME|RETRYCOUNT|LASTID)$/.test(option) && value !== undefined) {
      i++
      const number = option === 'LASTID' ? readId(value) : parseIndex(value)
      if (typeof number === 'string') options = { ...options, lastId: number }
      else if (number === undefined) {
        return option === 'LASTID' ? noId : { error: `ERR Invalid ${option} option argument for XCLAIM` }
      } else if (option === 'RETRYCOUNT') options = { ...options, count: number < 0 ? undefined : number }
      else options = { ...options, atMs: option === 'IDLE' ? nowMs - number : number }
    } else return { error: `ERR Unrecognized XCLAIM option '${args[i]}'` }
  }
  const isPast = options.atMs >= 0 && options.atMs <= nowMs
  return isPast ? options : { ...options, atMs: nowMs }
}

function* claimNext(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  const [key = '', group = '', consumer = '', idle = '', start = '', ...options] = args
  const idleMs = parseIndex(idle)
  if (idleMs === undefined) return { error: 'ERR Invalid min-idle-time argument for XAUTOCLAIM' }
  const first = readBound(start, false)
  if (typeof first === 'object') return first
  let [countMax, isOnlyIds] = [100, false]
  for (let i = 0; i < options.length; i++) {
    if (/^justid$/i.test(options[i] as string)) isOnlyIds = true
    else if (/^count$/i.test(options[i] as string) && i + 1 < options.length) {
      countMax = parseIndex(options[++i] as string) ?? 0
      if (countMax < 1 || countMax >= 2 ** 59) return { error: 'ERR COUNT must be > 0' }
    } else return errors.syntax
  }
  const name = { key, group }
  const found = findGroup(keyspace, name)
  if (found === undefined) return noGroup(name)
  const problem = nameProblem(consumer)
  if (problem !== undefined) return problem
  const claimed: Reply[] = []
  const deleted: string[] = []
  let next = '0-0'
  let attemptsLeft = countMax * attemptsPerClaim
  for (const delivery of deliveriesFrom(found.deliveries, first)) {
    const { id, count } = delivery
    if (attemptsLeft-- === 0 || claimed.length + deleted.length === countMax) {
      next = showId(id)
      break
    }
    yield
    const entry = findEntry(keyspace, key, id)
    if (entry === undefined) {
      keyspace.removeField(key, 'stream', deliveryField(group, id))
      deleted.push(showId(id))
    } else if (isIdle(delivery, keyspace.nowMs, idleMs)) {
      deliver(keyspace, name, { id, consumer, atMs: keyspace.nowMs, count: count + Number(!isOnlyIds) })
      claimed.push(isOnlyIds ? showId(id) : showEntry(entry))
    }
  }
  noteAttempt(keyspace, name, consumer)
  return [next, claimed, deleted]
}

/** A pending entry as it was before a consumer claimed it. */
interface Claim {
  readonly entry: StreamEntry
  readonly idleMs: number
  readonly count: number
}

/** Claims idle entries for XREADGROUP CLAIM, the longest idle first. As in Redis, deleted entries stay pending. */
export function* claimIdle(
  keyspace: Keyspace,
  name: GroupName,
  wanted: { readonly consumer: string; readonly idleMs: number; readonly countMax: number },
): Steps<readonly Claim[]> {
  const { nowMs } = keyspace
  const found: Claim[] = []
  const deliveries = (findGroup(keyspace, name) as StreamGroup).indexByTime()
  yield* someInSteps(deliveries, ({ id, atMs, count }) => {
    const idleMs = Math.max(0, nowMs - atMs)
    if (idleMs < wanted.idleMs) return true
    const entry = findEntry(keyspace, name.key, id)
    if (entry !== undefined) found.push({ entry, idleMs, count })
    return found.length === wanted.countMax
  })
  yield* eachInSteps(found, ({ entry, count }) =>
    deliver(keyspace, name, { id: entry.id, consumer: wanted.consumer, atMs: nowMs, count: count + 1 }),
  )
  return found
}

/** Makes the consumer the only owner of a pending entry. */
export function deliver(keyspace: Keyspace, name: GroupName, delivery: Delivery): void {
  noteDelivery(keyspace, name, delivery.consumer)
  saveDelivery(keyspace, name, delivery)
}

export function saveDelivery(keyspace: Keyspace, { key, group }: GroupName, delivery: Delivery): void {
  keyspace.setStreamValue(key, deliveryField(group, delivery.id), encodeDelivery(delivery))
}

function isIdle({ atMs, release }: Delivery, nowMs: number, idleMs: number): boolean {
  // The time of a delivery can come from a clock that is ahead of this one.
  return release !== undefined || Math.max(0, nowMs - atMs) >= idleMs
}
