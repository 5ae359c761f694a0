// XADD with IDMP or IDMPAUTO: a stream remembers the last ids of each producer, and a retry gets the entry of the first try.
import { eachInSteps, mapInSteps, type Steps, sortInSteps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { encodeProduction, type Production, productionField } from '../structures/index.ts'
import { type Command, errors, ok, type Refusal } from './command.ts'
import { noEvents } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { pack, unpack } from './stream.ts'
import { xxh3 } from './xxh3.ts'

export interface Idempotency {
  readonly producer: string
  /** Undefined for IDMPAUTO. */
  readonly idempotentId: string | undefined
}

interface State {
  readonly seconds: number
  /** For each producer. */
  readonly countMax: number
  readonly addedCount: number
  readonly duplicateCount: number
}

const stateField = 'P'
const idSizeMax = 1_024
/** Each new id removes up to so many that have expired. */
const sweptCountMax = 16
const settings = new Map([
  ['IDMP-DURATION', { name: 'seconds', max: 86_400, unit: 'seconds' }],
  ['IDMP-MAXSIZE', { name: 'countMax', max: 10_000, unit: 'entries' }],
])

const { update } = presets({ group: 'stream', type: 'stream' })

export const streamIdempotency: Readonly<Record<string, Command>> = {
  XCFGSET: {
    ...update,
    arity: -2,
    flags: ['fast'],
    mayGrow: false,
    merge: 'none',
    events: noEvents,
    run: configure,
  },
}

export function readIdempotency(option: string, producer = '', next = ''): Idempotency | Refusal {
  const idempotentId = option === 'IDMP' ? next : undefined
  if (producer === '') return { error: `ERR syntax error, ${option} requires a non-empty producer ID` }
  if (idempotentId === '') return { error: 'ERR syntax error, IDMP requires a non-empty idempotent ID' }
  if (Math.max(producer.length, idempotentId?.length ?? 0) > idSizeMax)
    return { error: `ERR A producer ID or idempotent ID has at most ${idSizeMax} bytes` }
  return { producer, idempotentId }
}

/** Calls `append`, unless the stream remembers this id. Returns the id of the entry. */
export function* appendOnce(
  keyspace: Keyspace,
  key: string,
  { producer, idempotentId, fields }: Idempotency & { readonly fields: readonly string[] },
  append: () => string | Refusal | Steps<string>,
): Steps<string | Refusal> {
  const field = productionField(producer, idempotentId ?? (yield* digestOf(fields)))
  const state = stateOf(keyspace, key)
  const hasExpired = ({ atMs }: Production): boolean => keyspace.nowMs - atMs > 1_000 * state.seconds
  const known = keyspace.producers(key)?.byField.get(field)
  if (known !== undefined && !hasExpired(known)) {
    saveState(keyspace, key, { ...state, duplicateCount: state.duplicateCount + 1 })
    return known.id
  }
  const id = yield* stepsOf<string | Refusal>(append())
  if (typeof id === 'object') return id
  const sequence = state.addedCount + 1
  saveState(keyspace, key, { ...state, addedCount: sequence })
  keyspace.setStreamValue(key, field, encodeProduction({ sequence, atMs: keyspace.nowMs, id }))
  const own = keyspace.producers(key)?.byProducer.get(producer)
  yield* forget(keyspace, key, own?.slice(0, Math.max(0, own.count - state.countMax)))
  yield* forget(keyspace, key, keyspace.producers(key)?.all.slice(0, sweptCountMax).filter(hasExpired))
  return id
}

/** For XINFO STREAM. A stream that has never used the feature has the fields of Redis 7. */
export function describeIdempotency(keyspace: Keyspace, key: string): readonly Reply[] {
  if (keyspace.streamValue(key, stateField) === undefined) return []
  const [state, producers] = [stateOf(keyspace, key), keyspace.producers(key)]
  return [
    ...['idmp-duration', state.seconds],
    ...['idmp-maxsize', state.countMax],
    ...['pids-tracked', producers?.byProducer.size ?? 0],
    ...['iids-tracked', producers?.all.count ?? 0],
    ...['iids-added', state.addedCount],
    ...['iids-duplicates', state.duplicateCount],
  ]
}

/** As in Redis, the order of the fields does not count. */
function* digestOf(fields: readonly string[]): Steps<string> {
  const places = new Array(fields.length / 2).keys()
  const pairs = yield* mapInSteps(places, (at) => pack(fields.slice(2 * at, 2 * at + 2)))
  const content = (yield* sortInSteps(pairs, (one, other) => (one < other ? -1 : 1))).join('')
  // A collision would drop an entry, so there are two hashes.
  return (yield* xxh3(content)) + (yield* xxh3(` ${content}`))
}

/** As in Redis, a changed setting makes the stream forget all ids. */
function* configure(keyspace: Keyspace, [key = '', ...args]: readonly string[]): Steps<Reply> {
  if (keyspace.typeOf(key) === undefined) return errors.noKey
  if (args.length === 0) return { error: 'ERR At least one parameter must be specified' }
  const changes: Record<string, number> = {}
  for (let at = 0; at < args.length; at += 2) {
    const [option = '', text] = [args[at]?.toUpperCase(), args[at + 1]]
    const setting = settings.get(option)
    if (setting === undefined || text === undefined) return errors.syntax
    if (setting.name in changes) return { error: `ERR ${option} specified multiple times` }
    const value = parseIndex(text)
    if (value === undefined) return errors.notInteger
    if (value < 1 || value > setting.max)
      return { error: `ERR ${option} must be between 1 and ${setting.max} ${setting.unit}` }
    changes[setting.name] = value
  }
  const before = stateOf(keyspace, key)
  const state = { ...before, ...changes }
  saveState(keyspace, key, state)
  const all = keyspace.producers(key)?.all
  if (state.seconds !== before.seconds || state.countMax !== before.countMax)
    yield* forget(keyspace, key, all?.slice(0, all.count))
  return ok
}

function forget(keyspace: Keyspace, key: string, productions: readonly Production[] = []): Steps<void> {
  return eachInSteps(productions, ({ field }) => keyspace.removeField(key, 'stream', field))
}

function stateOf(keyspace: Keyspace, key: string): State {
  const stored = unpack(keyspace.streamValue(key, stateField)).map(Number)
  const [seconds = 100, countMax = 100, addedCount = 0, duplicateCount = 0] = stored
  return { seconds, countMax, addedCount, duplicateCount }
}

function saveState(keyspace: Keyspace, key: string, state: State): void {
  const { seconds, countMax, addedCount, duplicateCount } = state
  keyspace.setStreamValue(key, stateField, pack([seconds, countMax, addedCount, duplicateCount].map(String)))
}
