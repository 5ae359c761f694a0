import type { Keyspace } from '../commands/index.ts'
import { indexKeysOf } from '../dataset/index.ts'
import type { Refusal } from '../search/index.ts'

/** An index as the system database has it. `text` is the JSON array of the arguments of FT.CREATE after the name. */
export interface StoredIndex {
  readonly name: string
  readonly text: string
}

/** The limits for each database. A write costs a prefix test for each index. */
const [indexCountMax, aliasCountMax] = [1_024, 4_096]
const nameSizeMax = 1_024
const textSizeMax = 256 * 1024

/** The definitions and aliases of the indexes of one database. The format: docs/internals/formats/redis-search.md. */
export class Definitions {
  readonly #system: Keyspace
  readonly #keys: ReturnType<typeof indexKeysOf>

  constructor(system: Keyspace, database: number) {
    this.#system = system
    this.#keys = indexKeysOf(database)
  }

  names(): readonly string[] {
    return [...this.#system.fields(this.#keys.indexes, 'hash')]
  }

  aliases(): readonly string[] {
    return [...this.#system.fields(this.#keys.aliases, 'hash')]
  }

  /** Returns the index with this name or alias. A name wins over an alias. */
  find(nameOrAlias: string): StoredIndex | undefined {
    return this.get(nameOrAlias) ?? this.get(this.targetOf(nameOrAlias))
  }

  get(name: string | undefined): StoredIndex | undefined {
    const text = name === undefined ? undefined : this.#system.field(this.#keys.indexes, name)
    return name === undefined || text === undefined ? undefined : { name, text }
  }

  targetOf(alias: string): string | undefined {
    return this.#system.field(this.#keys.aliases, alias)
  }

  /** Adds or replaces a definition, or returns the limit that forbids it. */
  set(name: string, args: readonly string[]): Refusal | undefined {
    const text = JSON.stringify(args)
    if (text.length > textSizeMax) return { error: 'ERR The definition of an index can have at most 256 KiB' }
    return this.#put(this.#keys.indexes, name, text, indexCountMax, 'indexes')
  }

  setAlias(alias: string, name: string): Refusal | undefined {
    return this.#put(this.#keys.aliases, alias, name, aliasCountMax, 'aliases')
  }

  /** Removes an index with its aliases. */
  remove(name: string): void {
    for (const alias of this.aliases()) if (this.targetOf(alias) === name) this.removeAlias(alias)
    this.#system.removeField(this.#keys.indexes, 'hash', name)
  }

  removeAlias(alias: string): void {
    this.#system.removeField(this.#keys.aliases, 'hash', alias)
  }

  #put(key: string, name: string, value: string, countMax: number, what: string): Refusal | undefined {
    const system = this.#system
    if (name.length > nameSizeMax) return { error: `ERR The names of ${what} can have at most 1 KiB` }
    if (system.count(key, 'hash') >= countMax && !system.has(key, 'hash', name))
      return { error: `ERR A database can have at most ${countMax} ${what}` }
    system.setField(key, name, value)
    return undefined
  }
}
