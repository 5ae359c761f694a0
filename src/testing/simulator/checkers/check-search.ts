/**
 * The keys of a shop go through numbered versions. This file has the commands that lead to each version, some queries, and what
 * a scan of plain objects finds for them. It uses no server code.
 */
import type { VersionRange } from './check-documents.ts'
import type { AtomicCommand, AtomicValue } from './consistent-history.ts'
import type { Violation } from './history.ts'

export const searchPromises = {
  scan: 'consistent Redis: a query equals a scan of the data at one moment during the query',
  kept: 'consistent Redis: a query shows no change that is lost later',
} as const

/** The key that has the number of the present version. */
export const shopVersionKey = 'shop-version'

interface Item {
  readonly type: 'hash' | 'json'
  /** The version that has written the item. */
  readonly n: number
  readonly color: string
  readonly name: string
}

type Shop = Map<string, Item>

/** A query, and the rows that a scan finds for it. */
export interface ShopQuery {
  readonly command: AtomicCommand
  rowsIn(shop: Shop): string[]
  rowsOf(reply: readonly AtomicValue[]): string[]
}

/** All keys and indexes are made anew after so many versions, which also bounds the work of `shopAt`. */
const cycle = 30
const keyCount = 23
const colors = ['red', 'green', 'blue']
const names = ['wooden chair', 'steel chair', 'wooden table', 'lamp']
const schemas = {
  hash: 'ON HASH PREFIX 1 shop: SCHEMA n NUMERIC color TAG name TEXT',
  json: 'ON JSON PREFIX 1 shop: SCHEMA $.n AS n NUMERIC $.color AS color TAG $.name AS name TEXT',
}

/** The queries. The range of numbers makes sense around the version `near`. */
export function shopQueries(near: number): readonly ShopQuery[] {
  return (['hash', 'json'] as const).flatMap((type) => [
    searchFor(type, '*', () => true),
    searchFor(type, '@color:{red|blue}', ({ color }) => color !== 'green'),
    searchFor(type, `@n:[${near - 4} +inf] -lamp`, ({ n, name }) => n >= near - 4 && name !== 'lamp'),
    searchFor(type, 'chair wood*', ({ name }) => name === 'wooden chair'),
    sumsByColor(type),
  ])
}

/** Returns the commands that turn the version before into this one. The first version is 1. */
export function shopCommandsFor(version: number): readonly AtomicCommand[] {
  return [...advance(shopAt(version - 1), version), ['SET', shopVersionKey, `${version}`]]
}

/** Checks the reply to a query. Returns the first version in the range whose scan it equals, or what is wrong. */
export function checkShopQuery(
  query: ShopQuery,
  reply: readonly AtomicValue[],
  { known, sent }: VersionRange,
): number | Violation {
  const found = query.rowsOf(reply).toSorted().join()
  const scanAt = (version: number): string => query.rowsIn(shopAt(version)).toSorted().join()
  for (let version = known; version <= sent; version++) if (found === scanAt(version)) return version
  const expected = `version ${known} has [${scanAt(known)}], and the last one sent is ${sent}`
  const facts = `${query.command.join(' ')} has found [${found}]: ${expected}`
  return { promise: searchPromises.scan, facts }
}

function searchFor(type: Item['type'], text: string, matches: (item: Item) => boolean): ShopQuery {
  const rowsIn = (shop: Shop): string[] =>
    [...shop]
      .filter(([, item]) => item.type === type && matches(item))
      .map(([key, { n, name }]) => `${key} n ${n} name ${name}`)
  return {
    command: ['FT.SEARCH', `shop-${type}`, text, ...'RETURN 2 n name LIMIT 0 100 DIALECT 2'.split(' ')],
    rowsIn: (shop) => [`total ${rowsIn(shop).length}`, ...rowsIn(shop)],
    rowsOf: ([total, ...rest]) => [
      `total ${total}`,
      ...rest.flatMap((key, at) =>
        at % 2 === 0 ? `${key} ${(rest[at + 1] as readonly AtomicValue[]).join(' ')}` : [],
      ),
    ],
  }
}

function sumsByColor(type: Item['type']): ShopQuery {
  return {
    command: [
      'FT.AGGREGATE',
      `shop-${type}`,
      ...'* LOAD 2 @color @n GROUPBY 1 @color REDUCE SUM 1 @n AS sum'.split(' '),
    ],
    rowsIn: (shop) => {
      const groups = Map.groupBy(
        [...shop.values()].filter((item) => item.type === type),
        ({ color }) => color,
      )
      return [...groups].map(
        ([color, items]) => `color ${color} sum ${items.reduce((sum, { n }) => sum + n, 0)}`,
      )
    },
    rowsOf: ([, ...rows]) => rows.map((row) => (row as readonly AtomicValue[]).join(' ')),
  }
}

function shopAt(version: number): Shop {
  const shop: Shop = new Map()
  for (let at = version - ((version - 1) % cycle); at >= 1 && at <= version; at++) advance(shop, at)
  return shop
}

/** Changes the shop into this version, and returns the commands that do the same. */
function advance(shop: Shop, version: number): readonly AtomicCommand[] {
  const commands: AtomicCommand[] = []
  const keyAt = (offset: number): string => `shop:${(7 * version + offset) % keyCount}`
  const remove = (key: string): void => {
    shop.delete(key)
    commands.push(['DEL', key])
  }
  const write = (offset: number): void => {
    const [key, mixed] = [keyAt(offset), version + offset]
    const item = { n: version, color: colors[mixed % 3] as string, name: names[mixed % 4] as string }
    const type = mixed % 5 < 3 ? 'hash' : 'json'
    // A long field makes a rename move the value instead of copying it, and gives a JSON document several parts.
    const fields = { ...item, notes: '.'.repeat(mixed % 7 === 0 ? 4_200 : 300) }
    remove(key)
    shop.set(key, { ...item, type })
    if (type === 'json') commands.push(['JSON.SET', key, '$', JSON.stringify(fields)])
    else commands.push(['HSET', key, ...Object.entries(fields).flat().map(String)])
  }
  if (version % cycle === 1) {
    for (let offset = 0; offset < keyCount; offset++) write(offset)
    for (const [type, schema] of Object.entries(schemas)) {
      if (version > 1) commands.push(['FT.DROPINDEX', `shop-${type}`])
      commands.push(['FT.CREATE', `shop-${type}`, ...schema.split(' ')])
    }
    return commands
  }
  for (const offset of [0, 1]) write(offset)
  const [changed, renamed] = [shop.get(keyAt(3)), shop.get(keyAt(5))]
  if (changed !== undefined) {
    shop.set(keyAt(3), { ...changed, n: version })
    commands.push(
      changed.type === 'hash'
        ? ['HSET', keyAt(3), 'n', `${version}`]
        : ['JSON.SET', keyAt(3), '$.n', `${version}`],
    )
  }
  if (renamed !== undefined) {
    shop.delete(keyAt(5))
    shop.set(keyAt(11), renamed)
    commands.push(['RENAME', keyAt(5), keyAt(11)])
  }
  remove(keyAt(13))
  if (version % 3 === 0) commands.push(['SET', keyAt(13), 'no document'])
  return commands
}
