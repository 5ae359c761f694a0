import { concatBytes, type Steps } from '../../base/util/index.ts'
import { createVectorIndex, type VectorIndex } from '../vectors/index.ts'
import type { Definition } from './definition.ts'

const removalsPerStep = 64

/** The vector indexes of all VECTOR fields. A deleted document stays in them while an open view can see it. */
export class VectorFields {
  /** By the number of the field. */
  readonly indexes: Map<number, VectorIndex> = new Map()
  /** The ids of deleted documents that are still in the indexes, with the version of their deletion, oldest first. */
  readonly #deleted = new Map<number, number>()
  #linking: Steps<void> | undefined

  constructor({ fields }: Definition) {
    for (const { number, vector } of fields.values())
      if (vector !== undefined) this.indexes.set(number, createVectorIndex(vector))
  }

  bytes(): number {
    let bytes = 0
    for (const index of this.indexes.values()) bytes += index.statistics().usedBytes
    return bytes
  }

  /** `oldestVersion` is that of the oldest open view, here and below. */
  delete(id: number, version: number, oldestVersion: number): void {
    if (this.indexes.size === 0) return
    if (version <= oldestVersion) this.removeNow(id)
    else this.#deleted.set(id, version)
  }

  removeNow(id: number): void {
    for (const index of this.indexes.values()) index.remove(id)
  }

  needsMaintenance(oldestVersion: number): boolean {
    return this.#canRemove(oldestVersion) || this.#linking !== undefined || this.#unfinished() !== undefined
  }

  maintain(oldestVersion: number): void {
    if (this.#canRemove(oldestVersion)) {
      let count = 0
      for (const [id, version] of this.#deleted) {
        if (version > oldestVersion || ++count > removalsPerStep) break
        this.#deleted.delete(id)
        this.removeNow(id)
      }
      return
    }
    this.#linking ??= this.#unfinished()?.maintain()
    if (this.#linking?.next().done) this.#linking = undefined
  }

  /** Each chunk begins with the number of its field in two bytes. */
  *save(): Steps<readonly Uint8Array[]> {
    const chunks: Uint8Array[] = []
    for (const [number, index] of this.indexes) {
      for (const chunk of index.save()) {
        chunks.push(concatBytes([Uint8Array.of(number >> 8, number), chunk]))
        yield
      }
    }
    return chunks
  }

  *restore(chunks: readonly Uint8Array[]): Steps<void> {
    for (const [number, index] of this.indexes) {
      const own = chunks.filter((chunk) => chunk[0] === number >> 8 && chunk[1] === (number & 0xff))
      if (own.length > 0) yield* index.restore(own.map((chunk) => chunk.subarray(2)))
    }
  }

  endRestore(): void {
    for (const index of this.indexes.values()) index.endRestore()
  }

  #canRemove(oldestVersion: number): boolean {
    return this.#deleted.size > 0 && (this.#deleted.values().next().value as number) <= oldestVersion
  }

  #unfinished(): VectorIndex | undefined {
    for (const index of this.indexes.values()) if (index.needsMaintenance()) return index
    return undefined
  }
}
