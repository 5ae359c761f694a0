// One Redis database of a backup. Its changes are sorted into buckets by key, and only one bucket is in memory at a time.
import { ByteReader, ByteWriter, finish } from '../../../base/util/index.ts'
import { copyValue, type Keyspace, stringSizeMax } from '../../../redis/commands/index.ts'
import { CrdtMap, readUpdate, writeUpdate } from '../../../redis/crdt/index.ts'
import {
  Dataset,
  type Effect,
  effectsInChunks,
  encodeEffects,
  indexKeysOf,
  sizeOfEffect,
  targetOf,
} from '../../../redis/dataset/index.ts'
import type { Value } from '../../../redis/rdb/index.ts'
import { hashOfString, slotCount, slotOf } from '../../../redis/structures/index.ts'
import { keyspaceForReads } from '../../../redis-leaderless/backup/index.ts'
import type { Spool } from '../increments/index.ts'
import { LastNames } from './last-names.ts'

export interface SavedValue {
  readonly key: string
  /** The time of expiry in milliseconds. Infinity: never. */
  readonly expiresAt: number
  readonly value: Value
}

/** Yields the keys that exist at `nowMs`, in the same order each time. */
export type SavedDatabase = (nowMs: number) => Iterable<SavedValue>

export interface Buckets {
  readonly spool: Spool
  /** The intended size of the changes in one bucket. As values in memory, they take several times as much. */
  readonly bytesMax: number
}

/** What a first reading of an image finds of one database. */
interface SurveyedDatabase {
  readonly physical: number
  /** An upper bound for the size of the database's effects since its last flush. */
  readonly bytes: number
  readonly lastNames: LastNames
}

/** The sorted changes wait in memory up to this size. */
const waitingBytesMax = 4 * 1024 * 1024

/** Sorts the updates of the always-writable database into buckets. `bytes` is the size of all `pieces`. */
export function databaseOfUpdates(
  pieces: Iterable<Uint8Array>,
  bytes: number,
  { spool, bytesMax }: Buckets,
): SavedDatabase {
  const writers = Array.from({ length: Math.ceil((bytes + 1) / bytesMax) }, () => new ByteWriter())
  for (const piece of pieces) {
    for (const reader = new ByteReader(piece); reader.remaining > 0;) {
      const update = readUpdate(reader)
      writeUpdate(writers[hashOfString(update.key) % writers.length] as ByteWriter, update)
    }
    for (const [bucket, writer] of writers.entries()) {
      if (writer.size > 0) spool.append(`updates ${bucket}`, writer.copy())
      writers[bucket] = new ByteWriter()
    }
  }
  return function* (nowMs) {
    for (const bucket of writers.keys()) {
      const data = new CrdtMap()
      for (const piece of spool.read(`updates ${bucket}`))
        for (const reader = new ByteReader(piece); reader.remaining > 0;) data.merge(readUpdate(reader))
      yield* valuesIn(keyspaceForReads(data, nowMs))
    }
  }
}

/** Reads an image once, and returns a function that describes each of its logical databases. */
export function databasesIn(chunks: Iterable<Uint8Array>): (logical: number) => SurveyedDatabase {
  const lastNames = new LastNames()
  let [at, totalBytes] = [0, 0]
  const bytes = new Map<number, number>()
  let mapping: string | undefined
  const add = (database: number, size: number): void => {
    bytes.set(database, Math.min(totalBytes, (bytes.get(database) ?? 0) + size))
  }
  for (const effect of effectsInChunks(chunks)) {
    const { kind, database, value } = effect
    lastNames.note(effect, at++)
    totalBytes += sizeOfEffect(effect)
    if (kind === 'reset') bytes.clear()
    if (kind === 'reset' || kind === 'mapping') mapping = value as string | undefined
    else if (kind === 'flush') bytes.delete(database)
    else if (kind !== 'rename') add(database, sizeOfEffect(effect))
    else if (targetOf(effect).database !== database) add(targetOf(effect).database, bytes.get(database) ?? 0)
  }
  return (logical) => {
    const physical = mapping?.charCodeAt(logical) ?? logical
    return { physical, bytes: bytes.get(physical) ?? 0, lastNames }
  }
}

/** One physical database of an image, in the hash slots from `first` to `end`. */
export function databaseOfImage(
  chunks: Iterable<Uint8Array>,
  { physical, bytes, lastNames, first, end }: SurveyedDatabase & { first: number; end: number },
  { spool, bytesMax }: Buckets,
): SavedDatabase {
  const names = Array.from(
    { length: Math.ceil((bytes + 1) / bytesMax) },
    (_, bucket) => `effects ${first} ${bucket}`,
  )
  let waiting: Effect[] = []
  let waitingBytes = 0
  const isOwn = (key: string): boolean =>
    end - first === slotCount || (first <= slotOf(key) && slotOf(key) < end)
  const store = (): void => {
    for (const [name = '', effects] of Map.groupBy(
      waiting,
      ({ key }) => names[hashOfString(key) % names.length],
    ))
      for (const chunk of encodeEffects(effects)) spool.append(name, chunk)
    waiting = []
    waitingBytes = 0
  }
  let at = 0
  for (const effect of effectsInChunks(chunks)) {
    const last = lastNames.of(effect, at++)
    if (last?.database !== physical || !isOwn(last.key)) continue
    waiting.push({ ...effect, database: physical, key: last.key })
    waitingBytes += sizeOfEffect(effect)
    if (waitingBytes >= waitingBytesMax) store()
  }
  store()
  return function* (nowMs) {
    for (const name of names) {
      const owner = { nowMs, isWritable: false, stringSizeMax, random: () => 0, changed: () => undefined }
      const dataset = new Dataset(owner, 1)
      for (const chunk of spool.read(name)) dataset.apply(chunk)
      yield* valuesIn(dataset.keyspace(physical))
    }
  }
}

/** Returns the commands that create the search indexes of a database and then their aliases, from the saved system database. */
export function indexCommandsIn(system: SavedDatabase, database: number): readonly (readonly string[])[] {
  const keys = indexKeysOf(database)
  const [indexes, aliases]: [string[][], string[][]] = [[], []]
  for (const { key, value } of system(0)) {
    if (value.type !== 'hash' || (key !== keys.indexes && key !== keys.aliases)) continue
    for (const { field: name, value: text } of value.items) {
      if (key === keys.indexes) indexes.push(['FT.CREATE', name, ...JSON.parse(text)])
      else aliases.push(['FT.ALIASADD', name, text])
    }
  }
  return [...indexes, ...aliases]
}

function* valuesIn(keyspace: Keyspace): Iterable<SavedValue> {
  for (let slot = 0; slot < slotCount; slot++) {
    for (const keys of keyspace.keysOf(slot)) {
      for (const key of keys.toSorted()) {
        const value = finish(copyValue(keyspace, key))
        // The value is undefined for a hash whose fields have all expired.
        if (value !== undefined)
          yield { key, value: withArray(value), expiresAt: keyspace.expiryOf(key) ?? 0 }
      }
    }
  }
}

/** Copies the entries of a stream into an array, because their iterator could be read only once. */
function withArray(value: Value): Value {
  return value.type === 'stream' ? { ...value, items: [...value.items] } : value
}
