import type { Logger } from '../../../base/io/index.ts'
import { QuorateError, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import type { CatalogChange, CatalogEntry, CatalogReads } from '../../../cluster/catalog/index.ts'
import type { Configuration } from '../contract/index.ts'

interface Decoded {
  readonly version: number
  /** The content of the entry. Undefined if this build cannot read it. */
  readonly value: EntryValue | undefined
}

interface EntryValue {
  readonly configuration: Configuration
  /** The names with `notePrefix` are stored here, apart from what clients have set. */
  readonly notes?: Configuration | undefined
}

/** Names with this prefix are notes of the server about a configuration. No client can write them. */
const notePrefix = '@'

/**
 * Configurations by name, as the catalog of group 0 has them under one prefix. An entry that this build cannot read is left out,
 * and cannot be changed. Values can be secrets, so no message contains them.
 */
export class ConfigurationTable {
  readonly #prefix: string
  readonly #catalog: CatalogReads
  readonly #logger: Logger
  readonly #listeners = new Set<() => void>()
  #decoded: ReadonlyMap<string, Decoded> = new Map()
  #all: ReadonlyMap<string, Configuration> = new Map()

  constructor(prefix: string, catalog: CatalogReads, logger: Logger) {
    this.#prefix = prefix
    this.#catalog = catalog
    this.#logger = logger
  }

  /** All configurations by name. The map is not changed later. */
  get all(): ReadonlyMap<string, Configuration> {
    return this.#all
  }

  /** Returns the version of the catalog entry, or 0 if there is none. */
  versionOf(name: string): number {
    return this.#decoded.get(this.#prefix + name)?.version ?? 0
  }

  /** Calls `listener`, which must not throw, after each change. Returns the function that ends the calls. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Reads the entries again after a change of the catalog, and calls the listeners if one of them differs. */
  changed(): void {
    const before = this.#decoded
    const entries = this.#catalog.entries(this.#prefix)
    const isSame = ({ name, version }: CatalogEntry): boolean => before.get(name)?.version === version
    if (entries.length === before.size && entries.every(isSame)) return
    this.#decoded = new Map(
      entries.map((entry) => {
        const known = before.get(entry.name)
        const decoded = known?.version === entry.version ? known : this.#decode(entry)
        return [entry.name, decoded]
      }),
    )
    const all = new Map<string, Configuration>()
    for (const [name, { value }] of this.#decoded)
      if (value !== undefined) all.set(name.slice(this.#prefix.length), configurationOf(value))
    this.#all = all
    for (const listener of [...this.#listeners]) listener()
  }

  /**
   * Returns the result of `change`, and the catalog changes that store it. Error: `format-unsupported` if this build cannot read
   * the entry.
   */
  change(
    name: string,
    change: (configuration: Configuration) => Configuration,
  ): { readonly value: Configuration; readonly changes: readonly CatalogChange[] } {
    const entry = this.#prefix + name
    const before = this.#decoded.get(entry)
    if (before !== undefined && before.value === undefined)
      throw new QuorateError('format-unsupported', `this version cannot read the configuration of ${name}`)
    const configuration = change(before?.value === undefined ? {} : configurationOf(before.value))
    const entries = Object.entries(configuration)
    const notes = entries.filter(([each]) => each.startsWith(notePrefix))
    // Fields that a later release has added stay as they are.
    const changed: EntryValue = {
      ...before?.value,
      configuration: Object.fromEntries(entries.filter(([each]) => !each.startsWith(notePrefix))),
      notes: notes.length === 0 ? undefined : Object.fromEntries(notes),
    }
    const isEmpty = entries.length === 0 && Object.keys(changed).length === 2
    if (isEmpty && before === undefined) return { value: configuration, changes: [] }
    const value = isEmpty ? undefined : utf8Encode(JSON.stringify(changed))
    return { value: configuration, changes: [{ name: entry, value, expected: before?.version ?? 0 }] }
  }

  #decode({ name, version, value }: CatalogEntry): Decoded {
    const decoded = decodeValue(value)
    if (decoded === undefined)
      this.#logger.log('error', 'catalog-entry-unreadable', { name, cause: 'it is no configuration' })
    return { version, value: decoded }
  }
}

function configurationOf({ configuration, notes }: EntryValue): Configuration {
  return notes === undefined ? configuration : { ...configuration, ...notes }
}

function decodeValue(bytes: Uint8Array): EntryValue | undefined {
  let value: Partial<EntryValue> | null
  try {
    value = JSON.parse(utf8Decode(bytes) ?? '')
  } catch {
    // The error is dropped, because its message would quote the value, which may be a secret.
    return undefined
  }
  const configuration = value?.configuration
  if (typeof configuration !== 'object' || configuration === null) return undefined
  const isText = Object.values(configuration).every((each) => typeof each === 'string')
  return isText ? { ...value, configuration } : undefined
}
