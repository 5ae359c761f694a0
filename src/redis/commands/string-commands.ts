import { eachInSteps, finish, type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { parseInteger } from '../crdt/index.ts'
import { type Command, errors, ok } from './command.ts'
import { isTimeOption, readEnd } from './expiry-options.ts'
import type { Keyspace } from './keyspace.ts'
import { formatSum, parseLongDouble } from './long-double.ts'
import { parseIndex } from './numbers.ts'
import { listOf } from './reply-list.ts'

const tooLong = { error: 'ERR string exceeds maximum allowed size (proto-max-bulk-len)' }

export const stringCommands: Readonly<Record<string, Command>> = {
  GET: { arity: 2, keys: [1, 1, 1], type: 'text', run: (keyspace, [key = '']) => keyspace.text(key) ?? null },
  SET: { arity: -3, keys: [1, 1, 1], isWrite: true, run: set },
  SETNX: {
    arity: 3,
    keys: [1, 1, 1],
    isWrite: true,
    run: (keyspace, [key = '', text = '']) => {
      if (keyspace.isTaken(key)) return 0
      keyspace.setString(key, text)
      return 1
    },
  },
  SETEX: {
    arity: 4,
    keys: [1, 1, 1],
    isWrite: true,
    run: (keyspace, args) => setFor(keyspace, args, 'EX', 'setex'),
  },
  PSETEX: {
    arity: 4,
    keys: [1, 1, 1],
    isWrite: true,
    run: (keyspace, args) => setFor(keyspace, args, 'PX', 'psetex'),
  },
  GETSET: {
    arity: 3,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '', text = '']) => {
      const before = keyspace.text(key) ?? null
      keyspace.setString(key, text)
      return before
    },
  },
  GETDEL: {
    arity: 2,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '']) => {
      const text = keyspace.text(key) ?? null
      finish(keyspace.remove(key))
      return text
    },
  },
  GETEX: { arity: -2, keys: [1, 1, 1], type: 'text', isWrite: true, run: getAndExpire },
  MGET: {
    arity: -2,
    keys: [1, -1, 1],
    run: (keyspace, keys) =>
      listOf(keys, (key) => (keyspace.typeOf(key) === 'text' ? (keyspace.text(key) ?? null) : null)),
  },
  MSET: {
    arity: -3,
    keys: [1, -1, 2],
    isWrite: true,
    run: (keyspace, args) => setMany(keyspace, args, 'mset'),
  },
  MSETNX: {
    arity: -3,
    keys: [1, -1, 2],
    isWrite: true,
    run: (keyspace, args) => setMany(keyspace, args, 'msetnx'),
  },
  STRLEN: {
    arity: 2,
    keys: [1, 1, 1],
    type: 'text',
    run: (keyspace, [key = '']) => (keyspace.text(key) ?? '').length,
  },
  APPEND: {
    arity: 3,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '', text = '']) => {
      const joined = (keyspace.text(key) ?? '') + text
      if (joined.length > keyspace.stringSizeMax) return tooLong
      keyspace.setString(key, joined, 'keep')
      return joined.length
    },
  },
  GETRANGE: { arity: 4, keys: [1, 1, 1], type: 'text', run: getRange },
  SUBSTR: { arity: 4, keys: [1, 1, 1], type: 'text', run: getRange },
  SETRANGE: { arity: 4, keys: [1, 1, 1], type: 'text', isWrite: true, run: setRange },
  INCR: {
    arity: 2,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '']) => add(keyspace, key, 1n),
  },
  DECR: {
    arity: 2,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '']) => add(keyspace, key, -1n),
  },
  INCRBY: {
    arity: 3,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '', amount = '']) => {
      const number = parseInteger(amount)
      return number === undefined ? errors.notInteger : add(keyspace, key, number)
    },
  },
  DECRBY: {
    arity: 3,
    keys: [1, 1, 1],
    type: 'text',
    isWrite: true,
    run: (keyspace, [key = '', amount = '']) => {
      const number = parseInteger(amount)
      if (number === undefined) return errors.notInteger
      if (number === -(2n ** 63n)) return { error: 'ERR decrement would overflow' }
      return add(keyspace, key, -number)
    },
  },
  INCRBYFLOAT: { arity: 3, keys: [1, 1, 1], type: 'text', isWrite: true, run: addFloat },
}

function set(keyspace: Keyspace, [key = '', text = '', ...options]: readonly string[]): Reply {
  if (options.length === 0) {
    keyspace.setString(key, text)
    return ok
  }
  const type = keyspace.typeOf(key)
  let end: number | 'keep' | undefined
  let condition: string | undefined
  let answersOld = false
  for (let i = 0; i < options.length; i++) {
    const option = (options[i] as string).toUpperCase()
    if (option === 'NX' || option === 'XX') {
      if (condition !== undefined && condition !== option) return errors.syntax
      condition = option
    } else if (option === 'GET') {
      answersOld = true
    } else if (option === 'KEEPTTL' && end === undefined) {
      end = 'keep'
    } else if (isTimeOption(option) && end === undefined && i + 1 < options.length) {
      const read = readPositiveEnd(option, options[++i] as string, keyspace.nowMs, 'set')
      if (typeof read !== 'number') return read
      end = read
    } else {
      return errors.syntax
    }
  }
  if (answersOld && type !== undefined && type !== 'text') return errors.wrongType
  const before = answersOld ? (keyspace.text(key) ?? null) : undefined
  if (condition === 'NX' && keyspace.isTaken(key)) return answersOld ? keyspace.takenText(key) : null
  if (condition === 'XX' && type === undefined) return null
  keyspace.setString(key, text, end)
  return before === undefined ? ok : before
}

function setFor(
  keyspace: Keyspace,
  [key = '', time = '', text = '']: readonly string[],
  unit: string,
  command: string,
): Reply {
  const end = readPositiveEnd(unit, time, keyspace.nowMs, command)
  if (typeof end !== 'number') return end
  keyspace.setString(key, text, end)
  return ok
}

function readPositiveEnd(unit: string, text: string, nowMs: number, command: string): number | Reply {
  const amount = parseInteger(text)
  if (amount !== undefined && amount <= 0n)
    return { error: `ERR invalid expire time in '${command}' command` }
  return readEnd(unit, text, nowMs, command)
}

function* setMany(keyspace: Keyspace, args: readonly string[], command: 'mset' | 'msetnx'): Steps<Reply> {
  if (args.length % 2 === 1) return { error: `ERR wrong number of arguments for '${command}' command` }
  const keys = args.filter((_, at) => at % 2 === 0)
  if (command === 'msetnx' && (yield* someInSteps(keys, (key) => keyspace.isTaken(key)))) return 0
  let at = 0
  yield* eachInSteps(keys, (key) => keyspace.setString(key, args[2 * at++ + 1] as string))
  yield* keyspace.removeReplaced()
  return command === 'mset' ? ok : 1
}

function getAndExpire(keyspace: Keyspace, [key = '', option, time, ...rest]: readonly string[]): Reply {
  const unit = option?.toUpperCase() ?? ''
  const hasTime = isTimeOption(unit) && time !== undefined && rest.length === 0
  const isForever = unit === 'PERSIST' && time === undefined
  if (option !== undefined && !hasTime && !isForever) return errors.syntax
  const text = keyspace.text(key)
  if (text === undefined) return null
  if (isForever && Number.isFinite(keyspace.endOf(key))) keyspace.setEnd(key, Number.POSITIVE_INFINITY)
  if (hasTime) {
    const end = readPositiveEnd(unit, time, keyspace.nowMs, 'getex')
    if (typeof end !== 'number') return end
    keyspace.setEnd(key, end)
  }
  return text
}

function getRange(keyspace: Keyspace, [key = '', first = '', last = '']: readonly string[]): Reply {
  const [from, to] = [parseIndex(first), parseIndex(last)]
  if (from === undefined || to === undefined) return errors.notInteger
  const text = keyspace.text(key) ?? ''
  const start = from < 0 ? Math.max(0, text.length + from) : from
  const end = to < 0 ? text.length + to : to
  // Both are before the text: Redis gives nothing, although the limits would leave the first character.
  if (from < 0 && to < 0 && from > to) return ''
  return text.slice(start, Math.max(0, end) + 1)
}

function setRange(keyspace: Keyspace, [key = '', offset = '', part = '']: readonly string[]): Reply {
  const start = parseIndex(offset)
  if (start === undefined) return errors.notInteger
  if (start < 0) return { error: 'ERR offset is out of range' }
  const text = keyspace.text(key) ?? ''
  if (part === '') return text.length
  if (start + part.length > keyspace.stringSizeMax) return tooLong
  const changed = text.slice(0, start).padEnd(start, '\0') + part + text.slice(start + part.length)
  keyspace.setString(key, changed, 'keep')
  return changed.length
}

function add(keyspace: Keyspace, key: string, amount: bigint): Reply {
  const sum = keyspace.add(key, 'text', '', amount)
  if (sum === 'no integer') return errors.notInteger
  return sum === 'overflow' ? errors.overflow : sum
}

function addFloat(keyspace: Keyspace, [key = '', amount = '']: readonly string[]): Reply {
  const before = parseLongDouble(keyspace.text(key) ?? '0')
  const number = parseLongDouble(amount)
  if (before === undefined || number === undefined) return errors.notFloat
  const text = formatSum(before, number)
  if (text === undefined) return { error: 'ERR increment would produce NaN or Infinity' }
  keyspace.setString(key, text, 'keep')
  return text
}
