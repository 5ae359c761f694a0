import { type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Refusal } from './command.ts'

/** The most memory of a reply. No client could receive a larger one. */
export const heldBytesMax: number = 128 * 1024 * 1024
const itemBytes = 16

export const replyTooLarge: Refusal = { error: 'ERR The reply would be too large. Ask for less at a time.' }

/** The items of a reply, with a bound: a short request can name the same value a million times. */
export class ReplyList {
  readonly #items: Reply[] = []
  #bytes = 0

  /** The items, or an error if there are too many. */
  get reply(): readonly Reply[] | Refusal {
    return this.isFull ? replyTooLarge : this.#items
  }

  get isFull(): boolean {
    return this.#bytes > heldBytesMax
  }

  /** Adds an item, and returns `isFull`. */
  add(item: Reply): boolean {
    this.#items.push(item)
    this.#bytes += bytesOf(item)
    return this.isFull
  }
}

/** A list with one reply for each item. */
export function* listOf<Item>(
  items: Iterable<Item>,
  show: (item: Item) => Reply,
): Steps<readonly Reply[] | Refusal> {
  const list = new ReplyList()
  yield* someInSteps(items, (item) => list.add(show(item)))
  return list.reply
}

/** A list with each name, followed by its value. */
export function* pairsOf(
  names: Iterable<string>,
  show: (name: string) => Reply,
): Steps<readonly Reply[] | Refusal> {
  const list = new ReplyList()
  yield* someInSteps(names, (name) => list.add(name) || list.add(show(name)))
  return list.reply
}

function bytesOf(reply: Reply): number {
  if (typeof reply === 'string') return itemBytes + reply.length
  return Array.isArray(reply) ? reply.reduce((sum, item) => sum + bytesOf(item), itemBytes) : itemBytes
}
