import { finish, present } from '../../src/base/util/index.ts'
import { ok, type Reply, splitInline } from '../../src/redis/codec/index.ts'
import { prepareDocument } from '../../src/redis/json/index.ts'
import {
  createIndex,
  type Document,
  type Index,
  parseDefinition,
  type Reader,
  type View,
} from '../../src/redis/search/index.ts'
import type { SegmentSizes } from '../../src/redis/search/segment.ts'

export function hashOf(fields: Readonly<Record<string, string>>): Document {
  return {
    type: 'hash',
    get: (name) => (Object.hasOwn(fields, name) ? fields[name] : undefined),
    all: () => Object.entries(fields).flat(),
  }
}

export function jsonOf(text: string): Document {
  const parts = new Map<string, string>()
  const store = {
    partsOf: () => parts,
    refusalOf: () => undefined,
    create: () => parts.clear(),
    remove: () => parts.clear(),
    setPart: (_: string, name: string, text: string | undefined) =>
      text === undefined ? parts.delete(name) : parts.set(name, text),
  }
  const prepared = finish(prepareDocument(store, '', text))
  if ('error' in prepared) throw new Error(prepared.error)
  finish(prepared.write())
  return { type: 'json', parts }
}

/** Returns the bytes of a FLOAT32 vector. */
export function blobOf(...numbers: readonly number[]): string {
  return Buffer.from(Float32Array.from(numbers).buffer).toString('latin1')
}

/** A search index with its documents in a map, and without a server. */
export class IndexedKeys {
  readonly index: Index
  readonly documents: Map<string, Document> = new Map()

  /** `definition` has the arguments of FT.CREATE after the name, or a line of them. */
  constructor(definition: string | readonly string[], sizes?: SegmentSizes) {
    const parsed = parseDefinition(typeof definition === 'string' ? definition.split(' ') : definition)
    if ('error' in parsed) throw new Error(parsed.error)
    this.index = createIndex(parsed, { seed: 1 }, sizes)
  }

  set(key: string, document: Document | undefined): void {
    if (document === undefined) this.documents.delete(key)
    else this.documents.set(key, document)
    finish(this.index.update(key, document))
  }

  settle(): void {
    while (this.index.needsMaintenance) this.index.maintain()
  }

  reader(overrides: Partial<Reader> = {}): Reader {
    const load = (key: string): Document =>
      present(this.documents.get(key), 'a query loads only documents that exist')
    return { version: 2, mayRead: undefined, load, nowMs: () => 0, ...overrides }
  }

  withView<Result>(use: (view: View) => Result): Result {
    const view = this.index.openView()
    try {
      return use(view)
    } finally {
      view.close()
    }
  }

  search(args: readonly string[], overrides?: Partial<Reader>): Reply {
    return this.withView((view) => finish(view.search(args, this.reader(overrides))))
  }

  /** A cursor returns all its batches. */
  aggregate(args: readonly string[], overrides?: Partial<Reader>): Reply {
    const reader = this.reader(overrides)
    const result = this.withView((view) => finish(view.aggregate(args, reader)))
    if ('reply' in result) return result.reply
    const batches: Reply[] = []
    do batches.push(finish(result.cursor.read(undefined, reader.version)))
    while (!result.cursor.isDone)
    return batches
  }
}

/** Several indexes that take command lines. A key goes to the indexes that exist when it is written. */
export class IndexedStore {
  readonly #indexes = new Map<string, IndexedKeys>()

  run(line: string, version: 2 | 3): Reply {
    const [command, name = '', ...args] = splitInline(line) as string[]
    if (command === 'HSET')
      return this.#set(
        name,
        hashOf(
          Object.fromEntries(
            args.flatMap((field, at) => (at % 2 === 0 ? [[field, args[at + 1] as string]] : [])),
          ),
        ),
      )
    if (command === 'JSON.SET') return this.#set(name, jsonOf(args[1] as string))
    if (command === 'FT.CREATE') {
      const definition = parseDefinition(args)
      if ('error' in definition) return definition
      this.#indexes.set(name, new IndexedKeys(args))
      return ok
    }
    const keys = present(this.#indexes.get(name), 'a case creates its index')
    if (command === 'FT.SEARCH') return keys.search(args, { version })
    if (command === 'FT.AGGREGATE') return keys.aggregate(args, { version })
    const [reader, facts] = [
      keys.reader({ version }),
      { name, builtShare: 1, cursors: { count: 0, allCount: 0, countMax: 1_024 } },
    ]
    return keys.withView((view) =>
      finish(command === 'FT.INFO' ? view.info(facts, reader) : view.tagValues(args[0] as string, reader)),
    )
  }

  #set(key: string, document: Document): Reply {
    for (const keys of this.#indexes.values())
      if (keys.index.definition.prefixes.some((prefix) => key.startsWith(prefix))) keys.set(key, document)
    return ok
  }
}
