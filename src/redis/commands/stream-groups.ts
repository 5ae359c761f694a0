import { eachInSteps, mapInSteps, type Steps } from '../../base/util/index.ts'
import {
  consumerField,
  decodeConsumer,
  deliveryCountMax,
  deliveryField,
  encodeConsumer,
  groupField,
  type StreamGroup,
} from '../structures/index.ts'
import type { Refusal } from './command.ts'
import type { Keyspace } from './keyspace.ts'
import { pack, type StreamState, stateOf, unpack } from './stream.ts'
import { firstId } from './stream-ids.ts'

/** Identifies a consumer group. */
export interface GroupName {
  readonly key: string
  readonly group: string
}

interface GroupState {
  /** The last-delivered id. */
  readonly lastId: string
  /** Redis's `entries-read`. Undefined if unknown. */
  readonly readCount: number | undefined
}

/**
 * An attempt that finds nothing is stored at most once in this time, so a consumer that polls in a loop does not flood the log.
 */
const attemptResolutionMs = 50

/** Returns a consumer group, or undefined if there is none with this name. */
export function findGroup(keyspace: Keyspace, { key, group }: GroupName): StreamGroup | undefined {
  const found = keyspace.groups(key).get(group)
  return found?.value === undefined ? undefined : found
}

export function groupState({ value }: StreamGroup): GroupState {
  const [last = firstId, readCount = ''] = unpack(value)
  return { lastId: last, readCount: readCount === '' ? undefined : Number(readCount) }
}

export function saveGroup(keyspace: Keyspace, { key, group }: GroupName, state: GroupState): void {
  keyspace.setStreamValue(key, groupField(group), pack([state.lastId, `${state.readCount ?? ''}`]))
}

/** Records that a consumer has tried to read or claim. It creates the consumer if needed. */
export function noteAttempt(keyspace: Keyspace, { key, group }: GroupName, consumer: string): void {
  const [field, { nowMs }] = [consumerField(group, consumer), keyspace]
  const value = keyspace.streamValue(key, field)
  const before = value === undefined ? undefined : decodeConsumer(value)
  if (before !== undefined && Math.abs(nowMs - before.seenMs) < attemptResolutionMs) return
  keyspace.setStreamValue(key, field, encodeConsumer({ seenMs: nowMs, activeMs: before?.activeMs }))
}

/** Records that an entry has become pending for a consumer. It creates the consumer if needed. */
export function noteDelivery(keyspace: Keyspace, { key, group }: GroupName, consumer: string): void {
  const [field, { nowMs }] = [consumerField(group, consumer), keyspace]
  const value = encodeConsumer({ seenMs: nowMs, activeMs: nowMs })
  if (keyspace.streamValue(key, field) !== value) keyspace.setStreamValue(key, field, value)
}

/** Removes a consumer with its pending entries, and returns their number. */
export function* removeConsumer(
  keyspace: Keyspace,
  { key, group }: GroupName,
  consumer: string,
): Steps<number> {
  const found = findGroup(keyspace, { key, group })?.consumers.get(consumer)
  if (found === undefined) return 0
  const ids = yield* mapInSteps(found.deliveries, ({ id }) => id)
  yield* eachInSteps(ids, (id) => keyspace.removeField(key, 'stream', deliveryField(group, id)))
  keyspace.removeField(key, 'stream', consumerField(group, consumer))
  return ids.length
}

/** Removes a group with its consumers and pending entries. Returns whether it existed. */
export function* removeGroup(keyspace: Keyspace, name: GroupName): Steps<boolean> {
  const found = findGroup(keyspace, name)
  if (found === undefined) return false
  for (const consumer of [...found.consumers.keys()]) {
    yield* removeConsumer(keyspace, name, consumer)
    yield
  }
  const released = yield* mapInSteps(found.deliveries, ({ id }) => id)
  yield* eachInSteps(released, (id) =>
    keyspace.removeField(name.key, 'stream', deliveryField(name.group, id)),
  )
  return keyspace.removeField(name.key, 'stream', groupField(name.group))
}

export function showDeliveryCount(count: number): number | bigint {
  return count < deliveryCountMax ? count : 2n ** 63n - 1n
}

export function noGroup({ key, group }: GroupName): Refusal {
  return { error: `NOGROUP No such key '${key}' or consumer group '${group}'` }
}

/** A stream's state with its length and first id. */
export interface Counted extends StreamState {
  readonly count: number
  readonly firstEntry: string
}

export function countsOf(keyspace: Keyspace, key: string): Counted {
  const entries = keyspace.entries(key)
  return { ...stateOf(keyspace, key), count: entries.count, firstEntry: entries.ids(0, 1)[0] ?? firstId }
}

/** Returns the state of a group after it has read one more entry, the one with this id. */
export function afterEntry(stream: Counted, { lastId: last, readCount }: GroupState, id: string): GroupState {
  // At the end of the stream the count is known, which also corrects a wrong one in stored data.
  if (id === stream.lastId) return { lastId: id, readCount: stream.addedCount }
  // The count cannot simply rise while the group is before the first entry:
  // trimming may have removed entries that it has not counted.
  const isCounted = readCount !== undefined && last >= stream.firstEntry && !hasDeletedFrom(stream, last)
  return { lastId: id, readCount: isCounted ? readCount + 1 : countThrough(stream, id) }
}

/** Returns how many entries the group has not read. Undefined if deleted entries make that unknown. */
export function lagOf(stream: Counted, { lastId: last, readCount }: GroupState): number | undefined {
  if (stream.count === 0) return 0
  if (last < stream.firstEntry && stream.deletedId < stream.firstEntry) return stream.count
  const isKnown = readCount !== undefined && !hasDeletedFrom(stream, last)
  const count = isKnown ? readCount : countThrough(stream, last)
  return count === undefined ? undefined : stream.addedCount - count
}

function hasDeletedFrom({ deletedId }: Counted, id: string): boolean {
  return deletedId !== firstId && id <= deletedId
}

/**
 * Returns how many entries were added up to an id, in a stream that is not empty. As in Redis, that is known only at the ends of
 * the stream, and is undefined elsewhere.
 */
function countThrough(stream: Counted, id: string): number | undefined {
  const { lastId: last, addedCount, deletedId, count, firstEntry } = stream
  if (id < deletedId) return undefined
  if (id === last) return addedCount
  if (id > firstEntry || deletedId >= firstEntry) return undefined
  return addedCount - count + Number(id === firstEntry)
}
