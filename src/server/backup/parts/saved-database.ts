// One Redis database of a backup. Its changes are sorted into buckets by key, and only one bucket is in memory at a time.
import { ByteReader, ByteWriter, finish } from '../../../base/util/index.ts'
import { copyValue, type Keyspace, stringSizeMax } from '../../../redis/commands/index.ts'
import { CrdtMap, readUpdate, writeUpdate } from '../../../redis/crdt/index.ts'
import {
  Dataset,
  type Effect,
  EffectDecoder,
  encodeEffects,
  sizeOfEffect,
} from '../../../redis/dataset/index.ts'
import type { Value } from '../../../redis/rdb/index.ts'
import { hashOfString, slotCount, slotOf } from '../../../redis/structures/index.ts'
import { keyspaceForReads } from '../../../redis-leaderless/backup/index.ts'
import type { Spool } from '../increments/index.ts'

export interface SavedValue {
  readonly key: string
  /** Infinity: never. */
  readonly expiresAt: number
  readonly value: Value
}

/** Yields the keys that exist at `nowMs`, in the same order each time. */
export type SavedDatabase = (nowMs: number) => Iterable<SavedValue>

export interface Buckets {
  readonly spool: Spool
  /** Of the changes in one. As values in memory, they take several times as much. */
  readonly bytesMax: number
}

/** The sorted changes wait in memory up to this size. */
const waitingBytesMax = 4 * 1024 * 1024

/** The always-writable database. `bytes` is the size of its pieces. */
export function databaseOfUpdates(
  pieces: Iterable<Uint8Array>,
  bytes: number,
  { spool, bytesMax }: Buckets,
): SavedDatabase {
  const writers = Array.from({ length: Math.ceil((bytes + 1) / bytesMax) }, () => new ByteWriter())
  for (const piece of pieces) {
    for (const reader = new ByteReader(piece); reader.remaining > 0; ) {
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
        for (const reader = new ByteReader(piece); reader.remaining > 0; ) data.merge(readUpdate(reader))
      yield* valuesIn(keyspaceForReads(data, nowMs))
    }
  }
}

/** The size of the effects of each logical database of an image since its last flush, and its physical number. */
export function databasesIn(
  chunks: Iterable<Uint8Array>,
): (logical: number) => { physical: number; bytes: number } {
  const bytes = new Map<number, number>()
  let mapping: string | undefined
  for (const effect of effectsIn(chunks)) {
    const { kind, database, value } = effect
    if (kind === 'reset') bytes.clear()
    if (kind === 'reset' || kind === 'mapping') mapping = value as string | undefined
    else bytes.set(database, kind === 'flush' ? 0 : (bytes.get(database) ?? 0) + sizeOfEffect(effect))
  }
  return (logical) => {
    const physical = mapping?.charCodeAt(logical) ?? logical
    return { physical, bytes: bytes.get(physical) ?? 0 }
  }
}

/** One physical database of an image, in the hash slots from `first` to `end`. */
export function databaseOfImage(
  chunks: Iterable<Uint8Array>,
  { physical, bytes, first, end }: { physical: number; bytes: number; first: number; end: number },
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
  for (const effect of effectsIn(chunks)) {
    const { kind, database } = effect
    if (kind === 'reset' || (kind === 'flush' && database === physical)) {
      waiting = []
      for (const name of names) spool.clear(name)
    } else if (kind !== 'mapping' && database === physical && isOwn(effect.key)) {
      waiting.push(effect)
      waitingBytes += sizeOfEffect(effect)
      if (waitingBytes >= waitingBytesMax) store()
    }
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

function* effectsIn(chunks: Iterable<Uint8Array>): Iterable<Effect> {
  const decoder = new EffectDecoder()
  for (const chunk of chunks) yield* decoder.decode(chunk)
}

function* valuesIn(keyspace: Keyspace): Iterable<SavedValue> {
  for (let slot = 0; slot < slotCount; slot++) {
    for (const keys of keyspace.keysOf(slot)) {
      for (const key of keys.toSorted()) {
        const value = finish(copyValue(keyspace, key))
        // All fields of a hash can have expired.
        if (value !== undefined)
          yield { key, value: withArray(value), expiresAt: keyspace.expiryOf(key) ?? 0 }
      }
    }
  }
}

/** The entries of a stream could be read only once. */
function withArray(value: Value): Value {
  return value.type === 'stream' ? { ...value, items: [...value.items] } : value
}
