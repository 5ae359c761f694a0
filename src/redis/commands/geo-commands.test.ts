import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Member } from '../../../test/support/redis-member.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { metersWithin, positionOf, scoreAt, scoreRanges } from './geohash.ts'
import { mayGrow, requestKeys } from './records.ts'

test('positions, distances and searches have the replies that Redis gives', () => {
  const member = new Member()
  const cases: readonly (readonly [string, string])[] = [
    ['GEOADD s 13.361389 38.115556 Palermo 15.087269 37.502669 Catania', ':2'],
    ['GEOADD s 1 1 Valid 1 86 Pole', '-ERR invalid longitude,latitude pair 1.000000,86.000000'],
    ['ZRANGE s 0 -1 WITHSCORES', '*4 $7 Palermo $16 3479099956230698 $7 Catania $16 3479447370796909'],
    ['GEOPOS s Palermo Rome', '*2 *2 $18 13.361389338970184 $16 38.1155563954963 *-1'],
    ['GEOHASH s Palermo Rome', '*2 $11 sqc8b49rny0 $-1'],
    ['GEODIST s Palermo Catania km', '$8 166.2742'],
    ['GEORADIUS_RO s 15 37 200 km COUNT 1 WITHDIST', '*1 *2 $7 Catania $7 56.4413'],
    ['GEORADIUSBYMEMBER_RO s Palermo 100 km', '*1 $7 Palermo'],
    ['GEOSEARCH s FROMLONLAT 15 37 BYBOX 400 400 km DESC', '*2 $7 Palermo $7 Catania'],
    ['GEOSEARCH s FROMLONLAT 15 37 BYBOX 400 200 km', '*1 $7 Catania'],
    ['GEOSEARCHSTORE near s FROMMEMBER Palermo BYRADIUS 1 m STOREDIST', ':1'],
    ['ZSCORE near Palermo', '$1 0'],
    ['GEORADIUS s 0 0 1 km STORE near', ':0'],
    ['EXISTS near', ':0'],
    ['GEORADIUSBYMEMBER s Rome 1 km', '-ERR could not decode requested zset member'],
  ]
  for (const [line, reply] of cases) assert.equal(member.run(...line.split(' ')), reply, line)
})

test('the ranges of a search hold each position in its shape once, also at the poles and the date line', () => {
  const random = new SeededRandom(1)
  const within = (edge: number): number =>
    edge * random.pick([-1, 1]) * (1 - random.unit() ** random.pick([1, 1, 8]))
  const scores = Array.from({ length: 300 }, () =>
    scoreAt({ longitude: within(180), latitude: within(85.05) }),
  )
  scores.push(scoreAt({ longitude: 180, latitude: 0 }), scoreAt({ longitude: 0, latitude: 85.05112878 }))
  const positions = scores.map(positionOf)
  for (let round = 0; round < 600; round++) {
    const centre = random.pick(positions)
    const [halfWidth, other] = [random.unit() ** 4 * 2e7, random.unit() ** 4 * 2e7]
    const shape = { isBox: round % 2 === 0, halfWidth, halfHeight: round % 2 === 0 ? other : halfWidth }
    const ranges = scoreRanges(centre, shape)
    for (const [at, position] of positions.entries()) {
      if (metersWithin(centre, shape, position) === undefined) continue
      const score = scores[at] as number
      const count = ranges.filter(([first, end]) => first <= score && score < end).length
      if (count !== 1) assert.fail(JSON.stringify({ count, centre, shape, position }))
    }
  }
})

test('a search names its destination as a key, and adds data only if it has one', () => {
  const cases = {
    'GEORADIUS a 0 0 1 m COUNT 1': ['a'],
    'GEORADIUS a 0 0 1 m STORE b storedist c': ['a', 'c'],
    'GEORADIUS a 0 0 1 m STORE store ASC': ['a', 'store'],
    'GEORADIUSBYMEMBER a store 1 m': ['a'],
    'GEORADIUSBYMEMBER a b 1 m STORE c': ['a', 'c'],
    'GEOSEARCHSTORE b a FROMMEMBER m BYRADIUS 1 m': ['b', 'a'],
  }
  for (const [line, keys] of Object.entries(cases)) {
    assert.deepEqual([requestKeys(line.split(' ')), mayGrow(line.split(' '))], [keys, keys.length > 1], line)
  }
})
