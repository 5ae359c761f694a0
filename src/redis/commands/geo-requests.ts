import { errors, type Refusal } from './command.ts'
import { isOnMap, type Position, type Shape } from './geohash.ts'
import { parseFloatArgument, parseIndex } from './numbers.ts'

const metersPerUnit: ReadonlyMap<string, number> = new Map([
  ['m', 1],
  ['km', 1_000],
  ['ft', 0.3048],
  ['mi', 1609.34],
])

/** Where a search command has its arguments. Positions count from the one after the name. */
export interface SearchForm {
  readonly name: string
  /**
   * For the GEORADIUS commands: the option of GEOSEARCH that the arguments after the key correspond to. A radius follows them.
   */
  readonly centre?: 'FROMLONLAT' | 'FROMMEMBER'
  /** `option`: STORE or STOREDIST may name a destination. `first`: the first argument does. */
  readonly store?: 'option' | 'first'
}

export interface Area extends Shape {
  /** The unit of the distances in the reply, in meters. */
  readonly unitMeters: number
}

export interface Search {
  readonly centre: Position
  readonly area: Area
  readonly order: 'ASC' | 'DESC' | undefined
  /** The most matches to return, or Infinity for all. */
  readonly count: number
  /** Which of ANY, STOREDIST, WITHCOORD, WITHDIST and WITHHASH the request has. */
  readonly flags: ReadonlySet<string>
}

/** The keys of a request in their order. */
export function keysOfSearch(form: SearchForm, request: readonly string[]): readonly string[] {
  const [from, to] = searchKeys(form, request.slice(1))
  return to === undefined ? [from] : form.store === 'first' ? [to, from] : [from, to]
}

/** The key that a search reads, and the one that it writes. `args` follow the name, and may be malformed. */
export function searchKeys(form: SearchForm, args: readonly string[]): readonly [from: string, to?: string] {
  const [first = '', second = ''] = args
  if (form.store === 'first') return [second, first]
  let to: string | undefined
  for (let at = firstOptionOf(form); form.store === 'option' && at + 1 < args.length; at++) {
    if (/^store(dist)?$/i.test(args[at] as string)) to = args[++at]
  }
  return to === undefined ? [first] : [first, to]
}

/** Parses a search. `locate` returns the position of a member. */
export function readSearch(
  form: SearchForm,
  args: readonly string[],
  locate: (member: string) => Position | Refusal,
): Search | Refusal {
  const firstOption = firstOptionOf(form)
  let centre: Position | Refusal | undefined
  let area: Area | Refusal | undefined
  if (form.centre !== undefined) {
    centre = form.centre === 'FROMMEMBER' ? locate(args[1] ?? '') : readPosition(args[1], args[2])
    area = readCircle(args[firstOption - 2], args[firstOption - 1])
  }
  let order: Search['order']
  let count = Number.POSITIVE_INFINITY
  const flags = new Set<string>()
  const isNew = form.centre === undefined
  const given = new Set<string>()
  for (let at = firstOption; ;) {
    if (centre !== undefined && 'error' in centre) return centre
    if (area !== undefined && 'error' in area) return area
    if (at === args.length) break
    const option = (args[at++] as string).toUpperCase()
    const takes = (name: string, valueCount: number, rival = ''): boolean =>
      option === name && at + valueCount <= args.length && !given.has(rival)
    if (/^(ANY|WITH(COORD|DIST|HASH))$/.test(option) || (option === 'STOREDIST' && form.store === 'first')) {
      flags.add(option)
    } else if (option === 'ASC' || option === 'DESC') {
      order = option
    } else if (takes('COUNT', 1)) {
      const number = parseIndex(args[at++] as string)
      if (number === undefined) return errors.notInteger
      if (number <= 0) return { error: 'ERR COUNT must be > 0' }
      count = number
    } else if (form.store === 'option' && (takes('STORE', 1) || takes('STOREDIST', 1))) {
      if (option === 'STORE') flags.delete('STOREDIST')
      else flags.add(option)
      at++
    } else if (isNew && takes('FROMMEMBER', 1, 'FROMLONLAT')) {
      centre = locate(args[at++] as string)
    } else if (isNew && takes('FROMLONLAT', 2, 'FROMMEMBER')) {
      centre = readPosition(args[at++], args[at++])
    } else if (isNew && takes('BYRADIUS', 2, 'BYBOX')) {
      area = readCircle(args[at++], args[at++])
    } else if (isNew && takes('BYBOX', 3, 'BYRADIUS')) {
      area = readBox(args[at++], args[at++], args[at++])
    } else {
      return errors.syntax
    }
    given.add(option)
  }
  if (searchKeys(form, args).length > 1 && [...flags].some((flag) => flag.startsWith('WITH'))) {
    const subject = isNew ? form.name : 'STORE option in GEORADIUS'
    return { error: `ERR ${subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options` }
  }
  if (centre === undefined || area === undefined) {
    const choice = centre === undefined ? 'FROMMEMBER or FROMLONLAT' : 'BYRADIUS and BYBOX'
    return { error: `ERR exactly one of ${choice} can be specified for ${form.name.toLowerCase()}` }
  }
  if (flags.has('ANY') && !given.has('COUNT'))
    return { error: 'ERR the ANY argument requires COUNT argument' }
  // COUNT without ANY returns the nearest matches, so it implies an order.
  if (given.has('COUNT') && !flags.has('ANY')) order ??= 'ASC'
  return { centre, area, order, count, flags }
}

export function readPosition(longitudeText = '', latitudeText = ''): Position | Refusal {
  const [longitude, latitude] = [parseFloatArgument(longitudeText), parseFloatArgument(latitudeText)]
  if (longitude === undefined || latitude === undefined) return errors.notFloat
  if (isOnMap({ longitude, latitude })) return { longitude, latitude }
  const shown = `${longitude.toFixed(6)},${latitude.toFixed(6)}`.replaceAll('Infinity', 'inf')
  return { error: `ERR invalid longitude,latitude pair ${shown}` }
}

/** Returns the length of a unit in meters. */
export function readUnit(name = ''): number | Refusal {
  return (
    metersPerUnit.get(name.toLowerCase()) ?? {
      error: 'ERR unsupported unit provided. please use M, KM, FT, MI',
    }
  )
}

function firstOptionOf({ centre, store }: SearchForm): number {
  if (centre === undefined) return store === 'first' ? 2 : 1
  return centre === 'FROMMEMBER' ? 4 : 5
}

function readCircle(radiusText = '', unit = ''): Area | Refusal {
  const radius = parseFloatArgument(radiusText)
  if (radius === undefined) return { error: 'ERR need numeric radius' }
  return radius < 0 ? { error: 'ERR radius cannot be negative' } : areaOf(false, radius, radius, unit)
}

function readBox(widthText = '', heightText = '', unit = ''): Area | Refusal {
  const [width, height] = [parseFloatArgument(widthText), parseFloatArgument(heightText)]
  if (width === undefined) return { error: 'ERR need numeric width' }
  if (height === undefined) return { error: 'ERR need numeric height' }
  if (width < 0 || height < 0) return { error: 'ERR height or width cannot be negative' }
  return areaOf(true, width / 2, height / 2, unit)
}

function areaOf(isBox: boolean, halfWidth: number, halfHeight: number, unit: string): Area | Refusal {
  const unitMeters = readUnit(unit)
  if (typeof unitMeters !== 'number') return unitMeters
  return { isBox, halfWidth: halfWidth * unitMeters, halfHeight: halfHeight * unitMeters, unitMeters }
}
