import { StringMap } from '../../../base/util/index.ts'
import { type Effect, idOf, type Name, targetOf } from '../../../redis/dataset/index.ts'

/** A value that has been renamed, with its present name. That is undefined once the value is replaced or flushed. */
interface Moved {
  name: Name | undefined
}

/** The effects on one name that have a number from `first` to `end` belong to this value. */
interface Period {
  readonly first: number
  readonly end: number
  readonly value: Moved
}

const gone: Moved = { name: undefined }

/**
 * Finds the key in which each effect of an image ends up, after all later renames and flushes. With that key, all effects are
 * blind writes, and can be sorted. Call `note` for each effect, and then `of`, both in their order.
 */
export class LastNames {
  /** The periods of each name, and how many of them `of` has passed. */
  readonly #periods = new StringMap<{ readonly list: Period[]; passedCount: number }>()
  /** The renamed values, by database and present key. */
  readonly #moved = new Map<number, StringMap<Moved>>()
  /** The number of the last flush of each database, and of the last reset. */
  readonly #flushes = new Map<number, number>()
  #resetAt = -1

  note(effect: Effect, at: number): void {
    const { kind, database } = effect
    if (kind === 'reset') this.#resetAt = at
    else if (kind === 'rename') this.#rename(effect, targetOf(effect), at)
    else if (kind === 'flush') {
      this.#flushes.set(database, at)
      for (const value of this.#moved.get(database)?.values() ?? []) value.name = undefined
      this.#moved.delete(database)
    }
  }

  /** Returns the final name of the effect's value. Undefined if nothing remains of the effect, or if it writes no value. */
  of(effect: Effect, at: number): Name | undefined {
    const { kind, database } = effect
    if (at <= this.#resetAt || kind === 'mapping' || kind === 'flush' || kind === 'rename') return undefined
    const periods = this.#periods.size === 0 ? undefined : this.#periods.get(idOf(effect))
    while (periods !== undefined && (periods.list[periods.passedCount]?.end ?? at) < at) periods.passedCount++
    const period = periods?.list[periods.passedCount]
    if (period !== undefined) return at > period.first ? period.value.name : undefined
    return at > (this.#flushes.get(database) ?? -1) ? effect : undefined
  }

  #rename(from: Name, to: Name, at: number): void {
    const value = this.#take(from) ?? { name: undefined }
    const replaced = this.#take(to)
    if (replaced !== undefined) replaced.name = undefined
    this.#endPeriod(from, at, value)
    this.#endPeriod(to, at, gone)
    value.name = to
    this.#moved.set(to.database, (this.#moved.get(to.database) ?? new StringMap<Moved>()).set(to.key, value))
  }

  #take({ database, key }: Name): Moved | undefined {
    const value = this.#moved.get(database)?.get(key)
    this.#moved.get(database)?.delete(key)
    return value
  }

  #endPeriod(name: Name, end: number, value: Moved): void {
    const periods = this.#periods.get(idOf(name)) ?? { list: [], passedCount: 0 }
    this.#periods.set(idOf(name), periods)
    periods.list.push({ first: this.#flushes.get(name.database) ?? -1, end, value })
  }
}
