import type { Reply } from '../../redis/codec/index.ts'
import { isError, listOf } from './all-keys.ts'
import type { Forwarder } from './forwarder.ts'
import type { Arguments } from './plan.ts'

export function isAboutSubscribers(args: Arguments): boolean {
  return args[0]?.length === 6 && /^pubsub$/i.test(args[0]) && /^(numsub|channels)$/i.test(args[1] ?? '')
}

/** Runs `PUBSUB NUMSUB` or `PUBSUB CHANNELS` at all members that answer. socket.io counts its servers with the first. */
export async function askAllSubscribers(
  forwarder: Forwarder,
  args: Arguments,
  user: string | undefined,
): Promise<Reply> {
  const { replies } = await forwarder.toAll({
    kind: 'run',
    requests: [args],
    isTransaction: false,
    user,
    watched: [],
  })
  const all = [...replies.values()]
  const error = all.find(isError)
  if (error !== undefined) return error
  if (/^channels$/i.test(args[1] ?? '')) return [...new Set(all.flatMap(listOf))]
  // A member of an older build replies with a map.
  const maps = all.map((reply) => listOf(Array.isArray(reply) ? reply : Object(reply).map))
  const countAt = (at: number): number => maps.reduce((sum, map) => sum + Number(map[2 * at + 1] ?? 0), 0)
  return args.slice(2).flatMap((channel, at) => [channel, countAt(at)])
}
