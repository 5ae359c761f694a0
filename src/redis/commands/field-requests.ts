// The arguments of the hash commands that name their fields after `FIELDS count`.
import { errors, type Refusal, wrongCount } from './command.ts'
import { isTimeOption } from './expiry-options.ts'
import { parseIndex } from './numbers.ts'
import { type DatabaseTime, gainWithin } from './ttl.ts'

/** HSETEX or HGETEX, after the key. */
export interface FieldsRequest {
  /** The fields. For HSETEX, each is followed by its value. */
  readonly items: readonly string[]
  /** The new expiry in Unix milliseconds. Infinity for PERSIST, and 'keep' for KEEPTTL. */
  readonly expiry: number | 'keep' | undefined
  /** FXX or FNX: whether all fields must exist, or none. */
  readonly needsFields: boolean | undefined
  /** XX or NX, which only Valkey has: whether the key must exist, or must not. */
  readonly needsKey: boolean | undefined
}

type CommandName = 'hsetex' | 'hgetex'

/** The latest expiry of a field that Redis allows, in Unix milliseconds. */
const expiryMax = 2 ** 46 - 1
const wrongFieldCount: Refusal = { error: 'ERR Number of fields must be a positive integer' }

/** `FIELDS count field...` */
export function readFields(
  [word = '', count = '', ...fields]: readonly string[],
  noCount: Refusal = wrongFieldCount,
): readonly string[] | Refusal {
  if (word.toUpperCase() !== 'FIELDS')
    return { error: 'ERR Mandatory argument FIELDS is missing or not at the right position' }
  const number = parseIndex(count) ?? 0
  if (number < 1) return noCount
  return number === fields.length
    ? fields
    : { error: 'ERR The `numfields` parameter must match the number of arguments' }
}

/** The expiry in Unix milliseconds. `unit` is EX, PX, EXAT or PXAT, and `command` the lowercase name for the error. */
export function readFieldExpiry(
  unit: string,
  text: string | undefined,
  now: DatabaseTime,
  command: string,
): number | Refusal {
  if (text === undefined) return { error: 'ERR missing expire time' }
  const amount = parseIndex(text)
  if (amount === undefined) return errors.notInteger
  if (amount < 0) return { error: 'ERR invalid expire time, must be >= 0' }
  const ms = amount * (unit.startsWith('EX') ? 1_000 : 1)
  const expiry = unit.endsWith('AT') ? ms : now.nowMs + ms + gainWithin(now, ms)
  return expiry > expiryMax ? { error: `ERR invalid expire time in '${command}' command` } : expiry
}

/** Parses HSETEX or HGETEX. The options may come before or after the fields. */
export function readFieldsRequest(
  command: CommandName,
  args: readonly string[],
  now: DatabaseTime,
): FieldsRequest | Refusal {
  const isSet = command === 'hsetex'
  const untimedOption = isSet ? 'KEEPTTL' : 'PERSIST'
  const untimedExpiry = isSet ? 'keep' : Number.POSITIVE_INFINITY
  let items: readonly string[] | undefined
  let expiry: FieldsRequest['expiry']
  let needsFields: boolean | undefined
  let needsKey: boolean | undefined
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    if (option === 'FIELDS') {
      if (items !== undefined) return { error: 'ERR FIELDS keyword specified multiple times' }
      const found = readItems(command, args.slice(at + 1))
      if ('error' in found) return found
      items = found
      at += 1 + items.length
    } else if (option === untimedOption || isTimeOption(option)) {
      if (expiry !== undefined)
        return { error: `ERR Only one of EX, PX, EXAT, PXAT or ${untimedOption} arguments can be specified` }
      const found =
        option === untimedOption ? untimedExpiry : readFieldExpiry(option, args[++at], now, command)
      if (typeof found === 'object') return found
      expiry = found
    } else if (isSet && (option === 'FXX' || option === 'FNX')) {
      if (needsFields !== undefined) return { error: 'ERR Only one of FXX or FNX arguments can be specified' }
      needsFields = option === 'FXX'
    } else if (isSet && (option === 'XX' || option === 'NX')) {
      if (needsKey !== undefined) return errors.syntax
      needsKey = option === 'XX'
    } else {
      return { error: `ERR unknown argument: ${args[at]?.slice(0, 128)}` }
    }
  }
  return items === undefined
    ? { error: 'ERR missing FIELDS argument' }
    : { items, expiry, needsFields, needsKey }
}

function readItems(command: CommandName, args: readonly string[]): readonly string[] | Refusal {
  if (args.length < 2) return wrongCount(command)
  const count = parseIndex(args[0] as string) ?? 0
  if (count < 1) return { error: 'ERR invalid number of fields' }
  const end = 1 + (command === 'hsetex' ? 2 * count : count)
  return end > args.length ? { error: 'ERR wrong number of arguments' } : args.slice(1, end)
}
