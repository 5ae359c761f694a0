/** The commands that Redis 5 to 8 and Valkey send to a replica, as commands for Quorate. */
import { finish } from '../../base/util/index.ts'
import { redisDigestOf } from '../../redis/commands/index.ts'
import type { Command } from '../shared/redis-connection.ts'
import type { HeldTtls } from './held-ttls.ts'

/** How each option gives an expiry: its milliseconds for each unit, and whether it counts from now. */
const units: Readonly<Record<string, readonly [scale: bigint, isRelative: boolean]>> = {
  EX: [1_000n, true],
  PX: [1n, true],
  EXAT: [1_000n, false],
  PXAT: [1n, false],
}
const unitsOfCommands: Readonly<Record<string, string>> = {
  SETEX: 'EX',
  PSETEX: 'PX',
  EXPIRE: 'EX',
  PEXPIRE: 'PX',
  EXPIREAT: 'EXAT',
  PEXPIREAT: 'PXAT',
}

/** Returns the commands for the target. Conditions such as NX are dropped: Redis replicates only commands that met them. */
export function translate(command: Command, ttls: HeldTtls, nowMs: number): readonly Command[] {
  const [first = '', key = '', value = ''] = command
  const name = first.toUpperCase()
  const held = (unit = '', time = '', of: 'key' | 'field' = 'key'): string => {
    const [scale, isRelative] = units[unit.toUpperCase()] as readonly [bigint, boolean]
    return `${ttls.hold(BigInt(time) * scale + BigInt(isRelative ? nowMs : 0), of)}`
  }
  /** Returns the expiry among the options of a write, as a held PXAT or as KEEPTTL, and drops all other options. */
  const expiryIn = (options: Command, of: 'key' | 'field' = 'key'): Command => {
    for (let at = 0; at < options.length; at++) {
      const option = (options[at] as string).toUpperCase()
      if (Object.hasOwn(units, option)) return ['PXAT', held(option, options[at + 1], of)]
      if (option === 'KEEPTTL') return [option]
      if (option.startsWith('IF')) at++
    }
    return []
  }
  switch (name) {
    case 'SET':
      return [['SET', key, value, ...expiryIn(command.slice(3))]]
    case 'SETEX':
    case 'PSETEX':
      return [['SET', key, command[3] ?? '', 'PXAT', held(unitsOfCommands[name], value)]]
    case 'MSETEX': {
      const end = 2 + 2 * Number(key)
      const expiry = expiryIn(command.slice(end))
      return pairsIn(command.slice(2, end)).map((pair) => ['SET', ...pair, ...expiry])
    }
    case 'EXPIRE':
    case 'PEXPIRE':
    case 'EXPIREAT':
    case 'PEXPIREAT':
      return [['PEXPIREAT', key, held(unitsOfCommands[name], value)]]
    case 'RESTORE':
    case 'RESTORE-ASKING': {
      const unit = command.slice(4).some((option) => /^absttl$/i.test(option)) ? 'PXAT' : 'PX'
      return [
        ['RESTORE', key, value === '0' ? value : held(unit, value), command[3] ?? '', 'REPLACE', 'ABSTTL'],
      ]
    }
    case 'HPEXPIREAT':
      return [[name, key, held('PXAT', value, 'field'), ...command.slice(3)]]
    case 'HSETEX': {
      const start = command.findIndex((arg, at) => at > 1 && /^fields$/i.test(arg))
      const end = start + 2 + 2 * Number(command[start + 1])
      const expiry = expiryIn([...command.slice(2, start), ...command.slice(end)], 'field')
      return setFields(key, command.slice(start + 2, end), expiry)
    }
    case 'HGETDEL':
      return [['HDEL', key, ...command.slice(4)]]
    case 'XADD':
    case 'XTRIM':
      return changeStream(command)
    default:
      return [command]
  }
}

function setFields(key: string, args: Command, [option, time = '']: Command): readonly Command[] {
  const fields = pairsIn(args).map(([field = '']) => field)
  if (option === 'KEEPTTL')
    return pairsIn(args).map((pair) => ['EVAL', setFieldKeepingTtl, '1', key, ...pair])
  const set = ['HSET', key, ...args]
  return option === undefined
    ? [set]
    : [set, ['HPEXPIREAT', key, time, 'FIELDS', `${fields.length}`, ...fields]]
}

const setFieldKeepingTtl = `local at = redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', 1, ARGV[1])[1]
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
if at > 0 then redis.call('HPEXPIREAT', KEYS[1], string.format('%.0f', at), 'FIELDS', 1, ARGV[1]) end`

/** Translates XADD and XTRIM. Only a replica accepts an idempotent id together with an entry id, so such an XADD is split. */
function changeStream(command: Command): readonly Command[] {
  const [name = '', key = ''] = command
  const { trim, idempotency, entry } = readStreamOptions(command)
  if (idempotency === undefined) return [[name, key, ...trim, ...entry]]
  const [id = '', ...fields] = entry
  // Redis has found a duplicate, and added nothing.
  if (id === '*') return []
  const [producer = '', idempotentId = finish(redisDigestOf(fields))] = idempotency
  const added = [
    ['XADD', key, ...entry],
    ['XIDMPRECORD', key, producer, idempotentId, id],
  ]
  return trim.some((option) => /^(MAXLEN|MINID)$/.test(option)) ? [...added, ['XTRIM', key, ...trim]] : added
}

/**
 * Parses the options of XADD or XTRIM. It drops the default KEEPREF, and the LIMIT that Redis leaves in a trim which it has made
 * exact: only a replica accepts that.
 */
function readStreamOptions(command: Command): {
  trim: Command
  idempotency: Command | undefined
  entry: Command
} {
  const trim: string[] = []
  let idempotency: Command | undefined
  let at = 2
  for (; at < command.length; at++) {
    const option = (command[at] as string).toUpperCase()
    if (option === 'LIMIT') at++
    else if (option === 'MAXLEN' || option === 'MINID') {
      if (/^[=~]$/.test(command[at + 1] ?? '')) at++
      trim.push(option, command[++at] ?? '')
    } else if (option === 'IDMP' || option === 'IDMPAUTO') {
      idempotency = command.slice(at + 1, at + (option === 'IDMP' ? 3 : 2))
      at += idempotency.length
    } else if (option === 'DELREF' || option === 'ACKED') trim.push(option)
    else if (option !== 'KEEPREF' && option !== 'NOMKSTREAM') break
  }
  return { trim, idempotency, entry: command.slice(at) }
}

function pairsIn(args: Command): readonly Command[] {
  return Array.from({ length: args.length / 2 }, (_, at) => args.slice(2 * at, 2 * at + 2))
}
