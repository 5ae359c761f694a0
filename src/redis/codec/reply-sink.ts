import { latin1FromRange, type MemoryView } from '../../base/util/index.ts'
import type { Reply } from './reply.ts'

/** The types of aggregate. `list` is an array, and the others are the variants of `Reply` with the same names. */
export type AggregateType = 'list' | 'map' | 'set' | 'pairs'

/**
 * Takes the reply of one command item by item, straight from where the data is stored. For a client, the items become bytes at
 * once (`ReplyWriter`). For a script and other readers in this process, they become a `Reply` (`ReplyBuilder`).
 *
 * A command writes one string or one aggregate, and returns what `end` does. If it returns another reply, such as an error, what
 * it has written is dropped.
 */
export interface ReplySink {
  /** About how many bytes the items so far take. */
  readonly size: number
  /** The next `count` items form an aggregate. A map and pairs count both parts of each pair. */
  begin(type: AggregateType, count: number): void
  /** Call it before each pair of an aggregate of the type `pairs`. */
  beginPair(): void
  text(text: string): void
  /** Adds a string whose bytes are the `size` bytes of `memory` from offset `first` on. */
  bytes(memory: MemoryView, first: number, size: number): void
  double(number: number): void
  nothing(): void
  end(): Reply
}

interface OpenAggregate {
  readonly type: AggregateType
  readonly count: number
  readonly items: Reply[]
  readonly outer: OpenAggregate | undefined
}

/** The estimated memory of an item, without its characters. */
const itemBytes = 16

/** Makes a `Reply` of the items. */
export class ReplyBuilder implements ReplySink {
  size = 0
  #lone: Reply = null
  #open: OpenAggregate | undefined

  begin(type: AggregateType, count: number): void {
    if (count === 0 && this.#open !== undefined) this.#add(replyOf(type, []))
    else this.#open = { type, count, items: [], outer: this.#open }
  }

  beginPair(): void {
    // A `Reply` keeps its pairs in one flat list, so the start of a pair needs no mark.
  }

  text(text: string): void {
    this.size += text.length
    this.#add(text)
  }

  bytes({ bytes }: MemoryView, first: number, size: number): void {
    this.text(latin1FromRange(bytes, first, first + size))
  }

  double(number: number): void {
    this.#add({ double: number })
  }

  nothing(): void {
    this.#add(null)
  }

  end(): Reply {
    const open = this.#open
    return open === undefined ? this.#lone : replyOf(open.type, open.items)
  }

  #add(item: Reply): void {
    const open = this.#open
    this.size += itemBytes
    if (open === undefined) this.#lone = item
    else if (open.items.push(item) === open.count && open.outer !== undefined) {
      this.#open = open.outer
      this.#add(replyOf(open.type, open.items))
    }
  }
}

function replyOf(type: AggregateType, items: readonly Reply[]): Reply {
  if (type === 'list') return items
  return type === 'map' ? { map: items } : type === 'set' ? { set: items } : { pairs: items }
}
