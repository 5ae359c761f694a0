import type { RedisKey, RedisLevel } from '../redis-data.ts'
import { RequestError } from './api.ts'
import { fromBase64, nameOf } from './bytes.ts'
import { orError, readRedisLevel } from './redis-api.ts'
import type { KeyFilter } from './redis-place.ts'

/** A line of the list. `name` has the whole name, and `label` what follows the folder. */
export type Line = { readonly id: string; readonly name: Uint8Array; readonly label: string } & (
  | { readonly count: number }
  | { readonly facts: RedisKey }
)

export type Order = 'name' | 'size' | 'ttl'

/** A scan goes on by itself until it has found so many more lines, or has looked at about two million keys. */
const [wantedLineCount, stepCountMax] = [200, 20]
export const lineCountMax = 5_000
const byName = new Intl.Collator('en', { numeric: true })

/** One scan of a database, as far as it has come. Redis returns keys in no order, so all that it has found is sorted here. */
export class RedisScan {
  readonly filter: KeyFilter
  isRunning = false
  isComplete = false
  progress = 0
  omittedCount = 0
  error: RequestError | undefined
  readonly #changed: () => void
  readonly #lines = new Map<string, Line>()
  #sorted: { readonly order: Order; readonly lines: readonly Line[] } | undefined
  #cursor = '0'
  #stopped = new AbortController()

  constructor(filter: KeyFilter, changed: () => void) {
    this.filter = filter
    this.#changed = changed
  }

  /** Folders come first. */
  lines(order: Order): readonly Line[] {
    const rank = (line: Line): number => {
      if ('count' in line) return order === 'size' ? -line.count : 0
      return { name: 0, size: -line.facts.bytes, ttl: line.facts.ttlMs ?? Number.MAX_VALUE }[order]
    }
    const compare = (one: Line, other: Line): number =>
      Number('facts' in one) - Number('facts' in other) ||
      rank(one) - rank(other) ||
      byName.compare(one.label, other.label)
    if (this.#sorted?.order !== order)
      this.#sorted = { order, lines: [...this.#lines.values()].sort(compare) }
    return this.#sorted.lines
  }

  async goOn(): Promise<void> {
    if (this.isRunning) return
    this.#stopped = new AbortController()
    const { signal } = this.#stopped
    const wanted = this.#lines.size + wantedLineCount
    this.isRunning = true
    this.error = undefined
    for (let left = stepCountMax; left > 0 && !this.isComplete && this.#lines.size < wanted; left--) {
      this.#changed()
      const level = await orError(readRedisLevel(this.filter, this.#cursor, signal))
      if (signal.aborted) return
      if (level instanceof RequestError) {
        this.error = level
        break
      }
      this.#add(level)
    }
    this.stop()
  }

  stop(): void {
    this.#stopped.abort()
    this.isRunning = false
    this.#changed()
  }

  #add({ folders, keys, omittedCount, next, progress }: RedisLevel): void {
    const start = this.filter.folder.length
    const named = (id: string, base64: string): Pick<Line, 'id' | 'name' | 'label'> => {
      const name = fromBase64(base64)
      // A key can have the name of its folder.
      return { id, name, label: nameOf(name.length > start ? name.subarray(start) : name) || '""' }
    }
    for (const { name, count } of folders) {
      const known = this.#lines.get(`${name}:`)
      const before = known !== undefined && 'count' in known ? known.count : 0
      this.#lines.set(`${name}:`, { ...named(`${name}:`, name), count: before + count })
    }
    for (const facts of keys) this.#lines.set(facts.key, { ...named(facts.key, facts.key), facts })
    this.#sorted = undefined
    this.omittedCount += omittedCount
    this.progress = progress
    this.isComplete = next === undefined
    this.#cursor = next ?? '0'
  }
}
