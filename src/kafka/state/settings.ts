import type { ConfigureCommand, PartitionName, StoredSettings } from './contract.ts'

export interface SettingsRow extends StoredSettings {
  readonly kind: 'settings'
  /** Number of the last snapshot that has this row. */
  snapshot: number
}

export const topicSettingsPrefix = 'topic/'
export const shareSettingsPrefix = 'group/'
/** A group remembers this many deleted topics and emptied share groups. It is a part of the format. */
export const endedSettingsMax = 10_000

/** What the catalog says about topics and share groups, as of their last change. Rows never change: a write replaces the row. */
export class SettingsRows {
  readonly #rows = new Map<string, SettingsRow>()
  /** The rows whose only use is to override an outdated copy of the catalog: tombstones, and share groups without settings. */
  readonly #ended = new Set<SettingsRow>()

  get all(): ReadonlyMap<string, SettingsRow> {
    return this.#rows
  }

  /** Whether the topic of this partition has a tombstone. */
  isDeleted(partition: PartitionName): boolean {
    if (this.#ended.size === 0) return false
    const row = this.#rows.get(topicSettingsPrefix + partition.slice(0, partition.indexOf('-')))
    return row !== undefined && row.configuration === undefined
  }

  /** Applies a `configure` command. `beforeRemoval` is called before a row is deleted or replaced. */
  configure(
    { name, version, configuration, replaces }: ConfigureCommand,
    stamp: Pick<SettingsRow, 'index' | 'snapshot'>,
    beforeRemoval: (row: SettingsRow) => void,
  ): void {
    const before = this.#rows.get(name)
    if ((before?.index ?? 0) !== replaces) return
    const remove = (row: SettingsRow): void => {
      beforeRemoval(row)
      this.#rows.delete(row.name)
      this.#ended.delete(row)
    }
    if (before !== undefined) remove(before)
    this.put({ kind: 'settings', name, version, configuration, ...stamp })
    if (this.#ended.size > endedSettingsMax)
      remove([...this.#ended].reduce((oldest, row) => (row.index < oldest.index ? row : oldest)))
  }

  /** Adds a row with a new name. */
  put(row: SettingsRow): void {
    const { name, configuration } = row
    this.#rows.set(name, row)
    const isEmptyShare = name.startsWith(shareSettingsPrefix) && Object.keys(configuration ?? {}).length === 0
    if (configuration === undefined || isEmptyShare) this.#ended.add(row)
  }
}
