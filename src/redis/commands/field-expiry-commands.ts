// The TTLs of hash fields, as in Redis 7.4.
import { mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { expiresFields, persistsFields } from './event-rules.ts'
import type { FieldExpiries, Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'

const never = Number.POSITIVE_INFINITY
/** Redis's limit, in Unix milliseconds. */
const expiryMax = 2 ** 46 - 1
/** The replies for one field. */
const [noField, noExpiry, unchanged, changed, deleted] = [-2, -1, 0, 1, 2]

/** Whether the option lets a field get the expiry. */
const conditions: ReadonlyMap<string, (before: number, expiry: number) => boolean> = new Map([
  ['NX', (before: number) => before === never],
  ['XX', (before: number) => before !== never],
  ['GT', (before: number, expiry: number) => expiry > before],
  ['LT', (before: number, expiry: number) => expiry < before],
])

const noFieldExpiry: Refusal = {
  error:
    'ERR Hash fields cannot expire in the always-writable database 0. Use a database from 1 to 15, or --redis-mode consistent',
}
const wrongFieldCount: Refusal = { error: 'ERR Number of fields must be a positive integer' }

const { fastRead, ttlUpdate } = presets({ group: 'hash', type: 'hash' })
const write = { ...ttlUpdate, flags: ['fast'], merge: 'none' } as const

export const fieldExpiryCommands: Readonly<Record<string, Command>> = {
  HEXPIRE: expireWith('hexpire', 1_000),
  HPEXPIRE: expireWith('hpexpire', 1),
  HEXPIREAT: expireWith('hexpireat', 1_000),
  HPEXPIREAT: expireWith('hpexpireat', 1),
  HTTL: timeLeft((expiry, nowMs) => Math.ceil((expiry - nowMs) / 1_000)),
  HPTTL: timeLeft((expiry, nowMs) => expiry - nowMs),
  HEXPIRETIME: timeLeft((expiry) => Math.ceil(expiry / 1_000)),
  HPEXPIRETIME: timeLeft((expiry) => expiry),
  HPERSIST: {
    ...write,
    arity: -5,
    events: persistsFields,
    run: withExpiries((keyspace, expiries, [key = '', ...args]) =>
      forFields(keyspace, key, readFields(args, wrongFieldCount), (field) => {
        if (expiries.get(key, field) === never) return noExpiry
        expiries.set(key, field, never)
        return changed
      }),
    ),
  },
}

/** The always-writable database replies with the remedy instead. */
function withExpiries(
  run: (keyspace: Keyspace, expiries: FieldExpiries, args: readonly string[]) => Reply | Steps<Reply>,
): Command['run'] {
  return (keyspace, args) =>
    keyspace.fieldExpiries === undefined ? noFieldExpiry : run(keyspace, keyspace.fieldExpiries, args)
}

function expireWith(name: string, unitMs: number): Command {
  const run = withExpiries((keyspace, expiries, [key = '', time = '', ...args]) => {
    const amount = parseIndex(time)
    if (amount === undefined) return errors.notInteger
    if (amount < 0) return { error: 'ERR invalid expire time, must be >= 0' }
    const expiry = amount * unitMs + (name.endsWith('at') ? 0 : keyspace.nowMs)
    if (expiry > expiryMax) return { error: `ERR invalid expire time in '${name}' command` }
    const condition = conditions.get(args[0]?.toUpperCase() ?? '')
    const wrongCount = { error: 'ERR Parameter `numFields` should be greater than 0' }
    return forFields(
      keyspace,
      key,
      readFields(condition === undefined ? args : args.slice(1), wrongCount),
      (field) => {
        if (condition?.(expiries.get(key, field), expiry) === false) return unchanged
        if (expiry <= keyspace.nowMs) {
          keyspace.removeField(key, 'hash', field)
          return deleted
        }
        expiries.set(key, field, expiry)
        return changed
      },
    )
  })
  return { ...write, arity: -6, events: expiresFields, run }
}

function timeLeft(measure: (expiry: number, nowMs: number) => number): Command {
  const run = withExpiries((keyspace, expiries, [key = '', ...args]) =>
    forFields(keyspace, key, readFields(args, wrongFieldCount), (field) => {
      const expiry = expiries.get(key, field)
      return expiry === never ? noExpiry : measure(expiry, keyspace.nowMs)
    }),
  )
  return { ...fastRead, arity: -5, run }
}

/** `visit` gets the fields that exist. */
function forFields(
  keyspace: Keyspace,
  key: string,
  fields: readonly string[] | Refusal,
  visit: (field: string) => number,
): Reply | Steps<Reply> {
  return 'error' in fields
    ? fields
    : mapInSteps(fields, (field) => (keyspace.has(key, 'hash', field) ? visit(field) : noField))
}

/** `FIELDS count field...` */
function readFields(
  [word = '', count = '', ...fields]: readonly string[],
  wrongCount: Refusal,
): readonly string[] | Refusal {
  if (word.toUpperCase() !== 'FIELDS')
    return { error: 'ERR Mandatory argument FIELDS is missing or not at the right position' }
  const number = parseIndex(count) ?? 0
  if (number < 1) return wrongCount
  return number === fields.length
    ? fields
    : { error: 'ERR The `numfields` parameter must match the number of arguments' }
}
