import { assert } from '../../base/util/index.ts'
import { type Vector, vectorLimits } from './contract.ts'
import { IdList } from './id-list.ts'
import { IntegerMap } from './integer-map.ts'
import { NumberRows } from './rows.ts'
import type { Space } from './space.ts'

export const none = -1
/** The hash of a node that no vector can find. */
export const noHash = 0
/** A row has the hash, then the only id or one of the marks below. The row of a free node has the next free node as its hash. */
const [hashAt, idAt] = [0, 1] as const
const [unused, several, withoutVector, free] = [-1, -2, -3, -4] as const
/** An estimate for one entry of a `Map`, with its spare room. */
const entryBytes = 48

/** The nodes by their content, and which documents have which nodes. The number of a node is reused after `release`. */
export class Nodes {
  /** All node numbers are below it. */
  end = 0
  /** The nodes that have a document. */
  usedCount = 0
  #idCount = 0
  #firstFree = none
  #freeCount = 0
  readonly #space: Space
  readonly #table = new NumberRows(2)
  /** Of two different vectors with one hash, only the first is here. So crafted collisions cost no time. */
  readonly #byHash = new IntegerMap<number>()
  readonly #idLists = new IntegerMap<IdList>()
  readonly #byDocument = new IntegerMap<number | number[]>()

  constructor(space: Space) {
    this.#space = space
  }

  documentCount(): number {
    return this.#byDocument.size
  }

  usedBytes(): number {
    return (this.usedCount + this.#idCount) * entryBytes + this.usedCount * 16
  }

  allocatedBytes(): number {
    return (this.end + this.#idCount) * entryBytes + this.#table.rows.allocatedBytes
  }

  /** Returns the number of nodes that are not free. */
  count(): number {
    return this.end - this.#freeCount
  }

  isFull(): boolean {
    return this.count() >= vectorLimits.vectorsMax
  }

  /** Returns a new node, which has no vector yet. */
  allocate(): number {
    assert(!this.isFull(), 'a full index gets no node')
    let node = this.#firstFree
    if (node === none) {
      node = this.end++
      this.#table.rows.ensure(node)
    } else {
      this.#firstFree = this.#table.get(node, hashAt)
      this.#freeCount--
    }
    this.#table.set(node, hashAt, noHash)
    this.#table.set(node, idAt, withoutVector)
    return node
  }

  release(node: number): void {
    assert(
      !this.isUsed(node) && this.#table.get(node, idAt) !== free,
      'a released node is neither used nor free',
    )
    this.setHash(node, noHash)
    this.#table.set(node, hashAt, this.#firstFree)
    this.#table.set(node, idAt, free)
    this.#firstFree = node
    this.#freeCount++
  }

  hashOf(node: number): number {
    return this.#table.get(node, hashAt)
  }

  setHash(node: number, hash: number): void {
    if (this.#byHash.get(this.hashOf(node)) === node) this.#byHash.delete(this.hashOf(node))
    this.#table.set(node, hashAt, hash)
    if (hash !== noHash && this.#byHash.get(hash) === undefined) this.#byHash.set(hash, node)
  }

  /** Returns the node that holds the vector or waits for it, or `none`. */
  find(hash: number, vector: Vector): number {
    const node = this.#byHash.get(hash)
    return node !== undefined && (!this.hasVector(node) || this.#space.holds(node, vector)) ? node : none
  }

  hasVector(node: number): boolean {
    return this.#table.get(node, idAt) > withoutVector
  }

  setVector(node: number, vector: Vector): void {
    this.#space.store(node, vector)
    this.#table.set(node, idAt, unused)
  }

  isUsed(node: number): boolean {
    const id = this.#table.get(node, idAt)
    return id >= 0 || id === several
  }

  /** Returns the smallest id of the node above `id`, or `none`. The id `none` is below all others. */
  idAfter(node: number, id: number): number {
    const only = this.#table.get(node, idAt)
    if (only === several) return (this.#idLists.get(node) as IdList).after(id)
    return only > id ? only : none
  }

  ofDocument(id: number): readonly number[] {
    const nodes = this.#byDocument.get(id) ?? []
    return typeof nodes === 'number' ? [nodes] : nodes
  }

  /** Whether any document has more than one node. */
  hasMultiples(): boolean {
    return this.#idCount > this.#byDocument.size
  }

  attach(id: number, node: number): void {
    if (this.idAfter(node, id - 1) === id) return
    const only = this.#table.get(node, idAt)
    if (only === unused) this.usedCount++
    if (only >= 0) this.#idLists.set(node, new IdList(only))
    this.#idLists.get(node)?.add(id)
    this.#table.set(node, idAt, only === unused ? id : several)
    const nodes = this.#byDocument.get(id)
    if (typeof nodes === 'object') nodes.push(node)
    else this.#byDocument.set(id, nodes === undefined ? node : [nodes, node])
    this.#idCount++
  }

  /** Removes a document. Returns the nodes that no document has any more. */
  detach(id: number): number[] {
    const nodes = this.ofDocument(id)
    this.#byDocument.delete(id)
    this.#idCount -= nodes.length
    for (const node of nodes) {
      const list = this.#idLists.get(node)
      list?.remove(id)
      const first = list?.after(none) ?? unused
      if (list !== undefined && list.after(first) !== none) continue
      this.#idLists.delete(node)
      this.#table.set(node, idAt, first)
    }
    const left = nodes.filter((node) => !this.isUsed(node))
    this.usedCount -= left.length
    return left
  }
}
