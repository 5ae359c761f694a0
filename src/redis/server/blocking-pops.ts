import type { Reply } from '../codec/index.ts'
import { parseFloatArgument, parseIndex } from '../commands/index.ts'
import { syntaxError } from './errors.ts'

/** A blocking command, in terms of non-blocking ones. */
export interface BlockingOperation {
  readonly keys: readonly string[]
  /** The type that a key must have, as TYPE names it. */
  readonly type: 'list' | 'zset' | 'stream'
  /** The consumer group of XREADGROUP. */
  readonly group?: string
  /** 0 for ever. */
  readonly timeoutMs: number
  readonly timeoutReply: Reply
  /** A request that tries all keys first. Without it, every key that exists has an element to take. */
  readonly probe?: readonly string[]
  /** The reply when a key is deleted. Without it, the client stays blocked. */
  readonly deletedReply?: Reply
  /** The request that takes from one key. */
  readonly take: (key: string) => readonly string[]
  /** Converts the reply of `take`. */
  readonly toReply?: (key: string, taken: Reply) => Reply
}

type Parsed = BlockingOperation | { readonly error: string }

/** The longest timer. */
const timeoutMsMax = 2 ** 31 - 1
const noList: Reply = { noList: true }

const parsers: ReadonlyMap<string, (args: readonly string[]) => Parsed> = new Map([
  ['BLPOP', (args) => parsePop(args, 'LPOP', 'list')],
  ['BRPOP', (args) => parsePop(args, 'RPOP', 'list')],
  ['BZPOPMIN', (args) => parsePop(args, 'ZPOPMIN', 'zset')],
  ['BZPOPMAX', (args) => parsePop(args, 'ZPOPMAX', 'zset')],
  ['BLMOVE', ([from = '', to = '', ...rest]) => parseMove(from, to, rest)],
  ['BRPOPLPUSH', ([from = '', to = '', time = '']) => parseMove(from, to, ['RIGHT', 'LEFT', time])],
  ['BLMPOP', (args) => parseMultiPop(args, 'list')],
  ['BZMPOP', (args) => parseMultiPop(args, 'zset')],
])

/** Undefined if the command is no blocking pop. `args` begins with its name. */
export function parseBlockingPop(name: string, args: readonly string[]): Parsed | undefined {
  return parsers.get(name)?.(args.slice(1))
}

/** Shape: `key... timeout`. */
function parsePop(args: readonly string[], command: string, type: BlockingOperation['type']): Parsed {
  const timeoutMs = readTimeout(args.at(-1))
  if (typeof timeoutMs !== 'number') return timeoutMs
  return {
    keys: args.slice(0, -1),
    type,
    timeoutMs,
    timeoutReply: noList,
    take: (key) => [command, key],
    toReply: (key, taken) => [key, ...(Array.isArray(taken) ? taken : [taken])],
  }
}

function parseMove(from: string, to: string, [first = '', second = '', time]: readonly string[]): Parsed {
  if (![first, second].every((side) => /^(left|right)$/i.test(side))) return syntaxError
  const timeoutMs = readTimeout(time)
  if (typeof timeoutMs !== 'number') return timeoutMs
  const take = (key: string): readonly string[] => ['LMOVE', key, to, first, second]
  return { keys: [from], type: 'list', timeoutMs, timeoutReply: null, take }
}

/** Shape: `timeout numkeys key... side [COUNT count]`. */
function parseMultiPop(
  [time, count = '', ...args]: readonly string[],
  type: BlockingOperation['type'],
): Parsed {
  const timeoutMs = readTimeout(time)
  if (typeof timeoutMs !== 'number') return timeoutMs
  const keyCount = parseIndex(count) ?? 0
  if (keyCount < 1) return { error: 'ERR numkeys should be greater than 0' }
  const [side = '', option, amount = '1', ...rest] = args.slice(keyCount)
  const isSide = type === 'list' ? /^(left|right)$/i.test(side) : /^(min|max)$/i.test(side)
  const isCount = option === undefined || (/^count$/i.test(option) && args.length > keyCount + 2)
  if (!isSide || !isCount || rest.length > 0) return syntaxError
  if ((parseIndex(amount) ?? 0) < 1) return { error: 'ERR count should be greater than 0' }
  const common = { keys: args.slice(0, keyCount), type, timeoutMs, timeoutReply: noList }
  if (type === 'list') return { ...common, take: (key) => ['LMPOP', '1', key, side, 'COUNT', amount] }
  return {
    ...common,
    take: (key) => [`ZPOP${side.toUpperCase()}`, key, amount],
    toReply: (key, taken) => [key, inPairs(taken)],
  }
}

/** BZMPOP nests each member with its score, also in RESP2. */
function inPairs(taken: Reply): Reply {
  const items = typeof taken === 'object' && taken !== null && 'pairs' in taken ? taken.pairs : []
  return items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1] as Reply]] : []))
}

/** Converts seconds, a float, to milliseconds. */
function readTimeout(text = ''): number | { readonly error: string } {
  const seconds = parseFloatArgument(text) ?? Number.NaN
  if (!Number.isFinite(seconds)) return { error: 'ERR timeout is not a float or out of range' }
  if (seconds < 0) return { error: 'ERR timeout is negative' }
  return Math.min(Math.ceil(seconds * 1_000), timeoutMsMax)
}
