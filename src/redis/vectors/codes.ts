import type { Metric } from './contract.ts'
import {
  batchLengthMax,
  type CodeKernel,
  codeRoundBytes,
  createCodeKernel,
  headerBytes,
  pageBytes,
  pagesMax,
  productsStart,
  rowsStart,
} from './kernels.ts'

/** Stands for the query where a node is expected. Its code is in row 0, and that of a node in the row after its number. */
export const queryNode = -1
/** The doubles of a header: the unit of the bytes, the squared length of the code, its error, and its term of the IP distance. */
const [unitAt, squareAt, errorAt, termAt] = [0, 1, 2, 3] as const
/** An estimate is used if the two codes are this many times further apart than their errors together. */
const trustFactor = 6
/** A bound for the relative rounding error of a sum of doubles, with a wide margin. */
const roundingError = 1e-10
/** The squares of smaller elements lose their precision. */
const magnitudeMin = 1e-140

/**
 * Copies of the vectors with one byte for each element. A code is the difference of a vector from a fixed center, in a unit of
 * its own, so neither the offset nor the scale of the data costs precision. For COSINE, the vector is normalized first. The error
 * of a code is its Euclidean distance from the true difference. The triangle inequality turns it into bounds for distances.
 */
export class Codes {
  /** Nodes from this number on have no code, because the memory could not grow. */
  nodeEnd: number
  readonly rowBytes: number
  readonly #metric: Metric
  readonly #center: Float64Array
  readonly #centerSquare: number
  readonly #kernel: CodeKernel
  readonly #list: Int32Array
  readonly #products: Int32Array
  #bytes: Int8Array
  #doubles: Float64Array

  /** Throws a `RangeError` if the process has no room for another WebAssembly memory. */
  constructor(metric: Metric, center: Float64Array) {
    this.rowBytes = headerBytes + codeRoundBytes * Math.ceil(center.length / codeRoundBytes)
    this.nodeEnd = Math.floor(((pagesMax - 1) * pageBytes - rowsStart) / this.rowBytes) - 1
    this.#metric = metric
    this.#center = center
    this.#centerSquare = center.reduce((sum, value) => sum + value * value, 0)
    this.#kernel = createCodeKernel(this.rowBytes)
    const { buffer } = this.#kernel.memory
    this.#list = new Int32Array(buffer, 0, batchLengthMax)
    this.#products = new Int32Array(buffer, productsStart, batchLengthMax)
    this.#bytes = new Int8Array(buffer, rowsStart)
    this.#doubles = new Float64Array(buffer, rowsStart)
  }

  allocatedBytes(): number {
    return rowsStart + this.#bytes.length
  }

  /** Stores the code of a node, and overwrites `values`. A vector of NaN gets a code that is never trusted. */
  encode(node: number, values: Float64Array): void {
    if (!this.#reserve(node)) return
    const center = this.#center
    const bytes = this.#bytes
    let largest = 0
    let alongCenter = 0
    for (let i = 0; i < center.length; i++) {
      const value = (values[i] as number) - (center[i] as number)
      values[i] = value
      if (Math.abs(value) > largest) largest = Math.abs(value)
      alongCenter += value * (center[i] as number)
    }
    const unit = Math.max(largest, magnitudeMin) / 127
    const perUnit = 1 / unit
    const start = (node + 1) * this.rowBytes + headerBytes
    let square = 0
    let errorSquare = 0
    for (let i = 0; i < center.length; i++) {
      const scaled = (values[i] as number) * perUnit
      const byte = Math.floor(scaled + 0.5)
      bytes[start + i] = byte
      square += byte * byte
      errorSquare += (scaled - byte) * (scaled - byte)
    }
    const header = this.#headerOf(node)
    this.#doubles[header + unitAt] = unit
    this.#doubles[header + squareAt] = square * unit * unit
    this.#doubles[header + errorAt] =
      unit * (Math.sqrt(errorSquare) + Math.sqrt(roundingError * (square + 1)))
    this.#doubles[header + termAt] = (1 - this.#centerSquare) / 2 - alongCenter
  }

  /** Writes an estimate of the distance to each node, or NaN where the codes are too coarse for that. */
  estimate(origin: number, nodes: Int32Array, count: number, distances: Float64Array): void {
    this.#multiply(origin, nodes, count)
    const doubles = this.#doubles
    const from = this.#headerOf(origin)
    const unit = doubles[from + unitAt] as number
    const square = doubles[from + squareAt] as number
    const error = doubles[from + errorAt] as number
    const term = doubles[from + termAt] as number
    const isInner = this.#metric === 'IP'
    const factor = this.#metric === 'COSINE' ? 0.5 : 1
    for (let i = 0; i < count; i++) {
      const node = nodes[i] as number
      distances[i] = NaN
      if (node >= this.nodeEnd) continue
      const to = this.#headerOf(node)
      const product = unit * (doubles[to + unitAt] as number) * (this.#products[i] as number)
      const gapSquare = square + (doubles[to + squareAt] as number) - 2 * product
      const gapMin = trustFactor * (error + (doubles[to + errorAt] as number))
      if (gapSquare > gapMin * gapMin)
        distances[i] = isInner ? term + (doubles[to + termAt] as number) - product : factor * gapSquare
    }
  }

  /** Writes for each node a number that its exact distance is not below, or NaN. */
  bound(origin: number, nodes: Int32Array, count: number, bounds: Float64Array): void {
    this.#multiply(origin, nodes, count)
    const doubles = this.#doubles
    const from = this.#headerOf(origin)
    const unit = doubles[from + unitAt] as number
    const square = doubles[from + squareAt] as number
    const error = doubles[from + errorAt] as number
    for (let i = 0; i < count; i++) {
      const node = nodes[i] as number
      bounds[i] = NaN
      if (node >= this.nodeEnd) continue
      const to = this.#headerOf(node)
      const product = unit * (doubles[to + unitAt] as number) * (this.#products[i] as number)
      const otherSquare = doubles[to + squareAt] as number
      const otherError = doubles[to + errorAt] as number
      if (this.#metric === 'IP') {
        const slack = error * (Math.sqrt(otherSquare) + otherError) + otherError * Math.sqrt(square)
        const rounding = roundingError * (1 + this.#centerSquare + square + otherSquare)
        bounds[i] =
          (doubles[from + termAt] as number) + (doubles[to + termAt] as number) - product - slack - rounding
      } else {
        const gap = Math.max(0, Math.sqrt(square + otherSquare - 2 * product) - error - otherError)
        bounds[i] = this.#metric === 'L2' ? gap * gap : (gap * gap) / 2 - roundingError
      }
    }
  }

  #multiply(origin: number, nodes: Int32Array, count: number): void {
    for (let i = 0; i < count; i++) {
      const node = nodes[i] as number
      this.#list[i] = node < this.nodeEnd ? node + 1 : 0
    }
    if (count > 0) this.#kernel.products(origin + 1, count)
  }

  #headerOf(node: number): number {
    return (node + 1) * (this.rowBytes >> 3)
  }

  /** Returns whether the memory has a row for the node, after growing it by at least an eighth if needed. */
  #reserve(node: number): boolean {
    if (node >= this.nodeEnd) return false
    const missingBytes = (node + 2) * this.rowBytes - this.#bytes.length
    if (missingBytes <= 0) return true
    const { memory } = this.#kernel
    const pageCount = this.allocatedBytes() / pageBytes
    try {
      memory.grow(
        Math.min(pagesMax - pageCount, Math.ceil(Math.max(missingBytes / pageBytes, pageCount / 8))),
      )
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      this.nodeEnd = Math.floor(this.#bytes.length / this.rowBytes) - 1
      return false
    }
    this.#bytes = new Int8Array(memory.buffer, rowsStart)
    this.#doubles = new Float64Array(memory.buffer, rowsStart)
    return true
  }
}
