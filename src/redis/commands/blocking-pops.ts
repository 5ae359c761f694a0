import type { Reply } from '../codec/index.ts'
import { errors } from './command.ts'
import { parseFloatArgument, parseIndex } from './numbers.ts'

/** A blocking command, in terms of non-blocking ones. */
export interface BlockingOperation {
  readonly keys: readonly string[]
  /** The type that a key must have, as TYPE names it. */
  readonly type: 'list' | 'zset' | 'stream'
  /** For XREADGROUP: an id that is the same for all consumers that compete for the same entries. */
  readonly group?: string
  /**
   * For entries that become available as time passes, without a change of the key. Returns a read of one key, whose reply has
   * items if `take` is worth a try.
   */
  readonly poll?: (key: string) => readonly string[]
  /** The timeout, or 0 to wait for ever. */
  readonly timeoutMs: number
  readonly timeoutReply: Reply
  /** If true, the reply where the command may not wait, as in a transaction, is a null string instead of `timeoutReply`. */
  readonly isMove?: boolean
  /** A request that tries all keys first. Without it, every key that exists has an element to take. */
  readonly probe?: readonly string[]
  /** The reply when a key is deleted. With it, a key of another type ends the wait too. Without it, the client stays blocked. */
  readonly deletedReply?: (key: string) => Reply
  /** The request that takes from one key. */
  readonly take: (key: string) => readonly string[]
  /** Converts the reply of `take`. */
  readonly toReply?: (key: string, taken: Reply) => Reply
}

export type ParsedPop = BlockingOperation | { readonly error: string }

/** The longest delay that a timer supports. */
const timeoutMsMax = 2 ** 31 - 1
const noList: Reply = { noList: true }

/** Shape: `key... timeout`. */
export function parsePop(
  args: readonly string[],
  command: string,
  type: BlockingOperation['type'],
): ParsedPop {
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

export function parseMove(
  from: string,
  to: string,
  [first = '', second = '', time]: readonly string[],
): ParsedPop {
  if (![first, second].every((side) => /^(left|right)$/i.test(side))) return errors.syntax
  const timeoutMs = readTimeout(time)
  if (typeof timeoutMs !== 'number') return timeoutMs
  const take = (key: string): readonly string[] => ['LMOVE', key, to, first, second]
  return { keys: [from], type: 'list', timeoutMs, timeoutReply: noList, isMove: true, take }
}

/** Shape: `timeout numkeys key... side [COUNT count]`. */
export function parseMultiPop(
  [time, count = '', ...args]: readonly string[],
  type: BlockingOperation['type'],
): ParsedPop {
  const timeoutMs = readTimeout(time)
  if (typeof timeoutMs !== 'number') return timeoutMs
  const keyCount = parseIndex(count) ?? 0
  if (keyCount < 1) return { error: 'ERR numkeys should be greater than 0' }
  const [side = '', option, amount = '1', ...rest] = args.slice(keyCount)
  const isSide = type === 'list' ? /^(left|right)$/i.test(side) : /^(min|max)$/i.test(side)
  const isCount = option === undefined || (/^count$/i.test(option) && args.length > keyCount + 2)
  if (!isSide || !isCount || rest.length > 0) return errors.syntax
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
  if (seconds * 1_000 >= 2 ** 63) return { error: 'ERR timeout is out of range' }
  return Math.min(Math.ceil(seconds * 1_000), timeoutMsMax)
}
