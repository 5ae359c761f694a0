// A graph as chunks of bytes. docs/internals/formats/redis-vectors.md has the grammar.
import {
  ByteReader,
  ByteWriter,
  crc32c,
  isQuorateError,
  type Steps,
  utf8Encode,
} from '../../base/util/index.ts'
import { type VectorOptions, vectorLimits } from './contract.ts'
import { levelMax } from './graph.ts'
import { IntegerMap } from './integer-map.ts'
import { noHash } from './nodes.ts'
import type { GraphParts } from './traversal.ts'

const formatVersion = 1
/** A chunk ends with the node that passes this size, or after this many node numbers. */
const chunkBytes = 64 * 1024
const numbersPerChunkMax = 64 * 1024
/** One node has less than 64 KiB, so a longer chunk is foreign. */
const chunkBytesMax = 2 * chunkBytes
const checksumBytes = 4
const workPerLink = 200
const parsedNodesPerStep = 128

interface SavedNode {
  readonly number: number
  readonly hash: number
  readonly linksByLevel: readonly (readonly number[])[]
}

/** Returns the seed of the checksums. It makes the chunks of an index with other options fail their check. */
export function checksumSeedOf({ type, dimensions, metric, hnsw }: VectorOptions): number {
  return crc32c(utf8Encode(`${type} ${dimensions} ${metric} ${hnsw?.m}`))
}

export function* saveGraph({ nodes, graph }: GraphParts, seed: number): Generator<Uint8Array> {
  const isSaved = graph.beginSave()
  const { fingerprint } = graph
  const writer = new ByteWriter()
  for (let node = 0, end = graph.size === 0 ? 0 : nodes.end; node < end;) {
    writer.reset()
    writer.u8(formatVersion)
    writer.u32(fingerprint)
    for (
      const chunkEnd = Math.min(end, node + numbersPerChunkMax);
      node < chunkEnd && writer.size < chunkBytes;
      node++
    ) {
      if (!isSaved(node)) continue
      writer.varint(node)
      writer.u53(nodes.hashOf(node))
      writer.u8(graph.levelOf(node))
      for (let level = 0; level <= graph.levelOf(node); level++) {
        const links = graph.linksOf(node, level)
        writer.varint(links.length)
        for (const link of links) writer.varint(link)
      }
    }
    writer.u32(crc32c(writer.view(), seed))
    yield writer.copy()
  }
}

/** Puts saved nodes into a graph as ghosts: nodes that have a hash and links, but no vector until `add` brings it. */
export class GraphLoader {
  readonly #parts: GraphParts
  readonly #seed: number
  readonly #nodeByNumber = new IntegerMap<number>()
  #fingerprint: number | undefined

  constructor(parts: GraphParts, seed: number) {
    this.#parts = parts
    this.#seed = seed
  }

  *load(chunk: Uint8Array): Steps<void> {
    const { space, nodes, graph } = this.#parts
    for (const { number, hash, linksByLevel } of yield* this.#parse(chunk)) {
      // Ghosts leave half of the room, so that a useless hint cannot fill the index.
      if (nodes.end + linksByLevel.length * graph.capacityAt(0) >= vectorLimits.vectorsMax / 2) break
      const node = this.#nodeFor(number)
      if (nodes.hashOf(node) !== noHash) continue
      nodes.setHash(node, hash)
      graph.setLevel(node, linksByLevel.length - 1)
      for (const [level, numbers] of linksByLevel.entries()) {
        graph.setLinks(
          node,
          level,
          numbers.map((other) => this.#nodeFor(other)),
        )
        space.spend((1 + numbers.length) * workPerLink)
      }
      graph.complete(node, hash)
      if (space.endsStep()) yield
    }
    yield
  }

  #nodeFor(number: number): number {
    const { space, nodes, graph } = this.#parts
    let node = this.#nodeByNumber.get(number)
    if (node !== undefined) return node
    node = nodes.allocate()
    graph.reserve(node)
    graph.enter(node, 0)
    graph.hasGhosts = true
    this.#nodeByNumber.set(number, node)
    space.spend(4 * workPerLink)
    return node
  }

  /** Returns no nodes if the chunk is damaged, has another version, or belongs to another save than the first good one. */
  *#parse(chunk: Uint8Array): Steps<SavedNode[]> {
    const end = chunk.length - checksumBytes
    if (end <= 0 || chunk.length > chunkBytesMax || chunk[0] !== formatVersion) return []
    if (new ByteReader(chunk, end).u32() !== crc32c(chunk, this.#seed, 0, end)) return []
    const reader = new ByteReader(chunk, 1, end)
    const saved: SavedNode[] = []
    try {
      const fingerprint = reader.u32()
      if (fingerprint !== (this.#fingerprint ?? fingerprint)) return []
      while (reader.peek() !== undefined) {
        const node = this.#parseNode(reader)
        if (node === undefined) return []
        if (saved.push(node) % parsedNodesPerStep === 0) yield
      }
      this.#fingerprint = fingerprint
      return saved
    } catch (error) {
      if (isQuorateError(error)) return []
      throw error
    }
  }

  #parseNode(reader: ByteReader): SavedNode | undefined {
    const number = reader.varint()
    const hash = reader.u53()
    const top = reader.u8()
    if (top > levelMax) return undefined
    const linksByLevel: number[][] = []
    for (let level = 0; level <= top; level++) {
      const count = reader.varint()
      if (count > this.#parts.graph.capacityAt(level)) return undefined
      const links: number[] = []
      while (links.length < count) links.push(reader.varint())
      if (links.includes(number)) return undefined
      linksByLevel.push(links)
    }
    return { number, hash, linksByLevel }
  }
}
