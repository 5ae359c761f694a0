import type { Reply } from '../redis-codec/index.ts'
import { slotCount, textOf } from '../shared-data/index.ts'
import { type Command, errors, ok, typeNames } from './command.ts'
import { readEnd } from './expiry-options.ts'
import { matches } from './glob.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'

const removeKeys: Command = {
  arity: -2,
  keys: [1, -1, 1],
  isWrite: true,
  run: (keyspace, keys) => keys.filter((key) => keyspace.remove(key)).length,
}

const countKeys: Command = {
  arity: -2,
  keys: [1, -1, 1],
  run: (keyspace, keys) => keys.filter((key) => keyspace.isTaken(key)).length,
}

const removeAll: Command = {
  arity: -1,
  isWrite: true,
  run: (keyspace, [mode, ...rest]) => {
    if (rest.length > 0 || (mode !== undefined && !/^(a?sync)$/i.test(mode))) return errors.syntax
    for (let slot = 0; slot < slotCount; slot++) {
      for (const key of keyspace.keysOf(slot)) keyspace.remove(key)
    }
    return ok
  },
}

export const keyCommands: Readonly<Record<string, Command>> = {
  DEL: removeKeys,
  UNLINK: removeKeys,
  EXISTS: countKeys,
  TOUCH: countKeys,
  TYPE: {
    arity: 2,
    keys: [1, 1, 1],
    run: (keyspace, [key = '']) => {
      const type = keyspace.typeOf(key)
      return { status: type === undefined ? 'none' : typeNames[type] }
    },
  },
  EXPIRE: expireWith('EX'),
  PEXPIRE: expireWith('PX'),
  EXPIREAT: expireWith('EXAT'),
  PEXPIREAT: expireWith('PXAT'),
  TTL: timeLeft((end, nowMs) => Math.floor((end - nowMs + 500) / 1_000)),
  PTTL: timeLeft((end, nowMs) => end - nowMs),
  EXPIRETIME: timeLeft((end) => Math.floor((end + 500) / 1_000)),
  PEXPIRETIME: timeLeft((end) => end),
  PERSIST: {
    arity: 2,
    keys: [1, 1, 1],
    isWrite: true,
    run: (keyspace, [key = '']) => {
      if (!Number.isFinite(keyspace.endOf(key) ?? Number.POSITIVE_INFINITY)) return 0
      keyspace.setEnd(key, Number.POSITIVE_INFINITY)
      return 1
    },
  },
  RENAME: {
    arity: 3,
    keys: [1, 2, 1],
    isWrite: true,
    run: (keyspace, words) => rename(keyspace, words, true),
  },
  RENAMENX: {
    arity: 3,
    keys: [1, 2, 1],
    isWrite: true,
    run: (keyspace, words) => rename(keyspace, words, false),
  },
  COPY: { arity: -3, keys: [1, 2, 1], isWrite: true, run: copy },
  KEYS: {
    arity: 2,
    run: (keyspace, [pattern = '']) => {
      const found: string[] = []
      for (let slot = 0; slot < slotCount; slot++) {
        for (const key of keyspace.keysOf(slot)) if (matches(pattern, key)) found.push(key)
      }
      return found
    },
  },
  RANDOMKEY: { arity: 1, run: randomKey },
  DBSIZE: {
    arity: 1,
    run: (keyspace) => {
      let count = 0
      for (let slot = 0; slot < slotCount; slot++) count += keyspace.keyCountOf(slot)
      return count
    },
  },
  FLUSHDB: removeAll,
  FLUSHALL: removeAll,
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
      const end = readEnd(unit, time, keyspace.nowMs, command)
      if (typeof end !== 'number') return end
      const before = keyspace.endOf(key)
      if (before === undefined) return 0
      const hasEnd = Number.isFinite(before)
      if ((rules.has('NX') && hasEnd) || (rules.has('XX') && !hasEnd)) return 0
      if ((rules.has('GT') && end <= before) || (rules.has('LT') && end >= before)) return 0
      if (end <= keyspace.nowMs) keyspace.remove(key)
      else keyspace.setEnd(key, end)
      return 1
    },
  }
}

function timeLeft(measure: (end: number, nowMs: number) => number): Command {
  return {
    arity: 2,
    keys: [1, 1, 1],
    run: (keyspace, [key = '']) => {
      const end = keyspace.endOf(key)
      if (end === undefined) return -2
      return Number.isFinite(end) ? measure(end, keyspace.nowMs) : -1
    },
  }
}

/** Slots have about the same number of keys, so each key has about the same chance. */
function randomKey(keyspace: Keyspace): Reply {
  const first = Math.floor(keyspace.random() * slotCount)
  for (let i = 0; i < slotCount; i++) {
    const keys = keyspace.keysOf((first + i) % slotCount)
    if (keys.length > 0) return keys[Math.floor(keyspace.random() * keys.length)] as string
  }
  return null
}

function rename(keyspace: Keyspace, [from = '', to = '']: readonly string[], replaces: boolean): Reply {
  if (keyspace.typeOf(from) === undefined) return errors.noKey
  const refusal = refusalOfCopy(keyspace, from)
  if (refusal !== undefined) return refusal
  if (!replaces && keyspace.typeOf(to) !== undefined) return 0
  if (from !== to) {
    copyKey(keyspace, from, to)
    keyspace.remove(from)
  }
  return replaces ? ok : 1
}

function copy(keyspace: Keyspace, [from = '', to = '', ...options]: readonly string[]): Reply {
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
  const refusal = refusalOfCopy(keyspace, from)
  if (refusal !== undefined) return refusal
  copyKey(keyspace, from, to)
  return 1
}

function refusalOfCopy(keyspace: Keyspace, from: string): Reply | undefined {
  const type = keyspace.takesLists ? undefined : keyspace.typeOf(from)
  return type === 'list' ? errors.noLists : type === 'stream' ? errors.noStreams : undefined
}

function copyKey(keyspace: Keyspace, from: string, to: string): void {
  keyspace.remove(to)
  const type = keyspace.typeOf(from)
  if (type === 'text') keyspace.setText(to, keyspace.text(from) ?? '')
  else if (type === 'list') {
    for (const { position, place } of keyspace.elements(from))
      keyspace.setElement(to, position, textOf(place) ?? '')
  } else if (type !== undefined) {
    for (const field of keyspace.fields(from, type)) {
      if (type === 'set') keyspace.addMember(to, field)
      else if (type === 'hash') keyspace.setField(to, field, keyspace.field(from, field) ?? '')
      else if (type === 'stream') keyspace.setStreamText(to, field, keyspace.streamText(from, field) ?? '')
      else keyspace.setScore(to, field, keyspace.score(from, field) ?? 0)
    }
  }
  const end = keyspace.endOf(from)
  if (end !== undefined) keyspace.setEnd(to, end)
}
