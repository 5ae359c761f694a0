/** Rules that several requests about groups and transactions share. */

import { forbidden } from '../access/index.ts'
import type { Failure } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { type GuardedHandler, guardWhole } from './guard.ts'

/** Guards a request of a group's member, which needs the read permission for the group. */
export function ofGroup<Request extends { readonly groupId: string | undefined }, Response>(
  handler: Handler<Request, Response>,
): GuardedHandler<Request, Response> {
  return guardWhole(handler, memberRefusal)
}

export function memberRefusal(
  call: Call,
  { groupId = '' }: { readonly groupId: string | undefined },
): Failure | undefined {
  return forbidden(call, 'read', 'group', groupId)
}

export function ofTransaction<Request extends { readonly transactionalId: string }, Response>(
  handler: Handler<Request, Response>,
): GuardedHandler<Request, Response> {
  return guardWhole(handler, (call, { transactionalId }) =>
    forbidden(call, 'write', 'transactional-id', transactionalId),
  )
}

export function describeRefusal(call: Call, group: string): Failure | undefined {
  return forbidden(call, 'describe', 'group', group)
}

export function subscriptionRefusal(call: Call, names: readonly string[]): Failure | undefined {
  for (const name of names) {
    const refused = forbidden(call, 'describe', 'topic', name)
    if (refused !== undefined) return refused
  }
  return undefined
}
