import { databaseCount } from '../commands/index.ts'
import { type Dataset, systemDatabase } from '../dataset/index.ts'
import type * as Search from '../search/index.ts'
import type { Index, Refusal } from '../search/index.ts'
import { Definitions, type StoredIndex } from './definitions.ts'
import { loadSearch } from './lazy.cjs'
import { LiveIndex } from './live-index.ts'

interface IndexesOptions {
  readonly dataset: Dataset
  /** A number in [0, 1). */
  readonly random: () => number
  /** Called when an index gets work for `LiveIndex.step`. */
  readonly hasWork: () => void
}

let loaded: typeof Search | undefined

/** Returns the module `redis/search`. */
export function search(): typeof Search {
  loaded ??= loadSearch()
  return loaded
}

/** Returns the error of a command for a missing index. It has the exact text of Redis 7.4, because libraries compare it. */
export function noSuchIndex(name: string, command?: string): Refusal {
  switch (command) {
    case 'FT.DROPINDEX':
    case 'FT.TAGVALS':
      return { error: 'Unknown Index name' }
    case 'FT.INFO':
    case 'FT.ALTER':
      return { error: 'Unknown index name' }
    case 'FT.ALIASADD':
    case 'FT.ALIASUPDATE':
      return { error: 'Unknown index name (or name is an alias itself)' }
    default:
      return { error: `${name.slice(0, 128)}: no such index` }
  }
}

/** The indexes of one replica. They follow the definitions in its system database, whatever has changed those. */
export class Indexes {
  readonly #options: IndexesOptions
  /** The indexes by their database and name. */
  readonly #all = new Map<string, LiveIndex>()
  readonly #definitions: Definitions[] = []
  /** The checksum of the system database at the last `follow`. */
  #followedSum: number | undefined = 0

  constructor(options: IndexesOptions) {
    this.#options = options
  }

  get count(): number {
    return this.#all.size
  }

  get bytes(): number {
    let bytes = 0
    for (const index of this.#all.values()) bytes += index.bytes
    return bytes
  }

  get backlogCount(): number {
    return this.#all.values().reduce((sum, { backlogCount }) => sum + backlogCount, 0)
  }

  /** Whether an index has not yet read all changes, or may still free memory. */
  get hasWork(): boolean {
    return this.#all.values().some(({ canStep, engine }) => canStep || engine.needsMaintenance)
  }

  all(): Iterable<LiveIndex> {
    return this.#all.values()
  }

  definitionsOf(database: number): Definitions {
    this.#definitions[database] ??= new Definitions(this.#options.dataset.keyspace(systemDatabase), database)
    return this.#definitions[database]
  }

  /** Returns the index with this name or alias, as the definitions have it now. It may still need its build. */
  find(database: number, nameOrAlias: string, command?: string): LiveIndex | Refusal {
    const stored = this.definitionsOf(database).find(nameOrAlias)
    return stored === undefined ? noSuchIndex(nameOrAlias, command) : this.#open(database, stored)
  }

  /** Opens and closes indexes until they are those of the definitions. It costs little if nothing has changed. */
  follow(): void {
    for (const index of this.#all.values()) if (index.isObsolete) this.#close(index)
    const sum = this.#options.dataset.checksumOf(systemDatabase)
    if (sum === this.#followedSum) return
    for (const index of this.#all.values())
      if (this.definitionsOf(index.database).get(index.stored.name) === undefined) this.#close(index)
    for (let database = 0; database < databaseCount; database++)
      for (const name of this.definitionsOf(database).names()) this.find(database, name)
    this.#followedSum = sum
  }

  /** Closes all indexes. The next `follow` builds them again. */
  clear(): void {
    for (const index of this.#all.values()) this.#close(index)
  }

  #open(database: number, stored: StoredIndex): LiveIndex | Refusal {
    const known = this.#all.get(idOf(database, stored))
    if (known?.stored.text === stored.text && !known.isObsolete) return known
    if (known !== undefined) this.#close(known)
    const { dataset, random, hasWork } = this.#options
    const engine = engineFor(stored, Math.floor(random() * 2 ** 32))
    if ('error' in engine) return engine
    const index = new LiveIndex({ dataset, database, stored, engine, hasWork })
    this.#all.set(idOf(database, stored), index)
    // A script may be undone, and so restore the checksum, after it has opened an index.
    this.#followedSum = undefined
    hasWork()
    return index
  }

  #close(index: LiveIndex): void {
    this.#all.delete(idOf(index.database, index.stored))
    this.#followedSum = undefined
    index.close()
  }
}

/** Returns an empty index. An exception becomes a refusal, because it would otherwise stop every replica, at each start again. */
function engineFor({ text }: StoredIndex, seed: number): Index | Refusal {
  try {
    const definition = search().parseDefinition(JSON.parse(text))
    return 'error' in definition ? definition : search().createIndex(definition, { seed })
  } catch (error) {
    return { error: `ERR This node cannot open the index: ${error}` }
  }
}

function idOf(database: number, { name }: StoredIndex): string {
  return `${database} ${name}`
}
