import { type Cell, noCell } from '../cells/index.ts'
import { type Item, type Owner, PackedOrder, type Packing, PieceTree, type Shape } from '../pieces/index.ts'
import { countWhile, type Hashed, type HashOrder, hashOfString } from '../structures/index.ts'
import type { Scalar } from './effects.ts'

/** Redis keeps the fields of a hash in the order of their arrival up to this number, and programs rely on that. */
const arrivalCountMax = 512
const hashSize = 4
/** A walk copies the values of a larger collection one by one. */
const copiedBytesMax = 256 * 1024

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

  has(field: string): boolean {
    return this.#tree.has(hashOfString(field), field)
  }

  get(field: string): Scalar | undefined {
    return this.#tree.get(hashOfString(field), field)
  }

  /** Of a text. Undefined if the field does not exist. */
  sizeOf(field: string): number | undefined {
    return this.#tree.find(hashOfString(field), field, (item) => item.valueLength())
  }

  put(field: string, value: Scalar | undefined): Scalar | undefined {
    const hash = hashOfString(field)
    const before = this.#tree.put(hash, field, value)
    if (this.#arrivals === undefined || (before === undefined) === (value === undefined)) return before
    if (this.count > arrivalCountMax) this.#forgetArrivals()
    else this.#noteArrival(this.#arrivals, hash, value !== undefined)
    return before
  }

  fields(): Iterable<string> {
    return this.#arrivals === undefined ? this.#tree.walk(nameOf) : this.#byArrival(this.#arrivals, nameOf)
  }

  walk(): Iterable<readonly [string, Scalar]> {
    if (this.#arrivals === undefined) return this.#tree.walk(pairOf)
    return this.#owner.bytes <= copiedBytesMax ? this.#byArrival(this.#arrivals, pairOf) : this.#withValues()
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
    if (arrivals === noCell) return []
    const hashes: number[] = []
    const left: (T | undefined)[] = []
    this.#tree.each(0, this.count, (item) => hashes.push(item.weight()) && left.push(read(item)))
    const { numbers } = this.#owner.cells.pageOf(arrivals)
    const first = this.#owner.cells.offsetOf(arrivals)
    return hashes.map((_, at) => {
      const hash = numbers.getInt32(first + at * hashSize, true)
      let rank = countWhile(hashes.length, (index) => (hashes[index] as number) < hash)
      // Several fields can have this hash.
      while (left[rank] === undefined) rank++
      const found = left[rank] as T
      left[rank] = undefined
      return found
    })
  }

  /** The tree has gained or lost a field with this hash. */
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
