/**
 * vectors: the FLAT and HNSW indexes of vector fields. Pure. Loading it compiles WebAssembly, so import it on first use.
 *
 * Terms
 * - node: one distinct vector, with the ids of the documents that have it. So a rewritten document needs no new links, and
 *   duplicates cannot fill each other's lists of neighbors.
 * - code: a copy of a vector with one byte for each element. It gives an estimate of a distance, and a lower bound.
 * - ghost: a restored node that has links, but no vector yet.
 * - sweep: the pass that repairs the links to nodes without documents, and frees those nodes.
 *
 * Invariants
 * 1. A reported distance is computed from the stored vectors in double precision. Codes only steer a search, or rule a node out.
 * 2. A node with a document is in the graph or in the queue of `Maintenance`, and each query reads both.
 * 3. A query returns fewer than `k` documents only after a scan of all nodes.
 * 4. No link leads to a free node. Only `Maintenance` changes the links of a graph that queries use.
 * 5. A step counts its work and ends after about a millisecond. The tables of an index grow by pages or shards.
 *
 * Reasons
 * - A search of a large graph waits for memory. Codes are a quarter of the size of floats, and one call of the kernel requests
 *   the codes of all unvisited neighbors at once. That makes up for WebAssembly's 128 bits and its lack of a prefetch.
 * - Each code knows its error. Where it is large against a distance, as within tight clusters, the exact distance is used. So
 *   unusual data costs speed, not recall.
 * - Only codes are in a WebAssembly memory. One holds at most 4 GiB and reserves 8 GiB of addresses, so a process can have about
 *   16,000. A small index therefore has no codes, and nodes for which there is no room are measured exactly.
 * - An index gives no memory back while it exists. New vectors reuse the rows of removed ones.
 * - hnswlib and its peers are native addons whose calls cannot pause, and they have no bounds for an exact scan.
 *
 * Files in reading order. Interface: `contract`, `elements`, `vector-index`. Distances: `kernels`, `codes`, `space`.
 * Exact queries: `nodes`, `scan`. HNSW: `graph`, `traversal`, `graph-search`, `linking`, `maintenance`, `saved-graph`.
 * Containers: `rows`, `integer-map`, `id-list`, `heap`, `node-queue`.
 *
 * Sources: Malkov and Yashunin, "Efficient and robust approximate nearest neighbor search using Hierarchical Navigable Small
 * World graphs", 2018; Singh et al., "FreshDiskANN", 2021, for the sweep; Redis' manual for the metrics and options.
 */
export {
  type ElementType,
  elementTypes,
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
  vectorLimits,
} from './contract.ts'
export { blobSizeOf, vectorFromBlob, vectorFromNumbers } from './elements.ts'
export { createVectorIndex } from './vector-index.ts'
