export interface CatalogEntry {
  readonly name: string
  /** Must not be changed: it is a part of the state. */
  readonly value: Uint8Array
  /** Index of the log entry that wrote it. An entry that is deleted and created again never has an earlier version. */
  readonly version: number
}

/**
 * Small named entries that all members share and that etcd clients do not see. Reads return what this replica has
 * applied. While a snapshot replaces the state, they return the entries before it.
 */
export interface CatalogReads {
  get(name: string): CatalogEntry | undefined
  /** Returns the entries whose names begin with `prefix`, sorted by name. */
  entries(prefix: string): readonly CatalogEntry[]
  /**
   * `listener` is called after a command that changed the catalog was applied, with the names of the changed entries in
   * their order, and after a snapshot was installed, with undefined. It must not throw or take long. Returns a function
   * that ends the calls.
   */
  onChange(listener: (names: ReadonlySet<string> | undefined) => void): () => void
}

/**
 * Reads that show every change which was committed before `Catalog.confirm` was called. Any other read is a hint. Code that
 * deletes data because an entry is missing, or tells a client that there is none, takes this type.
 */
export interface ConfirmedCatalog extends Pick<CatalogReads, 'get'> {
  readonly isConfirmed: true
}

export interface CatalogChange {
  /** 1 to 1,000 bytes of UTF-8, for example "topic/orders". */
  readonly name: string
  /** Undefined deletes the entry. At most 1 MiB. */
  readonly value: Uint8Array | undefined
  /** The version that the entry must have. 0: it must not exist. Undefined: any, or none. */
  readonly expected: number | undefined
}

/** Adds an entry whose name is `prefix` and the position of the command in the log. */
export interface CatalogAddition {
  readonly prefix: string
  readonly value: Uint8Array
}
