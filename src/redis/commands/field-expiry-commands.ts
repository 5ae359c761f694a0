// The TTLs of hash fields, as in Redis 7.4.
import { mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Command, Refusal } from './command.ts'
import { expiresFields, persistsFields } from './field-events.ts'
import { readFieldExpiry, readFields } from './field-requests.ts'
import type { FieldExpiries, Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { ttlUntil } from './ttl.ts'

const never = Number.POSITIVE_INFINITY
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

const { fastRead, ttlUpdate } = presets({ group: 'hash', type: 'hash' })
const write = { ...ttlUpdate, flags: ['fast'], merge: 'none' } as const

export const fieldExpiryCommands: Readonly<Record<string, Command>> = {
  HEXPIRE: expireWith('hexpire', 'EX'),
  HPEXPIRE: expireWith('hpexpire', 'PX'),
  HEXPIREAT: expireWith('hexpireat', 'EXAT'),
  HPEXPIREAT: expireWith('hpexpireat', 'PXAT'),
  HTTL: {
    ...timeLeft((_, ttlMs) => Math.ceil(ttlMs / 1_000)),
    flags: ['fast', 'unreplicated'],
  },
  HPTTL: { ...timeLeft((_, ttlMs) => ttlMs), flags: ['fast', 'unreplicated'] },
  HEXPIRETIME: timeLeft((expiry) => Math.ceil(expiry / 1_000)),
  HPEXPIRETIME: timeLeft((expiry) => expiry),
  HPERSIST: {
    ...write,
    arity: -5,
    events: persistsFields,
    run: withExpiries((keyspace, expiries, [key = '', ...args]) =>
      forFields(keyspace, key, readFields(args), (field) => {
        if (expiries.get(key, field) === never) return noExpiry
        expiries.set(key, field, never)
        return changed
      }),
    ),
  },
}

/**
 * Wraps a `run` that needs TTLs of fields.
 * The always-writable database has none, and replies with an error that names the remedy.
 */
export function withExpiries(
  run: (keyspace: Keyspace, expiries: FieldExpiries, args: readonly string[]) => Reply | Steps<Reply>,
): Command['run'] {
  return (keyspace, args) =>
    keyspace.fieldExpiries === undefined ? noFieldExpiry : run(keyspace, keyspace.fieldExpiries, args)
}

function expireWith(name: string, unit: string): Command {
  const run = withExpiries((keyspace, expiries, [key = '', time = '', ...args]) => {
    const expiry = readFieldExpiry(unit, time, keyspace, name)
    if (typeof expiry === 'object') return expiry
    // The condition may come before the fields or after them.
    const conditionAt = /^fields$/i.test(args[0] ?? '') ? 2 + (parseIndex(args[1] ?? '') ?? 0) : 0
    const condition = conditions.get(args[conditionAt]?.toUpperCase() ?? '')
    const wrongCount = { error: 'ERR Parameter `numFields` should be greater than 0' }
    return forFields(
      keyspace,
      key,
      readFields(condition === undefined ? args : args.toSpliced(conditionAt, 1), wrongCount),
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

function timeLeft(measure: (expiry: number, ttlMs: number) => number): Command {
  const run = withExpiries((keyspace, expiries, [key = '', ...args]) =>
    forFields(keyspace, key, readFields(args), (field) => {
      const expiry = expiries.get(key, field)
      return expiry === never ? noExpiry : measure(expiry, ttlUntil(keyspace, expiry))
    }),
  )
  return { ...fastRead, arity: -5, run }
}

/** Returns a reply for each field: the result of `visit` if the field exists, or else `noField`. */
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
