import type { LeaseId } from '../../base/util/index.ts'
import { type Backup, BackupContent } from '../../etcd/backup/index.ts'
import type { KeyValue, WatchResponse } from '../../etcd/codec/index.ts'
import type { ImportedAccess, ImportSource } from './source.ts'

/** A backup, or the data directory of an etcd that does not run, as the source of an import. */
export class BackupSource implements ImportSource {
  readonly #content: BackupContent

  /** Errors: `data-damaged`, `format-unsupported`. */
  constructor(backup: Backup) {
    this.#content = new BackupContent(backup)
  }

  get keyCount(): number {
    return this.#content.keyCount
  }

  async revision(): Promise<number> {
    return this.#content.revision
  }

  async *pairs(): AsyncGenerator<KeyValue, void, void> {
    yield* this.#content.pairs()
  }

  async *changes(): AsyncGenerator<WatchResponse, void, void> {
    // A file has no later changes.
  }

  async leaseSeconds(id: LeaseId): Promise<number> {
    return this.#content.leaseSeconds.get(id) ?? 0
  }

  async access(): Promise<ImportedAccess> {
    return this.#content
  }

  close(): void {
    // The caller closes the file.
  }
}
