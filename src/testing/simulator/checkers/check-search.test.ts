import assert from 'node:assert/strict'
import test from 'node:test'
import { present } from '../../../base/util/index.ts'
import { checkShopQuery, searchPromises, shopCommandsFor, shopQueries } from './check-search.ts'

test('the scan of a version passes, and a result that is stale, early or incomplete does not', () => {
  const query = present(shopQueries(1)[0], 'the first query finds all hashes')
  const hashes = shopCommandsFor(1).filter(([name]) => name === 'HSET')
  const rows = hashes.map(([, key = '', ...fields]) => [
    key,
    ['n', '1', 'name', `${fields[fields.indexOf('name') + 1]}`],
  ])
  const verdictOf = (found: typeof rows, known: number, sent: number): number | string => {
    const verdict = checkShopQuery(query, [found.length, ...found.flat()], { known, sent })
    return typeof verdict === 'number' ? verdict : verdict.promise
  }
  assert.equal(verdictOf(rows, 0, 3), 1)
  for (const verdict of [verdictOf(rows, 2, 3), verdictOf(rows, 0, 0), verdictOf(rows.slice(1), 0, 3)])
    assert.equal(verdict, searchPromises.scan)
})
