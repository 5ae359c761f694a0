/** Converts between the keys of a keyspace and the values of `redis/rdb`. */

import {
  eachInSteps,
  filterInSteps,
  mapInSteps,
  present,
  type Steps,
  sortInSteps,
} from '../../base/util/index.ts'
import type { Deduplication, Group, Part, StreamValue, Value } from '../rdb/index.ts'
import {
  consumerField,
  type Delivery,
  decodeConsumer,
  deliveryField,
  encodeConsumer,
  encodeDelivery,
  type StreamEntry,
} from '../structures/index.ts'
import { inRedisEncoding } from './hyperloglog-encoding.ts'
import { json } from './json-commands.ts'
import type { Keyspace } from './keyspace.ts'
import { itemsOf } from './pages.ts'
import { pack, saveState, stateOf, unpack } from './stream.ts'
import { groupState, saveGroup } from './stream-groups.ts'
import { copyDeduplication } from './stream-idempotency.ts'
import { readId, showId } from './stream-ids.ts'

const never = Number.POSITIVE_INFINITY

/** Returns a copy of a key's value, which later changes do not affect. Undefined if the key does not exist. */
export function* copyValue(keyspace: Keyspace, key: string): Steps<Value | undefined> {
  const type = keyspace.peekType(key)
  switch (type) {
    case undefined:
      return undefined
    case 'string':
      return { type, value: inRedisEncoding(keyspace.string(key) ?? '') }
    case 'list':
    case 'set': {
      const all = type === 'list' ? keyspace.elements(key) : keyspace.fields(key, type)
      const items = yield* mapInSteps(all, (item) => item)
      return { type, count: items.length, items }
    }
    case 'sortedSet': {
      const items = yield* mapInSteps(keyspace.order(key), ({ member, score }) => [member, score] as const)
      return { type, count: items.length, items }
    }
    case 'hash': {
      let firstExpiry = never
      const items = yield* mapInSteps(keyspace.fields(key, type), (field) => {
        const expiresAt = keyspace.fieldExpiries?.get(key, field) ?? never
        firstExpiry = Math.min(firstExpiry, expiresAt)
        return { field, value: keyspace.field(key, field) ?? '', expiresAt }
      })
      return items.length === 0 ? undefined : { type, count: items.length, items, firstExpiry }
    }
    case 'stream':
      return yield* copyStream(keyspace, key)
    case 'json':
      return {
        type,
        value: yield* json().documentText(present(keyspace.documents?.partsOf(key), 'a document has parts')),
      }
  }
}

function* copyStream(keyspace: Keyspace, key: string): Steps<StreamValue> {
  const entries = yield* mapInSteps(itemsOf(keyspace.entries(key), 0, never), (entry) => entry)
  const groups: Group[] = []
  for (const [name, group] of keyspace.groups(key)) {
    const consumers: Group['consumers'][number][] = []
    for (const [consumer, { value, deliveries }] of group.consumers) {
      const pending = yield* mapInSteps(deliveries, asPending)
      consumers.push({ name: consumer, ...decodeConsumer(value), pending })
      yield
    }
    const { lastId, readCount } = groupState(group)
    const unowned = yield* filterInSteps(group.deliveries, ({ release }) => release !== undefined)
    const inOrder = yield* sortInSteps(unowned, (one, other) => (one.release ?? 0) - (other.release ?? 0))
    const released = yield* mapInSteps(inOrder, asPending)
    groups.push({ name, lastId: showId(lastId), readCount, consumers, released })
    yield
  }
  const { lastId, addedCount, deletedId } = stateOf(keyspace, key)
  const state = { lastId: showId(lastId), addedCount, deletedId: showId(deletedId) }
  const deduplication = yield* copyDeduplication(keyspace, key)
  return { type: 'stream', count: entries.length, items: unpacked(entries), groups, deduplication, ...state }
}

function asPending({ id, atMs, count }: Delivery): Omit<Delivery, 'consumer'> {
  return { id: showId(id), atMs, count }
}

function* unpacked(entries: readonly StreamEntry[]): StreamValue['items'] {
  for (const { id, value } of entries) yield { id: showId(id), fields: unpack(value).slice(1) }
}

/** Adds a part to the key. A field that has expired is left out. */
export function addPart(
  keyspace: Keyspace,
  key: string,
  part: Exclude<Part, Group | Deduplication | { kind: 'document' }>,
): void {
  switch (part.kind) {
    case 'string':
      keyspace.setString(key, part.value)
      break
    case 'element':
      keyspace.pushElement(key, 'RIGHT', part.value)
      break
    case 'member':
      keyspace.addMember(key, part.value)
      break
    case 'scored':
      keyspace.setScore(key, part.member, part.score)
      break
    case 'field':
      if (part.expiresAt <= keyspace.nowMs) break
      keyspace.setField(key, part.field, part.value)
      if (part.expiresAt !== never) keyspace.fieldExpiries?.set(key, part.field, part.expiresAt)
      break
    case 'entry':
      // An entry is stored with an added count of 0. The stream's state follows, and overrides that count.
      keyspace.setStreamValue(key, ownId(part.id), pack(['0', ...part.fields]))
      break
    case 'state':
      saveState(keyspace, key, { ...part, lastId: ownId(part.lastId), deletedId: ownId(part.deletedId) })
  }
}

export function* addGroup(keyspace: Keyspace, key: string, group: Group): Steps<void> {
  saveGroup(keyspace, { key, group: group.name }, { lastId: ownId(group.lastId), readCount: group.readCount })
  for (const { name: consumer, pending, ...times } of group.consumers) {
    keyspace.setStreamValue(key, consumerField(group.name, consumer), encodeConsumer(times))
    yield* eachInSteps(pending, ({ id, atMs, count }) =>
      keyspace.setStreamValue(
        key,
        deliveryField(group.name, ownId(id)),
        encodeDelivery({ atMs, count, consumer }),
      ),
    )
    yield
  }
  let release = 0
  yield* eachInSteps(group.released, ({ id, count }) =>
    keyspace.setStreamValue(
      key,
      deliveryField(group.name, ownId(id)),
      encodeDelivery({ atMs: 0, count, consumer: '', release: ++release }),
    ),
  )
}

function ownId(id: string): string {
  return readId(id) as string
}
