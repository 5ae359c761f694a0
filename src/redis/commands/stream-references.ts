// What the removal of a stream entry does about the consumer groups that still need it.
import { eachInSteps, type Steps, someInSteps } from '../../base/util/index.ts'
import { deliveryField } from '../structures/index.ts'
import type { Keyspace } from './keyspace.ts'
import { groupState } from './stream-groups.ts'
import { lastId } from './stream-ids.ts'

/**
 * - KEEPREF: the id stays in the pending entries lists. This is the default.
 * - DELREF: it is removed from them.
 * - ACKED: the entry stays until every group has read and acknowledged it.
 */
export type ReferencePolicy = 'KEEPREF' | 'DELREF' | 'ACKED'

export function isReferencePolicy(option: string): option is ReferencePolicy {
  return option === 'KEEPREF' || option === 'DELREF' || option === 'ACKED'
}

/** The id up to which every group has read. */
export function* readByAllThrough(keyspace: Keyspace, key: string): Steps<string> {
  let lowest = lastId
  yield* eachInSteps(keyspace.groups(key).values(), (group) => {
    const delivered = groupState(group).lastId
    if (delivered < lowest) lowest = delivered
  })
  return lowest
}

/** Whether any group waits for an acknowledgement of the entry. */
export function isPending(keyspace: Keyspace, key: string, id: string): Steps<boolean> {
  return someInSteps(keyspace.groups(key).keys(), (group) =>
    keyspace.has(key, 'stream', deliveryField(group, id)),
  )
}

/** Removes the id from the pending entries of all groups. */
export function removeReferences(keyspace: Keyspace, key: string, id: string): Steps<void> {
  return eachInSteps(keyspace.groups(key).keys(), (group) =>
    keyspace.removeField(key, 'stream', deliveryField(group, id)),
  )
}
