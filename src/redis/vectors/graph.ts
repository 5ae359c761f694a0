import { assert } from '../../base/util/index.ts'
import { IntegerMap } from './integer-map.ts'
import { none } from './nodes.ts'
import { Rows } from './rows.ts'

export const levelMax = 24
/** A leaving node keeps its links, so that searches pass through it, but no new link leads to it. */
export const [outside, linked, leaving] = [0, 1, 2] as const
/** `saveAt` is the number of the first save that includes the node. `retriedAt` is 1 if it was relinked and nothing led to it. */
const [stateAt, levelAt, inDegreeAt, saveAt, retriedAt] = [0, 1, 2, 3, 4] as const
const factCount = 5
const never = 2 ** 31 - 1

/** The links of an HNSW graph. A list of links is a count, followed by room for `capacityAt` nodes. */
export class Graph {
  /** A node of the highest level, or `none`. */
  entry: number = none
  /** The nodes that are linked or leaving. */
  size = 0
  /** Whether some nodes are restored ones without a vector. */
  hasGhosts = false
  /** Depends on all vectors that were ever linked, so it tells the saves of different graphs apart. */
  fingerprint = 0
  readonly m: number
  readonly #base: Rows<Int32Array>
  /** The lists of the levels above 0, one after the other. */
  readonly #upper = new IntegerMap<Int32Array>()
  readonly #facts = new Rows(factCount, (length) => new Int32Array(length))
  #saveCount = 0

  constructor(m: number) {
    this.m = m
    this.#base = new Rows(1 + 2 * m, (length) => new Int32Array(length))
  }

  /** Returns the mean size of a node. One node in `m - 1` has a list above level 0. */
  bytesPerNode(): number {
    return 4 * this.#base.width + 4 * factCount + Math.ceil(this.#upperListBytes() / (this.m - 1))
  }

  allocatedBytes(): number {
    return this.#base.allocatedBytes + this.#facts.allocatedBytes + this.#upper.size * this.#upperListBytes()
  }

  capacityAt(level: number): number {
    return level === 0 ? 2 * this.m : this.m
  }

  /** Prepares the rows of a new node, which is outside the graph. */
  reserve(node: number): void {
    this.#base.ensure(node)
    this.#facts.ensure(node)
  }

  /** Puts a node without links into the graph. Saves skip it until `complete`. */
  enter(node: number, level: number): void {
    assert(this.stateOf(node) === outside, 'a node enters the graph once')
    this.size++
    this.#setFact(node, stateAt, linked)
    this.#setFact(node, saveAt, never)
    this.#setFact(node, retriedAt, 0)
    this.setLevel(node, level)
  }

  complete(node: number, hash: number): void {
    this.#setFact(node, saveAt, this.#saveCount + 1)
    this.fingerprint = (Math.imul(this.fingerprint, 31) + (hash >>> 0)) >>> 0
  }

  markLeaving(node: number): void {
    this.#setFact(node, stateAt, leaving)
  }

  exit(node: number): void {
    assert(
      this.inDegreeOf(node) === 0 && node !== this.entry,
      'nothing leads to a node that leaves the graph',
    )
    this.size--
    this.#setFact(node, stateAt, outside)
    this.setLevel(node, 0)
  }

  /** Returns a test for the nodes that are complete now. A later node would be saved without the links that lead to it. */
  beginSave(): (node: number) => boolean {
    const number = ++this.#saveCount
    return (node) => this.stateOf(node) !== outside && this.#fact(node, saveAt) <= number
  }

  stateOf(node: number): number {
    return this.#fact(node, stateAt)
  }

  levelOf(node: number): number {
    return this.#fact(node, levelAt)
  }

  /** Sets the top level of a node, and empties its lists above level 0. */
  setLevel(node: number, level: number): void {
    this.#setFact(node, levelAt, level)
    if (level === 0) this.#upper.delete(node)
    else this.#upper.set(node, new Int32Array(level * (1 + this.m)))
  }

  /** Whether a link on this level may lead to the node. */
  isTarget(node: number, level: number): boolean {
    return this.stateOf(node) === linked && (level === 0 || this.levelOf(node) >= level)
  }

  /** Returns the number of links on level 0 that lead to the node. */
  inDegreeOf(node: number): number {
    return this.#fact(node, inDegreeAt)
  }

  /** Whether no link leads to the node. It is true once, until the node has had a link again. */
  takeOrphan(node: number): boolean {
    if (this.inDegreeOf(node) > 0 || this.#fact(node, retriedAt) === 1) return false
    this.#setFact(node, retriedAt, 1)
    return true
  }

  /** Returns the array that has a list at `startOf`. For a level that the node lacks, the count there is undefined. */
  arrayOf(node: number, level: number): Int32Array | undefined {
    return level === 0 ? this.#base.pageOf(node) : this.#upper.get(node)
  }

  startOf(node: number, level: number): number {
    return level === 0 ? this.#base.startOf(node) : (level - 1) * (1 + this.m)
  }

  linksOf(node: number, level: number): number[] {
    const array = this.arrayOf(node, level)
    const start = this.startOf(node, level)
    const links: number[] = []
    for (let i = 1; array !== undefined && i <= (array[start] ?? 0); i++)
      links.push(array[start + i] as number)
    return links
  }

  setLinks(node: number, level: number, links: readonly number[]): void {
    for (const old of level === 0 ? this.linksOf(node, 0) : [])
      this.#setFact(old, inDegreeAt, this.inDegreeOf(old) - 1)
    const array = this.arrayOf(node, level) as Int32Array
    array[this.startOf(node, level)] = 0
    for (const link of links) this.addLink(node, level, link)
  }

  addLink(node: number, level: number, link: number): void {
    const array = this.arrayOf(node, level) as Int32Array
    const start = this.startOf(node, level)
    const count = (array[start] as number) + 1
    assert(count <= this.capacityAt(level), 'a list of links exists and has room')
    array[start] = count
    array[start + count] = link
    if (level > 0) return
    this.#setFact(link, inDegreeAt, this.inDegreeOf(link) + 1)
    this.#setFact(link, retriedAt, 0)
  }

  #fact(node: number, column: number): number {
    return this.#facts.pageOf(node)[this.#facts.startOf(node) + column] as number
  }

  #setFact(node: number, column: number, value: number): void {
    this.#facts.pageOf(node)[this.#facts.startOf(node) + column] = value
  }

  #upperListBytes(): number {
    const objectBytes = 250
    return objectBytes + 4 * (1 + this.m)
  }
}
