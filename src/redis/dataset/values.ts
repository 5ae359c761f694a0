import { assert, type Text } from '../../base/util/index.ts'
import type { Cell, Cells } from '../cells/index.ts'
import type { FieldsName } from '../commands/index.ts'
import type { TypeName } from '../structures/index.ts'
import { Collection } from './collection.ts'
import type { Input, Scalar } from './effects.ts'
import { type Form, forms, hasOtherCells, KeyCell } from './key-cell.ts'
import { KeyHasher } from './key-hasher.ts'
import {
  countSize,
  formOf,
  SmallCollection,
  type SmallType,
  smallCountMax,
  smallSizeMax,
  smallTypeOf,
} from './small-collection.ts'
import { dropPages, fillString, pageBytes, roomFor } from './strings.ts'
import { mix, sumOfScalar } from './sums.ts'

/** The value of a key with a `Collection` is `i32 number of the object | f64 its bytes at the last change`. */
const [referenceSize, bytesAt] = [12, 4]
/**
 * A large collection becomes small again at these limits. The count is far below `smallCountMax`, so that a size that goes up and
 * down causes few conversions.
 */
const [shrunkCountMax, shrunkBytesMax] = [smallCountMax / 4, smallSizeMax]

/**
 * The memory of a dataset: the cells of its keys, and the values in them in all forms. A cell need not be in a database: it may
 * be on its way there, or be kept for an undo. After a split, both shards have the same `Values`.
 */
export class Values {
  readonly cells: Cells
  readonly key: KeyCell
  readonly hasher: KeyHasher
  readonly #collections: (Collection | undefined)[] = []
  readonly #freeNumbers: number[] = []
  /** How many snapshots have paused within each large collection. */
  readonly #walkCounts = new WeakMap<Collection, number>()

  /** `seed` must be secret, or clients could choose colliding keys. */
  constructor(cells: Cells, seed: number) {
    this.cells = cells
    this.key = new KeyCell(cells)
    this.hasher = new KeyHasher(seed)
  }

  newString(name: Text, form: Form, text: Text, expiresAt: number | undefined): Cell {
    const key = this.key.create(name, form, roomFor(text), expiresAt)
    fillString(key, text)
    return key.cell
  }

  newCollection(name: Text, type: FieldsName, expiresAt: number | undefined): Cell {
    const key = this.key.create(
      name,
      forms.collection,
      type === 'stream' ? referenceSize : countSize,
      expiresAt,
    )
    if (type === 'stream') this.#refer(key.cell, new Collection(type, this.cells))
    else beginSmall(key, type)
    return key.cell
  }

  /** Frees a key's cell, and in steps what its value has elsewhere. */
  free(cell: Cell): void {
    if (hasOtherCells(this.cells, cell)) {
      if (this.key.open(cell).isPaged) dropPages(this.key, 0)
      else this.#dropCollection(cell)
    }
    this.cells.free(cell)
  }

  /** The memory of a key's cell and of its value. This and the next methods take the open cell. */
  bytesOf(key: KeyCell): number {
    if (key.isPaged) return key.cost + pageBytes(key)
    return key.form === forms.collection
      ? key.cost + key.numbers.getFloat64(key.valueFirst + bytesAt, true)
      : key.cost
  }

  /** The value's term of the checksum. A small collection has no fields with a TTL. */
  sumOf(key: KeyCell): number {
    return key.form < forms.firstSmall ? key.sum() : mix(key.sum(), 0)
  }

  typeOf(key: KeyCell): TypeName {
    const { form } = key
    if (form < forms.collection) return 'string'
    return smallTypeOf(form) ?? (this.largeOf(key) as Collection).type
  }

  /** Returns the key's collection, or undefined for a string. The view of a small collection is valid until the next change. */
  collectionOf(key: KeyCell): Collection | SmallCollection | undefined {
    const type = smallTypeOf(key.form)
    return type === undefined ? this.largeOf(key) : new SmallCollection(type, key, key.cell)
  }

  largeOf(key: KeyCell): Collection | undefined {
    return key.form === forms.collection
      ? this.#collections[key.numbers.getInt32(key.valueFirst, true)]
      : undefined
  }

  /** Sets an item of the key's collection, which must exist, or removes it if `value` is undefined. Returns the old value. */
  putItem(cell: Cell, field: Input, value: Input | undefined): Scalar | undefined {
    const key = this.key.open(cell)
    let large = this.largeOf(key)
    if (large === undefined) {
      const small = this.collectionOf(key) as SmallCollection
      if (small.fits(field, value)) return small.put(field, value)
      large = this.#grow(cell, small)
    }
    const before = large.put(field, value)
    this.settle(cell, large, value === undefined)
    return before
  }

  /** Sets or removes the expiry of a field of the key's hash, which must exist. Returns the old expiry. */
  putFieldExpiry(cell: Cell, field: Input, expiresAt: Input | undefined): Scalar | undefined {
    const hash = this.collectionOf(this.key.open(cell)) as Collection | SmallCollection
    const large = hash instanceof SmallCollection ? this.#grow(cell, hash) : hash
    const before = large.putExpiry(field, expiresAt)
    this.settle(cell, large, expiresAt === undefined)
    return before
  }

  /** Yields what `walk` does. Meanwhile the collection does not become small, which would end the walk too early. */
  *whileLarge<Item>(large: Collection, walk: Iterable<Item>): Iterable<Item> {
    this.#walkCounts.set(large, (this.#walkCounts.get(large) ?? 0) + 1)
    try {
      yield* walk
    } finally {
      this.#walkCounts.set(large, (this.#walkCounts.get(large) as number) - 1)
    }
  }

  #grow(cell: Cell, small: SmallCollection): Collection {
    const large = new Collection(small.type, this.cells)
    for (const [field, value] of small.walk()) large.put(field, value)
    const key = this.key.open(cell)
    assert(large.sum === key.sum(), 'a collection has the same sum in both forms')
    key.clearValue(referenceSize)
    this.#refer(cell, large)
    return large
  }

  /**
   * Updates a key's cell after a change of its large collection, or converts the collection to the small form if it has shrunk.
   */
  settle(cell: Cell, large: Collection, hasRemoved: boolean): void {
    if (hasRemoved && this.#isShrunk(large)) this.#shrink(cell, large)
    else this.#noteTotals(cell, large)
  }

  #isShrunk(large: Collection): boolean {
    const { type, items, bytes, expiries } = large
    if (items.count > shrunkCountMax || bytes > shrunkBytesMax) return false
    return type !== 'stream' && expiries === undefined && (this.#walkCounts.get(large) ?? 0) === 0
  }

  #shrink(cell: Cell, large: Collection): void {
    const items = [...large.items.walk()]
    this.#dropCollection(cell)
    const key = this.key.open(cell)
    key.clearValue(countSize)
    beginSmall(key, large.type as SmallType)
    for (const [field, value] of items) this.putItem(cell, field, value)
  }

  #refer(cell: Cell, large: Collection): void {
    const number = this.#freeNumbers.pop() ?? this.#collections.length
    this.#collections[number] = large
    const key = this.key.open(cell)
    key.setForm(forms.collection, false)
    key.numbers.setInt32(key.valueFirst, number, true)
    this.#noteTotals(cell, large)
  }

  #noteTotals(cell: Cell, { sum, bytes, expiries }: Collection): void {
    const key = this.key.open(cell)
    key.setSum(mix(sum, expiries?.sum ?? 0))
    key.numbers.setFloat64(key.valueFirst + bytesAt, bytes + (expiries?.bytes ?? 0), true)
  }

  #dropCollection(cell: Cell): void {
    const { numbers, valueFirst } = this.key.open(cell)
    const number = numbers.getInt32(valueFirst, true)
    this.cells.drop(this.#collections[number] as Collection)
    this.#collections[number] = undefined
    this.#freeNumbers.push(number)
  }
}

function beginSmall(key: KeyCell, type: SmallType): void {
  key.setForm(formOf(type), false)
  key.bytes[key.valueFirst] = 0
  key.setSum(sumOfScalar(type))
}
