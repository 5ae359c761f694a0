// XADD with IDMP or IDMPAUTO: a stream remembers the last ids of each producer, and a retry gets the entry of the first try.
import { eachInSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Deduplication, noDeduplication, type Producer } from '../rdb/index.ts'
import {
  encodeProduction,
  idempotentIdOf,
  type Production,
  productionField,
  type StreamEntry,
} from '../structures/index.ts'
import { type Command, errors, ok, type Refusal } from './command.ts'
import { noEvents } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { findEntry, pack, unpack } from './stream.ts'
import { ownDigestOf, redisDigestOf } from './stream-digests.ts'
import { noId, partsOf, readId, showId } from './stream-ids.ts'

export interface Idempotency {
  readonly producer: string
  /** The id that the client has sent. Undefined for IDMPAUTO, which derives one from the entry. */
  readonly idempotentId: string | undefined
}

type State = Omit<Deduplication, 'producers'>

const stateField = 'P'
const idSizeMax = 1_024
/** Each new id removes up to this many expired ones. */
const sweptCountMax = 16
const settings = new Map<string, { name: 'seconds' | 'countMax'; max: number; unit: string }>([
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
  XIDMPRECORD: { ...update, arity: 5, flags: ['fast'], merge: 'none', events: noEvents, run: record },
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
  const ownId = idempotentId ?? (yield* ownDigestOf(fields))
  let known = find(keyspace, key, producer, ownId)
  // The stream may know the entry by the digest of Redis, if the first try went to Redis and its data was copied here.
  if (idempotentId === undefined && keyspace.producers(key)?.mayHaveRedisDigests === true)
    known ??= find(keyspace, key, producer, yield* redisDigestOf(fields))
  if (known !== undefined) {
    const state = stateOf(keyspace, key)
    saveState(keyspace, key, { ...state, duplicateCount: state.duplicateCount + 1 })
    return known.id
  }
  const id = yield* stepsOf<string | Refusal>(append())
  if (typeof id === 'string')
    yield* remember(keyspace, key, { producer, idempotentId: ownId }, { id, atMs: keyspace.nowMs })
  return id
}

function find(
  keyspace: Keyspace,
  key: string,
  producer: string,
  idempotentId: string,
): Production | undefined {
  const known = keyspace.producers(key)?.byField.get(productionField(producer, idempotentId))
  return known === undefined || hasExpired(keyspace, stateOf(keyspace, key), known) ? undefined : known
}

function* remember(
  keyspace: Keyspace,
  key: string,
  { producer, idempotentId }: { readonly producer: string; readonly idempotentId: string },
  entry: Pick<Production, 'id' | 'atMs'>,
): Steps<void> {
  const state = stateOf(keyspace, key)
  const sequence = state.addedCount + 1
  saveState(keyspace, key, { ...state, addedCount: sequence })
  keyspace.setStreamValue(
    key,
    productionField(producer, idempotentId),
    encodeProduction({ ...entry, sequence }),
  )
  const own = keyspace.producers(key)?.byProducer.get(producer)
  yield* forget(keyspace, key, own?.slice(0, Math.max(0, own.count - state.countMax)))
  const oldest = keyspace.producers(key)?.all.slice(0, sweptCountMax)
  yield* forget(
    keyspace,
    key,
    oldest?.filter((one) => hasExpired(keyspace, state, one)),
  )
}

function hasExpired({ nowMs }: Keyspace, { seconds }: State, { atMs }: Pick<Production, 'atMs'>): boolean {
  return nowMs - atMs > 1_000 * seconds
}

/** Returns the fields for XINFO STREAM. A stream that has never used the feature adds none, so its reply is that of Redis 7. */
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

/** Returns a stream's idempotent ids and settings for DUMP. Undefined if the stream has never used the feature. */
export function* copyDeduplication(keyspace: Keyspace, key: string): Steps<Deduplication | undefined> {
  if (keyspace.streamValue(key, stateField) === undefined) return undefined
  const state = stateOf(keyspace, key)
  const producers: Producer[] = []
  for (const [name, productions] of keyspace.producers(key)?.byProducer ?? []) {
    const ids: Producer['ids'][number][] = []
    for (const production of productions) {
      const { id } = production
      if (!hasExpired(keyspace, state, production))
        ids.push([
          yield* asInRedis(idempotentIdOf(production, name), findEntry(keyspace, key, id)),
          showId(id),
        ])
      yield
    }
    if (ids.length > 0) producers.push({ name, ids })
  }
  return { ...state, producers }
}

/**
 * Converts a digest of IDMPAUTO to the one that Redis derives from the same fields. That needs the entry; if it is gone, the id
 * stays as it is, and only Quorate will recognise a retry.
 */
function* asInRedis(idempotentId: string, entry: StreamEntry | undefined): Steps<string> {
  if (entry === undefined || !/^[0-9a-f]{32}$/.test(idempotentId)) return idempotentId
  const fields = unpack(entry.value).slice(1)
  return idempotentId === (yield* ownDigestOf(fields)) ? yield* redisDigestOf(fields) : idempotentId
}

/** Returns the error if RESTORE cannot store this state. */
export function deduplicationProblem(state: Deduplication): Refusal | undefined {
  const isInRange = [...settings.values()].every(({ name, max }) => state[name] >= 1 && state[name] <= max)
  if (!isInRange) return { error: 'ERR Bad data format' }
  for (const { name, ids } of state.producers) {
    for (const [idempotentId] of ids) {
      const found = readIdempotency('IDMP', name, idempotentId)
      if ('error' in found) return found
    }
  }
  return undefined
}

/** Stores the idempotent ids and settings of a payload, for RESTORE. */
export function* addDeduplication(keyspace: Keyspace, key: string, state: Deduplication): Steps<void> {
  let sequence = 0
  for (const { name, ids } of state.producers) {
    yield* eachInSteps(ids, ([idempotentId, shownId]) => {
      const production = { ...copied(keyspace, readId(shownId) as string), sequence: ++sequence }
      if (!hasExpired(keyspace, state, production))
        keyspace.setStreamValue(key, productionField(name, idempotentId), encodeProduction(production))
    })
    yield
  }
  saveState(keyspace, key, { ...state, addedCount: Math.max(state.addedCount, sequence) })
}

/** Returns the id and time for an entry from another server. As in Redis, the time is taken from the id. */
function copied({ nowMs }: Keyspace, id: string): Pick<Production, 'id' | 'atMs'> {
  return { id, atMs: Math.min(nowMs, Number(partsOf(id)[0])) }
}

/** XIDMPRECORD gives an idempotent id to an entry that exists. */
function* record(
  keyspace: Keyspace,
  [key = '', producer = '', idempotentId = '', arg = '']: readonly string[],
): Steps<Reply> {
  if (keyspace.typeOf(key) === undefined) return errors.noKey
  const id = readId(arg)
  if (id === undefined) return noId
  const idempotency = readIdempotency('IDMP', producer, idempotentId)
  if ('error' in idempotency) return idempotency
  if (!keyspace.has(key, 'stream', id)) return { error: 'ERR No such message in stream' }
  const known = find(keyspace, key, producer, idempotentId)
  // A later entry replaces a known one,
  // because the source of an import may have forgotten the id a moment before this server would.
  if (known === undefined || known.id < id)
    yield* remember(keyspace, key, { producer, idempotentId }, copied(keyspace, id))
  else if (known.id !== id)
    return { error: 'ERR IID already exists for this producer with a different stream ID' }
  return ok
}

/** XCFGSET. As in Redis, a changed setting makes the stream forget all ids. */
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
  const [
    seconds = noDeduplication.seconds,
    countMax = noDeduplication.countMax,
    addedCount = 0,
    duplicateCount = 0,
  ] = stored
  return { seconds, countMax, addedCount, duplicateCount }
}

function saveState(keyspace: Keyspace, key: string, state: State): void {
  const { seconds, countMax, addedCount, duplicateCount } = state
  keyspace.setStreamValue(key, stateField, pack([seconds, countMax, addedCount, duplicateCount].map(String)))
}
