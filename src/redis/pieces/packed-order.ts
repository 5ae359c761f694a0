import type { OrderView } from '../structures/index.ts'
import type { Item } from './piece.ts'
import type { PieceTree } from './piece-tree.ts'

/** Converts between the items of a tree and the objects that commands see. */
export interface Packing<T> {
  weightOf(one: T): number
  nameOf(one: T): string
  read(item: Item): T
  /** Like `read`, but for a comparison in a search. The name is read only on demand, because the weight often decides. */
  probe(weight: number, nameOf: () => string): T
}

/** Gives a `PieceTree` the methods of `Order`, its counterpart on the heap. `add` works only for a tree without values. */
export class PackedOrder<T> implements OrderView<T> {
  readonly #tree: PieceTree
  readonly #packing: Packing<T>

  constructor(tree: PieceTree, packing: Packing<T>) {
    this.#tree = tree
    this.#packing = packing
  }

  get count(): number {
    return this.#tree.count
  }

  at(rank: number): T | undefined {
    return this.#tree.at(rank, this.#packing.read)
  }

  slice(first: number, end: number): readonly T[] {
    return this.#tree.slice(first, end, this.#packing.read)
  }

  countBefore(isBefore: (one: T) => boolean): number {
    return this.#tree.countBefore((weight, nameOf) => isBefore(this.#packing.probe(weight, nameOf)))
  }

  rankOf(one: T): number {
    return this.#tree.rankOf(this.#packing.weightOf(one), this.#packing.nameOf(one))
  }

  find(one: T): T | undefined {
    const item = this.#tree.find(this.#packing.weightOf(one), this.#packing.nameOf(one))
    return item === undefined ? undefined : this.#packing.read(item)
  }

  add(one: T): void {
    this.#tree.put(this.#packing.weightOf(one), this.#packing.nameOf(one), '')
  }

  remove(one: T): boolean {
    return this.#tree.put(this.#packing.weightOf(one), this.#packing.nameOf(one), undefined) !== undefined
  }

  freeSome(): boolean {
    return this.#tree.freeSome()
  }

  [Symbol.iterator](): Iterator<T> {
    return this.#tree.walk(this.#packing.read)
  }
}
