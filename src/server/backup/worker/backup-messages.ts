/** What a node and the process of its continuous backup send to each other. */

import type { ClusterSource } from '../files/index.ts'
import type { IncrementSource } from '../increments/index.ts'
import type { BackupLease } from '../schedule/index.ts'
import type { BackupEvent, ContinuousBackupOptions } from '../store/index.ts'

/** The argument of the process, as JSON. */
export interface SaveOrder
  extends Pick<
    ContinuousBackupOptions,
    'cluster' | 'marks' | 'hasBackup' | 'periodMs' | 'intervalMs' | 'retentionMs'
  > {
  readonly url: string
  readonly keyFile: string | undefined
  readonly scratch: string
}

/** What the process can ask of the node. Each call is a stream. */
export interface NodeCalls extends Omit<ClusterSource, 'cut'> {
  readonly increment: IncrementSource['read']
  announce(...marks: Parameters<BackupLease['announce']>): AsyncIterable<true>
  lost(problem: string): AsyncIterable<true>
  awaitDemand(...wait: Parameters<BackupLease['awaitDemand']>): AsyncIterable<number>
  loggedBytes(): AsyncIterable<number>
}

export interface StreamMessage {
  readonly kind: 'next' | 'close'
  readonly stream: number
  /** Only in the first message of the stream. */
  readonly call?: { readonly method: keyof NodeCalls; readonly args: readonly unknown[] } | undefined
}

/** From the process. It awaits the `SourceReply` to each `next` and `close`. */
export type SaveMessage = StreamMessage | BackupEvent | { readonly kind: 'failed'; readonly problem: string }

/** Without `part` and `problem`, the stream has ended. */
export interface SourceReply {
  readonly stream: number
  readonly part?: unknown
  readonly problem?: string
}
