/**
 * A replica must not expire keys itself: a command that is still on its way may extend the TTL, or read the key. The source sends
 * a DEL when it is time. So the import *holds* each expiry while it follows, by adding a constant, and subtracts that at the end.
 */
import type { Answer } from '../shared/redis-answer.ts'
import type { Command } from '../shared/redis-connection.ts'
import { databaseCount, type Target } from './target.ts'

/** Held expiries lie in [shift, heldEnd): the years 3085 to 3642. That is below Redis' limit for fields, 2^46. */
const shift = 2n ** 45n
const heldEnd = shift + shift / 2n
const pageSize = '1000'

type Page = readonly [cursor: string, items: readonly string[]]

export class HeldTtls {
  readonly #held = new Set<'key' | 'field'>()

  /** Returns an instance that releases the TTLs which an earlier import has left held. */
  static ofEarlierImport(): HeldTtls {
    const ttls = new HeldTtls()
    ttls.#held.add('key').add('field')
    return ttls
  }

  /** Returns the shifted expiry to write. One that is centuries away is not shifted, but is moved out of the held range. */
  hold(expiresAt: bigint, of: 'key' | 'field'): bigint {
    if (expiresAt >= heldEnd - shift)
      return expiresAt >= shift && expiresAt < heldEnd ? shift - 1n : expiresAt
    this.#held.add(of)
    return shift + (expiresAt > 0n ? expiresAt : 1n)
  }

  /** Restores the real expiry of each key and field. It is idempotent. */
  async release(target: Target, hasFieldTtlsInZero: boolean): Promise<void> {
    for (let database = 0; database < databaseCount; database++) {
      if (this.#held.has('field') && (database > 0 || hasFieldTtlsInZero))
        for await (const keys of pagesOf(target, database, ['TYPE', 'hash']))
          await releaseFields(target, database, keys)
      if (!this.#held.has('key')) continue
      for await (const keys of pagesOf(target, database, [])) {
        const times = await target.ask(
          database,
          keys.map((key) => ['PEXPIRETIME', key]),
        )
        for (const [key, time] of released(keys, times)) target.add(database, ['PEXPIREAT', key, time])
      }
    }
    await target.drain()
  }
}

async function* pagesOf(
  target: Target,
  database: number,
  options: Command,
): AsyncIterable<readonly string[]> {
  let cursor = '0'
  do {
    const [page] = await target.ask(database, [['SCAN', cursor, 'COUNT', pageSize, ...options]])
    const [next, keys] = page as Page
    yield keys
    cursor = next
  } while (cursor !== '0')
}

async function releaseFields(target: Target, database: number, keys: readonly string[]): Promise<void> {
  let open = keys.map((key) => ({ key, cursor: '0' }))
  while (open.length > 0) {
    const pages = (await target.ask(
      database,
      open.map(({ key, cursor }) => ['HSCAN', key, cursor, 'COUNT', '100']),
    )) as readonly Page[]
    const all = pages.map(([cursor, items], at) => ({
      key: open[at]?.key ?? '',
      cursor,
      fields: items.filter((_, i) => i % 2 === 0),
    }))
    const filled = all.filter(({ fields }) => fields.length > 0)
    const times = await target.ask(
      database,
      filled.map(({ key, fields }) => ['HPEXPIRETIME', key, 'FIELDS', `${fields.length}`, ...fields]),
    )
    for (const [at, { key, fields }] of filled.entries()) {
      for (const [field, time] of released(fields, times[at] as readonly Answer[]))
        target.add(database, ['HPEXPIREAT', key, time, 'FIELDS', '1', field])
    }
    open = all.filter(({ cursor }) => cursor !== '0')
  }
}

/** Yields each name whose expiry is held, with its real expiry. */
function* released(names: readonly string[], times: readonly Answer[]): Iterable<readonly [string, string]> {
  for (const [at, name] of names.entries()) {
    const answer = times[at] as number | { readonly digits: string }
    const time = BigInt(typeof answer === 'number' ? answer : answer.digits)
    if (time >= shift && time < heldEnd) yield [name, `${time - shift}`]
  }
}
