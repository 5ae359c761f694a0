// Commands that give a value another name or another database.
import { eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, databaseCount, errors, ok, type Refusal } from './command.ts'
import { copiesKey, movesKey, noEvents, renamesKey } from './event-rules.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'

/** A key in a database. */
interface Place {
  readonly keyspace: Keyspace
  readonly key: string
}

const sameObject: Refusal = { error: 'ERR source and destination objects are the same' }
const noDatabase: Refusal = { error: 'ERR DB index is out of range' }
const acrossModes: Refusal = {
  error:
    'ERR The always-writable database 0 cannot exchange keys with another database. ' +
    'Use databases from 1 to 15, or --redis-mode consistent',
}

const { change, overwrite, transfer } = presets({ group: 'keyspace' })
const renaming = { ...transfer, merge: 'inexact', events: renamesKey } as const
const betweenDatabases = { ...change, mayGrow: false, merge: 'none' } as const

export const moveCommands: Readonly<Record<string, Command>> = {
  RENAME: {
    ...renaming,
    arity: 3,
    flags: ['wakes'],
    keyFlags: ['RW access delete', 'OW update'],
    run: (keyspace, args) => rename(keyspace, args, true),
  },
  RENAMENX: {
    ...renaming,
    arity: 3,
    flags: ['fast', 'wakes'],
    keyFlags: ['RW access delete', 'OW insert'],
    run: (keyspace, args) => rename(keyspace, args, false),
  },
  COPY: {
    ...overwrite,
    arity: -3,
    keys: [1, 2, 1],
    keyFlags: ['RO access', 'OW update'],
    merge: 'inexact',
    events: copiesKey,
    shardedError: (args) =>
      args.some((arg, at) => at > 2 && /^db$/i.test(arg) && (args[at + 1] ?? '0') !== '0')
        ? 'ERR Copying to another database is not allowed in cluster mode'
        : undefined,
    run: copy,
  },
  MOVE: {
    ...betweenDatabases,
    arity: 3,
    flags: ['fast'],
    events: movesKey,
    shardedError: 'ERR MOVE is not allowed in cluster mode',
    run: move,
  },
  SWAPDB: {
    ...betweenDatabases,
    arity: 3,
    flags: ['fast', 'dangerous'],
    keys: undefined,
    events: noEvents,
    shardedError: 'ERR SWAPDB is not allowed in cluster mode',
    run: swap,
  },
}

function* rename(
  keyspace: Keyspace,
  [key = '', newKey = '']: readonly string[],
  replaces: boolean,
): Steps<Reply> {
  const [from, to] = [
    { keyspace, key },
    { keyspace, key: newKey },
  ]
  if (keyspace.typeOf(key) === undefined) return errors.noKey
  const refusal = refusalOfCopy(from, to)
  if (refusal !== undefined) return refusal
  if (!replaces && keyspace.typeOf(newKey) !== undefined) return 0
  if (key !== newKey) yield* moveKey(from, to)
  return replaces ? ok : 1
}

function* copy(keyspace: Keyspace, [key = '', newKey = '', ...options]: readonly string[]): Steps<Reply> {
  let [replaces, target] = [false, keyspace]
  for (let i = 0; i < options.length; i++) {
    const option = (options[i] as string).toUpperCase()
    if (option === 'REPLACE') replaces = true
    else if (option === 'DB' && i + 1 < options.length) {
      const found = databaseAt(keyspace, parseIndex(options[++i] as string))
      if ('error' in found) return found
      target = found
    } else return errors.syntax
  }
  const [from, to] = [
    { keyspace, key },
    { keyspace: target, key: newKey },
  ]
  if (target === keyspace && key === newKey) return sameObject
  if (keyspace.typeOf(key) === undefined || (!replaces && target.typeOf(newKey) !== undefined)) return 0
  const refusal = refusalOfCopy(from, to)
  if (refusal !== undefined) return refusal
  yield* copyKey(from, to)
  return 1
}

function* move(keyspace: Keyspace, [key = '', number = '']: readonly string[]): Steps<Reply> {
  const target = databaseAt(keyspace, parseIndex(number))
  if ('error' in target) return target
  if (target === keyspace) return sameObject
  if (keyspace.typeOf(key) === undefined || target.typeOf(key) !== undefined) return 0
  yield* moveKey({ keyspace, key }, { keyspace: target, key })
  return 1
}

function* moveKey(from: Place, to: Place): Steps<void> {
  yield* to.keyspace.remove(to.key)
  if (from.keyspace.rename?.(from.key, to.keyspace.databases?.own ?? 0, to.key) === true) return
  yield* copyKey(from, to)
  yield* from.keyspace.remove(from.key)
}

function swap(keyspace: Keyspace, args: readonly string[]): Reply {
  const [one, other] = args.map(parseIndex)
  if (one === undefined) return { error: 'ERR invalid first DB index' }
  if (other === undefined) return { error: 'ERR invalid second DB index' }
  const found = [databaseAt(keyspace, one), databaseAt(keyspace, other)]
  if (found.includes(noDatabase)) return noDatabase
  if (found.includes(acrossModes)) return acrossModes
  keyspace.databases?.swap(one, other)
  return ok
}

function databaseAt(keyspace: Keyspace, number: number | undefined): Keyspace | Refusal {
  if (number === undefined) return errors.notInteger
  if (number < 0 || number >= databaseCount) return noDatabase
  return (
    keyspace.databases?.at(number) ??
    (keyspace.databases === undefined && number === 0 ? keyspace : acrossModes)
  )
}

function refusalOfCopy({ keyspace, key }: Place, to: Place): Reply | undefined {
  const type = keyspace.typeOf(key) ?? 'string'
  if (type !== 'string' && !fitsName(to.key, keyspace.count(key, type))) return errors.keyTooLong
  if (to.keyspace.isOnlyWriter) return undefined
  return type === 'list' ? errors.noLists : type === 'stream' ? errors.noStreams : undefined
}

/** Replaces `to` by a copy of `from`, with its TTLs. A consistent database also gets the siblings of a string. */
export function* copyKey(
  { keyspace: source, key: from }: Place,
  { keyspace: target, key: to }: Place,
): Steps<void> {
  yield* target.remove(to)
  const [type, expiry] = [source.typeOf(from), source.expiryOf(from)]
  if (type === 'string') {
    const siblings = target.databases === undefined ? [] : source.versions(from).values
    if (siblings.length < 2) target.setString(to, source.string(from) ?? '')
    else for (const [value] of siblings) target.replaceVersions(to, [], value)
  } else if (type === 'list') {
    yield* eachInSteps(source.elements(from), (value) => target.pushElement(to, 'RIGHT', value))
  } else if (type !== undefined) {
    if (type === 'json') target.documents?.create(to)
    yield* eachInSteps(source.fields(from, type), (field) => {
      if (type === 'set') target.addMember(to, field)
      else if (type === 'stream') target.setStreamValue(to, field, source.streamValue(from, field) ?? '')
      else if (type === 'json')
        target.documents?.setPart(to, field, source.documents?.partsOf(from)?.get(field))
      else if (type === 'sortedSet') target.setScore(to, field, source.score(from, field) ?? 0)
      else {
        target.setField(to, field, source.field(from, field) ?? '')
        const expiresAt = source.fieldExpiries?.get(from, field) ?? Number.POSITIVE_INFINITY
        if (Number.isFinite(expiresAt)) target.fieldExpiries?.set(to, field, expiresAt)
      }
    })
  }
  if (expiry !== undefined) target.setExpiry(to, expiry)
}
