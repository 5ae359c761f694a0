// The SIMD loops, as WebAssembly. They use no relaxed instruction, so all CPUs give the same results.
import {
  constant,
  instantiate,
  noResult,
  op,
  present,
  varint,
  type WasmFunction,
} from '../../base/util/index.ts'
import { vectorLimits } from './contract.ts'

export const pageBytes = 65_536
export const pagesMax = 65_536
const unaligned = 0
const cacheLineBytes = 64
const needsSimd = 'vector indexes need a CPU with 128-bit SIMD instructions'

/** The exact kernel reads this many elements in each round, so zeros must fill its operands up to a multiple of it. */
export const exactRoundLength = 8
/** The memory of the exact kernel: the two lanes of the result, then the operands. */
const leftStart = cacheLineBytes
const rightStart = leftStart + 8 * vectorLimits.dimensionsMax

/** The memory of a code kernel: a list of row numbers, their products, one word that is never read, then the rows. */
export const batchLengthMax: number = 2 * vectorLimits.mMax
export const productsStart: number = 4 * batchLengthMax
const unreadStart = 2 * productsStart
export const rowsStart: number = unreadStart + cacheLineBytes
/** A row has a header, which the kernel skips, and then whole rounds of signed bytes. */
export const headerBytes = 32
export const codeRoundBytes = 32

/** Sums over two operands of one precision, in double precision. */
export interface ExactKernel {
  readonly left: Float32Array | Float64Array
  readonly right: Float32Array | Float64Array
  /** The result of a function is the sum of these two numbers. */
  readonly lanes: Float64Array
  readonly product: (length: number) => void
  readonly squaredDifference: (length: number) => void
}

export interface CodeKernel {
  readonly memory: { readonly buffer: ArrayBufferLike; grow(pageCount: number): number }
  /** Writes the inner products of the row `origin` with the first `count` listed rows. `count` is positive. */
  readonly products: (origin: number, count: number) => void
}

/** Returns the kernels for floats and for doubles, which share one memory. */
export function createExactKernels(): { readonly floats: ExactKernel; readonly doubles: ExactKernel } {
  const functions = [4, 8].flatMap((size) => [exactSum('product', size), exactSum('squaredDifference', size)])
  const pageCount = Math.ceil((2 * rightStart) / pageBytes)
  const exported = present(instantiate(pageCount, functions), needsSimd)
  const { buffer } = (exported as { readonly memory: { readonly buffer: ArrayBuffer } }).memory
  const sum = (name: string) => present((exported as Record<string, (length: number) => void>)[name], name)
  const kernel = (Operand: Float32ArrayConstructor | Float64ArrayConstructor): ExactKernel => ({
    left: new Operand(buffer, leftStart, vectorLimits.dimensionsMax),
    right: new Operand(buffer, rightStart, vectorLimits.dimensionsMax),
    lanes: new Float64Array(buffer, 0, 2),
    product: sum(`product${Operand.BYTES_PER_ELEMENT}`),
    squaredDifference: sum(`squaredDifference${Operand.BYTES_PER_ELEMENT}`),
  })
  return { floats: kernel(Float32Array), doubles: kernel(Float64Array) }
}

function exactSum(kind: 'product' | 'squaredDifference', elementBytes: number): WasmFunction {
  const [length, at, difference, firstSum] = [0, 1, 2, 3] as const
  // Four sums let four additions run at once.
  const sums = [0, 1, 2, 3].map((i) => firstSum + i)
  const pair = (offset: number) =>
    elementBytes === 8
      ? load(op.vectorLoad, at, offset)
      : [...load(op.vectorLoadLow, at, offset), ...op.f64x2PromoteLow]
  const round = sums.flatMap((sum, i) => [
    ...pair(leftStart + 2 * i * elementBytes),
    ...pair(rightStart + 2 * i * elementBytes),
    ...(kind === 'product' ? [] : [...op.f64x2Subtract, op.tee, difference, op.get, difference]),
    ...[...op.f64x2Multiply, op.get, sum, ...op.f64x2Add, op.set, sum],
  ])
  const end = [op.get, length, ...constant(elementBytes), op.multiply]
  const total = sums.flatMap((sum, i) => [op.get, sum, ...(i === 0 ? [] : op.f64x2Add)])
  const code = [
    ...repeat(round, at, exactRoundLength * elementBytes, end),
    ...[...constant(0), ...total, ...op.vectorStore, unaligned, 0],
  ]
  return {
    name: kind + elementBytes,
    parameterCount: 1,
    hasResult: false,
    localCount: 1,
    vectorCount: 5,
    code,
  }
}

/** Returns a kernel with a memory of its own. Throws a `RangeError` if the process has no address space for that. */
export function createCodeKernel(rowBytes: number): CodeKernel {
  const [origin, count, entry, row, rowEnd, other, touched, sum] = [0, 1, 2, 3, 4, 5, 6, 7] as const
  const addressOf = (number: number[]) => [
    ...number,
    ...constant(rowBytes),
    op.multiply,
    ...constant(rowsStart),
    op.add,
  ]
  const eachRow = (bytesRead: number, body: number[]) => {
    const enter = [
      ...addressOf(load([op.load], entry, 0)),
      op.tee,
      row,
      ...constant(bytesRead),
      op.add,
      op.set,
      rowEnd,
    ]
    const listEnd = [op.get, count, ...constant(4), op.multiply]
    return [...constant(0), op.set, entry, ...repeat([...enter, ...body], entry, 4, listEnd)]
  }
  // WebAssembly has no prefetch. Reading a word of each cache line first lets the misses of all rows overlap.
  const touch = (address: number) => [
    ...load([op.load], address, 0),
    op.get,
    touched,
    op.xor,
    op.set,
    touched,
  ]
  const touchAll = eachRow(rowBytes - 4, [
    ...touch(rowEnd),
    ...repeat(touch(row), row, cacheLineBytes, [op.get, rowEnd]),
  ])
  const eightProducts = (i: number) => [
    ...load(op.i16x8LoadSignedBytes, row, headerBytes + 8 * i),
    ...load(op.i16x8LoadSignedBytes, other, headerBytes + 8 * i),
    ...op.i32x4DotI16x8,
  ]
  const round = [
    ...[0, 1, 2, 3].flatMap((i) => [...eightProducts(i), ...(i === 0 ? [] : op.i32x4Add)]),
    ...[op.get, sum, ...op.i32x4Add, op.set, sum],
    ...[op.get, other, ...constant(codeRoundBytes), op.add, op.set, other],
  ]
  const total = [0, 1, 2, 3].flatMap((lane) => [
    op.get,
    sum,
    ...op.i32x4Lane,
    lane,
    ...(lane === 0 ? [] : [op.add]),
  ])
  const multiplyAll = eachRow(rowBytes - headerBytes, [
    ...[...addressOf([op.get, origin]), op.set, other, ...constant(0), ...op.i32x4Splat, op.set, sum],
    ...repeat(round, row, codeRoundBytes, [op.get, rowEnd]),
    ...[op.get, entry, ...total, op.store, unaligned, ...varint(productsStart)],
  ])
  const code = [
    ...touchAll,
    ...multiplyAll,
    ...constant(unreadStart),
    op.get,
    touched,
    op.store,
    unaligned,
    0,
  ]
  const products = {
    name: 'products',
    parameterCount: 2,
    hasResult: false,
    localCount: 5,
    vectorCount: 1,
    code,
  }
  return present(instantiate(1, [products], pagesMax), needsSimd) as CodeKernel
}

function load(instruction: readonly number[], address: number, offset: number): number[] {
  return [op.get, address, ...instruction, unaligned, ...varint(offset)]
}

/** Returns `do { body } while ((counter += step) < end)`. */
function repeat(body: readonly number[], counter: number, step: number, end: readonly number[]): number[] {
  const next = [
    op.get,
    counter,
    ...constant(step),
    op.add,
    op.tee,
    counter,
    ...end,
    op.isBelow,
    op.branchIf,
    0,
  ]
  return [op.loop, noResult, ...body, ...next, op.end]
}
