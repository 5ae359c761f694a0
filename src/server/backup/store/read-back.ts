import type { ListedObject } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { type BackupStore, isTableKey, savesPrefix, tableKeyOf } from './backup-store.ts'
import { ContentCheck, suspectKeys } from './content-check.ts'
import { type Base, isBase } from './store-index.ts'
import type { StoredObject } from './stored-directory.ts'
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

/** How many keys one check lists: three requests to S3. The next check goes on from there. */
const listedKeysMax = 3_000

/**
 * Finds out whether the store still has what a restore of the newest state needs: the index, the objects of the newest base, and
 * the pieces since. A check lists their names, sizes and tags. A tag shows only the changes since this writer first saw it, so
 * each check also starts a round of `ContentCheck`. Errors: those of the store.
 */
export class ReadBack {
  readonly #store: BackupStore
  readonly #content: ContentCheck
  #base: Base
  #baseObjects: ReadonlyMap<string, StoredObject> = new Map()
  /** The sorted keys of the objects of the base. Undefined until its first check. */
  #keys: readonly string[] | undefined
  /** What is known of the objects of the base and of the pieces since, by key. */
  #expected = new Map<string, Expected>()
  /** By prefix, the key after which the next check goes on. */
  readonly #listed = new Map<string, string>()
  #loss: Loss | undefined

  /** After `onDamage`, the next check finds a loss, unless a newer base does without that object. */
  constructor(store: BackupStore, base: Base, onDamage: () => void) {
    this.#store = store
    this.#content = new ContentCheck((key) => {
      const object = this.#baseObjects.get(key)
      return object === undefined ? store.timeline.verify(key) : store.verify(object)
    }, onDamage)
    this.#base = base
  }

  /** The newest base that the last check has found. */
  get base(): Base {
    return this.#base
  }

  /** Finds out whether the store was replaced, usually by one small request for the base's table, whose name is random. */
  async probe(): Promise<Loss | undefined> {
    if (await this.#store.has(tableKeyOf(this.#base))) return undefined
    const found = await this.#newestBase()
    return 'problem' in found ? found : undefined
  }

  /** Returns a loss, if any, which stays until there is a newer base. The first check of a base lists all objects. */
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
      (await this.#findProblem(timelinePrefix, pieces, keysMax)) ??
      this.#contentProblem()
    if (problem !== undefined) return { problem: `${this.#store.url} ${problem}`, isReplaced: false }
    this.#content.startRound()
    return undefined
  }

  #contentProblem(): string | undefined {
    const { damage } = this.#content
    if (damage === undefined) return undefined
    if (damage.key.startsWith(savesPrefix)) this.#store.distrustObjects()
    return `has lost the content of the object ${damage.key}: ${damage.cause}`
  }

  /** Forgets the objects that only earlier bases need, and returns the sorted keys of this one. */
  async #expectBase(pieces: readonly string[]): Promise<readonly string[]> {
    const objects = await this.#store.objectsOf(this.#base)
    const before = this.#expected
    const keys = [...objects.keys()].sort()
    this.#expected = new Map(
      [...keys, ...pieces].map((key) => [
        key,
        before.get(key) ?? { bytesMin: objects.get(key)?.bytesMin ?? 1 },
      ]),
    )
    this.#baseObjects = objects
    this.#content.keepOnly((key) => this.#expected.has(key))
    return keys
  }

  /** Lists the next `keysMax` objects under `prefix`, and describes one of the sorted `keys` that is missing or changed. */
  async #findProblem(prefix: string, keys: readonly string[], keysMax: number): Promise<string | undefined> {
    const after = this.#listed.get(prefix) ?? keys[0]?.slice(0, -1) ?? ''
    this.#listed.delete(prefix)
    const wanted = keys.filter((key) => key > after)
    // The wanted objects, and the tables of earlier bases, whose times vouch for the objects that this base inherits.
    const seen: ListedObject[] = []
    let [foundCount, listedCount] = [0, 0]
    for await (const object of this.#store.list(prefix, after)) {
      const { key } = object
      if (key === wanted[foundCount] || isTableKey(key)) seen.push(object)
      if (key === wanted[foundCount]) {
        foundCount++
        if (this.#hasChanged(object))
          return `has lost the content of the object ${key}: it was truncated or overwritten`
      }
      const next = wanted[foundCount]
      if (next === undefined || next < key) break
      if (++listedCount < keysMax) continue
      this.#listed.set(prefix, key)
      break
    }
    this.#addContent(seen)
    const missing = this.#listed.has(prefix) ? undefined : wanted[foundCount]
    // The object is asked for directly, because some servers do not list in sorted order.
    return missing === undefined || (await this.#store.has(missing))
      ? undefined
      : `has lost the object ${missing}`
  }

  /** Hands the objects to the content check, except tables: `objectsOf` has verified that of the base. */
  #addContent(seen: readonly ListedObject[]): void {
    const suspects = suspectKeys(seen)
    for (const object of seen.filter(({ key }) => !isTableKey(key))) {
      const bytes = object.bytes ?? this.#expected.get(object.key)?.bytesMin
      this.#content.add({ ...object, bytes }, suspects.has(object.key))
    }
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
