import {
  eachInSteps,
  mapInSteps,
  type Steps,
  StringMap,
  StringSet,
  someInSteps,
  sortInSteps,
} from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Scored } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { stores } from './event-rules.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { parseFloatArgument, parseIndex } from './numbers.ts'
import { countedKeys, presets } from './presets.ts'
import { countCommon, distinct, subtract } from './set-commands.ts'
import { scoredReply } from './sorted-set-commands.ts'

/** Members with their scores, before they are in order. */
type Scores = StringMap<number>
type Join = (one: number, other: number) => number
type Combine = (keyspace: Keyspace, sources: readonly Source[], join: Join) => Steps<Scores>

interface Source {
  readonly key: string
  readonly type: 'set' | 'sortedSet'
  readonly count: number
  readonly weight: number
  /** AGGREGATE COUNT: each member has the score 1. */
  readonly isCounted: boolean
}

/** A repeated key is read again, because it has its own weight. This bounds the members that one request rereads. */
const repeatedCountMax = 10_000_000

const joins: Readonly<Record<string, Join>> = {
  // Infinities of both signs give 0, as in Redis.
  SUM: (one, other) => (Number.isNaN(one + other) ? 0 : one + other),
  MIN: Math.min,
  MAX: Math.max,
}

const { read, storing } = presets({ group: 'sortedset' })
const readMany = { ...read, ...countedKeys(1) }

export const sortedSetAlgebra: Readonly<Record<string, Command>> = {
  ZUNION: { ...readMany, arity: -3, run: (keyspace, args) => show(keyspace, args, 'zunion', union) },
  ZINTER: { ...readMany, arity: -3, run: (keyspace, args) => show(keyspace, args, 'zinter', intersection) },
  ZDIFF: { ...readMany, arity: -3, run: (keyspace, args) => show(keyspace, args, 'zdiff', difference) },
  ZINTERCARD: { ...readMany, arity: -3, run: intersectionCount },
  ZUNIONSTORE: storeWith('zunionstore', union),
  ZINTERSTORE: storeWith('zinterstore', intersection),
  ZDIFFSTORE: storeWith('zdiffstore', difference),
}

function storeWith(name: string, combine: Combine): Command {
  return {
    ...storing,
    ...countedKeys(2, { hasTarget: true }),
    arity: -4,
    shownKeys: [1, 1, 1],
    merge: 'inexact',
    events: stores('z', name),
    run: (keyspace, args) => store(keyspace, args, name, combine),
  }
}

function* show(keyspace: Keyspace, args: readonly string[], command: string, combine: Combine): Steps<Reply> {
  const withScores = args.at(-1)?.toUpperCase() === 'WITHSCORES'
  const result = yield* calculate(keyspace, withScores ? args.slice(0, -1) : args, command, combine)
  if ('error' in result) return result
  const unsorted = yield* mapInSteps(result.scores, ([member, score]): Scored => ({ member, score }))
  const members = yield* sortInSteps(
    unsorted,
    (one, other) => one.score - other.score || (one.member < other.member ? -1 : 1),
  )
  return withScores ? yield* scoredReply(members) : members.map(({ member }) => member)
}

function* store(
  keyspace: Keyspace,
  [to = '', ...args]: readonly string[],
  command: string,
  combine: Combine,
): Steps<Reply> {
  const result = yield* calculate(keyspace, args, command, combine)
  if ('error' in result) return result
  if (!fitsName(to, result.scores.size)) return errors.keyTooLong
  yield* keyspace.remove(to)
  yield* eachInSteps(result.scores, ([member, score]) => keyspace.setScore(to, member, score))
  return result.scores.size
}

/** Parses a request and computes its result. `args` are the number of keys, the keys, and then the options. */
function* calculate(
  keyspace: Keyspace,
  [count = '', ...args]: readonly string[],
  command: string,
  combine: Combine,
): Steps<{ readonly scores: Scores } | Refusal> {
  const keys = yield* readKeys(keyspace, count, args, command)
  if ('error' in keys) return keys
  const options = readOptions(args.slice(keys.length), keys.length, command)
  if ('error' in options) return options
  const seen = new StringSet()
  let [at, repeatedCount] = [0, 0]
  const sources = yield* mapInSteps(keys, (key): Source => {
    const type = keyspace.typeOf(key) === 'set' ? 'set' : 'sortedSet'
    const size = keyspace.count(key, type)
    if (seen.has(key)) repeatedCount += size
    seen.add(key)
    return { key, type, count: size, weight: options.weights[at++] as number, isCounted: options.isCounted }
  })
  if (repeatedCount > repeatedCountMax) return errors.tooMuchWork
  return { scores: yield* combine(keyspace, sources, options.join) }
}

/** The first `count` arguments, which must name sets or sorted sets. */
function* readKeys(
  keyspace: Keyspace,
  count: string,
  args: readonly string[],
  command: string,
): Steps<readonly string[] | Refusal> {
  const number = parseIndex(count)
  if (number === undefined) return errors.notInteger
  if (number < 1) return { error: `ERR at least 1 input key is needed for '${command}' command` }
  if (number > args.length) return errors.syntax
  const keys = args.slice(0, number)
  const hasOtherType = (key: string): boolean => !/^(set|sortedSet)$/.test(keyspace.typeOf(key) ?? 'set')
  return (yield* someInSteps(keys, hasOtherType)) ? errors.wrongType : keys
}

function* intersectionCount(keyspace: Keyspace, [count = '', ...args]: readonly string[]): Steps<Reply> {
  const keys = yield* readKeys(keyspace, count, args, 'zintercard')
  if ('error' in keys) return keys
  const [option, limit, ...rest] = args.slice(keys.length)
  if (option !== undefined && (option.toUpperCase() !== 'LIMIT' || limit === undefined || rest.length > 0))
    return errors.syntax
  const most = limit === undefined ? 0 : parseIndex(limit)
  if (most === undefined || most < 0) return { error: "ERR LIMIT can't be negative" }
  return yield* countCommon(keyspace, keys, most)
}

function readOptions(
  args: readonly string[],
  keyCount: number,
  command: string,
): { readonly weights: readonly number[]; readonly join: Join; readonly isCounted: boolean } | Refusal {
  let weights: readonly (number | undefined)[] = Array.from({ length: keyCount }, () => 1)
  let join = joins.SUM as Join
  let isCounted = false
  for (let i = 0; i < args.length;) {
    const arg = command.startsWith('zdiff') ? undefined : args[i]?.toUpperCase()
    if (arg === 'WEIGHTS' && i + keyCount < args.length) {
      weights = args.slice(i + 1, i + 1 + keyCount).map(parseFloatArgument)
      if (weights.includes(undefined)) return { error: 'ERR weight value is not a float' }
      i += 1 + keyCount
    } else if (arg === 'AGGREGATE' && i + 1 < args.length) {
      const name = args[i + 1]?.toUpperCase() ?? ''
      isCounted = name === 'COUNT'
      const named = joins[isCounted ? 'SUM' : name]
      if (named === undefined) return errors.syntax
      join = named
      i += 2
    } else {
      return errors.syntax
    }
  }
  return { weights: weights as readonly number[], join, isCounted }
}

/**
 * Returns a member's weighted score in a source, or undefined if it is not there. The members of a plain set have the score 1.
 */
function scoreIn(
  keyspace: Keyspace,
  { key, type, weight, isCounted }: Source,
  member: string,
): number | undefined {
  const score =
    type === 'set' ? (keyspace.has(key, type, member) ? 1 : undefined) : keyspace.score(key, member)
  if (score === undefined) return undefined
  if (isCounted) return weight
  return Number.isNaN(score * weight) ? 0 : score * weight
}

/** Sorts the sources by size, as Redis does, because the rounding of a sum depends on the order. */
function bySize(sources: readonly Source[]): Steps<Source[]> {
  return sortInSteps(sources, (one, other) => one.count - other.count)
}

function* union(keyspace: Keyspace, sources: readonly Source[], join: Join): Steps<Scores> {
  const all: Scores = new StringMap()
  for (const source of yield* bySize(sources)) {
    yield* eachInSteps(keyspace.fields(source.key, source.type), (member) => {
      const [before, score] = [all.get(member), scoreIn(keyspace, source, member) as number]
      all.set(member, before === undefined ? score : join(before, score))
    })
    yield
  }
  return all
}

function* intersection(keyspace: Keyspace, sources: readonly Source[], join: Join): Steps<Scores> {
  const sorted = yield* bySize(sources)
  const left = yield* union(keyspace, sorted.slice(0, 1), join)
  for (const source of sorted.slice(1)) {
    yield* eachInSteps(left, ([member, before]) => {
      const score = scoreIn(keyspace, source, member)
      if (score === undefined) left.delete(member)
      else left.set(member, join(before, score))
    })
    yield
  }
  return left
}

function* difference(keyspace: Keyspace, sources: readonly Source[], join: Join): Steps<Scores> {
  const left = yield* union(keyspace, sources.slice(0, 1), join)
  for (const key of yield* distinct(sources.slice(1).map(({ key }) => key)))
    yield* subtract(keyspace, left, key)
  return left
}
