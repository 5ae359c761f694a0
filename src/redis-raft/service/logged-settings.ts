import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import {
  decodeSettings,
  encodeSettings,
  includesSettings,
  type Settings,
  type StoredSettings,
} from '../../redis/admin-rules/index.ts'
import { settingsName } from '../../redis/admin-state/index.ts'
import { type Dataset, systemDatabase } from '../../redis/dataset/index.ts'
import type { Leadership } from './leadership.ts'

interface LoggedSettingsOptions {
  readonly catalog: Pick<Catalog, 'get' | 'update'>
  /** The settings of the server that runs the group's commands. */
  readonly settings: Settings
}

/** The key in the system database that holds a copy of the catalog's settings entry, which is ASCII. */
const settingsKey = 'settings'
const checkMsMax = 5_000

/**
 * Keeps the settings of CONFIG SET in the data of a group. A change that affects data, such as eviction, is acknowledged only
 * when every group has it. So a leader follows the change even if its node's catalog is behind. The child of a split gets a copy
 * with the system database.
 */
export class LoggedSettings {
  readonly #options: LoggedSettingsOptions
  /** The last value of the key that `areKnown` has accepted. */
  #knownText = ''

  constructor(options: LoggedSettingsOptions) {
    this.#options = options
  }

  /** Adopts the settings in the data if this node does not have them yet. Call it before the first command of a term. */
  follow(leadership: Leadership, dataset: Dataset): void {
    const { settings } = this.#options
    const logged = decodeSettings(utf8Encode(textIn(dataset)))
    if (includesSettings(settings.stored, logged)) return
    settings.adopt(logged)
    // Either the catalog of this node is late, or that of the core has lost a change, and the other nodes must agree again.
    this.learn(leadership, checkMsMax, logged).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
    })
  }

  /** Whether this node follows the settings in the data, or later ones. */
  areKnown(dataset: Dataset): boolean {
    const text = textIn(dataset)
    if (text === this.#knownText) return true
    if (!includesSettings(this.#options.settings.stored, decodeSettings(utf8Encode(text)))) return false
    this.#knownText = text
    return true
  }

  /**
   * Resolves when this node follows the settings that the catalog had at the call, or later ones, and the group has committed
   * them. Errors: `leader-changed`, and those of `Catalog.update`.
   */
  async learn(
    leadership: Leadership,
    timeoutMs: number,
    known: StoredSettings = this.#options.settings.stored,
  ): Promise<void> {
    const { settings } = this.#options
    settings.adopt(await this.#confirm(known, timeoutMs))
    const isCommitted = await leadership.change((dataset) => {
      dataset.keyspace(systemDatabase).setString(settingsKey, JSON.stringify(settings.stored))
      return undefined
    })
    if (!isCommitted) throw new QuorateError('leader-changed', 'the Redis data has another leader')
  }

  /**
   * Returns the settings in the catalog. After a forced new cluster or a restore, their revision can be behind the `known` one.
   * The revision is then raised, because a node that knows the lost change would otherwise ignore later changes.
   */
  #confirm(known: StoredSettings, timeoutMs: number): Promise<StoredSettings> {
    const { catalog } = this.#options
    return catalog.update(timeoutMs, () => {
      const entry = catalog.get(settingsName)
      const listed = decodeSettings(entry?.value)
      if (includesSettings(listed, known)) return { value: listed, changes: [] }
      const value = { ...listed, revision: known.revision + 1 }
      return {
        value,
        changes: [{ name: settingsName, value: encodeSettings(value), expected: entry?.version ?? 0 }],
      }
    })
  }
}

function textIn(dataset: Dataset): string {
  return dataset.keyspace(systemDatabase).string(settingsKey) ?? ''
}
