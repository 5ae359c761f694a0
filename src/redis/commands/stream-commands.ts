import { afterSteps, type Steps } from '../../base/util/index.ts'
import type { Reply, ReplySink } from '../codec/index.ts'
import { type Command, errors, ok, type Refusal } from './command.ts'
import { adds, addsEntry, hasResult } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { pack, saveState, showEntriesIn, stateOf } from './stream.ts'
import { appendOnce } from './stream-idempotency.ts'
import {
  firstId,
  idAt,
  idOf,
  nextId,
  noId,
  partsOf,
  readBound,
  readId,
  readNumber,
  showId,
} from './stream-ids.ts'
import { readTrimOptions, type TrimOptions, trim } from './stream-trim.ts'

const { read, fastRead, update, removal } = presets({ group: 'stream', type: 'stream' })

export const streamCommands: Readonly<Record<string, Command>> = {
  XADD: { ...update, arity: -5, flags: ['fast', 'queue'], merge: 'none', events: addsEntry, run: add },
  XLEN: {
    ...fastRead,
    arity: 2,
    keyFlags: ['RO'],
    run: (keyspace, { 0: key = '' }) => keyspace.entries(key).count,
  },
  XRANGE: {
    ...read,
    arity: -4,
    flags: ['quick'],
    run: (keyspace, [key = '', first = '', last = '', ...options], out) =>
      range(keyspace, key, { first, last, options, isReverse: false }, out),
  },
  XREVRANGE: {
    ...read,
    arity: -4,
    flags: ['quick'],
    run: (keyspace, [key = '', last = '', first = '', ...options], out) =>
      range(keyspace, key, { first, last, options, isReverse: true }, out),
  },
  XTRIM: {
    ...removal,
    arity: -4,
    flags: ['quick'],
    merge: 'none',
    events: adds('t', 'xtrim', hasResult),
    run: (keyspace, args) => {
      const options = readTrimOptions(args, 'XTRIM')
      return 'error' in options ? options : trim(keyspace, args[0] as string, options)
    },
  },
  XSETID: {
    ...update,
    arity: -3,
    flags: ['fast'],
    merge: 'none',
    events: adds('t', 'xsetid'),
    run: setLastId,
  },
}

function add(keyspace: Keyspace, args: readonly string[]): Reply | Steps<Reply> {
  const key = args[0] ?? ''
  const options = readTrimOptions(args, 'XADD')
  if ('error' in options) return options
  const { rest } = options
  const id = rest[0] ?? ''
  if (id !== '*' && readId(id.replace(/-\*$/, '')) === undefined) return noId
  const { idempotency } = options
  if (idempotency !== undefined && id !== '*')
    return { error: 'ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs' }
  if (rest.length < 3 || rest.length % 2 === 0) {
    return { error: "ERR wrong number of arguments for 'xadd' command" }
  }
  if (id !== '*' && readId(id) === firstId)
    return { error: 'ERR The ID specified in XADD must be greater than 0-0' }
  if (options.needsStream && keyspace.typeOf(key) === undefined) return null
  const added =
    idempotency === undefined
      ? append(keyspace, key, options)
      : appendOnce(keyspace, key, { ...idempotency, fields: rest.slice(1) }, () =>
          append(keyspace, key, options),
        )
  return afterSteps<string | Refusal, Reply>(added, (result) =>
    typeof result === 'object' ? result : showId(result),
  )
}

/** Appends an entry, trims the stream, and returns the id of the new entry. */
function append(keyspace: Keyspace, key: string, options: TrimOptions): string | Refusal | Steps<string> {
  const state = stateOf(keyspace, key)
  const next = idAfter(state.lastId, options.rest[0] ?? '', keyspace.nowMs)
  if (typeof next === 'object') return next
  const values = options.rest.slice()
  values[0] = `${state.addedCount + 1}`
  const value = pack(values)
  if (value.length > keyspace.stringSizeMax) return { error: 'ERR Elements are too large to be stored' }
  keyspace.setStreamValue(key, next, value)
  return afterSteps(trim(keyspace, key, options), () => next)
}

/** The id for a new entry. `arg`: an id, `*`, or milliseconds with `-*`. */
function idAfter(last: string, arg: string, nowMs: number): string | Refusal {
  const following = arg === '*' ? idAt(nowMs, last) : nextId(last)
  if (following === undefined) {
    return { error: 'ERR The stream has exhausted the last possible ID, unable to add more items' }
  }
  if (arg === '*') return following
  const ms = arg.endsWith('-*') ? readNumber(arg.slice(0, -2)) : undefined
  if (ms !== undefined && ms === partsOf(following)[0]) return following
  const id = ms === undefined ? readId(arg) : idOf([ms, '0'])
  if (id !== undefined && id > last) return id
  return { error: 'ERR The ID specified in XADD is equal or smaller than the target stream top item' }
}

interface RangeArguments {
  readonly first: string
  readonly last: string
  readonly options: readonly string[]
  readonly isReverse: boolean
}

function range(
  keyspace: Keyspace,
  key: string,
  { first, last, options, isReverse }: RangeArguments,
  out: ReplySink,
): Reply | Steps<Reply> {
  const start = readBound(first, false)
  if (typeof start === 'object') return start
  const end = readBound(last, true)
  if (typeof end === 'object') return end
  let countMax: number | undefined
  for (let i = 0; i < options.length; i += 2) {
    if (!/^count$/i.test(options[i] as string) || i + 1 === options.length) return errors.syntax
    countMax = parseIndex(options[i + 1] as string)
    if (countMax === undefined) return errors.notInteger
  }
  if (countMax !== undefined && countMax <= 0)
    return keyspace.typeOf(key) === undefined ? [] : { noList: true }
  return showEntriesIn(keyspace, key, { first: start, last: end, isReverse, countMax }, out)
}

function setLastId(keyspace: Keyspace, [key = '', last = '', ...options]: readonly string[]): Reply {
  const id = readId(last)
  if (id === undefined) return noId
  let [addedCount, deletedId]: [number | undefined, string | undefined] = [undefined, undefined]
  for (let i = 0; i < options.length; i += 2) {
    const [option = '', value] = [options[i]?.toUpperCase(), options[i + 1]]
    if (value === undefined || !/^(ENTRIESADDED|MAXDELETEDID)$/.test(option)) return errors.syntax
    if (option === 'ENTRIESADDED') {
      addedCount = parseIndex(value)
      if (addedCount === undefined) return errors.notInteger
      if (addedCount < 0) return { error: 'ERR entries_added must be positive' }
    } else {
      deletedId = readId(value)
      if (deletedId === undefined) return noId
      if (id < deletedId) {
        return { error: 'ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id' }
      }
    }
  }
  if (keyspace.typeOf(key) === undefined) return errors.noKey
  const state = stateOf(keyspace, key)
  if (id < state.deletedId)
    return { error: 'ERR The ID specified in XSETID is smaller than current max_deleted_entry_id' }
  const entries = keyspace.entries(key)
  if (id < (entries.at(entries.count - 1)?.id ?? firstId)) {
    return { error: 'ERR The ID specified in XSETID is smaller than the target stream top item' }
  }
  if (entries.count > (addedCount ?? entries.count)) {
    return { error: 'ERR The entries_added specified in XSETID is smaller than the target stream length' }
  }
  // As in Redis, MAXDELETEDID 0-0 changes nothing.
  if (deletedId === undefined || deletedId === firstId) deletedId = state.deletedId
  saveState(keyspace, key, { lastId: id, addedCount: addedCount ?? state.addedCount, deletedId })
  return ok
}
