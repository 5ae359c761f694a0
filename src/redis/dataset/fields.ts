import { type Cell, noCell } from '../cells/index.ts'
import { type Item, type Owner, PackedOrder, type Packing, PieceTree, type Shape } from '../pieces/index.ts'
import { type Hashed, type HashOrder, hashOfString } from '../structures/index.ts'
import type { Scalar } from './effects.ts'

/** Redis keeps the fields of a hash in the order of their arrival up to this number, and programs rely on that. */
const arrivalCountMax = 512
const hashSize = 4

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

  put(field: string, value: Scalar | undefined): Scalar | undefined {
    const hash = hashOfString(field)
    const before = this.#tree.put(hash, field, value)
    if (this.#arrivals === undefined || (before === undefined) === (value === undefined)) return before
    if (this.count > arrivalCountMax) this.#forgetArrivals()
    else this.#noteArrival(this.#arrivals, hash, value !== undefined)
    return before
  }

  fields(): Iterable<string> {
    return this.#arrivals === undefined ? this.#tree.walk(nameOf) : this.#fieldsByArrival(this.#arrivals)
  }

  *walk(): Iterable<readonly [string, Scalar]> {
    if (this.#arrivals === undefined) yield* this.#tree.walk((item) => [item.name(), item.value()] as const)
    else {
      for (const field of this.fields()) {
        const value = this.get(field)
        if (value !== undefined) yield [field, value]
      }
    }
  }

  freeSome(): boolean {
    this.#forgetArrivals()
    return this.#tree.freeSome()
  }

  #fieldsByArrival(arrivals: Cell): string[] {
    const fields: string[] = []
    if (arrivals === noCell) return fields
    const left: (string | undefined)[] = this.#tree.slice(0, this.count, nameOf)
    const { numbers } = this.#owner.cells.pageOf(arrivals)
    const first = this.#owner.cells.offsetOf(arrivals)
    for (let at = 0; at < left.length; at++) {
      let rank = this.#tree.rankOf(numbers.getInt32(first + at * hashSize, true), '')
      // Several fields can have this hash.
      while (left[rank] === undefined) rank++
      fields.push(left[rank] as string)
      left[rank] = undefined
    }
    return fields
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
