import { type State, sortable, sortableLength } from './state.ts'

const pageEntries = 256

export interface Item {
  readonly timeMs: number
  /** Orders the items of one time. */
  readonly id: string
  readonly value: string
}

/**
 * The part of the state that waits for a time: open windows, timers and held records. Its keys are `prefix time id`, so the store
 * keeps it in order and it may exceed memory. A heap merges the writes since the last drain with one page of the store at a time.
 */
export class Agenda {
  readonly #state: State
  readonly #prefix: string
  /** A min-heap of keys. It may also have deleted keys, and a key twice. */
  #heap: string[] = []
  /** The heap has all keys of the store before this one. Undefined if it has all of them. */
  #unread: string | undefined
  /** The cached result of `firstMs`, or undefined if it is not known. */
  #firstMs: number | undefined
  /**
   * The last key that was built. Most calls in a row are for one window, and a `set` follows a `get`. Reusing the string saves V8
   * from hashing it again.
   */
  readonly #last = { timeMs: -1, start: '', id: '', key: '' }

  constructor(state: State, prefix: string) {
    this.#state = state
    this.#prefix = prefix
    this.#unread = prefix
  }

  get(timeMs: number, id: string): string | undefined {
    return this.#state.get(this.#keyOf(timeMs, id))
  }

  set(timeMs: number, id: string, value: string, isNew = false): void {
    const key = this.#keyOf(timeMs, id)
    if (!this.#state.set(key, value, isNew)) push(this.#heap, key)
    if (this.#firstMs !== undefined && timeMs < this.#firstMs) this.#firstMs = timeMs
  }

  delete(timeMs: number, id: string): void {
    this.#state.delete(this.#keyOf(timeMs, id))
    this.#firstMs = undefined
  }

  /** Returns the time of the first item, or Infinity if there is none. */
  firstMs(): number {
    return this.#firstMs ?? this.#first()?.timeMs ?? Number.POSITIVE_INFINITY
  }

  /** Removes and returns the first item, if its time is before `endMs`. */
  takeBefore(endMs: number): Item | undefined {
    if (this.#firstMs !== undefined && this.#firstMs >= endMs) return undefined
    const item = this.#first()
    if (item === undefined || item.timeMs >= endMs) return undefined
    this.#state.delete(pop(this.#heap))
    this.#firstMs = undefined
    return item
  }

  /** Forgets the heap, which is then read from the store again. Call it with each drain of the state. */
  reset(): void {
    this.#heap = []
    this.#unread = this.#prefix
  }

  #keyOf(timeMs: number, id: string): string {
    const last = this.#last
    if (timeMs !== last.timeMs) last.start = this.#prefix + sortable(timeMs)
    else if (id === last.id) return last.key
    last.timeMs = timeMs
    last.id = id
    last.key = last.start + id
    return last.key
  }

  #first(): Item | undefined {
    for (;;) {
      const key = this.#heap[0]
      if (this.#unread !== undefined && (key === undefined || key >= this.#unread)) {
        const page = this.#state.keysInStore(this.#unread, `${this.#prefix}~`, pageEntries)
        for (const stored of page) push(this.#heap, stored)
        this.#unread = page.length < pageEntries ? undefined : `${page.at(-1)}\0`
        continue
      }
      if (key === undefined) {
        this.#firstMs = Number.POSITIVE_INFINITY
        return undefined
      }
      const value = this.#state.get(key)
      if (value !== undefined) {
        this.#firstMs = Number.parseInt(key.slice(1, 1 + sortableLength), 16)
        return { timeMs: this.#firstMs, id: key.slice(1 + sortableLength), value }
      }
      pop(this.#heap)
    }
  }
}

function push(heap: string[], key: string): void {
  let at = heap.length
  for (let parent = (at - 1) >> 1; at > 0 && (heap[parent] as string) > key; parent = (at - 1) >> 1) {
    heap[at] = heap[parent] as string
    at = parent
  }
  heap[at] = key
}

function pop(heap: string[]): string {
  const first = heap[0] as string
  const last = heap.pop() as string
  let at = 0
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && (heap[child + 1] as string) < (heap[child] as string)) child++
    if ((heap[child] as string) >= last) break
    heap[at] = heap[child] as string
    at = child
  }
  if (at < heap.length) heap[at] = last
  return first
}
