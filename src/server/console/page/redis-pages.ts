import type { RedisValue } from '../redis-data.ts'
import { RequestError } from './api.ts'
import { fromBase64 } from './bytes.ts'
import { orError, readRedisValue } from './redis-api.ts'

/** A page of a value with its cells as bytes. */
export interface ValuePage extends Omit<RedisValue, 'rows'> {
  readonly rows: readonly (readonly Cell[])[]
}

export interface Cell {
  readonly bytes: Uint8Array
  /** The size of the whole element, of which `bytes` may be only the beginning. */
  readonly size: number
}

/** One page of a key at a time, and the way back to the earlier ones. */
export class RedisPages {
  readonly database: string
  readonly key: Uint8Array
  /** Undefined until it is read, and null if the key does not exist. */
  page: ValuePage | null | undefined
  error: RequestError | undefined
  readonly #changed: () => void
  /** The cursors of all pages up to this one. */
  #cursors: readonly string[] = ['0']
  #readCount = 0

  constructor(database: string, key: Uint8Array, changed: () => void) {
    this.database = database
    this.key = key
    this.#changed = changed
  }

  /** From 1. */
  get pageNumber(): number {
    return this.#cursors.length
  }

  refresh(): Promise<void> {
    return this.#read(this.#cursors)
  }

  forward(): void {
    if (this.page?.next !== undefined) void this.#read([...this.#cursors, this.page.next])
  }

  back(): void {
    if (this.pageNumber > 1) void this.#read(this.#cursors.slice(0, -1))
  }

  async #read(cursors: readonly string[]): Promise<void> {
    const number = ++this.#readCount
    const value = await orError(readRedisValue(this.database, this.key, cursors.at(-1) ?? '0'))
    if (number !== this.#readCount) return
    // After an error or a change of the key's type, the cursor is of no use, so the reading begins at the first page.
    const isOther = value instanceof RequestError || value?.type !== this.page?.type
    if (cursors.length > 1 && isOther && !(value instanceof RequestError && value.kind === 'offline')) {
      this.#cursors = ['0']
      return this.refresh()
    }
    this.error = value instanceof RequestError ? value : undefined
    if (!(value instanceof RequestError)) {
      const decoded = ({ value, size }: RedisValue['rows'][number][number]): Cell => ({
        bytes: fromBase64(value),
        size,
      })
      this.page = value && { ...value, rows: value.rows.map((row) => row.map(decoded)) }
      this.#cursors = cursors
    }
    this.#changed()
  }
}
