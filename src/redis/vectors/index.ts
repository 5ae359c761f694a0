/**
 * vectors: the FLAT and HNSW indexes of vector fields. Pure. `contract.ts` has the interface and the limits.
 */
export {
  type ElementType,
  elementTypes,
  type HnswOptions,
  hnswDefaults,
  type Metric,
  metrics,
  type Neighbors,
  problemWithOptions,
  problemWithQuery,
  type QueryOptions,
  type Vector,
  type VectorIndex,
  type VectorOptions,
  type VectorShape,
  type VectorStatistics,
  vectorLimits,
} from './contract.ts'
export { blobSizeOf, vectorFromBlob, vectorFromNumbers } from './elements.ts'
export { createVectorIndex } from './vector-index.ts'
