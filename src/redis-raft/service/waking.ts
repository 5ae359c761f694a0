// Decides which calls wait for a roll call. Missing one is safe: the client that it wakes is served after the next roll call.
import { mayGrow } from '../../redis/commands/index.ts'
import type { Engine, Request } from '../../redis/server/index.ts'
import type { Call } from './call.ts'

/** Whether the call names a key with blocked clients in a request that can add to it. */
export function mayWake({ batches, databaseNumber }: Call, blocking: Engine['blocking']): boolean {
  const wakes = (request: Request): boolean =>
    request.command.access !== 'read' &&
    request.routingKeys.some((key) => blocking.awaits(databaseNumber, key)) &&
    (request.command.kind === 'script' || request.command.flags.has('wakes') || mayGrow(request.args))
  return batches.some(({ requests }) => requests.some(wakes))
}
