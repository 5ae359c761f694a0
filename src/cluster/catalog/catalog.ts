import type { Time } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { CatalogChange, CatalogEntry, CatalogReads, ConfirmedCatalog } from './contract.ts'

export interface CommitOptions {
  readonly timeoutMs: number
  /** The version of users and permissions at which the change was checked. A change of users or permissions must give it. */
  readonly accessVersion?: number | undefined
  /** For a change that a client has asked for. */
  readonly guard?: WriteGuard | undefined
}

/** The part of group 0 that the catalog needs. */
export interface CatalogLog {
  readonly applied: CatalogReads
  readBarrier(options: { readonly timeoutMs: number }): Promise<unknown>
  commit(changes: readonly CatalogChange[], options: CommitOptions): Promise<number>
}

export interface CatalogPlan<T> extends Pick<CommitOptions, 'accessVersion'> {
  /** The changes, each with the version of the entry on which it depends. */
  readonly changes: readonly CatalogChange[]
  readonly value: T
}

export class Catalog implements CatalogReads {
  readonly #log: CatalogLog
  readonly #time: Time

  constructor(log: CatalogLog, time: Time) {
    this.#log = log
    this.#time = time
  }

  get(name: string): CatalogEntry | undefined {
    return this.#log.applied.get(name)
  }

  entries(prefix: string): readonly CatalogEntry[] {
    return this.#log.applied.entries(prefix)
  }

  onChange(listener: (names: ReadonlySet<string> | undefined) => void): () => void {
    return this.#log.applied.onChange(listener)
  }

  /**
   * Resolves when the reads show every change that was committed before the call. Outside the core, it asks the core.
   * Errors: those of a read barrier.
   */
  async confirm(timeoutMs: number): Promise<ConfirmedCatalog> {
    await this.#log.readBarrier({ timeoutMs })
    return { isConfirmed: true, get: (name) => this.get(name) }
  }

  /**
   * Read, modify, write: `plan` sees every change that was committed before the call, and runs again if another change gets in
   * between. Resolves with the value of the plan that took effect. Errors: those of `plan`, `guard`, a read barrier and `commit`.
   */
  async update<T>(timeoutMs: number, plan: () => CatalogPlan<T>, guard?: WriteGuard): Promise<T> {
    const startMs = this.#time.monotonicMs()
    const elapsedMs = (): number => this.#time.monotonicMs() - startMs
    const leftMs = (): number => Math.max(1, timeoutMs - elapsedMs())
    for (;;) {
      await this.#log.readBarrier({ timeoutMs: leftMs() })
      if (guard !== undefined) await guard.admit()
      const { value, changes, accessVersion } = plan()
      try {
        if (changes.length > 0) await this.commit(changes, { timeoutMs: leftMs(), accessVersion, guard })
        return value
      } catch (error) {
        if (elapsedMs() >= timeoutMs) throw error
        if (!isQuorateError(error, 'catalog-changed', 'access-changed')) throw error
      }
    }
  }

  /**
   * One attempt: all changes happen, or none. Resolves with their version when this node has applied them.
   *
   * Errors: `catalog-changed` if an entry does not have the expected version; `access-changed`; `invalid-argument`,
   * `too-many-operations` and `request-too-large` for the limits; those of a proposal.
   */
  commit(changes: readonly CatalogChange[], options: CommitOptions): Promise<number> {
    return this.#log.commit(changes, options)
  }
}
