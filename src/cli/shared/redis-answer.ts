import { assert } from '../../base/util/index.ts'
import { formatDouble, isList, type Reply } from '../../redis/codec/index.ts'

/** A reply as commands use it. A status is a string, and a number has `digits` if a double or JSON would change it. */
export type Answer =
  | string
  | number
  | null
  | Error
  | readonly Answer[]
  | { readonly digits: string }
  | boolean
  | { readonly pairs: readonly (readonly [Answer, Answer])[] }
  | { readonly push: readonly Answer[] }

/** Converts a reply of `ReplyReader`. */
export function answerOf(reply: Reply): Answer {
  if (typeof reply === 'bigint') return { digits: `${reply}` }
  if (typeof reply !== 'object' || reply === null) return reply
  if (isList(reply)) return reply.map(answerOf)
  if ('status' in reply) return reply.status
  if ('error' in reply) return new Error(reply.error)
  if ('verbatim' in reply) return reply.verbatim
  if ('boolean' in reply) return reply.boolean
  if ('double' in reply)
    return Number.isFinite(reply.double) ? reply.double : { digits: formatDouble(reply.double) }
  if ('bigNumber' in reply) {
    const number = Number(reply.bigNumber)
    return Number.isSafeInteger(number) ? number : { digits: reply.bigNumber }
  }
  if ('push' in reply) return { push: reply.push.map(answerOf) }
  if ('map' in reply) return { pairs: pairsOf(reply.map.map(answerOf)) }
  assert('set' in reply, 'the reader returns no other kind of reply')
  return reply.set.map(answerOf)
}

function pairsOf(items: readonly Answer[]): (readonly [Answer, Answer])[] {
  return Array.from({ length: items.length / 2 }, (_, at) => [
    items[2 * at] ?? null,
    items[2 * at + 1] ?? null,
  ])
}
