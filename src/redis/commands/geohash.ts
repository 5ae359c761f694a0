// Positions on the Earth as scores of a sorted set. A grid halves the longitudes and the latitudes 26 times, and a score
// interleaves the bits of a cell's column and row. So each cell of a coarser grid is one range of scores. The constants are those
// of Redis, because clients compare scores and distances.

const finestLevel = 26
const longitudeMax = 180
/** The edge of the Web Mercator projection. */
const latitudeMax = 85.05112878
const earthRadiusMeters = 6372797.560856
const halfEquatorMeters = 20037726.37
const radiansPerDegree = Math.PI / 180
const alphabet = '0123456789bcdefghjkmnpqrstuvwxyz'
/** A cell and its neighbours, as steps to the east and the north. A search without an order visits them as Redis does. */
const neighbourhood: readonly (readonly [east: number, north: number])[] = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
]

/** A position on the Earth, in degrees. */
export interface Position {
  readonly longitude: number
  readonly latitude: number
}

/** A circle or a box around a centre, in meters. */
export interface Shape {
  readonly isBox: boolean
  readonly halfWidth: number
  readonly halfHeight: number
}

interface Cell {
  readonly column: number
  readonly row: number
  /** The grid has 2 ** level columns and rows. */
  readonly level: number
}

interface Bounds {
  readonly west: number
  readonly east: number
  readonly south: number
  readonly north: number
}

export function isOnMap({ longitude, latitude }: Position): boolean {
  return Math.abs(longitude) <= longitudeMax && Math.abs(latitude) <= latitudeMax
}

export function scoreAt(position: Position): number {
  return numberOf(cellAt(position, finestLevel))
}

/** The centre of the score's cell. Every score has one, also a score that ZADD has set. */
export function positionOf(score: number): Position {
  const [high, low] = [Math.floor(Math.trunc(score) / 2 ** 32), score >>> 0]
  const column = evenBits(high >>> 1) * 2 ** 16 + evenBits(low >>> 1)
  const row = evenBits(high) * 2 ** 16 + evenBits(low)
  const { west, east, south, north } = boundsOf({ column, row, level: finestLevel })
  return {
    longitude: Math.min((west + east) / 2, longitudeMax),
    latitude: Math.min((south + north) / 2, latitudeMax),
  }
}

/** The standard geohash, whose grid reaches the poles. A score has too few bits for the eleventh character. */
export function geohashOf(position: Position): string {
  const bits = numberOf(cellAt(position, finestLevel, 90))
  let text = ''
  for (let shift = 2 * finestLevel - 5; shift > 0; shift -= 5)
    text += alphabet[Math.floor(bits / 2 ** shift) % 32]
  return `${text}0`
}

/** The great-circle distance, by the haversine formula. */
export function metersBetween(from: Position, to: Position): number {
  const across = Math.sin((radians(to.longitude) - radians(from.longitude)) / 2)
  if (across === 0) return metersAlongMeridian(from, to)
  const [first, second] = [radians(from.latitude), radians(to.latitude)]
  const along = Math.sin((second - first) / 2)
  const haversine = along * along + Math.cos(first) * Math.cos(second) * across * across
  return 2 * earthRadiusMeters * Math.asin(Math.sqrt(Math.min(1, haversine)))
}

/** The distance from the centre, or undefined for a position outside the shape. */
export function metersWithin(centre: Position, shape: Shape, position: Position): number | undefined {
  const meters = metersBetween(centre, position)
  const isInside = shape.isBox
    ? metersAlongMeridian(position, centre) <= shape.halfHeight &&
      metersBetween(position, { longitude: centre.longitude, latitude: position.latitude }) <= shape.halfWidth
    : meters <= shape.halfWidth
  return isInside ? meters : undefined
}

/** At most ten disjoint ranges [first, end) that hold the scores of all positions in the shape. */
export function scoreRanges(
  centre: Position,
  shape: Shape,
): readonly (readonly [first: number, end: number])[] {
  const wanted = boundsAround(centre, shape)
  let cell = cellAt(centre, levelFor(centre, shape))
  while (cell.level > 1 && !neighboursCover(cell, wanted)) cell = cellAt(centre, cell.level - 1)
  const { column, row, level } = cell
  const own = boundsOf(cell)
  const isNeeded = ([east, north]: readonly [number, number]): boolean =>
    level === 1 ||
    ((east === 0 || (east > 0 ? own.east <= wanted.east : own.west >= wanted.west)) &&
      (north === 0 || (north > 0 ? own.north <= wanted.north : own.south >= wanted.south)))
  const wrap = (index: number): number => index & (2 ** level - 1)
  const numbers = neighbourhood
    .filter(isNeeded)
    .map(([east, north]) => numberOf({ column: wrap(column + east), row: wrap(row + north), level }))
  const size = 4 ** (finestLevel - level)
  const ranges = [...new Set(numbers)].map((number) => [number * size, (number + 1) * size] as const)
  // A position exactly on the eastern or northern edge has a cell beyond the grid.
  const isAtEdge = wanted.east >= longitudeMax || wanted.west <= -longitudeMax || wanted.north >= latitudeMax
  return isAtEdge ? [...ranges, [4 ** finestLevel, 4 ** (finestLevel + 1)]] : ranges
}

/** A first guess at the finest grid in which nine cells cover the shape. Cells are narrower near the poles. */
function levelFor({ latitude }: Position, { isBox, halfWidth, halfHeight }: Shape): number {
  const reach = isBox ? Math.hypot(halfWidth, halfHeight) : halfWidth
  const narrowing = Number(Math.abs(latitude) > 66) + Number(Math.abs(latitude) > 80)
  const level = Math.ceil(Math.log2(halfEquatorMeters / reach)) - 1 - narrowing
  return Math.max(1, Math.min(finestLevel, level))
}

/**
 * Returns a box of coordinates around the shape. The shape spans the most longitudes at its edge towards the pole, and all of
 * them if it contains the pole.
 */
function boundsAround({ longitude, latitude }: Position, { halfWidth, halfHeight }: Shape): Bounds {
  const height = halfHeight / earthRadiusMeters / radiansPerDegree
  const parallel = Math.cos(radians(Math.min(90, Math.abs(latitude) + height)))
  const sine = halfWidth / (2 * earthRadiusMeters) / parallel
  const width = (2 * Math.asin(Math.min(1, sine))) / radiansPerDegree
  return {
    west: longitude - width,
    east: longitude + width,
    south: latitude - height,
    north: latitude + height,
  }
}

function neighboursCover({ column, row, level }: Cell, wanted: Bounds): boolean {
  const { west, south } = boundsOf({ column: column - 1, row: row - 1, level })
  const { east, north } = boundsOf({ column: column + 1, row: row + 1, level })
  return west <= wanted.west && east >= wanted.east && south <= wanted.south && north >= wanted.north
}

function cellAt({ longitude, latitude }: Position, level: number, northEdge = latitudeMax): Cell {
  const indexOf = (degrees: number, edge: number): number =>
    Math.floor(((degrees + edge) / (2 * edge)) * 2 ** level)
  return { column: indexOf(longitude, longitudeMax), row: indexOf(latitude, northEdge), level }
}

function boundsOf({ column, row, level }: Cell): Bounds {
  const degreesAt = (index: number, edge: number): number => (index / 2 ** level) * (2 * edge) - edge
  return {
    west: degreesAt(column, longitudeMax),
    east: degreesAt(column + 1, longitudeMax),
    south: degreesAt(row, latitudeMax),
    north: degreesAt(row + 1, latitudeMax),
  }
}

/** Returns the number of a cell, in which the row has the even bits and the column the odd ones. */
function numberOf({ column, row }: Cell): number {
  let number = 0
  for (let bit = finestLevel; bit >= 0; bit--)
    number = 4 * number + (2 * ((column >> bit) & 1) + ((row >> bit) & 1))
  return number
}

/** Returns bits 0, 2, 4 and so on of a 32-bit word, packed into 16 bits. */
function evenBits(word: number): number {
  let packed = 0
  for (let bit = 0; bit < 16; bit++) packed |= (word >>> bit) & (1 << bit)
  return packed
}

function metersAlongMeridian(from: Position, to: Position): number {
  return earthRadiusMeters * Math.abs(radians(to.latitude) - radians(from.latitude))
}

function radians(degrees: number): number {
  return degrees * radiansPerDegree
}
