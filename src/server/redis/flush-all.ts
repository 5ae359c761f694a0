// FLUSHALL empties the databases of its client's mode. While both modes are in use, those of the other one follow before the
// reply.
import type { Reply } from '../../redis/codec/index.ts'
import {
  type Batch,
  type ConsistentStore,
  executeOn,
  isError,
  type Replies,
  type Request,
} from '../../redis/server/index.ts'

/** Empties the databases of the other mode, and returns the reply. Undefined: that mode is not in use. */
export type FlushOthers = () => Promise<Reply | undefined> | undefined

/** Whether the batch has FLUSHALL. For a script that calls it, this is true only after the script has run. */
export function hasFlushAll({ requests }: Batch): boolean {
  for (const request of requests) if (flushesAll(request)) return true
  return false
}

export function hasScript({ requests }: Batch): boolean {
  return requests.some(({ command }) => command.kind === 'script')
}

/** Wraps a store so that FLUSHALL empties the other mode, too. Its batch runs alone, so later requests find all empty. */
export function withFlushAll(store: ConsistentStore, flushOthers: FlushOthers): ConsistentStore {
  return {
    unwatch: () => store.unwatch(),
    execute(batches, done, form) {
      const at = batches.findIndex(hasFlushAll)
      if (at !== 0) store.execute(at < 0 ? batches : batches.slice(0, at), done, form)
      else
        done(thenFlush(batches[0] as Batch, executeOn(store, batches.slice(0, 1), 'structured'), flushOthers))
    },
  }
}

/** `replies` are those of a batch that may have FLUSHALL. If that has run, `flushOthers` does too. */
export async function thenFlush(
  { requests, isTransaction }: Batch,
  replies: Replies,
  flushOthers: FlushOthers,
): Promise<readonly Reply[]> {
  const [reply = null] = await replies
  const own: readonly Reply[] = !isTransaction ? [reply] : Array.isArray(reply) ? reply : []
  if (!own.some((one, at) => flushesAll(requests[at]) && !isError(one))) return [reply]
  const other = await flushOthers()
  if (other === undefined || !isError(other)) return [reply]
  const error = `ERR FLUSHALL has emptied only the databases in the mode of the selected one: ${other.error}`
  if (!isTransaction) return [{ error }]
  return [own.map((one, at) => (flushesAll(requests[at]) ? { error } : one))]
}

function flushesAll(request: Request | undefined): boolean {
  return request !== undefined && (request.command.name === 'FLUSHALL' || request.hasFlushedAll)
}
