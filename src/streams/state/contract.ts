import type { StateChange, Store } from '../task/index.ts'

/** The committed state of one task. */
export interface StateStore extends Store {
  /** The store reflects all records of its changelog before this offset, and no other. 0 if it is new. */
  readonly offset: number
  /** True if a checksum was wrong. Reads and `hasRoom` then fail with `conflict` until the store is closed, which empties it. */
  readonly isDamaged: boolean
  /** Copies changes that Kafka has committed. They are visible at once, and reach the disk later, together with the offset. */
  apply(changes: Iterable<StateChange>, offset: number): void
  /**
   * Resolves when the unsaved changes of all stores fit into their memory limit. Await it after `apply`. Errors: `disk-full`,
   * `disk-failed`.
   */
  hasRoom(): Promise<void>
  /** Saves what it can, and never rejects: the changelog has the rest. */
  close(): Promise<void>
}

/** The stores of one worker, by task. */
export interface StateStores {
  /** Returns the names of all tasks that have a store here, open or not. */
  tasks(): readonly string[]
  /**
   * Opens the store of a task. `identity` is the topic id of its changelog, which tells that from an earlier topic of the same
   * name or from that of another cluster. The store is empty if it is new, damaged, or had another identity.
   */
  open(task: string, identity: string): Promise<StateStore>
  /** Removes the store of a task, and closes it first if it is open. */
  remove(task: string): Promise<void>
  /** Closes all open stores and their storage. Never rejects. */
  close(): Promise<void>
}
