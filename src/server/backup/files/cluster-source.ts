import type { BackupSource } from '../../../kafka/backup/index.ts'

/** One message of a cut. It has either a piece of the key snapshot or rows of the topic list, never both. */
export interface CutPart {
  readonly keys: Uint8Array
  readonly revision: number
  readonly rows: Uint8Array
}

/** Everything that a backup reads from one member. `open` and `read` are for topics. */
export interface ClusterSource extends BackupSource {
  /** Only a node's own source can leave out `offline` groups, here and in `redis`. */
  open(offline?: readonly number[]): ReturnType<BackupSource['open']>
  /** A snapshot in etcd's format. The last part is the SHA-256 of the others. */
  keys(): AsyncIterable<Uint8Array>
  /**
   * Yields a cut: the key snapshot with its revision, and then the rows of `open` as of the same state. The source of a base
   * lacks this method, because its increments make the cut.
   */
  cut?(): AsyncGenerator<CutPart, void, void>
  /** Yields the Redis data in messages. The last message has the summary. */
  redis(offline?: readonly number[]): AsyncIterable<{
    readonly updates: Uint8Array
    readonly image: Uint8Array
    readonly summary: string
  }>
}
