import { endsStep, type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { slotCount } from '../structures/index.ts'
import { type Command, databaseCount, errors, ok, type Refusal, typeNames } from './command.ts'
import { adds, deletesKeys, expiresKey, hasResult, noEvents } from './event-rules.ts'
import { readExpiry } from './expiry-options.ts'
import { Glob } from './glob.ts'
import type { Keyspace } from './keyspace.ts'
import { countAmong } from './pages.ts'
import { presets } from './presets.ts'
import { ReplyList } from './reply-list.ts'
import { ttlUntil } from './ttl.ts'
import { wordIn } from './words.ts'

const { read, fastRead, ttlUpdate, removal } = presets({ group: 'keyspace' })

const removeKeys: Command = {
  ...removal,
  arity: -2,
  keys: [1, -1, 1],
  keyFlags: ['RM delete'],
  merge: 'merged',
  events: deletesKeys,
  run: removeEach,
}

const countKeys: Command = {
  ...read,
  arity: -2,
  keys: [1, -1, 1],
  keyFlags: ['RO'],
  run: (keyspace, keys) => countAmong(keys, 0, (key) => keyspace.isTaken(key)),
}

export const keyCommands: Readonly<Record<string, Command>> = {
  DEL: { ...removeKeys, flags: ['quick', 'splittable'] },
  UNLINK: { ...removeKeys, flags: ['fast', 'splittable'] },
  EXISTS: { ...countKeys, flags: ['fast', 'splittable', 'onHints'], lockStep: 'exists' },
  TOUCH: {
    ...countKeys,
    flags: ['fast', 'splittable'],
    run: (keyspace, keys) =>
      countAmong(keys, 0, (key) => keyspace.typeOf(key) !== undefined || keyspace.isTaken(key)),
  },
  TYPE: {
    ...fastRead,
    arity: 2,
    keyFlags: ['RO'],
    // TYPE counts no hits or misses, because the server itself uses it to serve blocked clients.
    isUncounted: true,
    run: (keyspace, { 0: key = '' }) => {
      const type = keyspace.peekType(key)
      return { status: type === undefined ? 'none' : typeNames[type] }
    },
  },
  EXPIRE: { ...expireWith('EX'), flags: ['fast', 'onHints'] },
  PEXPIRE: { ...expireWith('PX'), flags: ['fast', 'onHints'] },
  EXPIREAT: expireWith('EXAT'),
  PEXPIREAT: expireWith('PXAT'),
  TTL: {
    ...timeLeft((_, ttlMs) => Math.floor((ttlMs + 500) / 1_000)),
    flags: ['fast', 'onHints', 'unreplicated'],
  },
  PTTL: { ...timeLeft((_, ttlMs) => ttlMs), flags: ['fast', 'onHints', 'unreplicated'] },
  EXPIRETIME: timeLeft((expiry) => Math.floor((expiry + 500) / 1_000)),
  PEXPIRETIME: timeLeft((expiry) => expiry),
  PERSIST: {
    ...ttlUpdate,
    arity: 2,
    flags: ['fast'],
    merge: 'merged',
    events: adds('g', 'persist', hasResult),
    run: (keyspace, { 0: key = '' }) => {
      if (!Number.isFinite(keyspace.expiryOf(key) ?? Number.POSITIVE_INFINITY)) return 0
      keyspace.setExpiry(key, Number.POSITIVE_INFINITY)
      return 1
    },
  },
  KEYS: {
    group: 'keyspace',
    arity: 2,
    flags: ['dangerous', 'allKeys'],
    needs: ([, pattern = '']) => ({ kind: 'read', of: 'keys', names: [pattern], arePatterns: true }),
    run: findKeys,
  },
  RANDOMKEY: {
    group: 'keyspace',
    arity: 1,
    flags: ['allKeys'],

    run: randomKey,
  },
  DBSIZE: {
    group: 'keyspace',
    arity: 1,
    flags: ['fast', 'allKeys'],

    run: (keyspace) => keyspace.keyCount(),
  },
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
    ...removal,
    arity: -1,
    flags: ['dangerous', 'allKeys', 'flushes'],
    keys: undefined,
    merge: 'merged',
    events: noEvents,
    *run(keyspace, [mode, ...rest]) {
      if (rest.length > 0 || (mode !== undefined && !/^(a?sync)$/i.test(mode))) return errors.syntax
      for (const one of select(keyspace)) if (one !== undefined) yield* one.flush()
      return ok
    },
  }
}

function* removeEach(keyspace: Keyspace, keys: readonly string[]): Steps<number> {
  let [count, removedCount] = [0, 0]
  for (const key of keys) {
    if (yield* keyspace.remove(key)) removedCount++
    if (endsStep(++count, key)) yield
  }
  return removedCount
}

function* findKeys(keyspace: Keyspace, { 0: pattern = '' }: readonly string[]): Steps<Reply> {
  const glob = Glob.parse(pattern)
  if ('error' in glob) return glob
  const found = new ReplyList()
  for (
    let slot = keyspace.nextSlot(0);
    slot < slotCount && !found.isFull;
    slot = keyspace.nextSlot(slot + 1)
  ) {
    for (const keys of keyspace.keysOf(slot)) {
      if (yield* someInSteps(keys, (key) => glob.matches(key) && found.add(key))) break
      yield
    }
  }
  return found.reply
}

function expireWith(unit: string): Command {
  const command = `${unit.startsWith('P') ? 'p' : ''}expire${unit.endsWith('AT') ? 'at' : ''}`
  return {
    ...ttlUpdate,
    arity: -3,
    flags: ['fast'],
    // With an option, the result depends on the old TTL, which can differ between nodes.
    merge: (args) => (args.length > 3 ? 'inexact' : 'merged'),
    events: expiresKey,
    run: (keyspace, args) => {
      const key = args[0] as string
      const rules = args.length === 2 ? noRules : readExpiryRules(args.slice(2))
      if ('error' in rules) return rules
      const expiry = readExpiry(unit, args[1] as string, keyspace, command)
      if (typeof expiry !== 'number') return expiry
      const before = keyspace.expiryOf(key)
      if (before === undefined) return 0
      const hasExpiry = Number.isFinite(before)
      if ((rules.NX && hasExpiry) || (rules.XX && !hasExpiry)) return 0
      if ((rules.GT && expiry <= before) || (rules.LT && expiry >= before)) return 0
      if (expiry <= keyspace.nowMs) return removeEach(keyspace, [key])
      keyspace.setExpiry(key, expiry)
      return 1
    },
  }
}

type ExpiryRules = Record<'NX' | 'XX' | 'GT' | 'LT', boolean>

const noRules: Readonly<ExpiryRules> = { NX: false, XX: false, GT: false, LT: false }

function readExpiryRules(options: readonly string[]): ExpiryRules | Refusal {
  const rules = { ...noRules }
  for (const option of options) {
    const rule = wordIn(['NX', 'XX', 'GT', 'LT'], option)
    if (rule === undefined) return { error: `ERR Unsupported option ${option}` }
    rules[rule] = true
  }
  if (rules.NX && (rules.XX || rules.GT || rules.LT))
    return { error: 'ERR NX and XX, GT or LT options at the same time are not compatible' }
  return rules.GT && rules.LT ? { error: 'ERR GT and LT options at the same time are not compatible' } : rules
}

function timeLeft(measure: (expiry: number, ttlMs: number) => number): Command {
  return {
    ...fastRead,
    arity: 2,
    run: (keyspace, { 0: key = '' }) => {
      const expiry = keyspace.expiryOf(key)
      if (expiry === undefined) return -2
      if (!Number.isFinite(expiry)) return -1
      const time = measure(expiry, ttlUntil(keyspace, expiry))
      // As a double, the largest expiry is rounded up to 2^63, which clients cannot parse.
      return time < 2 ** 63 ? time : 2n ** 63n - 1n
    },
  }
}

/** RANDOMKEY picks a slot, then a key in it. Slots have about the same number of keys, so each key has about the same chance. */
function* randomKey(keyspace: Keyspace): Steps<Reply> {
  const first = Math.floor(keyspace.random() * slotCount)
  for (const [from, end] of [
    [first, slotCount],
    [0, first],
  ] as const) {
    for (let slot = keyspace.nextSlot(from); slot < end; slot = keyspace.nextSlot(slot + 1)) {
      const keys: string[] = []
      for (const page of keyspace.keysOf(slot)) {
        keys.push(...page)
        yield
      }
      if (keys.length > 0) return keys[Math.floor(keyspace.random() * keys.length)] as string
    }
  }
  return null
}
