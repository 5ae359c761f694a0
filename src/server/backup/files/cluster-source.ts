import type { BackupSource } from '../../../kafka/backup/index.ts'

/** Everything that a backup reads from one member. `open` and `read` are for topics. */
export interface ClusterSource extends BackupSource {
  /** A snapshot in etcd's format. The last part is the SHA-256 of the others. */
  keys(): AsyncIterable<Uint8Array>
  /** The last part has the summary. */
  redis(): AsyncIterable<{
    readonly updates: Uint8Array
    readonly image: Uint8Array
    readonly summary: string
  }>
}
