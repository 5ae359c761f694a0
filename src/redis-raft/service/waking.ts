// Which calls wait for a roll call. A call that wakes a client without one is still right: that client is served after the next.
import { mayGrow } from '../../redis/commands/index.ts'
import type { Request } from '../../redis/server/index.ts'
import type { Call } from './call.ts'

/** Whether a client is blocked on the key. */
type Awaits = (databaseNumber: number, key: string) => boolean

/** Whether the call names a key with blocked clients in a request that can add to it. */
export function mayWake({ batches, databaseNumber }: Call, awaits: Awaits): boolean {
  const wakes = (request: Request): boolean =>
    request.command.access !== 'read' &&
    request.routingKeys.some((key) => awaits(databaseNumber, key)) &&
    (request.command.kind === 'script' || request.command.flags.has('wakes') || mayGrow(request.args))
  return batches.some(({ requests }) => requests.some(wakes))
}
