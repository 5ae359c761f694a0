import { eachInSteps, type Steps, someInSteps, sortInSteps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Scored } from '../structures/index.ts'
import { type Command, errors, type WriteCommand } from './command.ts'
import { firstKey, setsScores, stores, targetOf } from './event-rules.ts'
import type { Args } from './facts.ts'
import {
  keysOfSearch,
  readPosition,
  readSearch,
  readUnit,
  type Search,
  type SearchForm,
  searchKeys,
} from './geo-requests.ts'
import {
  geohashOf,
  metersBetween,
  metersWithin,
  type Position,
  positionOf,
  scoreAt,
  scoreRanges,
} from './geohash.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'
import { listOf } from './reply-list.ts'
import { addScore, mergeOfScores } from './sorted-set-commands.ts'

/** A search reads this many members from the sorted set at a time. */
const pageSize = 512

interface Found extends Scored {
  /** The distance from the centre, in the unit of the request. */
  readonly distance: number
}

const { read, update, storing } = presets({ group: 'geo', type: 'sortedSet' })

/** A geographic index is a sorted set whose scores are positions. */
export const geoCommands: Readonly<Record<string, Command>> = {
  GEOADD: { ...update, arity: -5, merge: mergeOfScores, events: setsScores(3, 'zadd'), run: add },
  GEODIST: { ...read, arity: -4, run: distance },
  GEOHASH: {
    ...read,
    arity: -2,
    run: (keyspace, [key = '', ...members]) =>
      listOf(members, (member) => {
        const position = locate(keyspace, key, member)
        return position === undefined ? null : geohashOf(position)
      }),
  },
  GEOPOS: {
    ...read,
    arity: -2,
    run: (keyspace, [key = '', ...members]) =>
      listOf(members, (member) => {
        const position = locate(keyspace, key, member)
        return position === undefined ? { noList: true } : positionReply(position)
      }),
  },
  GEOSEARCH: { ...searchWith({ name: 'GEOSEARCH' }), arity: -7 },
  GEOSEARCHSTORE: {
    ...storing,
    ...searchWith({ name: 'GEOSEARCHSTORE', store: 'first' }),
    arity: -8,
    keys: [1, 2, 1],
    merge: 'inexact',
    events: stores('z', 'geosearchstore'),
  },
  GEORADIUS: searchOrStore(-6, { name: 'GEORADIUS', centre: 'FROMLONLAT', store: 'option' }),
  GEORADIUS_RO: { ...searchWith({ name: 'GEORADIUS_RO', centre: 'FROMLONLAT' }), arity: -6 },
  GEORADIUSBYMEMBER: searchOrStore(-5, { name: 'GEORADIUSBYMEMBER', centre: 'FROMMEMBER', store: 'option' }),
  GEORADIUSBYMEMBER_RO: { ...searchWith({ name: 'GEORADIUSBYMEMBER_RO', centre: 'FROMMEMBER' }), arity: -5 },
}

function searchWith(form: SearchForm): Pick<WriteCommand, 'group' | 'keys' | 'findKeys' | 'run'> {
  return {
    group: 'geo',
    keys: [1, 1, 1],
    findKeys: (args) => keysOfSearch(form, args),
    run: (keyspace, args) => search(keyspace, args, form),
  }
}

/** A search that writes only with the option STORE or STOREDIST. */
function searchOrStore(arity: number, form: SearchForm): Command {
  const hasTarget = (args: Args): boolean => keysOfSearch(form, args).length > 1
  return {
    ...searchWith(form),
    arity,
    hasMovableKeys: true,
    keyFlags: ['RO access', 'OW update'],
    isWrite: true,
    mayGrow: hasTarget,
    merge: (args) => (hasTarget(args) ? 'inexact' : 'none'),
    events: stores('z', 'georadiusstore', (args) => targetOf(args, 5, /^store(dist)?$/i), firstKey),
  }
}

function* add(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  let first = 1
  while (/^(nx|xx|ch)$/i.test(args[first] ?? '')) first++
  const request = args.slice(0, first)
  const options = new Set(request.slice(1).map((option) => option.toUpperCase()))
  if ((args.length - first) % 3 !== 0 || (options.has('NX') && options.has('XX'))) return errors.syntax
  for (let at = first; at < args.length; at += 3) {
    if (at > first) yield
    const position = readPosition(args[at], args[at + 1])
    if ('error' in position) return position
    request.push(`${scoreAt(position)}`, args[at + 2] as string)
  }
  return yield* stepsOf(addScore(keyspace, request))
}

function distance(keyspace: Keyspace, args: readonly string[]): Reply {
  const [key = '', one = '', other = '', unit = 'm'] = args
  const unitMeters = args.length > 4 ? errors.syntax : readUnit(unit)
  if (typeof unitMeters !== 'number') return unitMeters
  const [from, to] = [locate(keyspace, key, one), locate(keyspace, key, other)]
  return from === undefined || to === undefined ? null : (metersBetween(from, to) / unitMeters).toFixed(4)
}

function* search(keyspace: Keyspace, args: readonly string[], form: SearchForm): Steps<Reply> {
  const [from, to] = searchKeys(form, args)
  const type = keyspace.typeOf(from)
  if (type !== undefined && type !== 'sortedSet') return errors.wrongType
  // If the key is missing, any centre will do, because the search finds nothing anyway.
  const missing = type === undefined ? positionOf(0) : { error: 'ERR could not decode requested zset member' }
  const request = readSearch(form, args, (member) => locate(keyspace, from, member) ?? missing)
  if ('error' in request) return request
  const { order, count, flags } = request
  let found = yield* matches(keyspace, from, request)
  if (order !== undefined) {
    const sign = order === 'ASC' ? 1 : -1
    found = (yield* sortInSteps(found, (one, other) => sign * (one.distance - other.distance))).slice(
      0,
      count,
    )
  }
  if (to === undefined) return yield* listOf(found, (one) => matchReply(one, flags))
  if (!fitsName(to, found.length)) return errors.keyTooLong
  yield* keyspace.remove(to)
  yield* eachInSteps(found, (one) =>
    keyspace.setScore(to, one.member, flags.has('STOREDIST') ? one.distance : one.score),
  )
  return found.length
}

function* matches(keyspace: Keyspace, key: string, { centre, area, count, flags }: Search): Steps<Found[]> {
  const order = keyspace.order(key)
  const countMax = flags.has('ANY') ? count : Number.POSITIVE_INFINITY
  const found: Found[] = []
  const addIfInside = ({ member, score }: Scored): boolean => {
    const meters = metersWithin(centre, area, positionOf(score))
    return (
      meters !== undefined && found.push({ member, score, distance: meters / area.unitMeters }) >= countMax
    )
  }
  for (const [firstScore, endScore] of scoreRanges(centre, area)) {
    const end = order.countBefore(({ score }) => score < endScore)
    for (let at = order.countBefore(({ score }) => score < firstScore); at < end; at += pageSize) {
      if (yield* someInSteps(order.slice(at, Math.min(end, at + pageSize)), addIfInside)) return found
    }
  }
  return found
}

function matchReply({ member, score, distance }: Found, flags: ReadonlySet<string>): Reply {
  const details: Reply[] = []
  if (flags.has('WITHDIST')) details.push(distance.toFixed(4))
  if (flags.has('WITHHASH')) details.push(Math.trunc(score))
  if (flags.has('WITHCOORD')) details.push(positionReply(positionOf(score)))
  return details.length === 0 ? member : [member, ...details]
}

function locate(keyspace: Keyspace, key: string, member: string): Position | undefined {
  const score = keyspace.score(key, member)
  return score === undefined ? undefined : positionOf(score)
}

function positionReply({ longitude, latitude }: Position): Reply {
  return [{ double: longitude }, { double: latitude }]
}
