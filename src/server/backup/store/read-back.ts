import type { ListedObject } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { type BackupStore, savesPrefix, tableKeyOf } from './backup-store.ts'
import { type Base, isBase } from './store-index.ts'
import { pieceKeys, timelinePrefix } from './timeline.ts'

export interface Loss {
  readonly problem: string
  /** The index no longer names the base, so the store may have another timeline. No piece may be written there. */
  readonly isReplaced: boolean
}

/** What is known of an object. Each list adds to it. */
interface Expected {
  readonly bytesMin: number
  readonly tag?: string | undefined
}

/** Three requests to S3. The next check goes on from there. */
const listedKeysMax = 3_000

/**
 * Finds out whether the store still has what a restore of the newest state needs: the index, the objects of the newest base, and
 * the pieces since. It reads their names, sizes and tags, not their content. Errors: those of the store.
 */
export class ReadBack {
  readonly #store: BackupStore
  #base: Base
  /** Of the base, sorted. Undefined until its first check. */
  #keys: readonly string[] | undefined
  /** Of the objects of the base, and of the pieces since. */
  #expected = new Map<string, Expected>()
  /** By prefix, the key after which the next check goes on. */
  readonly #listed = new Map<string, string>()
  #loss: Loss | undefined

  constructor(store: BackupStore, base: Base) {
    this.#store = store
    this.#base = base
  }

  /** The newest one at the last check. */
  get base(): Base {
    return this.#base
  }

  /** One small request while all is well. The name of a base is random, so no other store has its table. */
  async probe(): Promise<Loss | undefined> {
    if (await this.#store.has(tableKeyOf(this.#base))) return undefined
    const found = await this.#newestBase()
    return 'problem' in found ? found : undefined
  }

  /** The first check of a base looks for all objects. A loss stays until there is a newer base. */
  async check(lastPiece: number): Promise<Loss | undefined> {
    const newest = await this.#newestBase()
    if ('problem' in newest) return newest
    if (newest.folder !== this.#base.folder) {
      this.#base = newest
      this.#keys = undefined
      this.#loss = undefined
      this.#listed.clear()
    }
    this.#loss ??= await this.#findLoss(lastPiece)
    return this.#loss
  }

  async #newestBase(): Promise<Base | Loss> {
    const { url } = this.#store
    try {
      const bases = (await this.#store.index()).backups.filter(isBase)
      if (bases.some(({ folder }) => folder === this.#base.folder)) return bases.at(-1) ?? this.#base
    } catch (error) {
      if (isQuorateError(error, 'data-damaged')) return { problem: error.message, isReplaced: true }
      if (!isQuorateError(error, 'file-not-found')) throw error
    }
    return { problem: replacedProblem(url), isReplaced: true }
  }

  async #findLoss(lastPiece: number): Promise<Loss | undefined> {
    const keysMax = this.#keys === undefined ? Number.POSITIVE_INFINITY : listedKeysMax
    const pieces = pieceKeys(this.#base.timeline.first, lastPiece)
    const { writtenBytes } = this.#store.timeline
    for (const [key, bytesMin] of writtenBytes) this.#expected.set(key, { bytesMin })
    writtenBytes.clear()
    try {
      this.#keys ??= await this.#expectBase(pieces)
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      return { problem: error.message, isReplaced: false }
    }
    const problem =
      (await this.#findProblem(savesPrefix, this.#keys, keysMax)) ??
      (await this.#findProblem(timelinePrefix, pieces, keysMax))
    return problem === undefined ? undefined : { problem: `${this.#store.url} ${problem}`, isReplaced: false }
  }

  /** Forgets the objects that only earlier bases need, and returns the sorted keys of this one. */
  async #expectBase(pieces: readonly string[]): Promise<readonly string[]> {
    const sizes = await this.#store.objectsOf(this.#base)
    const before = this.#expected
    const keys = [...sizes.keys()].sort()
    this.#expected = new Map(
      [...keys, ...pieces].map((key) => [key, before.get(key) ?? { bytesMin: sizes.get(key) ?? 1 }]),
    )
    return keys
  }

  /** `keys` are sorted. */
  async #findProblem(prefix: string, keys: readonly string[], keysMax: number): Promise<string | undefined> {
    const after = this.#listed.get(prefix) ?? keys[0]?.slice(0, -1) ?? ''
    this.#listed.delete(prefix)
    const wanted = keys.filter((key) => key > after)
    let [foundCount, listedCount] = [0, 0]
    for await (const object of this.#store.list(prefix, after)) {
      const { key } = object
      if (key === wanted[foundCount]) {
        foundCount++
        if (this.#hasChanged(object))
          return `has lost the content of the object ${key}: it was truncated or overwritten`
      }
      const next = wanted[foundCount]
      if (next === undefined || next < key) break
      if (++listedCount < keysMax) continue
      this.#listed.set(prefix, key)
      return undefined
    }
    const missing = wanted[foundCount]
    // Some servers list in an order of their own.
    return missing === undefined || (await this.#store.has(missing))
      ? undefined
      : `has lost the object ${missing}`
  }

  #hasChanged({ key, bytes, tag }: ListedObject): boolean {
    const { bytesMin = 1, tag: knownTag = tag } = this.#expected.get(key) ?? {}
    const hasChanged = (bytes !== undefined && bytes < bytesMin) || tag !== knownTag
    if (!hasChanged) this.#expected.set(key, { bytesMin: bytes ?? bytesMin, tag })
    else if (key.startsWith(savesPrefix)) this.#store.distrustObjects()
    return hasChanged
  }
}

export function replacedProblem(url: string): string {
  return `${url} no longer has the last backup: it was emptied or replaced, or a volume was mounted or unmounted`
}
