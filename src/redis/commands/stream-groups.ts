import { eachInSteps, type Steps } from '../../base/util/index.ts'
import {
  consumerField,
  deliveryCountMax,
  deliveryField,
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

/** Undefined if there is no such group. */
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

/** Updates the consumer's seen-time. Returns whether it is new. */
export function touchConsumer(keyspace: Keyspace, { key, group }: GroupName, consumer: string): boolean {
  const [seen, now] = [keyspace.groups(key).get(group)?.consumers.get(consumer)?.value, `${keyspace.nowMs}`]
  if (seen !== now) keyspace.setStreamValue(key, consumerField(group, consumer), now)
  return seen === undefined
}

/** Returns the number of its pending entries, which are dropped. */
export function* removeConsumer(
  keyspace: Keyspace,
  { key, group }: GroupName,
  consumer: string,
): Steps<number> {
  const found = findGroup(keyspace, { key, group })?.consumers.get(consumer)
  if (found === undefined) return 0
  const ids = [...found.deliveries].map(({ id }) => id)
  yield* eachInSteps(ids, (id) => keyspace.removeField(key, 'stream', deliveryField(group, id)))
  keyspace.removeField(key, 'stream', consumerField(group, consumer))
  return ids.length
}

/** Returns whether it was there. */
export function* removeGroup(keyspace: Keyspace, name: GroupName): Steps<boolean> {
  const found = findGroup(keyspace, name)
  if (found === undefined) return false
  for (const consumer of [...found.consumers.keys()]) {
    yield* removeConsumer(keyspace, name, consumer)
    yield
  }
  const released = found.deliveries.slice(0, found.deliveries.count)
  yield* eachInSteps(released, ({ id }) =>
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
  return { ...stateOf(keyspace, key), count: entries.count, firstEntry: entries.at(0)?.id ?? firstId }
}

/** The state of a group that has passed one more entry. */
export function afterEntry(stream: Counted, { readCount }: GroupState, id: string): GroupState {
  const isCounted = readCount !== undefined && !hasDeletedAfter(stream, id)
  return { lastId: id, readCount: isCounted ? readCount + 1 : countThrough(stream, id) }
}

/** How many entries the group has not read. Undefined if deleted entries hide that. */
export function lagOf(stream: Counted, { lastId: last, readCount }: GroupState): number | undefined {
  if (stream.addedCount === 0) return 0
  const isKnown = readCount !== undefined && !hasDeletedAfter(stream, last)
  const count = isKnown ? readCount : countThrough(stream, last)
  return count === undefined ? undefined : stream.addedCount - count
}

/** Whether an entry was deleted between those that exist, and not before `id`. */
function hasDeletedAfter({ count, firstEntry, deletedId }: Counted, id: string): boolean {
  return count > 0 && deletedId >= firstEntry && id <= deletedId
}

/** How many entries were added up to an id. As in Redis, undefined between entries that still exist. */
function countThrough(stream: Counted, id: string): number | undefined {
  const { lastId: last, addedCount, deletedId, count, firstEntry } = stream
  if (addedCount === 0 || id === last || (count === 0 && id < last)) return addedCount
  if (id > last || id > firstEntry || deletedId >= firstEntry) return undefined
  return addedCount - count + Number(id === firstEntry)
}
