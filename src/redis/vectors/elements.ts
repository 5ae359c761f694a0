// Vectors as values: how they are read, checked and hashed. Blobs are little-endian, as WebAssembly and the supported CPUs are.
import { type Elements, type ElementType, type Vector, type VectorShape, vectorLimits } from './contract.ts'

interface ElementArray {
  readonly BYTES_PER_ELEMENT: number
  new (buffer: ArrayBuffer, offset: number, length: number): Elements
}

const arrays: Record<ElementType, ElementArray> = {
  FLOAT32: Float32Array,
  FLOAT64: Float64Array,
  FLOAT16: Float16Array,
  BFLOAT16: Uint16Array,
  INT8: Int8Array,
  UINT8: Uint8Array,
}
/** Below this length, a loop is faster than the view that a native copy needs. */
const nativeCopyLengthMin = 24

const float = new Float32Array(1)
const floatBits = new Uint32Array(float.buffer)
const checked = new Float64Array(vectorLimits.dimensionsMax)

export function blobSizeOf({ type, dimensions }: VectorShape): number {
  return dimensions * arrays[type].BYTES_PER_ELEMENT
}

export function allocateElements(type: ElementType, length: number): Elements {
  const size = blobSizeOf({ type, dimensions: length })
  return new arrays[type](new ArrayBuffer(4 * Math.ceil(size / 4)), 0, length)
}

/** Returns a vector with a copy of the blob, or the problem with it. A string has one character for each byte. */
export function vectorFromBlob(shape: VectorShape, blob: Uint8Array | string): Vector | string {
  const size = blobSizeOf(shape)
  if (blob.length !== size) return `the vector has ${blob.length} bytes, but ${size} are expected`
  const elements = allocateElements(shape.type, shape.dimensions)
  const bytes = new Uint8Array(elements.buffer)
  if (typeof blob !== 'string') bytes.set(blob)
  else for (let i = 0; i < size; i++) bytes[i] = blob.charCodeAt(i)
  return checkedVector(shape.type, elements)
}

/** Returns a vector with the numbers rounded to its type, or the problem with them. Integer types round nothing. */
export function vectorFromNumbers(
  { type, dimensions }: VectorShape,
  numbers: ArrayLike<number>,
): Vector | string {
  if (numbers.length !== dimensions)
    return `the vector has ${numbers.length} elements, but ${dimensions} are expected`
  const elements = allocateElements(type, dimensions)
  if (type !== 'BFLOAT16') elements.set(numbers)
  else for (let i = 0; i < dimensions; i++) elements[i] = bfloatBits(numbers[i] as number)
  if (type === 'INT8' || type === 'UINT8') {
    const wrong = elements.findIndex((element, i) => element !== numbers[i])
    if (wrong >= 0) return `element ${wrong} of the vector is not an integer in the range of ${type}`
  }
  return checkedVector(type, elements)
}

function checkedVector(type: ElementType, elements: Elements): Vector | string {
  const { length } = elements
  widen(type, elements, 0, length, checked)
  for (let i = 0; i < length; i++) {
    if (Math.abs(checked[i] as number) <= vectorLimits.magnitudeMax) continue
    return `element ${i} of the vector is not a finite ${type} with a magnitude of at most ${vectorLimits.magnitudeMax}`
  }
  return { type, elements }
}

/** Returns the upper half of a float, rounded to the nearest even one. */
function bfloatBits(value: number): number {
  float[0] = value
  const bits = floatBits[0] as number
  return Number.isNaN(value) ? 0x7fc0 : (bits + 0x7fff + ((bits >>> 16) & 1)) >>> 16
}

/** Writes the values of `length` elements, which begin at `first`, to the start of `target`. */
export function widen(
  type: ElementType,
  source: Elements,
  first: number,
  length: number,
  target: Float32Array | Float64Array,
): void {
  if (type === 'BFLOAT16') {
    for (let i = 0; i < length; i++) {
      floatBits[0] = (source[first + i] as number) << 16
      target[i] = float[0] as number
    }
  } else if (length >= nativeCopyLengthMin) target.set(source.subarray(first, first + length))
  else for (let i = 0; i < length; i++) target[i] = source[first + i] as number
}

/** Returns a hash of the bytes, from 1 to 2^52. Saved graphs contain it, so a change needs a new version of their format. */
export function hashOf({ elements }: Vector): number {
  const words = new Int32Array(elements.buffer)
  let low = 0x243f6a88
  let high = 0x13198a2e
  for (let i = 0; i < words.length + 2; i++) {
    // Two rounds without input spread the last word over both halves.
    low = Math.imul(low ^ (i < words.length ? (words[i] as number) : 0), 0x9e3779b1)
    low ^= low >>> 15
    high = Math.imul(high + low, 0x85ebca6b)
    high ^= high >>> 13
  }
  return (low >>> 12) * 2 ** 32 + (high >>> 0) + 1
}
