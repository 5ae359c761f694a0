import type { StateChange, Store } from '../task/index.ts'

/** The committed state of one task. */
export interface StateStore extends Store {
  /** The store reflects all records of its changelog before this offset, and no other. 0 if it is new. */
  readonly offset: number
  /** A checksum was wrong. Reads and `hasRoom` fail with `conflict` until the store is closed, which empties it. */
  readonly isDamaged: boolean
  /** Copies changes that Kafka has committed. They are visible at once, and reach the disk later, together with the offset. */
  apply(changes: Iterable<StateChange>, offset: number): void
  /** Await it after `apply`: it bounds the memory of all stores. Errors: `disk-full`, `disk-failed`. */
  hasRoom(): Promise<void>
  /** Saves what it can, and never rejects: the changelog has the rest. */
  close(): Promise<void>
}

/** The stores of one worker, by task. */
export interface StateStores {
  /** All that have a store here, open or not. */
  tasks(): readonly string[]
  /**
   * `identity` tells the changelog from an earlier one with its name, or from that of another cluster: it is the topic id. The
   * store is empty if it had another one, and if it is new or damaged.
   */
  open(task: string, identity: string): Promise<StateStore>
  /** Closes the store if it is open. */
  remove(task: string): Promise<void>
  /** Also closes the open stores. Never rejects. */
  close(): Promise<void>
}
