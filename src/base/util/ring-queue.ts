import { assert } from './assert.ts'

/** A first-in, first-out queue with a fixed capacity. Adding and removing take constant time. */
export class RingQueue<T> {
  readonly capacity: number
  #slots: (T | undefined)[]
  #head = 0
  #size = 0

  constructor(capacity: number) {
    assert(Number.isSafeInteger(capacity) && capacity > 0, 'a queue has a positive capacity')
    this.capacity = capacity
    this.#slots = new Array(Math.min(capacity, 16))
  }

  get size(): number {
    return this.#size
  }

  get isFull(): boolean {
    return this.#size === this.capacity
  }

  /** Adds at the back. Returns false, without a change, when the queue is full. */
  push(value: T): boolean {
    if (this.#size === this.capacity) return false
    if (this.#size === this.#slots.length) this.#grow()
    this.#slots[(this.#head + this.#size) % this.#slots.length] = value
    this.#size++
    return true
  }

  /** Removes the value at the front; undefined when empty. */
  shift(): T | undefined {
    if (this.#size === 0) return undefined
    const value = this.#slots[this.#head]
    this.#slots[this.#head] = undefined
    this.#head = (this.#head + 1) % this.#slots.length
    this.#size--
    return value
  }

  /** The value at the front, which stays in the queue; undefined when empty. */
  peek(): T | undefined {
    return this.#size === 0 ? undefined : this.#slots[this.#head]
  }

  #grow(): void {
    const larger = new Array<T | undefined>(Math.min(this.capacity, this.#slots.length * 2))
    for (let i = 0; i < this.#size; i++) larger[i] = this.#slots[(this.#head + i) % this.#slots.length]
    this.#slots = larger
    this.#head = 0
  }
}
