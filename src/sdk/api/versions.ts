import type { CallOptions, Key } from './contract.ts'

/**
 * Keys that each member writes without asking the others. Values that were written without knowledge of each other all stay,
 * until a write has seen them. A write resolves when it is durable.
 */
export interface Versions {
  get(key: Key, options?: CallOptions): Promise<KeyVersions>
  /**
   * Replaces the versions that the context has seen. `count`: how many the key has now. Error `conflict`: they would be more than
   * 100, or have more than 2 MiB together.
   */
  put(key: Key, value: Key, options: PutVersionOptions): Promise<{ count: number }>
  /** Removes the versions that the context has seen. `count`: how many the key has now. */
  delete(key: Key, options: VersionOptions): Promise<{ count: number }>
}

export interface KeyVersions {
  /** The values from the earliest to the latest. A Redis GET returns the latest. Empty if there is no such key. */
  readonly versions: readonly Version[]
  /** An opaque token for these versions. A later write of this key passes it to replace them. */
  readonly context: string
}

export interface Version {
  readonly value: Uint8Array
  /** When it was written, in milliseconds since 1970. */
  readonly timeMs: number
}

export interface VersionOptions extends CallOptions {
  /** The context that `get` has returned, or '' for a write that replaces no version. */
  readonly context: string
}

export interface PutVersionOptions extends VersionOptions {
  /** The key expires after this time, with all its versions. Default: its expiry stays as it is. */
  readonly ttlMs?: number | undefined
}
