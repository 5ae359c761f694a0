import { latin1FromBytes, mapInSteps, putLatin1, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { parseInteger } from '../structures/index.ts'
import { wrongOffset } from './bit-commands.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { setsBitFields } from './event-rules.ts'
import { hasOption } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'

const { fastRead, change } = presets({ group: 'bitmap', type: 'string' })

export const bitFieldCommands: Readonly<Record<string, Command>> = {
  BITFIELD: {
    ...change,
    arity: -2,
    keyFlags: (args) => [hasOption(args, 2, /^(set|incrby)$/i) ? 'RW access update' : 'RO access'],
    merge: 'inexact',
    events: setsBitFields,
    run: (keyspace, args) => run(keyspace, args, true),
  },
  BITFIELD_RO: { ...fastRead, arity: -2, run: (keyspace, args) => run(keyspace, args, false) },
}

/** An integer within a string. */
interface Field {
  readonly isSigned: boolean
  readonly size: number
  /** The offset in the string, in bits. */
  readonly offset: number
}

/** The handling of a result that does not fit. */
type Overflow = 'WRAP' | 'SAT' | 'FAIL'

interface Action {
  readonly name: string
  readonly field: Field
  readonly amount: bigint
  readonly overflow: Overflow
}

const wrongType: Refusal = {
  error: 'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.',
}

function* run(keyspace: Keyspace, [key = '', ...args]: readonly string[], mayWrite: boolean): Steps<Reply> {
  const actions = yield* readActions(keyspace, args)
  if ('error' in actions) return actions
  const writes = actions.filter(({ name }) => name !== 'GET')
  if (writes.length > 0 && !mayWrite) return { error: 'ERR BITFIELD_RO only supports the GET subcommand' }
  // Only the bytes from the first to the last field are read, because a bitmap can be long.
  const [first, end] = bytesOf(actions)
  const bits = new Uint8Array(end - first)
  putLatin1(bits, 0, keyspace.stringRange(key, first, end))
  const replies = yield* mapInSteps(actions, ({ name, field: whole, amount, overflow }): Reply => {
    const field = { ...whole, offset: whole.offset - 8 * first }
    const number = readField(bits, field)
    if (name === 'GET') return number
    // Redis reads a negative number as a very large unsigned one here.
    const given = field.isSigned ? amount : BigInt.asUintN(64, amount)
    const next = fit(name === 'SET' ? given : number + amount, field, overflow)
    if (next === undefined) return null
    writeField(bits, field, next)
    return name === 'SET' ? number : next
  })
  if (writes.length === 0) return replies
  // As in Redis, the string grows to cover the written fields even if every write has failed with an overflow.
  const [from, to] = bytesOf(writes)
  const after = latin1FromBytes(bits.subarray(from - first, to - first))
  if (!keyspace.isOnlyWriter || after !== keyspace.stringRange(key, from, to))
    keyspace.setRange(key, from, after)
  return replies
}

/** Returns the range of bytes that covers the fields of all actions. */
function bytesOf(actions: readonly Action[]): [first: number, end: number] {
  const end = actions.reduce(
    (most, { field }) => Math.max(most, Math.ceil((field.offset + field.size) / 8)),
    0,
  )
  return [actions.reduce((least, { field }) => Math.min(least, Math.floor(field.offset / 8)), end), end]
}

function* readActions(keyspace: Keyspace, args: readonly string[]): Steps<readonly Action[] | Refusal> {
  const actions: Action[] = []
  let overflow: Overflow = 'WRAP'
  for (let i = 0; i < args.length;) {
    const name = (args[i] as string).toUpperCase()
    const [first, second, third] = args.slice(i + 1, i + 4)
    if (name === 'OVERFLOW' && first !== undefined) {
      const chosen = first.toUpperCase()
      if (chosen !== 'WRAP' && chosen !== 'SAT' && chosen !== 'FAIL') {
        return { error: 'ERR Invalid OVERFLOW type specified' }
      }
      overflow = chosen
      i += 2
      continue
    }
    const hasAmount = name === 'SET' || name === 'INCRBY'
    if ((name !== 'GET' && !hasAmount) || first === undefined || second === undefined) return errors.syntax
    if (hasAmount && third === undefined) return errors.syntax
    const field = readFieldName(first, second, keyspace.stringSizeMax)
    if ('error' in field) return field
    const amount = hasAmount ? parseInteger(third as string) : 0n
    if (amount === undefined) return errors.notInteger
    actions.push({ name, field, amount, overflow })
    i += hasAmount ? 4 : 3
    yield
  }
  return actions
}

/** Parses a field: a type such as `u8` or `i16`, and an offset in bits or, after `#`, in fields of that size. */
function readFieldName(type: string, position: string, stringSizeMax: number): Field | Refusal {
  const [, sign, digits] = /^([iu])([1-9][0-9]?)$/.exec(type) ?? []
  const size = Number(digits)
  const isSigned = sign === 'i'
  if (sign === undefined || size > (isSigned ? 64 : 63)) return wrongType
  const number = parseInteger(position.replace(/^#/, ''))
  const offset = Number(number ?? -1) * (position.startsWith('#') ? size : 1)
  if (offset < 0 || offset + size > stringSizeMax * 8) return wrongOffset
  return { isSigned, size, offset }
}

/** Bits after the end of the string are zeros. */
function readField(bits: Uint8Array, { isSigned, size, offset }: Field): bigint {
  let number = 0n
  for (let at = offset; at < offset + size; at++) {
    number = (number << 1n) | BigInt(((bits[at >> 3] ?? 0) >> (7 - (at & 7))) & 1)
  }
  return isSigned ? BigInt.asIntN(size, number) : number
}

function writeField(bits: Uint8Array, { size, offset }: Field, number: bigint): void {
  let left = BigInt.asUintN(size, number)
  for (let at = offset + size - 1; at >= offset; at--) {
    const mask = 0x80 >> (at & 7)
    const byte = bits[at >> 3] as number
    bits[at >> 3] = left & 1n ? byte | mask : byte & ~mask
    left >>= 1n
  }
}

/** Returns the number after overflow handling. Undefined if it does not fit and the mode is FAIL. */
function fit(number: bigint, { isSigned, size }: Field, overflow: Overflow): bigint | undefined {
  const wrapped = isSigned ? BigInt.asIntN(size, number) : BigInt.asUintN(size, number)
  if (wrapped === number || overflow === 'WRAP') return wrapped
  if (overflow === 'FAIL') return undefined
  const top = 1n << BigInt(isSigned ? size - 1 : size)
  if (number > 0n) return top - 1n
  return isSigned ? -top : 0n
}
