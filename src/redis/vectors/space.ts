import { assert } from '../../base/util/index.ts'
import { Codes, queryNode } from './codes.ts'
import { type Elements, type Vector, type VectorOptions, vectorLimits } from './contract.ts'
import { allocateElements, blobSizeOf, widen } from './elements.ts'
import { createExactKernels, type ExactKernel, exactRoundLength } from './kernels.ts'
import { NumberRows, Rows } from './rows.ts'

/** Shorter vectors get no codes: a byte for each of a few elements tells too few points apart. */
const codedDimensionsMin = 16
/** An index gets codes when its vectors have this many elements, or when it has this many vectors. */
const codedElementsMin = 128 * 1024
const codedVectorsMin = 512
const encodedElementsPerCall = 4_096
/** Work is counted in rough nanoseconds. */
const workPerStep = 1_000_000

/** Distances are measured from a node or from a query. */
export type Origin = number | Vector

/** The state of an index whose codes are not complete yet. `center` is the mean of the first `centerCount` vectors. */
interface Preparation {
  readonly uncoded: Set<number>
  readonly center: Float64Array
  centerCount: number
  codes?: Codes
}

/** All indexes share the exact kernels. `operandOwner` tells whose origin their left operand holds, and keeps no index alive. */
const kernels = createExactKernels()
let operandOwner: symbol | undefined
const values = new Float64Array(vectorLimits.dimensionsMax)
const oneNode = new Int32Array(1)
const oneDistance = new Float64Array(1)

/** The vectors of the nodes, and the distances between them. It also counts the work of a step. */
export class Space {
  readonly #options: VectorOptions
  readonly #vectors: Rows<Elements>
  /** The squared lengths, for COSINE. */
  readonly #squares = new NumberRows(1)
  readonly #kernel: ExactKernel
  readonly #owner = Symbol()
  #operand: Origin | undefined
  #operandSquare = 0
  #codes: Codes | undefined
  #codedQuery: Vector | undefined
  #preparation: Preparation | undefined
  #work = 0
  readonly #exactWork: number
  readonly #estimateWork: number

  constructor(options: VectorOptions) {
    const { type, dimensions } = options
    this.#options = options
    this.#vectors = new Rows(dimensions, (length) => allocateElements(type, length))
    this.#kernel = type === 'FLOAT64' ? kernels.doubles : kernels.floats
    if (dimensions >= codedDimensionsMin)
      this.#preparation = { uncoded: new Set(), center: new Float64Array(dimensions), centerCount: 0 }
    this.#exactWork = 150 + (type === 'FLOAT32' || type === 'FLOAT64' ? 1 : 3) * dimensions
    this.#estimateWork = 80 + (dimensions >> 2)
  }

  spend(work: number): void {
    this.#work += work
  }

  /** Whether the caller must yield now. A true result begins the next step. */
  endsStep(): boolean {
    if (this.#work < workPerStep) return false
    this.#work = 0
    return true
  }

  /** Returns how many nodes can be measured exactly in one step. */
  exactCountPerStep(): number {
    return Math.ceil(workPerStep / this.#exactWork)
  }

  bytesPerVector(): number {
    return blobSizeOf(this.#options) + 8 + (this.#codes?.rowBytes ?? 0)
  }

  allocatedBytes(): number {
    return (
      this.#vectors.allocatedBytes + this.#squares.rows.allocatedBytes + (this.#codes?.allocatedBytes() ?? 0)
    )
  }

  assertFits({ type, elements }: Vector): void {
    assert(
      type === this.#options.type && elements.length === this.#options.dimensions,
      'a vector has the shape of its index',
    )
  }

  store(node: number, vector: Vector): void {
    this.#vectors.ensure(node)
    this.#vectors.pageOf(node).set(vector.elements, this.#vectors.startOf(node))
    this.#operand = undefined
    if (this.#options.metric === 'COSINE') {
      this.#loadOperand(vector)
      this.#squares.rows.ensure(node)
      this.#squares.set(node, 0, this.#operandSquare)
    }
    this.#codes?.encode(node, this.#valuesOf(node))
    if (this.#preparation !== undefined) this.#prepareCodes(this.#preparation, node)
  }

  holds(node: number, { elements }: Vector): boolean {
    const page = this.#vectors.pageOf(node)
    const start = this.#vectors.startOf(node)
    for (let i = 0; i < elements.length; i++) if (page[start + i] !== elements[i]) return false
    return true
  }

  exact(origin: Origin, node: number): number {
    const { metric, dimensions } = this.#options
    const { right, lanes, product, squaredDifference } = this.#kernel
    this.#work += this.#exactWork
    this.#loadOperand(origin)
    this.#widen(node, right)
    if (metric === 'L2') squaredDifference(dimensions)
    else product(dimensions)
    const sum = (lanes[0] as number) + (lanes[1] as number)
    if (metric === 'COSINE') return cosineDistance(sum, this.#operandSquare, this.#squares.get(node, 0))
    return metric === 'L2' ? sum : 1 - sum
  }

  /** Writes the distance to each node: an estimate where the codes allow one and `isExact` is false, or else the exact one. */
  measure(origin: Origin, nodes: Int32Array, count: number, distances: Float64Array, isExact = false): void {
    const codes = isExact ? undefined : this.#codesFor(origin, count)
    codes?.estimate(typeof origin === 'number' ? origin : queryNode, nodes, count, distances)
    for (let i = 0; i < count; i++) {
      if (codes === undefined || Number.isNaN(distances[i]))
        distances[i] = this.exact(origin, nodes[i] as number)
    }
  }

  measureOne(origin: Origin, node: number): number {
    oneNode[0] = node
    this.measure(origin, oneNode, 1, oneDistance)
    return oneDistance[0] as number
  }

  /** Writes for each node a number that its exact distance is not below, or NaN if none is known. */
  bound(query: Vector, nodes: Int32Array, count: number, bounds: Float64Array): void {
    const codes = this.#codesFor(query, count)
    if (codes === undefined) bounds.fill(NaN, 0, count)
    else codes.bound(queryNode, nodes, count, bounds)
  }

  /** Returns the typical error of `measure` for a node. Rounding errors have random directions, so it is far below the bound. */
  noiseOf(query: Vector, node: number): number {
    const codes = this.#codesFor(query, 2)
    if (codes === undefined) return 0
    oneNode[0] = node
    codes.estimate(queryNode, oneNode, 1, oneDistance)
    const estimate = oneDistance[0] as number
    codes.bound(queryNode, oneNode, 1, oneDistance)
    return Number.isNaN(estimate)
      ? 0
      : (estimate - (oneDistance[0] as number)) / Math.sqrt(this.#options.dimensions)
  }

  /** Returns the codes if the origin has one, and counts the work of `count` estimates. */
  #codesFor(origin: Origin, count: number): Codes | undefined {
    const codes = this.#codes
    if (codes === undefined) return undefined
    this.#work += count * this.#estimateWork
    if (typeof origin === 'number') return origin < codes.nodeEnd ? codes : undefined
    if (this.#codedQuery !== origin) codes.encode(queryNode, this.#valuesOf(origin))
    this.#codedQuery = origin
    return codes
  }

  /**
   * Does one vector's share of the way to codes. The first vectors give the center. Then each call encodes several of them, until
   * all have a code. An index that gets no memory for codes goes on with exact distances.
   */
  #prepareCodes(preparation: Preparation, node: number): void {
    const { metric, dimensions } = this.#options
    const { uncoded, center } = preparation
    uncoded.add(node)
    if (preparation.codes === undefined) {
      if (Number.isNaN(this.#valuesOf(node)[0])) return
      const weight = 1 / ++preparation.centerCount
      for (let i = 0; i < dimensions; i++)
        center[i] = (1 - weight) * (center[i] as number) + weight * (values[i] as number)
      if (uncoded.size < codedVectorsMin && uncoded.size * dimensions < codedElementsMin) return
      try {
        preparation.codes = new Codes(metric, center)
      } catch (error) {
        if (!(error instanceof RangeError)) throw error
        this.#preparation = undefined
        return
      }
    }
    for (const next of uncoded.values().take(1 + Math.ceil(encodedElementsPerCall / dimensions))) {
      preparation.codes.encode(next, this.#valuesOf(next))
      uncoded.delete(next)
    }
    if (uncoded.size > 0) return
    this.#codes = preparation.codes
    this.#preparation = undefined
  }

  /** Returns the values to encode, in a shared array. For COSINE they are normalized, or NaN if they have no usable length. */
  #valuesOf(origin: Origin): Float64Array {
    const { metric, dimensions } = this.#options
    this.#widen(origin, values)
    if (metric !== 'COSINE') return values
    let square = 0
    for (let i = 0; i < dimensions; i++) square += (values[i] as number) * (values[i] as number)
    const factor = square > 1e-280 ? 1 / Math.sqrt(square) : NaN
    for (let i = 0; i < dimensions; i++) values[i] = (values[i] as number) * factor
    return values
  }

  #loadOperand(origin: Origin): void {
    if (operandOwner === this.#owner && this.#operand === origin) return
    const { metric, dimensions } = this.#options
    const { left, right, lanes, product } = this.#kernel
    operandOwner = this.#owner
    this.#operand = origin
    for (let i = dimensions; i % exactRoundLength !== 0; i++) left[i] = right[i] = 0
    this.#widen(origin, left)
    if (metric !== 'COSINE') return
    if (typeof origin === 'number') this.#operandSquare = this.#squares.get(origin, 0)
    else {
      this.#widen(origin, right)
      product(dimensions)
      this.#operandSquare = (lanes[0] as number) + (lanes[1] as number)
    }
  }

  #widen(origin: Origin, target: Float32Array | Float64Array): void {
    const { type, dimensions } = this.#options
    if (typeof origin !== 'number') widen(type, origin.elements, 0, dimensions, target)
    else widen(type, this.#vectors.pageOf(origin), this.#vectors.startOf(origin), dimensions, target)
  }
}

function cosineDistance(product: number, square: number, otherSquare: number): number {
  if (square === 0 || otherSquare === 0) return 1
  // One root gives a vector the distance 0 from itself. Two roots avoid an overflow.
  const both = square * otherSquare
  const lengths =
    both > 1e-300 && both < Infinity ? Math.sqrt(both) : Math.sqrt(square) * Math.sqrt(otherSquare)
  return Math.min(2, Math.max(0, 1 - product / lengths))
}
