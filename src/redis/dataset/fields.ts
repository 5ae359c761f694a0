import type { Steps, Text } from '../../base/util/index.ts'
import { type Cell, noCell } from '../cells/index.ts'
import type { ReplySink } from '../codec/index.ts'
import { type FieldParts, isTooLarge, shownBytesMax } from '../commands/index.ts'
import {
  type Item,
  type Owner,
  PackedOrder,
  type Packing,
  type PieceItems,
  PieceTree,
  type Shape,
} from '../pieces/index.ts'
import { type Hashed, type HashOrder, hashOfString } from '../structures/index.ts'
import type { Input, Scalar } from './effects.ts'

/** Up to this many fields, Redis keeps a hash in the order of insertion, and programs rely on that. */
const arrivalCountMax = 512
const hashSize = 4
/** Up to this size, `walk` copies all values at once. In a larger collection, it copies them one by one. */
const copiedBytesMax = 256 * 1024

/** Scratch space for `#eachByArrival`: the hash of each rank, its piece and index, and a hash table of the ranks plus one. */
const hashes = new Int32Array(arrivalCountMax)
const places = new Int32Array(arrivalCountMax)
const ranksByHash = new Uint16Array(2 * arrivalCountMax)
const rankMask = ranksByHash.length - 1

const shapes: Readonly<Record<Shape['value'], Shape>> = {
  none: { hasName: true, value: 'none' },
  text: { hasName: true, value: 'text' },
  number: { hasName: true, value: 'number' },
}

/**
 * Values by their fields, in the order of the fields' hashes. That is the order of a scan, so the tree is its own index for scans
 * and random fields. Fields with equal hashes are sorted by name, so a client that chooses collisions slows nothing.
 */
export class Fields {
  readonly #owner: Owner
  readonly #tree: PieceTree
  /** The hashes in the order of their arrival. `noCell` while there is no field, and undefined if that order is not kept. */
  #arrivals: Cell | undefined

  constructor(owner: Owner, value: Shape['value'], order?: 'of arrival') {
    this.#owner = owner
    this.#tree = new PieceTree(owner, shapes[value])
    this.#arrivals = order === undefined ? undefined : noCell
  }

  get count(): number {
    return this.#tree.count
  }

  get byHash(): HashOrder {
    return new PackedOrder(this.#tree, hashedPacking)
  }

  has(field: Text): boolean {
    return this.#tree.has(hashOfString(field), field)
  }

  get(field: Text): Scalar | undefined {
    return this.#tree.get(hashOfString(field), field)
  }

  /** Writes the value of a field, which must be a text, to `out`. Returns false if the field does not exist. */
  showField(field: Text, out: ReplySink): boolean {
    const item = this.#tree.find(hashOfString(field), field)
    item?.showValue(out)
    return item !== undefined
  }

  /** Returns the length of a field's value, which must be a text. Undefined if the field does not exist. */
  sizeOf(field: string): number | undefined {
    return this.#tree.find(hashOfString(field), field)?.valueLength()
  }

  put(field: Text, value: Input | undefined): Scalar | undefined {
    const hash = hashOfString(field)
    const before = this.#tree.put(hash, field, value)
    if (this.#arrivals === undefined || (before === undefined) === (value === undefined)) return before
    if (this.count > arrivalCountMax) this.#forgetArrivals()
    else this.#noteArrival(this.#arrivals, hash, value !== undefined)
    return before
  }

  /** The name of an arbitrary field. There must be one. */
  get some(): string {
    return this.#tree.itemsFrom(0).name()
  }

  fields(): Iterable<string> {
    return this.#arrivals === undefined ? this.#tree.walk(nameOf) : this.#byArrival(this.#arrivals, nameOf)
  }

  walk(): Iterable<readonly [string, Scalar]> {
    if (this.#arrivals === undefined) return this.#tree.walk(pairOf)
    return this.#owner.bytes <= copiedBytesMax ? this.#byArrival(this.#arrivals, pairOf) : this.#withValues()
  }

  /** Whether `show` may be used. In the order of arrival it cannot pause, so the collection must be small enough. */
  get canShow(): boolean {
    return this.#arrivals === undefined || this.#owner.bytes <= copiedBytesMax
  }

  /** As `Keyspace.showFields`, in the order of `fields`. */
  show(parts: FieldParts, out: ReplySink): undefined | Steps<void> {
    if (this.#arrivals === undefined) return this.#showInSteps(parts, out)
    this.#eachByArrival(this.#arrivals, (item) => showItem(item, parts, out))
    return undefined
  }

  *#showInSteps(parts: FieldParts, out: ReplySink): Steps<void> {
    for (let rank = 0, sizeMax = out.size + shownBytesMax; rank < this.count && !isTooLarge(out);) {
      const piece = this.#tree.itemsFrom(rank)
      for (; piece.index < piece.count; piece.index++, rank++) showItem(piece, parts, out)
      if (out.size < sizeMax) continue
      yield
      sizeMax = out.size + shownBytesMax
    }
  }

  /** Returns the fields that `other` has too. Both are sorted by hash, so it passes each once, and copies only these names. */
  *commonWith(other: Fields): Steps<string[]> {
    const common: string[] = []
    for (let rank = 0, otherRank = 0; rank < this.count && otherRank < other.count;) {
      const [own, theirs] = [this.#tree.itemsFrom(rank), other.#tree.itemsFrom(otherRank)]
      while (own.index < own.count && theirs.index < theirs.count) {
        const difference = own.weight() - theirs.weight()
        const name = difference === 0 ? own.name() : ''
        const order = difference === 0 ? -theirs.compareName(name) : difference
        if (order === 0) common.push(name)
        if (order <= 0) {
          own.index++
          rank++
        }
        if (order >= 0) {
          theirs.index++
          otherRank++
        }
      }
      yield
    }
    return common
  }

  freeSome(): boolean {
    this.#forgetArrivals()
    return this.#tree.freeSome()
  }

  *#withValues(): Iterable<readonly [string, Scalar]> {
    for (const field of this.fields()) {
      const value = this.get(field)
      if (value !== undefined) yield [field, value]
    }
  }

  #byArrival<T>(arrivals: Cell, read: (item: Item) => T): T[] {
    const found: T[] = []
    this.#eachByArrival(arrivals, (item) => found.push(read(item)))
    return found
  }

  #eachByArrival(arrivals: Cell, visit: (item: PieceItems) => unknown): void {
    if (arrivals === noCell) return
    const { count } = this
    const pieces: PieceItems[] = []
    ranksByHash.fill(0)
    for (let rank = 0; rank < count;) {
      const piece = this.#tree.itemsFrom(rank)
      for (; piece.index < piece.count; piece.index++, rank++) {
        const hash = piece.weight()
        let at = hash & rankMask
        while (ranksByHash[at] !== 0) at = (at + 1) & rankMask
        ranksByHash[at] = rank + 1
        hashes[rank] = hash
        places[rank] = (pieces.length << 16) | piece.index
      }
      pieces.push(piece)
    }
    const { numbers } = this.#owner.cells.pageOf(arrivals)
    const first = this.#owner.cells.offsetOf(arrivals)
    for (let arrival = 0; arrival < count; arrival++) {
      const hash = numbers.getInt32(first + arrival * hashSize, true)
      let at = hash & rankMask
      while (hashes[(ranksByHash[at] as number) - 1] !== hash) at = (at + 1) & rankMask
      const rank = (ranksByHash[at] as number) - 1
      // Several fields can have this hash, so the used one is overwritten with -1, which no hash equals.
      hashes[rank] = -1
      const piece = pieces[(places[rank] as number) >> 16] as PieceItems
      piece.index = (places[rank] as number) & 0xffff
      visit(piece)
    }
  }

  /** Updates `#arrivals` after the tree has gained or lost a field with this hash. */
  #noteArrival(before: Cell, hash: number, isAdded: boolean): void {
    const { cells } = this.#owner
    const arrivals = before === noCell ? cells.take(0) : before
    const size = cells.sizeOf(arrivals)
    this.#arrivals = arrivals
    this.#owner.bytes += isAdded ? hashSize : -hashSize
    if (isAdded) {
      cells.resize(arrivals, size + hashSize)
      cells.pageOf(arrivals).numbers.setInt32(cells.offsetOf(arrivals) + size, hash, true)
      return
    }
    const { numbers } = cells.pageOf(arrivals)
    const first = cells.offsetOf(arrivals)
    let at = 0
    while (numbers.getInt32(first + at, true) !== hash) at += hashSize
    cells.splice(arrivals, at, hashSize, 0)
  }

  #forgetArrivals(): void {
    const arrivals = this.#arrivals ?? noCell
    this.#arrivals = undefined
    if (arrivals === noCell) return
    this.#owner.bytes -= this.#owner.cells.sizeOf(arrivals)
    this.#owner.cells.free(arrivals)
  }
}

function showItem(item: PieceItems, parts: FieldParts, out: ReplySink): void {
  if (parts !== 'values') item.showName(out)
  if (parts === 'values' || parts === 'both') item.showValue(out)
}

function nameOf(item: Item): string {
  return item.name()
}

function pairOf(item: Item): readonly [string, Scalar] {
  return [item.name(), item.value()]
}

class LazyHashed implements Hashed {
  readonly hash: number
  readonly #nameOf: () => string

  constructor(hash: number, nameOf: () => string) {
    this.hash = hash
    this.#nameOf = nameOf
  }

  get field(): string {
    return this.#nameOf()
  }
}

const hashedPacking: Packing<Hashed> = {
  weightOf: ({ hash }) => hash,
  nameOf: ({ field }) => field,
  read: (item) => ({ field: item.name(), hash: item.weight() }),
  probe: (hash, nameOf) => new LazyHashed(hash, nameOf),
}
