import { countInSteps, eachInSteps, type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { slotCount } from '../crdt/index.ts'
import { type Command, errors, ok, typeNames } from './command.ts'
import { readExpiry } from './expiry-options.ts'
import { Glob } from './glob.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { ReplyList } from './reply-list.ts'

const removeKeys: Command = {
  arity: -2,
  keys: [1, -1, 1],
  isWrite: true,
  run: removeEach,
}

const countKeys: Command = {
  arity: -2,
  keys: [1, -1, 1],
  run: (keyspace, keys) => countInSteps(keys, (key) => keyspace.isTaken(key)),
}

const removeAll: Command = {
  arity: -1,
  isWrite: true,
  *run(keyspace, [mode, ...rest]) {
    if (rest.length > 0 || (mode !== undefined && !/^(a?sync)$/i.test(mode))) return errors.syntax
    yield* keyspace.flush()
    return ok
  },
}

export const keyCommands: Readonly<Record<string, Command>> = {
  DEL: removeKeys,
  UNLINK: removeKeys,
  EXISTS: countKeys,
  TOUCH: {
    ...countKeys,
    run: (keyspace, keys) =>
      countInSteps(keys, (key) => keyspace.typeOf(key) !== undefined || keyspace.isTaken(key)),
  },
  TYPE: {
    arity: 2,
    keys: [1, 1, 1],
    run: (keyspace, [key = '']) => {
      const type = keyspace.peekType(key)
      return { status: type === undefined ? 'none' : typeNames[type] }
    },
  },
  EXPIRE: expireWith('EX'),
  PEXPIRE: expireWith('PX'),
  EXPIREAT: expireWith('EXAT'),
  PEXPIREAT: expireWith('PXAT'),
  TTL: timeLeft((expiry, nowMs) => Math.floor((expiry - nowMs + 500) / 1_000)),
  PTTL: timeLeft((expiry, nowMs) => expiry - nowMs),
  EXPIRETIME: timeLeft((expiry) => Math.floor((expiry + 500) / 1_000)),
  PEXPIRETIME: timeLeft((expiry) => expiry),
  PERSIST: {
    arity: 2,
    keys: [1, 1, 1],
    isWrite: true,
    run: (keyspace, [key = '']) => {
      if (!Number.isFinite(keyspace.expiryOf(key) ?? Number.POSITIVE_INFINITY)) return 0
      keyspace.setExpiry(key, Number.POSITIVE_INFINITY)
      return 1
    },
  },
  RENAME: {
    arity: 3,
    keys: [1, 2, 1],
    isWrite: true,
    run: (keyspace, args) => rename(keyspace, args, true),
  },
  RENAMENX: {
    arity: 3,
    keys: [1, 2, 1],
    isWrite: true,
    run: (keyspace, args) => rename(keyspace, args, false),
  },
  COPY: { arity: -3, keys: [1, 2, 1], isWrite: true, run: copy },
  KEYS: { arity: 2, run: findKeys },
  RANDOMKEY: { arity: 1, run: randomKey },
  DBSIZE: { arity: 1, run: (keyspace) => keyspace.keyCount() },
  FLUSHDB: removeAll,
  FLUSHALL: removeAll,
}

function* removeEach(keyspace: Keyspace, keys: readonly string[]): Steps<number> {
  let count = 0
  for (const key of keys) {
    if (yield* keyspace.remove(key)) count++
    yield
  }
  return count
}

function* findKeys(keyspace: Keyspace, [pattern = '']: readonly string[]): Steps<Reply> {
  const glob = Glob.parse(pattern)
  if ('error' in glob) return glob
  const found = new ReplyList()
  for (let slot = 0; slot < slotCount && !found.isFull; slot++) {
    for (const keys of keyspace.keysOf(slot)) {
      if (yield* someInSteps(keys, (key) => glob.matches(key) && found.add(key))) break
      yield
    }
  }
  return found.reply
}

function expireWith(unit: string): Command {
  return {
    arity: -3,
    keys: [1, 1, 1],
    isWrite: true,
    run: (keyspace, [key = '', time = '', ...options]) => {
      const command = `${unit.startsWith('P') ? 'p' : ''}expire${unit.endsWith('AT') ? 'at' : ''}`
      const rules = new Set(options.map((option) => option.toUpperCase()))
      const unknown = options.find((option) => !/^(nx|xx|gt|lt)$/i.test(option))
      if (unknown !== undefined) return { error: `ERR Unsupported option ${unknown}` }
      if (rules.has('NX') && rules.size > 1) {
        return { error: 'ERR NX and XX, GT or LT options at the same time are not compatible' }
      }
      if (rules.has('GT') && rules.has('LT')) {
        return { error: 'ERR GT and LT options at the same time are not compatible' }
      }
      const expiry = readExpiry(unit, time, keyspace.nowMs, command)
      if (typeof expiry !== 'number') return expiry
      const before = keyspace.expiryOf(key)
      if (before === undefined) return 0
      const hasExpiry = Number.isFinite(before)
      if ((rules.has('NX') && hasExpiry) || (rules.has('XX') && !hasExpiry)) return 0
      if ((rules.has('GT') && expiry <= before) || (rules.has('LT') && expiry >= before)) return 0
      if (expiry <= keyspace.nowMs) return removeEach(keyspace, [key])
      keyspace.setExpiry(key, expiry)
      return 1
    },
  }
}

function timeLeft(measure: (expiry: number, nowMs: number) => number): Command {
  return {
    arity: 2,
    keys: [1, 1, 1],
    run: (keyspace, [key = '']) => {
      const expiry = keyspace.expiryOf(key)
      if (expiry === undefined) return -2
      return Number.isFinite(expiry) ? measure(expiry, keyspace.nowMs) : -1
    },
  }
}

/** Slots have about the same number of keys, so each key has about the same chance. */
function* randomKey(keyspace: Keyspace): Steps<Reply> {
  const first = Math.floor(keyspace.random() * slotCount)
  for (let i = 0; i < slotCount; i++) {
    const keys: string[] = []
    for (const page of keyspace.keysOf((first + i) % slotCount)) {
      keys.push(...page)
      yield
    }
    if (keys.length > 0) return keys[Math.floor(keyspace.random() * keys.length)] as string
  }
  return null
}

function* rename(
  keyspace: Keyspace,
  [from = '', to = '']: readonly string[],
  replaces: boolean,
): Steps<Reply> {
  if (keyspace.typeOf(from) === undefined) return errors.noKey
  const refusal = refusalOfCopy(keyspace, from, to)
  if (refusal !== undefined) return refusal
  if (!replaces && keyspace.typeOf(to) !== undefined) return 0
  if (from !== to) {
    yield* copyKey(keyspace, from, to)
    yield* keyspace.remove(from)
  }
  return replaces ? ok : 1
}

function* copy(keyspace: Keyspace, [from = '', to = '', ...options]: readonly string[]): Steps<Reply> {
  let replaces = false
  for (let i = 0; i < options.length; i++) {
    const option = (options[i] as string).toUpperCase()
    if (option === 'REPLACE') replaces = true
    else if (option === 'DB' && i + 1 < options.length) {
      if (parseIndex(options[++i] as string) !== 0) return { error: 'ERR DB index is out of range' }
    } else return errors.syntax
  }
  if (from === to) return { error: 'ERR source and destination objects are the same' }
  if (keyspace.typeOf(from) === undefined || (!replaces && keyspace.typeOf(to) !== undefined)) return 0
  const refusal = refusalOfCopy(keyspace, from, to)
  if (refusal !== undefined) return refusal
  yield* copyKey(keyspace, from, to)
  return 1
}

function refusalOfCopy(keyspace: Keyspace, from: string, to: string): Reply | undefined {
  const type = keyspace.typeOf(from) ?? 'string'
  if (type !== 'string' && !fitsName(to, keyspace.count(from, type))) return errors.keyTooLong
  if (keyspace.isOnlyWriter) return undefined
  return type === 'list' ? errors.noLists : type === 'stream' ? errors.noStreams : undefined
}

function* copyKey(keyspace: Keyspace, from: string, to: string): Steps<void> {
  yield* keyspace.remove(to)
  const type = keyspace.typeOf(from)
  if (type === 'string') keyspace.setString(to, keyspace.string(from) ?? '')
  else if (type === 'list') {
    yield* eachInSteps(keyspace.elements(from), (value) => keyspace.pushElement(to, 'RIGHT', value))
  } else if (type !== undefined) {
    yield* eachInSteps(keyspace.fields(from, type), (field) => {
      if (type === 'set') keyspace.addMember(to, field)
      else if (type === 'hash') keyspace.setField(to, field, keyspace.field(from, field) ?? '')
      else if (type === 'stream') keyspace.setStreamValue(to, field, keyspace.streamValue(from, field) ?? '')
      else keyspace.setScore(to, field, keyspace.score(from, field) ?? 0)
    })
  }
  const expiry = keyspace.expiryOf(from)
  if (expiry !== undefined) keyspace.setExpiry(to, expiry)
}
