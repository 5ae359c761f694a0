import type { Reply } from '../codec/index.ts'
import { parseFloatArgument, parseIndex } from '../commands/index.ts'
import type { Wish } from './blocking.ts'
import { type ConnectionCommand, syntaxError } from './command.ts'
import type { Work } from './contract.ts'
import type { Session } from './session.ts'

type ReadWish = (args: readonly string[]) => Wish | { readonly error: string }

/** As long as a timer can be. */
const timeoutMsMax = 2 ** 31 - 1
const noList: Reply = { noList: true }

const wishes: ReadonlyMap<string, readonly [arity: number, read: ReadWish]> = new Map([
  ['BLPOP', [-3, (args) => popWish(args, 'LPOP', 'list')]],
  ['BRPOP', [-3, (args) => popWish(args, 'RPOP', 'list')]],
  ['BZPOPMIN', [-3, (args) => popWish(args, 'ZPOPMIN', 'zset')]],
  ['BZPOPMAX', [-3, (args) => popWish(args, 'ZPOPMAX', 'zset')]],
  ['BLMOVE', [6, ([from = '', to = '', ...rest]) => moveWish(from, to, rest)]],
  ['BRPOPLPUSH', [4, ([from = '', to = '', time = '']) => moveWish(from, to, ['RIGHT', 'LEFT', time])]],
  ['BLMPOP', [-5, (args) => multipleWish(args, 'list')]],
  ['BZMPOP', [-5, (args) => multipleWish(args, 'zset')]],
])

export const blockingCommands: readonly (readonly [string, ConnectionCommand])[] = [...wishes].map(
  ([name, [arity, read]]) => [name, { arity, run: (session, args) => wait(session, read(args)) }],
)

function wait(session: Session, wish: ReturnType<ReadWish>): Work {
  if ('error' in wish) return [wish]
  return session.options.blocking.take(wish, session)
}

/** The requests that a command for waiting makes, one for each key. Undefined for other commands, and malformed ones. */
export function requestsOfWish(args: readonly string[]): readonly (readonly string[])[] | undefined {
  const wish = wishOf(args)
  return wish?.keys.map(wish.take)
}

/** What a command for waiting wants. Undefined for other commands, and malformed ones. */
export function wishOf(args: readonly string[]): Wish | undefined {
  const wish = wishes.get((args[0] ?? '').toUpperCase())?.[1](args.slice(1))
  return wish === undefined || 'error' in wish ? undefined : wish
}

/** Keys, then the time. */
function popWish(args: readonly string[], command: string, type: Wish['type']): ReturnType<ReadWish> {
  const timeoutMs = readTimeout(args.at(-1))
  if (typeof timeoutMs !== 'number') return timeoutMs
  return {
    keys: args.slice(0, -1),
    type,
    timeoutMs,
    nothing: noList,
    take: (key) => [command, key],
    answer: (key, taken) => [key, ...(Array.isArray(taken) ? taken : [taken])],
  }
}

function moveWish(
  from: string,
  to: string,
  [first = '', second = '', time]: readonly string[],
): ReturnType<ReadWish> {
  if (![first, second].every((side) => /^(left|right)$/i.test(side))) return syntaxError
  const timeoutMs = readTimeout(time)
  if (typeof timeoutMs !== 'number') return timeoutMs
  const take = (key: string): readonly string[] => ['LMOVE', key, to, first, second]
  return { keys: [from], type: 'list', timeoutMs, nothing: null, take }
}

/** The time, the number of keys, the keys, the side, and COUNT with how many to take. */
function multipleWish(
  [time, count = '', ...args]: readonly string[],
  type: Wish['type'],
): ReturnType<ReadWish> {
  const timeoutMs = readTimeout(time)
  if (typeof timeoutMs !== 'number') return timeoutMs
  const keyCount = parseIndex(count) ?? 0
  if (keyCount < 1) return { error: 'ERR numkeys should be greater than 0' }
  const [side = '', option, amount = '1', ...rest] = args.slice(keyCount)
  const isSide = type === 'list' ? /^(left|right)$/i.test(side) : /^(min|max)$/i.test(side)
  const isCount = option === undefined || (/^count$/i.test(option) && args.length > keyCount + 2)
  if (!isSide || !isCount || rest.length > 0) return syntaxError
  if ((parseIndex(amount) ?? 0) < 1) return { error: 'ERR count should be greater than 0' }
  const common = { keys: args.slice(0, keyCount), type, timeoutMs, nothing: noList }
  if (type === 'list') return { ...common, take: (key) => ['LMPOP', '1', key, side, 'COUNT', amount] }
  return {
    ...common,
    take: (key) => [`ZPOP${side.toUpperCase()}`, key, amount],
    answer: (key, taken) => [key, inPairs(taken)],
  }
}

/** Members with their scores, each with a list of its own in both versions of the protocol. */
function inPairs(taken: Reply): Reply {
  const items = typeof taken === 'object' && taken !== null && 'pairs' in taken ? taken.pairs : []
  return items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1] as Reply]] : []))
}

/** Seconds, also with a fraction, in milliseconds. */
function readTimeout(text = ''): number | { readonly error: string } {
  const seconds = parseFloatArgument(text) ?? Number.NaN
  if (!Number.isFinite(seconds)) return { error: 'ERR timeout is not a float or out of range' }
  if (seconds < 0) return { error: 'ERR timeout is negative' }
  return Math.min(Math.ceil(seconds * 1_000), timeoutMsMax)
}
