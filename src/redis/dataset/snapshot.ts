// Produces the effects that rebuild a database. The data may change meanwhile; everything that does not change is included.
import { allocateView, copyBetween, type MemoryView } from '../../base/util/index.ts'
import { type Cell, ItemReader, noCell, putSize, putText } from '../cells/index.ts'
import { slotCount } from '../structures/index.ts'
import type { Collection } from './collection.ts'
import type { Database } from './database.ts'
import {
  type Effect,
  type EffectKind,
  type Encoded,
  layouts,
  type Scalar,
  sameKeyFlag,
  valueFlag,
} from './effects.ts'
import { forms, type KeyCell } from './key-cell.ts'
import type { Name } from './renames.ts'
import { countSize, type SmallCollection, type SmallType, smallTypeOf } from './small-collection.ts'
import { pageSize, sliceString, stringSize } from './strings.ts'

/** Small keys are encoded straight from their cells into a run, which is emitted when it has this many bytes. */
const runSizeMax = 16 * 1024
const copiedKeySizeMax = 1_024
const doubleSize = 8

/** The first byte of each kind of effect, with the flag that a value follows. */
const heads = Object.fromEntries(layouts.map(({ kind }, code) => [kind, code | valueFlag])) as Record<
  EffectKind,
  number
>
/**
 * The buffer for a run, with room for one key beyond the limit.
 * All snapshots share it: the encoder copies a run before any of them goes on.
 */
const runMemory = allocateView(runSizeMax + 2 * pageSize)
const run = runMemory.bytes
const reader = new ItemReader()

/** Yields the effects that rebuild the physical database `number`. `current` returns that database as it is at the time. */
export function* effectsOf(
  number: number,
  current: () => Database | undefined,
  chunkSize: number = runSizeMax,
): Iterable<Effect | Encoded> {
  let size = 0
  for (let slot = 0; slot < slotCount; slot++) {
    const database = current()
    if (database === undefined) break
    for (const cell of database.cellsIn(slot)) {
      const key = database.values.key.open(cell)
      const name = isCopied(key) ? undefined : key.key()
      if (name === undefined) size = putKey(size, number, key)
      if (size >= Math.min(chunkSize, runSizeMax) || (size > 0 && name !== undefined)) {
        yield run.subarray(0, size)
        size = 0
      }
      if (name !== undefined) yield* effectsOfKey({ database: number, key: name }, () => [current(), name])
    }
  }
  if (size > 0) yield run.subarray(0, size)
}

function isCopied(key: KeyCell): boolean {
  return key.form !== forms.collection && !key.isPaged && key.valueFirst - key.keyFirst() <= copiedKeySizeMax
}

/** Adds the effects of a key to the run. Returns its new size. */
function putKey(size: number, database: number, key: KeyCell): number {
  const { page, valueFirst, valueEnd } = key
  const type = smallTypeOf(key.form)
  run[size] = type !== undefined ? heads.create : key.form === forms.string ? heads.string : heads.versions
  run[size + 1] = database
  let at = putRange(size + 2, page, key.keyFirst(), valueFirst)
  if (type !== undefined) at = putItems(putText(runMemory, at, type), type, key)
  else at = putRange(putSize(run, at, valueEnd - valueFirst), page, valueFirst, valueEnd)
  const expiresAt = key.expiry()
  if (expiresAt === undefined) return at
  run[at] = heads.expiry | sameKeyFlag
  return putDouble(at + 1, expiresAt)
}

/** Adds the effects for the items of a small collection. Its texts are copied as they are, because a chunk has the same form. */
function putItems(first: number, type: SmallType, { page, valueFirst, valueEnd }: KeyCell): number {
  const head = heads[type] | sameKeyFlag
  let at = first
  reader.moveTo(page.bytes, valueFirst + countSize)
  while (reader.at < valueEnd) {
    run[at++] = head
    if (type === 'list') at = putDouble(at, reader.number())
    const textsFirst = reader.at
    reader.skipText()
    if (type === 'hash' || type === 'json') reader.skipText()
    at = putRange(at, page, textsFirst, reader.at)
    if (type === 'set') at = putSize(run, at, 0)
    else if (type === 'sortedSet') at = putDouble(at, reader.number())
  }
  return at
}

function putRange(at: number, page: MemoryView, first: number, end: number): number {
  copyBetween(page, first, runMemory, at, end - first)
  return at + end - first
}

function putDouble(at: number, number: number): number {
  runMemory.numbers.setFloat64(at, number, true)
  return at + doubleSize
}

/**
 * Yields the effects that rebuild a key of any size under `name`. `find` returns where the key is now. If it is deleted or
 * replaced meanwhile, the effects may end early, because the replay deletes or replaces it too.
 */
export function* effectsOfKey(
  name: Name,
  find: () => readonly [Database | undefined, key: string],
): Iterable<Effect> {
  const effect = (kind: EffectKind, field: Scalar, value: Scalar): Effect => ({
    kind,
    database: name.database,
    key: name.key,
    field,
    value,
  })
  const open = (): KeyCell | undefined => {
    const [database, key] = find()
    const cell: Cell = database?.cellOf(key) ?? noCell
    return cell === noCell ? undefined : database?.values.key.open(cell)
  }
  const [values, key] = [find()[0]?.values, open()]
  if (values === undefined || key === undefined) return
  const [expiresAt, large] = [key.expiry(), values.largeOf(key)]
  const small = large === undefined ? (values.collectionOf(key) as SmallCollection | undefined) : undefined
  if (large !== undefined) yield* values.whileLarge(large, effectsOfLarge(large, effect))
  else if (small !== undefined) {
    const items = small.walk()
    yield effect('create', '', small.type)
    for (const [field, value] of items) yield effect(small.type, field, value)
  } else if (key.form === forms.versions) yield effect('versions', '', sliceString(key, 0, stringSize(key)))
  else {
    yield effect('string', '', sliceString(key, 0, pageSize))
    for (let at = pageSize, now = open(); now?.form === forms.string && at < stringSize(now); now = open()) {
      yield effect('range', at, sliceString(now, at, at + pageSize))
      at += pageSize
    }
  }
  if (expiresAt !== undefined) yield effect('expiry', '', expiresAt)
}

function* effectsOfLarge(
  large: Collection,
  effect: (kind: EffectKind, field: Scalar, value: Scalar) => Effect,
): Iterable<Effect> {
  yield effect('create', '', large.type)
  for (const [field, value] of large.items.walk()) yield effect(large.type, field, value)
  for (const [field, expiresAt] of large.expiries?.items.walk() ?? [])
    yield effect('fieldExpiry', field, expiresAt)
}
