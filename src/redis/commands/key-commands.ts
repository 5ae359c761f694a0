import { countInSteps, type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { slotCount } from '../structures/index.ts'
import { type Command, databaseCount, errors, ok, typeNames } from './command.ts'
import { readExpiry } from './expiry-options.ts'
import { Glob } from './glob.ts'
import type { Keyspace } from './keyspace.ts'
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
    // The server itself asks for types, to serve blocked clients.
    isUncounted: true,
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
  KEYS: { arity: 2, run: findKeys },
  RANDOMKEY: { arity: 1, run: randomKey },
  DBSIZE: { arity: 1, run: (keyspace) => keyspace.keyCount() },
  FLUSHDB: flushWith((keyspace) => [keyspace]),
  FLUSHALL: flushWith((keyspace) => {
    const { databases } = keyspace
    return databases === undefined
      ? [keyspace]
      : Array.from({ length: databaseCount }, (_, number) => databases.at(number))
  }),
}

function flushWith(select: (keyspace: Keyspace) => readonly (Keyspace | undefined)[]): Command {
  return {
    arity: -1,
    isWrite: true,
    *run(keyspace, [mode, ...rest]) {
      if (rest.length > 0 || (mode !== undefined && !/^(a?sync)$/i.test(mode))) return errors.syntax
      for (const one of select(keyspace)) if (one !== undefined) yield* one.flush()
      return ok
    },
  }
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
