import type { NodeId } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotCount, slotOf } from '../../redis/crdt/index.ts'
import { isError, ok, type Request } from '../../redis/server/index.ts'
import { forwardedRequest } from './forwarded-batch.ts'
import type { Forwarder } from './forwarder.ts'
import { problems } from './problems.ts'

/** The reply of one node, and the slots for which it counts. */
interface Share {
  readonly reply: Reply
  readonly counts: (slot: number) => boolean
}

const partlyFlushed: Reply = {
  error: 'NOREPLICAS No member that keeps some of the keys answers. All others were removed.',
}

/** Runs `SCAN`, `KEYS`, `DBSIZE`, `RANDOMKEY` or a flush on all nodes. For each slot, the reply of one replica counts. */
export async function runOnAllKeys(
  forwarder: Forwarder,
  request: Request,
  user: string | undefined,
  random: () => number,
): Promise<Reply> {
  const { name, flags } = request.command
  const { replicas, replies } = await forwarder.toAll(
    name === 'DBSIZE' ? { kind: 'counts' } : forwardedRequest(request, user),
  )
  const error = [...replies.values()].find(isError)
  if (error !== undefined) return error
  const sourceOf = (slot: number): NodeId | undefined => {
    const { serving } = replicas.of(slot)
    return serving.includes(forwarder.self) ? forwarder.self : serving.find((id) => replies.has(id))
  }
  const shares = [...replies].map(
    ([id, reply]): Share => ({ reply, counts: (slot) => sourceOf(slot) === id }),
  )
  const isWhole = (first: number, end: number): boolean => {
    for (let slot = first; slot < end; slot++) if (sourceOf(slot) === undefined) return false
    return true
  }
  if (name === 'SCAN') {
    const end = Math.min(...shares.map(({ reply }) => Number(listOf(reply)[0]) || slotCount))
    if (!isWhole(Number(request.args[1]), end)) return problems.replica
    const found = shares.flatMap((share) => keysIn({ ...share, reply: listOf(share.reply)[1] ?? [] }))
    return [end === slotCount ? '0' : `${end}`, found.filter((key) => slotOf(key) < end)]
  }
  if (name === 'RANDOMKEY') {
    const found = shares.filter(({ reply }) => reply !== null)
    if (found.length > 0) return found[Math.floor(random() * found.length)]?.reply ?? null
  }
  if (!isWhole(0, slotCount)) return flags.has('flushes') ? partlyFlushed : problems.replica
  if (name === 'KEYS') return shares.flatMap(keysIn)
  if (name === 'DBSIZE') return shares.reduce((sum, share) => sum + countIn(share), 0)
  return name === 'RANDOMKEY' ? null : ok
}

export function listOf(reply: Reply): readonly Reply[] {
  return Array.isArray(reply) ? reply : []
}

function keysIn({ reply, counts }: Share): readonly string[] {
  return listOf(reply).filter((key): key is string => typeof key === 'string' && counts(slotOf(key)))
}

function countIn({ reply, counts }: Share): number {
  return listOf(reply).reduce(
    (sum: number, count, slot) => (count !== 0 && counts(slot) ? sum + Number(count) : sum),
    0,
  )
}
