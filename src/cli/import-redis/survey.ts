import { finish, QuorateError } from '../../base/util/index.ts'
import { alwaysWritableStringSizeMax, stringSizeMax } from '../../redis/commands/index.ts'
import { type Deduplication, dumpValue, type FileItem, type Group } from '../../redis/rdb/index.ts'
import type { Visitor } from './rdb-file.ts'
import { type Abilities, databaseCount, shownName, tooManyDatabases } from './target.ts'

const remedy =
  'start Quorate with --redis-mode consistent, or move the data to a database from 1 to 15 with SWAPDB in Redis'
/** The module type under which Redis saves the definitions of its search indexes. */
const searchModuleType = 'ft_index0'

/** The first pass over a file. It finds what the target would refuse before anything is written. */
export class Survey implements Visitor {
  /** What the user should know. */
  readonly notes: Set<string> = new Set()
  /** The selected database of the commands that follow the file. Only a source that is a replica itself needs it. */
  streamDatabase = 0
  readonly #abilities: Abilities
  /** The payloads for `emptyStream`, by the number of the key in the file. */
  readonly #emptyStreams = new Map<number, string>()
  #groups: Group[] = []
  #deduplication: Deduplication | undefined
  #keyCount = 0
  #key = ''
  #isAlwaysWritable = false

  constructor(abilities: Abilities) {
    this.#abilities = abilities
  }

  /**
   * A payload for RESTORE with the groups and idempotent ids of a stream, and no entries. Commands could not add them for deleted
   * entries, and the file has them only after the entries.
   */
  emptyStream(keyNumber: number): string {
    return this.#emptyStreams.get(keyNumber) ?? payloadWith([], undefined)
  }

  visit(item: FileItem): void {
    switch (item.kind) {
      case 'key':
        this.end()
        if (item.database >= databaseCount) throw tooManyDatabases(item.database)
        this.#keyCount++
        this.#key = item.key
        this.#isAlwaysWritable = item.database === 0 && this.#abilities.isAlwaysWritable
        this.#requireSize(item.key.length)
        if (this.#isAlwaysWritable && (item.type === 'list' || item.type === 'stream'))
          this.#noteList(item.type)
        if (this.#isAlwaysWritable && item.type === 'json')
          throw refusal(`the always-writable database 0 takes no JSON document: ${remedy}`)
        break
      case 'field':
        if (this.#isAlwaysWritable && Number.isFinite(item.expiresAt))
          throw refusal(`the always-writable database 0 has no TTLs for fields: ${remedy}`)
        this.#requireSize(Math.max(item.field.length, item.value.length))
        break
      case 'string':
      case 'document':
      case 'element':
      case 'member':
        this.#requireSize(item.value.length)
        break
      case 'scored':
        this.#requireSize(item.member.length)
        break
      case 'entry':
        this.#requireSize(item.fields.reduce((sum, { length }) => sum + length + 8, 0))
        break
      case 'group':
        this.#groups.push(item)
        break
      case 'deduplication':
        this.#deduplication = item
        break
      case 'module':
        this.notes.add(
          item.name === searchModuleType
            ? 'Search indexes are left out. FT._LIST in Redis names them: create them again with FT.CREATE.'
            : `Data of the module ${item.name} outside of keys is left out.`,
        )
        break
      case 'auxiliary':
        if (item.name === 'repl-stream-db') this.streamDatabase = Number(item.value)
        if (item.name === 'aof-base' && item.value === '1')
          this.notes.add(
            'This is the base of an append-only file. The writes since its last rewrite are not in it.',
          )
    }
  }

  /** Completes the current key. Call it after the last item. */
  end(): void {
    if (this.#groups.length === 0 && this.#deduplication === undefined) return
    const payload = payloadWith(this.#groups, this.#deduplication)
    if (payload.length > this.#sizeMax)
      throw refusal(
        `the stream "${shownName(this.#key)}" has too many pending entries or idempotent ids: acknowledge some first`,
      )
    this.#emptyStreams.set(this.#keyCount, payload)
    this.#groups = []
    this.#deduplication = undefined
  }

  get #sizeMax(): number {
    return this.#isAlwaysWritable ? alwaysWritableStringSizeMax : stringSizeMax
  }

  #requireSize(size: number): void {
    if (size <= this.#sizeMax) return
    const problem = `a value has ${size} bytes, and its database takes ${this.#sizeMax}`
    throw refusal(this.#isAlwaysWritable ? `${problem}: ${remedy}` : problem)
  }

  #noteList(type: string): void {
    if (!this.#abilities.hasLists)
      throw refusal(`the always-writable database 0 of a cluster takes no ${type}: ${remedy}`)
    this.notes.add(
      `Database 0 is always-writable, so its lists and streams work only on one member. To grow, ${remedy}.`,
    )
  }
}

function payloadWith(groups: readonly Group[], deduplication: Deduplication | undefined): string {
  const state = { lastId: '0-0', addedCount: 0, deletedId: '0-0' }
  return finish(
    dumpValue(
      { type: 'stream', count: 0, items: [], groups, deduplication, ...state },
      Number.POSITIVE_INFINITY,
    ),
  ) as string
}

function refusal(problem: string): QuorateError {
  return new QuorateError('format-unsupported', problem)
}
