import type { SeededRandom } from '../../../src/base/util/index.ts'
import { drawWords, type Kinds } from './draw-request.ts'

const kinds: Kinds = {
  key: ['places', 'places', 'places', 'places', 'none', 'text'],
  member: Array.from({ length: 40 }, (_, i) => `m${i}`),
  unit: ['m', 'KM', 'km', 'km', 'km', 'km', 'mi', 'ft', 'zz'],
  condition: ['NX', 'xx', 'CH', 'zz'],
  order: ['ASC', 'desc'],
  detail: ['WITHDIST', 'withcoord', 'WITHHASH', 'ASC', 'ANY', 'zz'],
  // Redis does not check the radius around a member of a missing key.
  radius: ['0', '30', '150.5', '400'],
  count: ['1', '3', '100', '0', 'x'],
  store: ['STORE', 'storedist'],
  score: ['0', '1.5', '-7', '3479099956230698'],
}

const forms: readonly string[] = [
  'GEOADD key lon lat member lon lat member lon lat member',
  'GEOADD places lon lat member lon lat member lon lat member',
  'GEOADD key condition condition lon lat member',
  'GEOADD key lon lat member lon',
  'ZADD odd score member',
  'GEOPOS odd member member',
  'SET text x',
  'ZRANGE places 0 -1 WITHSCORES',
  'GEOPOS key member member',
  'GEOHASH key member member',
  'GEODIST key member member',
  'GEODIST key member member unit',
  'GEODIST key member member unit unit',
  'GEORADIUS key lon lat size unit detail detail',
  'GEORADIUS_RO key lon lat size unit COUNT count detail',
  'GEORADIUS key lon lat size unit store stored',
  'GEORADIUS key lon lat size unit store other store stored detail',
  'GEORADIUS_RO key lon lat size unit store stored',
  'GEORADIUSBYMEMBER places member radius km detail order',
  'GEORADIUSBYMEMBER key member radius km store stored COUNT count',
  'GEORADIUSBYMEMBER_RO key member radius km detail',
  'geosearch key FROMLONLAT lon lat BYRADIUS size unit detail',
  'geosearch key FROMMEMBER member BYBOX size size unit order detail',
  'geosearch key BYBOX size size unit FROMLONLAT lon lat COUNT count order',
  'geosearch key FROMMEMBER member FROMLONLAT lon lat BYRADIUS size unit',
  'geosearch key FROMMEMBER member BYBOX size size unit BYRADIUS size unit',
  'geosearch key FROMLONLAT lon lat detail detail',
  'geosearch key BYRADIUS size unit detail detail',
  'geosearchstore stored key FROMLONLAT lon lat BYBOX size size unit',
  'geosearchstore stored key FROMMEMBER member BYRADIUS size unit STOREDIST detail',
  'ZRANGE stored 0 -1 WITHSCORES',
]

/** Places within a few hundred kilometers, where the order of an unsorted search is that of Redis too. */
export function drawGeoRequest(random: SeededRandom): readonly string[] {
  const near = (centre: number): string => `${centre + (random.unit() - 0.5) * 4}`
  const drawn: Readonly<Record<string, () => string>> = {
    lon: () => near(-1),
    lat: () => near(43),
    size: () => `${random.unit() ** 2 * 500}`,
  }
  return drawWords(random, forms, kinds).map((word) => {
    const draw = drawn[word]
    if (draw === undefined) return word
    return random.unit() < 0.02 ? random.pick(['x', '-181', '-inf']) : draw()
  })
}
