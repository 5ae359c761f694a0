import { type Logger, sleep, type Time } from '../../../base/io/index.ts'
import { isQuorateError, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import type { Catalog, CatalogEntry } from '../../../cluster/catalog/index.ts'
import type { Applied } from '../../../etcd/mvcc/index.ts'
import type { Group } from '../../../replication/groups/index.ts'
import type { Violation } from '../checkers/index.ts'

const promise = 'the catalog keeps each acknowledged change, in one order'
const entryName = 'list'
const writeEveryMs = 250
const writeTimeoutMs = 2_000
/** The entry has only the last items, so that it stays small. */
const itemsMax = 20

/** The value of the entry at one version. */
interface List {
  readonly version: number
  /** How many items were ever added. */
  readonly count: number
  readonly items: readonly string[]
}

interface Writer {
  readonly group: Pick<Group<Applied>, 'clusterId'>
  readonly catalog: Catalog
  readonly time: Time
  readonly logger: Logger
  /** A name that is unique in the run. */
  readonly name: string
}

/**
 * All servers add items to a list in one entry of the catalog. Each expects the version that it has read, so no item can replace
 * another. Whatever happens to the cluster, all servers must see the same list at a version, and each list must continue the
 * earlier ones.
 */
export class CatalogWriters {
  readonly violations: Violation[] = []
  readonly #now: () => number
  /** All lists that a server has seen, in the order of their versions, for each cluster. */
  readonly #clusters = new Map<bigint, List[]>()
  #lastAnsweredMs = -1

  constructor(now: () => number) {
    this.#now = now
  }

  /** Must be called when a member forces a new cluster: it may lack changes that others had acknowledged. */
  forced(): void {
    this.#clusters.clear()
  }

  /** Whether a change was acknowledged after this time. True if none was ever: the members may be too old. */
  haveServedSince(ms: number): boolean {
    return this.#lastAnsweredMs < 0 || this.#lastAnsweredMs > ms
  }

  /** Adds items until the server stops. */
  async run({ group, catalog, time, logger, name }: Writer): Promise<void> {
    const see = (): void => {
      const entry = catalog.get(entryName)
      if (entry !== undefined) this.saw(group.clusterId, entry)
    }
    see()
    catalog.onChange(see)
    for (let number = 1; ; number++) {
      const item = `${name} ${number}`
      const entry = catalog.get(entryName)
      const value = withItem(entry === undefined ? emptyList : listOf(entry), item)
      try {
        const change = { name: entryName, value, expected: entry?.version ?? 0 }
        const version = await catalog.commit([change], { timeoutMs: writeTimeoutMs })
        this.#lastAnsweredMs = this.#now()
        logger.log('debug', 'catalog-written')
        const list = this.#listsOf(group.clusterId).find((one) => one.version === version)
        if (list?.items.at(-1) !== item) this.#report(`version ${version} does not end with "${item}"`)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') return
        if (error.code === 'catalog-changed') logger.log('debug', 'catalog-changed')
      }
      await sleep(time, writeEveryMs)
    }
  }

  /** Checks an entry that a server has now against the other versions that were seen. */
  saw(clusterId: bigint, entry: CatalogEntry): void {
    const list = listOf(entry)
    const lists = this.#listsOf(clusterId)
    const place = lists.findLastIndex(({ version }) => version < list.version) + 1
    const [before, after] = [lists[place - 1], lists[place]]
    if (before !== undefined) this.#compare(before, list)
    if (after !== undefined) this.#compare(list, after)
    if (after?.version !== list.version) lists.splice(place, 0, list)
  }

  /** Every item that both lists have room for must be in both, at the same place. */
  #compare(earlier: List, later: List): void {
    const isSame = earlier.version === later.version
    const isLonger = isSame ? earlier.count === later.count : earlier.count < later.count
    const isKept = earlier.items.every((item, i) => {
      const place = i + earlier.count - earlier.items.length - (later.count - later.items.length)
      return place < 0 || later.items[place] === item
    })
    if (isLonger && isKept) return
    this.#report(`"${earlier.items}" at ${earlier.version}, "${later.items}" at ${later.version}`)
  }

  #listsOf(clusterId: bigint): List[] {
    const lists = this.#clusters.get(clusterId) ?? []
    this.#clusters.set(clusterId, lists)
    return lists
  }

  #report(facts: string): void {
    this.violations.push({ promise, facts })
  }
}

const emptyList: List = { version: 0, count: 0, items: [] }

function listOf({ version, value }: CatalogEntry): List {
  const [count, ...items] = (utf8Decode(value) ?? '').split(',')
  return { version, count: Number(count), items }
}

function withItem({ count, items }: List, item: string): Uint8Array {
  return utf8Encode([count + 1, ...[...items, item].slice(-itemsMax)].join())
}
