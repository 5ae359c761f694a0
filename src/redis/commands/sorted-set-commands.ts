import {
  eachInSteps,
  endsStep,
  mapInSteps,
  type Steps,
  stepsOf,
  stringOf,
  type Text,
} from '../../base/util/index.ts'
import type { Reply, ReplySink } from '../codec/index.ts'
import type { Scored } from '../structures/index.ts'
import { type Command, errors, onTexts, wrongCount } from './command.ts'
import { popsFirst, removes, setsScores } from './event-rules.ts'
import type { Args, MergeClass } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { parseFloatArgument, parseIndex } from './numbers.ts'
import { countAmong, sliceInSteps } from './pages.ts'
import { firstExisting, readPopFirst } from './pop-first.ts'
import { countedKeys, presets } from './presets.ts'
import { pickRandom } from './random-members.ts'
import { listOf } from './reply-list.ts'

const noNumber = { error: 'ERR resulting score is not a number (NaN)' }

const { read, fastRead, update, change, removal, extraction } = presets({
  group: 'sortedset',
  type: 'sortedSet',
})
/** ZPOPMIN and ZPOPMAX check the type themselves, because Redis reports a wrong count before a wrong type. */
const popping = { ...extraction, type: undefined, flags: ['fast'], merge: 'inexact' } as const

export const sortedSetCommands: Readonly<Record<string, Command>> = {
  ZADD: {
    ...update,
    arity: -4,
    flags: ['fast'],
    merge: mergeOfScores,
    isBlind: ([, , option = '']) => !/^(nx|xx|gt|lt|ch|incr)$/i.test(option),
    events: setsScores(2, 'zadd'),
    ...onTexts(addScore),
  },
  ZINCRBY: {
    ...change,
    arity: 4,
    flags: ['fast'],
    merge: 'inexact',
    isBlind: true,
    events: setsScores(2, 'zincr'),
    run: (keyspace, { 0: key = '', 1: amount = '', 2: member = '' }, out) => {
      const number = parseFloatArgument(amount)
      if (number === undefined) return errors.notFloat
      const score = keyspace.addToScore(key, member, number)
      return score === undefined ? noNumber : showScore(score, out)
    },
  },
  ZREM: {
    ...removal,
    arity: -3,
    flags: ['fast'],
    merge: 'merged',
    events: removes('z', 'zrem'),
    run: (keyspace, args) =>
      countAmong(args, 1, (member) => keyspace.removeField(args[0] as string, 'sortedSet', member)),
  },
  ZCARD: {
    ...fastRead,
    arity: 2,
    keyFlags: ['RO'],
    run: (keyspace, { 0: key = '' }) => keyspace.count(key, 'sortedSet'),
  },
  ZSCORE: {
    ...read,
    arity: 3,
    flags: ['fast'],
    run: (keyspace, { 0: key = '', 1: member = '' }, out) => showScore(keyspace.score(key, member), out),
  },
  ZMSCORE: {
    ...fastRead,
    arity: -3,
    run: (keyspace, [key = '', ...members]) => listOf(members, (member) => scoreReply(keyspace, key, member)),
  },
  ZRANK: { ...fastRead, arity: -3, run: (keyspace, args) => rank(keyspace, args, false) },
  ZREVRANK: { ...fastRead, arity: -3, run: (keyspace, args) => rank(keyspace, args, true) },
  ZPOPMIN: {
    ...popping,
    arity: -2,
    events: removes('z', 'zpopmin'),
    run: (keyspace, args) => pop(keyspace, args, false),
  },
  ZPOPMAX: {
    ...popping,
    arity: -2,
    events: removes('z', 'zpopmax'),
    run: (keyspace, args) => pop(keyspace, args, true),
  },
  ZMPOP: {
    ...extraction,
    ...countedKeys(1),
    arity: -4,
    merge: 'inexact',
    events: popsFirst('z', (side) => `zpop${side}`),
    run: popFirst,
  },
  ZRANDMEMBER: {
    ...read,
    arity: -2,
    run: (keyspace, [key = '', ...rest]) =>
      pickRandom(keyspace, key, 'sortedSet', rest, 'WITHSCORES', (member) =>
        scoreReply(keyspace, key, member),
      ),
  },
}

/** Members with their scores: a flat array in RESP2, pairs in RESP3. */
export function* scoredReply(members: readonly Scored[]): Steps<Reply> {
  return { pairs: yield* scoredPairs(members) }
}

function* scoredPairs(members: readonly Scored[]): Steps<readonly Reply[]> {
  const items: Reply[] = []
  yield* eachInSteps(members, ({ member, score }) => items.push(member, { double: score }))
  return items
}

function showScore(score: number | undefined, out: ReplySink): Reply {
  if (score === undefined) return null
  out.double(score)
  return out.end()
}

function scoreReply(keyspace: Keyspace, key: string, member: string): Reply {
  const score = keyspace.score(key, member)
  return score === undefined ? null : { double: score }
}

function rank(keyspace: Keyspace, args: readonly string[], isReverse: boolean): Reply {
  if (args.length > 3) return wrongCount(isReverse ? 'zrevrank' : 'zrank')
  const { 0: key = '', 1: member = '', 2: option } = args
  const withScore = option !== undefined
  if (withScore && !/^withscore$/i.test(option)) return errors.syntax
  const score = keyspace.score(key, member)
  if (score === undefined) return withScore ? { noList: true } : null
  const order = keyspace.order(key)
  const fromStart = order.rankOf({ member, score })
  const position = isReverse ? order.count - 1 - fromStart : fromStart
  return withScore ? [position, { double: score }] : position
}

function* pop(
  keyspace: Keyspace,
  [key = '', count, ...rest]: readonly string[],
  isLast: boolean,
): Steps<Reply> {
  if (rest.length > 0) return errors.syntax
  const number = count === undefined ? 1 : parseIndex(count)
  if (number === undefined || number < 0) return errors.notPositive
  if ((keyspace.typeOf(key) ?? 'sortedSet') !== 'sortedSet') return errors.wrongType
  const popped = yield* take(keyspace, key, isLast, number)
  return yield* count === undefined ? scoredPairs(popped) : scoredReply(popped)
}

/** ZMPOP: from the first of several sorted sets that has members. */
function* popFirst(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  const request = readPopFirst(args, ['MIN', 'MAX'])
  if ('error' in request) return request
  const key = yield* firstExisting(keyspace, request.keys)
  if (key === undefined) return { noList: true }
  if (keyspace.typeOf(key) !== 'sortedSet') return errors.wrongType
  const popped = yield* take(keyspace, key, request.from === 'MAX', request.count)
  return [key, yield* mapInSteps(popped, ({ member, score }) => [member, { double: score }])]
}

/** Removes up to `count` members from one end, and returns them with the outermost first. */
function* take(keyspace: Keyspace, key: string, isLast: boolean, count: number): Steps<readonly Scored[]> {
  const order = keyspace.order(key)
  const first = isLast ? Math.max(0, order.count - count) : 0
  const found = yield* stepsOf(sliceInSteps(order, first, first + count))
  const taken = isLast ? found.toReversed() : found
  yield* eachInSteps(taken, ({ member }) => keyspace.removeField(key, 'sortedSet', member))
  return taken
}

/** ZADD. A single member without options needs no steps. */
export function addScore(keyspace: Keyspace, args: readonly Text[]): Reply | Steps<Reply> {
  const score = args.length === 3 ? parseFloatArgument(stringOf(args[1] as Text)) : undefined
  if (score === undefined) return addScores(keyspace, args.map(stringOf))
  return Number(keyspace.setScore(args[0] as Text, args[2] as Text, score))
}

function* addScores(keyspace: Keyspace, [key = '', ...args]: readonly string[]): Steps<Reply> {
  const options = new Set<string>()
  let first = 0
  while (/^(nx|xx|gt|lt|ch|incr)$/i.test(args[first] ?? ''))
    options.add((args[first++] as string).toUpperCase())
  const pairs = args.slice(first)
  if (pairs.length === 0 || pairs.length % 2 === 1) return errors.syntax
  if (options.has('NX') && options.has('XX')) {
    return { error: 'ERR XX and NX options at the same time are not compatible' }
  }
  if ([...options].filter((option) => /^(NX|GT|LT)$/.test(option)).length > 1) {
    return { error: 'ERR GT, LT, and/or NX options at the same time are not compatible' }
  }
  const isAddition = options.has('INCR')
  if (isAddition && pairs.length > 2)
    return { error: 'ERR INCR option supports a single increment-element pair' }
  const scores = yield* mapInSteps(
    pairs.filter((_, index) => index % 2 === 0),
    parseFloatArgument,
  )
  if (scores.includes(undefined)) return errors.notFloat

  let [added, updated] = [0, 0]
  for (const [index, number] of scores.entries()) {
    const member = pairs[2 * index + 1] as string
    if (endsStep(index + 1, member)) yield
    const before = keyspace.score(key, member)
    const score = isAddition ? (before ?? 0) + (number as number) : (number as number)
    if (Number.isNaN(score) && !options.has('NX')) return noNumber
    if (!isAllowed(options, before, score)) {
      if (isAddition) return null
      continue
    }
    if (isAddition) keyspace.addToScore(key, member, number as number)
    // Writes even an unchanged score: another node may be removing the member concurrently.
    else keyspace.setScore(key, member, score)
    if (isAddition) return { double: keyspace.score(key, member) ?? score }
    if (before === undefined) added++
    else if (score !== before) updated++
  }
  return options.has('CH') ? added + updated : added
}

function isAllowed(options: ReadonlySet<string>, before: number | undefined, score: number): boolean {
  if (before === undefined) return !options.has('XX')
  return (
    !options.has('NX') && !(options.has('GT') && score <= before) && !(options.has('LT') && score >= before)
  )
}

/** Returns the merge class of ZADD or GEOADD. Each option except CH makes the effect depend on the old score. */
export function mergeOfScores(args: Args): MergeClass {
  const option = args[/^ch$/i.test(args[2] ?? '') ? 3 : 2] ?? ''
  return args.length > 3 && /^(nx|xx|gt|lt|incr)$/i.test(option) ? 'inexact' : 'merged'
}
