import { parseInteger } from '../structures/index.ts'
import { errors, type Refusal } from './command.ts'
import { type DatabaseTime, gainWithin } from './ttl.ts'

/** The expiry options: a TTL or a Unix time, in seconds or milliseconds. */
const units: Readonly<Record<string, { readonly scale: bigint; readonly isRelative: boolean }>> = {
  EX: { scale: 1_000n, isRelative: true },
  PX: { scale: 1n, isRelative: true },
  EXAT: { scale: 1_000n, isRelative: false },
  PXAT: { scale: 1n, isRelative: false },
}

export function isTimeOption(arg: string): boolean {
  return Object.hasOwn(units, arg)
}

/** The expiry in Unix milliseconds, or the error. `command` is the lowercase name for the error. */
export function readExpiry(unit: string, text: string, now: DatabaseTime, command: string): number | Refusal {
  const { scale, isRelative } = units[unit] as (typeof units)[string]
  const amount = parseInteger(text)
  if (amount === undefined) return errors.notInteger
  const expiry = amount * scale + (isRelative ? BigInt(now.nowMs) : 0n)
  // Beyond these, Redis's 64-bit arithmetic would overflow.
  if (expiry > 2n ** 63n - 1n || amount * scale < -(2n ** 63n)) {
    return { error: `ERR invalid expire time in '${command}' command` }
  }
  return Number(expiry) + (isRelative ? gainWithin(now, Number(amount * scale)) : 0)
}

/** The same for SET and its relatives, which refuse a time that is not positive. */
export function readPositiveExpiry(
  unit: string,
  text: string,
  now: DatabaseTime,
  command: string,
): number | Refusal {
  const amount = parseInteger(text)
  if (amount !== undefined && amount <= 0n)
    return { error: `ERR invalid expire time in '${command}' command` }
  return readExpiry(unit, text, now, command)
}
