import type { Reply } from '../../redis/codec/index.ts'
import { isError, type Request } from '../../redis/server/index.ts'
import { listOf } from './all-keys.ts'
import { forwardedRequest } from './forwarded-batch.ts'
import type { Forwarder } from './forwarder.ts'

export function isAboutSubscribers({ command, args }: Request): boolean {
  return command.kind === 'pubsub' && /^(shard)?(numsub|channels)$/i.test(args[1] ?? '')
}

/**
 * Runs `PUBSUB NUMSUB` or `PUBSUB CHANNELS` on all reachable nodes, and joins the replies. socket.io counts its servers with
 * NUMSUB.
 */
export async function queryAllSubscribers(
  forwarder: Forwarder,
  request: Request,
  user: string | undefined,
): Promise<Reply> {
  const { args } = request
  const { replies } = await forwarder.toAll(forwardedRequest(request, user))
  const all = [...replies.values()]
  const error = all.find(isError)
  if (error !== undefined) return error
  if (/channels$/i.test(args[1] ?? '')) return [...new Set(all.flatMap(listOf))]
  const maps = all.map(listOf)
  const countAt = (at: number): number => maps.reduce((sum, map) => sum + Number(map[2 * at + 1] ?? 0), 0)
  return args.slice(2).flatMap((channel, at) => [channel, countAt(at)])
}
