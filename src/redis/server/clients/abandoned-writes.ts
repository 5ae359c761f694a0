// Applies the rule of `WriteGuard` to the writes of a Redis client.
import type { Reply } from '../../codec/index.ts'
import type { Batch, Request } from '../requests/index.ts'
import type { Client } from './client.ts'

/** The placeholder for the reply to a dropped write. No client reads it, because the connection is closed. */
export const abandoned: Reply = {
  error: 'ERR The connection has ended while this request was delayed. Nothing was changed.',
}

export function hasWrite(batch: Batch): boolean {
  return batch.isTransaction ? batch.requests.some(mayWrite) : mayWrite(batch)
}

function mayWrite({ command }: Request): boolean {
  return command.access !== 'read' && command.kind !== 'wait'
}

/** Whether the client's next write may start now. If the result is a promise, call again when it has resolved. */
export function mayStartWrite({ guard, link }: Client, nowMs: number): boolean | Promise<void> {
  if (guard === undefined) return true
  const verdict = guard.check(nowMs)
  if (verdict === 'wait') return guard.inputRead()
  // The connection is closed instead of sending an error: libraries repeat a request on their next connection if it has no reply,
  // but not after an error. And ioredis still reads replies when it has closed its side for a failover.
  if (verdict !== 'start') link.close()
  return verdict === 'start'
}
