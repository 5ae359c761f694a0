// INCREX key [BYINT n | BYFLOAT n] [LBOUND n] [UBOUND n] [SATURATE] [expiry [ENX] | PERSIST]
import { finish } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { addFloats, addIntegers, type BoundedSum, type Increment } from './bounded-sum.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { added, deletesKeys, generic, type KeyEvent, type Outcome } from './event-rules.ts'
import { isTimeOption, readPositiveExpiry } from './expiry-options.ts'
import type { Args } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'

interface IncrementOptions extends Increment {
  readonly isFloat: boolean
  readonly ttl: { readonly unit: string; readonly time: string } | undefined
  readonly persists: boolean
  /** ENX: a key that has a TTL keeps it. */
  readonly keepsTtl: boolean
}

const never = Number.POSITIVE_INFINITY

export const incrementCommand: Command = {
  ...presets({ group: 'string', type: 'string' }).change,
  arity: -2,
  flags: ['fast'],
  merge: 'tried',
  events: {
    probes: ([, key = '']: Args) => [
      ['GET', key],
      ['PEXPIRETIME', key],
    ],
    events: eventsOf,
  },
  run: increment,
}

function increment(keyspace: Keyspace, [key = '', ...args]: readonly string[]): Reply {
  const options = readOptions(args)
  if ('error' in options) return options
  const { ttl, isFloat } = options
  const expiry = ttl === undefined ? never : readPositiveExpiry(ttl.unit, ttl.time, keyspace, 'increx')
  if (typeof expiry === 'object') return expiry
  const sum = sumOf(keyspace.string(key) ?? '0', options)
  if ('error' in sum) return sum
  const reply = [sum.value, sum.difference].map((text) => (isFloat ? { double: Number(text) } : BigInt(text)))
  if (sum.isRejected) return reply
  const setsExpiry = changesTtl(options, Number.isFinite(keyspace.expiryOf(key)))
  if (setsExpiry && expiry <= keyspace.nowMs) {
    finish(keyspace.remove(key))
    return reply
  }
  if (isFloat) keyspace.setString(key, sum.value, 'keep')
  // An integer is written as an increment, so that it still counts after a merge with those of a node that was cut off.
  else keyspace.add(key, 'string', '', BigInt(sum.difference))
  if (setsExpiry) keyspace.setExpiry(key, expiry)
  return reply
}

function sumOf(stored: string, options: IncrementOptions): BoundedSum | Refusal {
  return options.isFloat ? addFloats(stored, options) : addIntegers(stored, options)
}

function changesTtl({ ttl, persists, keepsTtl }: IncrementOptions, hasTtl: boolean): boolean {
  return ttl === undefined ? persists && hasTtl : !(keepsTtl && hasTtl)
}

function readOptions(args: readonly string[]): IncrementOptions | Refusal {
  const given = new Map<string, string>()
  let ttl: IncrementOptions['ttl']
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    const isFlag = /^(SATURATE|PERSIST|ENX)$/.test(option)
    const value = isFlag ? '' : args[++at]
    if (value === undefined || given.has(option)) return errors.syntax
    if (isTimeOption(option) && ttl === undefined) ttl = { unit: option, time: value }
    else if (isFlag || /^(BYINT|BYFLOAT|LBOUND|UBOUND)$/.test(option)) given.set(option, value)
    else return errors.syntax
  }
  const isFloat = given.has('BYFLOAT')
  const persists = given.has('PERSIST')
  const keepsTtl = given.has('ENX')
  if (isFloat && given.has('BYINT')) return errors.syntax
  if (persists && (keepsTtl || ttl !== undefined)) return errors.syntax
  if (keepsTtl && ttl === undefined) return { error: 'ERR ENX flag requires an expiration' }
  return {
    amount: given.get('BYFLOAT') ?? given.get('BYINT') ?? '1',
    lowerBound: given.get('LBOUND'),
    upperBound: given.get('UBOUND'),
    saturates: given.has('SATURATE'),
    isFloat,
    ttl,
    persists,
    keepsTtl,
  }
}

/** The reply does not tell a rejected increment from one of zero, so the sum is computed again. */
function eventsOf(outcome: Outcome): Iterable<KeyEvent> {
  const { args, key, before, exists } = outcome
  if (!exists(key)) return deletesKeys.events(outcome)
  const options = readOptions(args.slice(2))
  if ('error' in options) return []
  const [stored, expiry] = before
  const sum = sumOf(typeof stored === 'string' ? stored : '0', options)
  if ('error' in sum || sum.isRejected) return []
  const events = added(outcome, '$', options.isFloat ? 'incrbyfloat' : 'incrby')
  if (!changesTtl(options, Number(expiry) > 0)) return events
  return [...events, generic(options.persists ? 'persist' : 'expire', key)]
}
