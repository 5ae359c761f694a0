import { eachInSteps, present, type Steps, someInSteps, sortInSteps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Scored } from '../structures/index.ts'
import { type Command, errors } from './command.ts'
import {
  readPosition,
  readSearch,
  readUnit,
  type Search,
  type SearchForm,
  searchForms,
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
import { listOf } from './reply-list.ts'
import { sortedSetCommands } from './sorted-set-commands.ts'

const read = { keys: [1, 1, 1], type: 'sortedSet' } as const
/** A search takes so many members from the order at a time. */
const pageSize = 512

interface Found extends Scored {
  /** In the unit of the request. */
  readonly distance: number
}

/** A geographic index is a sorted set whose scores are positions. */
export const geoCommands: Readonly<Record<string, Command>> = {
  GEOADD: { ...read, isWrite: true, arity: -5, run: add },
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
  ...Object.fromEntries(searchForms.map((form) => [form.name, searchCommand(form)])),
}

function searchCommand(form: SearchForm): Command {
  const hasTargetFirst = form.store === 'first'
  const arity =
    form.centre === undefined ? (hasTargetFirst ? -8 : -7) : form.centre === 'FROMMEMBER' ? -5 : -6
  return {
    arity,
    keys: [1, hasTargetFirst ? 2 : 1, 1],
    isWrite: form.store !== undefined,
    run: (keyspace, args) => search(keyspace, args, form),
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
  return yield* stepsOf(present(sortedSetCommands.ZADD, 'ZADD exists').run(keyspace, request))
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
  // A missing key has no matches around any centre.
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
