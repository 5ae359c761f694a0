// The commands that read or write hash fields, and change their TTLs or delete them in the same step.
import { eachInSteps, type Steps, StringSet, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Command } from './command.ts'
import { itemsOf, type KeyEvent, type Outcome } from './event-rules.ts'
import type { Args } from './facts.ts'
import { changed, deleted, distinct, fieldsOfPairs, takesFields } from './field-events.ts'
import { withExpiries } from './field-expiry-commands.ts'
import { type FieldsRequest, readFields, readFieldsRequest } from './field-requests.ts'
import type { FieldExpiries, Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'
import { listOf } from './reply-list.ts'
import type { DatabaseTime } from './ttl.ts'

const never = Number.POSITIVE_INFINITY

const { update, change, extraction } = presets({ group: 'hash', type: 'hash' })

export const fieldAccessCommands: Readonly<Record<string, Command>> = {
  HSETEX: {
    ...update,
    arity: -6,
    flags: ['fast'],
    merge: 'none',
    events: { probes: probeFirstField, events: eventsOfSet },
    run: withExpiries(setAndExpire),
  },
  HGETEX: {
    ...change,
    arity: -5,
    flags: ['fast'],
    mayGrow: false,
    merge: 'none',
    events: { probes: probeExpiries, events: eventsOfGet },
    run: withExpiries(getAndExpire),
  },
  HGETDEL: {
    ...extraction,
    arity: -5,
    flags: ['fast'],
    merge: 'inexact',
    events: takesFields,
    run: (keyspace, [key = '', ...args]) => {
      const fields = readFields(args)
      return 'error' in fields ? fields : take(keyspace, key, fields)
    },
  },
}

function* setAndExpire(
  keyspace: Keyspace,
  expiries: FieldExpiries,
  [key = '', ...args]: readonly string[],
): Steps<Reply> {
  const request = readFieldsRequest('hsetex', args, keyspace)
  if ('error' in request) return request
  const { items, expiry, needsFields, needsKey } = request
  const exists = keyspace.typeOf(key) !== undefined
  if (needsKey !== undefined && needsKey !== exists) return 0
  const fields = fieldsOfPairs(items)
  const fails = (field: string): boolean => keyspace.has(key, 'hash', field) !== needsFields
  if (needsFields !== undefined && (yield* someInSteps(fields, fails))) return 0
  for (const [index, field] of fields.entries()) {
    keyspace.setField(key, field, items[2 * index + 1] as string, expiry === undefined ? undefined : 'keep')
    yield
  }
  if (typeof expiry !== 'number') return 1
  yield* eachInSteps(fields, (field) =>
    expiry <= keyspace.nowMs ? keyspace.removeField(key, 'hash', field) : expiries.set(key, field, expiry),
  )
  return 1
}

function* getAndExpire(
  keyspace: Keyspace,
  expiries: FieldExpiries,
  [key = '', ...args]: readonly string[],
): Steps<Reply> {
  const request = readFieldsRequest('hgetex', args, keyspace)
  if ('error' in request) return request
  const { items: fields, expiry } = request
  if (typeof expiry === 'number' && expiry <= keyspace.nowMs) return yield* take(keyspace, key, fields)
  const values = yield* listOf(fields, (field) => keyspace.field(key, field) ?? null)
  if ('error' in values || typeof expiry !== 'number') return values
  yield* eachInSteps(fields, (field) => {
    if (!keyspace.has(key, 'hash', field)) return
    if (expiry !== never || expiries.get(key, field) !== never) expiries.set(key, field, expiry)
  })
  return values
}

/** Returns the values and deletes the fields. The reply is built first, so that nothing is deleted if it is too large. */
function* take(keyspace: Keyspace, key: string, fields: readonly string[]): Steps<Reply> {
  const taken = new StringSet()
  const values = yield* listOf(fields, (field) => {
    if (taken.has(field)) return null
    taken.add(field)
    return keyspace.field(key, field) ?? null
  })
  if ('error' in values) return values
  yield* eachInSteps(taken, (field) => keyspace.removeField(key, 'hash', field))
  return values
}

/** A dummy time for parsing requests. Events need only the kind of the expiry, not its value. */
const anyTime: DatabaseTime = { nowMs: 0, catchUpMs: 0 }

/** Parses a request for its events. Undefined if it neither sets nor removes an expiry. */
function expiringRequest(command: 'hsetex' | 'hgetex', args: Args): FieldsRequest | undefined {
  const request = readFieldsRequest(command, args.slice(2), anyTime)
  return 'error' in request || typeof request.expiry !== 'number' ? undefined : request
}

function probeFirstField(args: Args): readonly Args[] {
  const field = expiringRequest('hsetex', args)?.items[0]
  return field === undefined ? [] : [['HEXISTS', args[1] ?? '', field]]
}

function eventsOfSet(outcome: Outcome): readonly KeyEvent[] {
  const { args, reply, key, after } = outcome
  const request = readFieldsRequest('hsetex', args.slice(2), anyTime)
  if (reply === 0 || 'error' in request) return []
  const fields = fieldsOfPairs(request.items)
  const events = changed(outcome, 'hset', fields)
  if (after.length === 0) return events
  return events.concat(
    after[0] === 0 ? deleted(outcome, fields) : { class: 'h', name: 'hexpire', key, fields },
  )
}

function probeExpiries(args: Args): readonly Args[] {
  const fields = expiringRequest('hgetex', args)?.items
  return fields === undefined
    ? []
    : [['HPEXPIRETIME', args[1] ?? '', 'FIELDS', `${fields.length}`, ...fields]]
}

/** The probe has a time for a field with a TTL, -1 for one without, and -2 for a missing one. */
function eventsOfGet(outcome: Outcome): readonly KeyEvent[] {
  const fields = expiringRequest('hgetex', outcome.args)?.items ?? []
  const [before, after] = [itemsOf(outcome.before[0]), itemsOf(outcome.after[0])]
  const where = (holds: (was: number, is: number) => boolean): Args =>
    fields.filter((_, at) => holds(Number(before[at]), Number(after[at])))
  return [
    ...changed(
      outcome,
      'hexpire',
      where((_, is) => is > 0),
    ),
    ...changed(outcome, 'hpersist', distinct(where((was, is) => was > 0 && is === -1))),
    ...deleted(outcome, distinct(where((was, is) => was !== -2 && is === -2))),
  ]
}
