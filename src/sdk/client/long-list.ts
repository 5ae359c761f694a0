import { isQuorateError, keyAfter, QuorateError } from '../../base/util/index.ts'
import type { RangeResponse } from '../../etcd/codec/index.ts'
import type { KeyValue } from '../../etcd/mvcc/index.ts'
import type { Reading } from '../embedded/index.ts'
import { pairOf, revisionOf } from './messages.ts'

/** A list with more keys is paginated. */
const firstPageKeys = 5_000
/** Later pages have about this size, so that the program does other work in between. */
const pageBytes = 4 * 1024 * 1024
const pageKeysMax = 50_000
/** A compaction between two pages of the current revision restarts the list. */
const attemptsMax = 5

export interface FoundKeys {
  readonly pairs: KeyValue[]
  readonly revision: number
  readonly count: number
  readonly more: boolean
}

/** Reads a list in pages, all at the revision of the first one. A list in another order than that of the keys is one page. */
export async function readLongList(
  { wait, serializable, range }: Reading,
  read: (page: Reading) => Promise<RangeResponse>,
): Promise<FoundKeys> {
  const endMs = performance.now() + wait.timeoutMs
  const leftMs = (): number => {
    const left = Math.ceil(endMs - performance.now())
    if (left > 0) return left
    throw new QuorateError('timeout', `the list has not arrived within ${wait.timeoutMs} ms`)
  }
  const isPaged = range.sortTarget === 'key' && range.sortOrder !== 'descend'
  for (let attempt = 1; ; attempt++) {
    const pages = new Pages(range, isPaged)
    try {
      while (!pages.isComplete) {
        const timeoutMs = pages.isFirst ? wait.timeoutMs : leftMs()
        pages.add(await read({ wait: { ...wait, timeoutMs }, serializable, range: pages.next() }))
      }
      return pages
    } catch (error) {
      // With `serializable`, the next page can come from a member that is behind.
      const isOld = isQuorateError(error, 'revision-compacted', 'revision-future')
      if (!isOld || range.revision > 0 || pages.isFirst || attempt === attemptsMax) throw error
    }
  }
}

class Pages implements FoundKeys {
  readonly pairs: KeyValue[] = []
  revision: number
  count = 0
  more = true
  isFirst = true
  isComplete = false
  readonly #range: Reading['range']
  readonly #isPaged: boolean
  #pageKeys = firstPageKeys

  constructor(range: Reading['range'], isPaged: boolean) {
    this.#range = range
    this.#isPaged = isPaged
    this.revision = range.revision
  }

  next(): Reading['range'] {
    if (!this.#isPaged) return this.#range
    const { pairs, revision } = this
    const last = pairs.at(-1)
    const key = last === undefined ? this.#range.key : keyAfter(last.key)
    return { ...this.#range, key, revision, limit: Math.min(this.#keysLeft, this.#pageKeys) }
  }

  add({ header, kvs, count, more }: RangeResponse): void {
    let bytes = 0
    for (const pair of kvs) {
      this.pairs.push(pairOf(pair))
      bytes += pair.key.length + pair.value.length
    }
    if (this.isFirst) {
      this.count = count
      if (this.revision === 0) this.revision = revisionOf(header)
    }
    this.isFirst = false
    this.more = more
    this.isComplete = !this.#isPaged || !more || kvs.length === 0 || this.#keysLeft === 0
    this.#pageKeys = Math.min(Math.ceil((pageBytes * kvs.length) / (bytes + 1)), pageKeysMax)
  }

  get #keysLeft(): number {
    const { limit } = this.#range
    return limit === 0 ? Number.POSITIVE_INFINITY : limit - this.pairs.length
  }
}
