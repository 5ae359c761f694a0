import { afterSteps, eachInSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Scored, ScoreOrder } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { removes, stores } from './event-rules.ts'
import { fitsName, type Keyspace, type Ranks } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { sliceForReply, sliceInSteps } from './pages.ts'
import { presets } from './presets.ts'
import { memberBound, notFloat, notLexRange, scoreBound } from './range-bounds.ts'
import { scoredReply } from './sorted-set-commands.ts'

/** How the ends of a range are given: as positions, scores, or members of one score. */
type By = 'position' | 'score' | 'member'

interface RangeOptions {
  by: By
  isReverse: boolean
  withScores: boolean
  offset: number
  /** Below 0 for all. */
  limit: number
}

const { read, fastRead, storing, removal } = presets({ group: 'sortedset', type: 'sortedSet' })

export const sortedSetRanges: Readonly<Record<string, Command>> = {
  ZRANGE: {
    ...read,
    arity: -4,
    run: (keyspace, args) => range(keyspace, args, 'WITHSCORES BYSCORE BYLEX REV LIMIT'),
  },
  ZREVRANGE: {
    ...read,
    arity: -4,
    run: (keyspace, args) => range(keyspace, args, 'WITHSCORES', { isReverse: true }),
  },
  ZRANGEBYSCORE: {
    ...read,
    arity: -4,
    run: (keyspace, args) => range(keyspace, args, 'WITHSCORES LIMIT', { by: 'score' }),
  },
  ZREVRANGEBYSCORE: {
    ...read,
    arity: -4,
    run: (keyspace, args) => range(keyspace, args, 'WITHSCORES LIMIT', { by: 'score', isReverse: true }),
  },
  ZRANGEBYLEX: {
    ...read,
    arity: -4,
    run: (keyspace, args) => range(keyspace, args, 'LIMIT', { by: 'member' }),
  },
  ZREVRANGEBYLEX: {
    ...read,
    arity: -4,
    run: (keyspace, args) => range(keyspace, args, 'LIMIT', { by: 'member', isReverse: true }),
  },
  ZRANGESTORE: {
    ...storing,
    arity: -5,
    keys: [1, 2, 1],
    merge: 'inexact',
    events: stores('z', 'zrangestore'),
    run: storeRange,
  },
  ZCOUNT: { ...fastRead, arity: 4, run: (keyspace, args) => count(keyspace, args, 'score') },
  ZLEXCOUNT: { ...fastRead, arity: 4, run: (keyspace, args) => count(keyspace, args, 'member') },
  ZREMRANGEBYRANK: {
    ...removal,
    arity: 4,
    merge: 'inexact',
    events: removes('z', 'zremrangebyrank'),
    run: (keyspace, args) => removeRange(keyspace, args, 'position'),
  },
  ZREMRANGEBYSCORE: {
    ...removal,
    arity: 4,
    merge: 'merged',
    events: removes('z', 'zremrangebyscore'),
    run: (keyspace, args) => removeRange(keyspace, args, 'score'),
  },
  ZREMRANGEBYLEX: {
    ...removal,
    arity: 4,
    merge: 'merged',
    events: removes('z', 'zremrangebylex'),
    run: (keyspace, args) => removeRange(keyspace, args, 'member'),
  },
}

function range(
  keyspace: Keyspace,
  [key = '', first = '', last = '', ...args]: readonly string[],
  allowed: string,
  given: Partial<RangeOptions> = {},
): Reply | Steps<Reply> {
  const options = readOptions(args, allowed, given)
  if ('error' in options) return options
  const order = keyspace.order(key)
  const positions = select(order, first, last, options)
  if ('error' in positions) return positions
  const copied = sliceForReply(order, positions, ({ member }) => member.length)
  return afterSteps<readonly Scored[] | Refusal, Reply>(copied, (found) => {
    if ('error' in found) return found
    const members = options.isReverse ? found.toReversed() : found
    return options.withScores ? scoredReply(members) : members.map(({ member }) => member)
  })
}

function* storeRange(
  keyspace: Keyspace,
  [to = '', from = '', first = '', last = '', ...args]: readonly string[],
): Steps<Reply> {
  const options = readOptions(args, 'BYSCORE BYLEX REV LIMIT', {})
  if ('error' in options) return options
  if ((keyspace.typeOf(from) ?? 'sortedSet') !== 'sortedSet') return errors.wrongType
  const positions = select(keyspace.order(from), first, last, options)
  if ('error' in positions) return positions
  const found = yield* stepsOf(sliceInSteps(keyspace.order(from), positions.first, positions.end))
  if (!fitsName(to, found.length)) return errors.keyTooLong
  yield* keyspace.remove(to)
  yield* eachInSteps(found, ({ member, score }) => keyspace.setScore(to, member, score))
  return found.length
}

function readOptions(
  args: readonly string[],
  allowed: string,
  given: Partial<RangeOptions>,
): RangeOptions | Refusal {
  const options: RangeOptions = {
    by: 'position',
    isReverse: false,
    withScores: false,
    offset: 0,
    limit: -1,
    ...given,
  }
  let hasLimit = false
  for (let i = 0; i < args.length; i++) {
    const arg = (args[i] as string).toUpperCase()
    if (!allowed.split(' ').includes(arg)) return errors.syntax
    if (arg === 'WITHSCORES') options.withScores = true
    else if (arg === 'BYSCORE') options.by = 'score'
    else if (arg === 'BYLEX') options.by = 'member'
    else if (arg === 'REV') options.isReverse = true
    else {
      if (i + 2 >= args.length) return errors.syntax
      const [offset, limit] = [parseIndex(args[++i] as string), parseIndex(args[++i] as string)]
      if (offset === undefined || limit === undefined) return errors.notInteger
      Object.assign(options, { offset, limit })
      hasLimit = true
    }
  }
  if (hasLimit && options.by === 'position') {
    return { error: 'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX' }
  }
  if (options.withScores && options.by === 'member') {
    return { error: 'ERR syntax error, WITHSCORES not supported in combination with BYLEX' }
  }
  return options
}

/** The positions of a range, or the error. In a reverse range, the higher end comes first. */
function select(order: ScoreOrder, first: string, last: string, options: RangeOptions): Ranks | Refusal {
  const { by, isReverse, offset, limit } = options
  const isSwapped = isReverse && by !== 'position'
  const positions = positionsOf(order, isSwapped ? last : first, isSwapped ? first : last, by)
  if (!('first' in positions)) return positions
  let { first: from, end } = positions
  if (isReverse && by === 'position') [from, end] = [order.count - end, order.count - from]
  if (offset < 0) return noPositions
  if (isReverse) {
    end -= offset
    if (limit >= 0) from = Math.max(from, end - limit)
  } else {
    from += offset
    if (limit >= 0) end = Math.min(end, from + limit)
  }
  return from < end ? { first: from, end } : noPositions
}

const noPositions: Ranks = { first: 0, end: 0 }

/** The positions [first, end) of a range, or the error. */
function positionsOf(order: ScoreOrder, first: string, last: string, by: By): Ranks | Refusal {
  if (by !== 'position') {
    const boundOf = by === 'score' ? scoreBound : memberBound
    const [isBefore, isWithin] = [boundOf(first, false), boundOf(last, true)]
    if (isBefore === undefined || isWithin === undefined) return by === 'score' ? notFloat : notLexRange
    return { first: order.countBefore(isBefore), end: order.countBefore(isWithin) }
  }
  const [from, to] = [parseIndex(first), parseIndex(last)]
  if (from === undefined || to === undefined) return errors.notInteger
  return {
    first: Math.max(0, from < 0 ? from + order.count : from),
    end: Math.min(order.count, (to < 0 ? to + order.count : to) + 1),
  }
}

function count(keyspace: Keyspace, [key = '', first = '', last = '']: readonly string[], by: By): Reply {
  const positions = positionsOf(keyspace.order(key), first, last, by)
  return 'first' in positions ? Math.max(0, positions.end - positions.first) : positions
}

function* removeRange(
  keyspace: Keyspace,
  [key = '', first = '', last = '']: readonly string[],
  by: By,
): Steps<Reply> {
  const order = keyspace.order(key)
  const positions = positionsOf(order, first, last, by)
  if (!('first' in positions)) return positions
  const { count } = order
  const removedCount = positions.end - positions.first
  if (
    keyspace.keepOnly !== undefined &&
    removedCount > count / 2 &&
    (positions.first === 0 || positions.end === count)
  ) {
    const kept =
      positions.first === 0 ? { first: positions.end, end: count } : { first: 0, end: positions.first }
    if (yield* keyspace.keepOnly(key, 'sortedSet', kept)) return removedCount
  }
  const found = yield* stepsOf(sliceInSteps(order, positions.first, positions.end))
  yield* eachInSteps(found, ({ member }) => keyspace.removeField(key, 'sortedSet', member))
  return found.length
}
