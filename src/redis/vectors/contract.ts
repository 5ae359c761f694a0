import type { Steps } from '../../base/util/index.ts'

export const vectorLimits = {
  dimensionsMax: 32_768,
  /** Distinct vectors in one index. */
  vectorsMax: 16_777_216,
  vectorsPerDocumentMax: 16_384,
  /** The largest magnitude of an element. Sums of squares stay finite below it. */
  magnitudeMax: 1e150,
  kMax: 1_000_000,
  mMax: 512,
  /** One step measures all neighbors of a node, so its time grows with this product. */
  mTimesDimensionsMax: 2_097_152,
  efConstructionMax: 4_096,
  efRuntimeMax: 1_000_000,
} as const

export const elementTypes = ['FLOAT32', 'FLOAT64', 'FLOAT16', 'BFLOAT16', 'INT8', 'UINT8'] as const
export type ElementType = (typeof elementTypes)[number]

/**
 * L2 is the square of the Euclidean distance, IP is 1 minus the inner product, and COSINE is 1 minus the cosine. A zero vector
 * has the cosine 0 with every vector.
 */
export const metrics = ['L2', 'IP', 'COSINE'] as const
export type Metric = (typeof metrics)[number]

export interface VectorShape {
  readonly type: ElementType
  readonly dimensions: number
}

export interface HnswOptions {
  readonly m: number
  readonly efConstruction: number
  readonly efRuntime: number
  readonly epsilon: number
}

export const hnswDefaults: HnswOptions = { m: 16, efConstruction: 200, efRuntime: 10, epsilon: 0.01 }

export interface VectorOptions extends VectorShape {
  readonly metric: Metric
  /** Undefined for a FLAT index. */
  readonly hnsw?: HnswOptions | undefined
}

/** BFLOAT16 has no array of its own, so its bits are in a `Uint16Array`. */
export type Elements = Float32Array | Float64Array | Float16Array | Uint16Array | Int8Array | Uint8Array

/** A valid vector, from `vectorFromBlob` or `vectorFromNumbers`. */
export interface Vector {
  readonly type: ElementType
  /** They begin their buffer, which zeros fill up to whole words of four bytes. */
  readonly elements: Elements
}

export interface QueryOptions {
  /** Whether a document may be in the result. It may be asked about any id, also twice. It must not change the index. */
  readonly accepts?: ((id: number) => boolean) | undefined
  /** Only these documents are measured, and the result is exact. Ids that the index lacks are skipped. */
  readonly candidates?: Iterable<number> | undefined
  /** Scans all vectors even if there is a graph. */
  readonly isExact?: boolean | undefined
  readonly efRuntime?: number | undefined
  readonly epsilon?: number | undefined
}

/** Documents by ascending distance, then by ascending id. A document has the distance of its nearest vector. */
export interface Neighbors {
  readonly ids: Float64Array
  readonly distances: Float64Array
}

export interface VectorStatistics {
  readonly documentCount: number
  /** Equal vectors count once. */
  readonly vectorCount: number
  /** Vectors that wait to be linked into the graph. Each query scans them. */
  readonly unlinkedCount: number
  /** Vectors without a document that the graph still holds. */
  readonly deletedCount: number
  /** Memory of the present vectors and ids, which falls at each removal. */
  readonly usedBytes: number
  /** Memory with the free rows, which later vectors reuse. */
  readonly allocatedBytes: number
}

/**
 * Any call may come between two steps of a query, and a query may be abandoned. It considers each document that is in the index
 * from its first step to its last. Other documents may be in the result unless `accepts` rejects them.
 */
export interface VectorIndex {
  /** Adds one vector to a document. Returns the problem if a limit refuses it; the earlier vectors of the document then stay. */
  add(id: number, vector: Vector): string | undefined
  /** Removes all vectors of a document, if it has any. */
  remove(id: number): void
  has(id: number): boolean
  /** Returns the `k` nearest documents, and fewer only if fewer are accepted. `problemWithQuery` must have passed the numbers. */
  nearest(query: Vector, k: number, options?: QueryOptions): Steps<Neighbors>
  /** Returns the documents whose distance is at most `radius`. */
  within(query: Vector, radius: number, options?: QueryOptions): Steps<Neighbors>
  /** Whether `maintain` has work. */
  needsMaintenance(): boolean
  /** Links added vectors and unlinks removed ones until no work is left. A later call continues an abandoned one. */
  maintain(): Steps<void>
  /** Yields the graph in chunks of about 64 KiB, while the index may change. A FLAT index has none. */
  save(): Iterable<Uint8Array>
  /**
   * Takes saved chunks as a hint, in one call or several, beginning before the first `add`. A vector that is added afterwards
   * takes its saved place. Until `endRestore`, queries scan and nothing is linked. Unusable chunks are ignored.
   */
  restore(chunks: Iterable<Uint8Array>): Steps<void>
  /** Lets `maintain` drop the saved nodes whose vectors were not added. It does nothing if nothing was restored. */
  endRestore(): void
  statistics(): VectorStatistics
}

/** Returns why no index can have these options, or undefined. */
export function problemWithOptions({ dimensions, hnsw }: VectorOptions): string | undefined {
  const problem = problemWithCount('DIM', dimensions, 1, vectorLimits.dimensionsMax)
  if (problem !== undefined || hnsw === undefined) return problem
  const mMax = Math.min(vectorLimits.mMax, Math.floor(vectorLimits.mTimesDimensionsMax / dimensions))
  return (
    problemWithCount('M', hnsw.m, 2, mMax) ??
    problemWithCount('EF_CONSTRUCTION', hnsw.efConstruction, 1, vectorLimits.efConstructionMax) ??
    problemWithQuery(hnsw)
  )
}

/** Returns why no query can have these numbers, or undefined. */
export function problemWithQuery(numbers: {
  readonly k?: number | undefined
  readonly radius?: number | undefined
  readonly efRuntime?: number | undefined
  readonly epsilon?: number | undefined
}): string | undefined {
  const { k = 0, radius = 0, efRuntime = 1, epsilon = 0 } = numbers
  if (Number.isNaN(radius)) return 'the radius must be a number'
  if (!(epsilon >= 0 && epsilon < Infinity)) return 'EPSILON must be a finite number that is not negative'
  return (
    problemWithCount('K', k, 0, vectorLimits.kMax) ??
    problemWithCount('EF_RUNTIME', efRuntime, 1, vectorLimits.efRuntimeMax)
  )
}

function problemWithCount(name: string, value: number, min: number, max: number): string | undefined {
  if (Number.isInteger(value) && value >= min && value <= max) return undefined
  return `${name} must be an integer from ${min} to ${max}`
}
