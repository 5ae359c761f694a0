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
  /** From the earliest to the latest, which Redis clients get with GET. Empty if there is no such key. */
  readonly versions: readonly Version[]
  /** Stands for these versions in a later write of this key. */
  readonly context: string
}

export interface Version {
  readonly value: Uint8Array
  /** When it was written, in milliseconds since 1970. */
  readonly timeMs: number
}

export interface VersionOptions extends CallOptions {
  /** From `get`, or '' for a write that has seen nothing. */
  readonly context: string
}

export interface PutVersionOptions extends VersionOptions {
  /** The key ends after this time, with all its versions. Default: its end stays as it is. */
  readonly ttlMs?: number | undefined
}
