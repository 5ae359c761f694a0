import { parseInteger, parseSmallInteger } from '../structures/index.ts'
import { errors, type Refusal } from './command.ts'
import { type DatabaseTime, gainWithin } from './ttl.ts'

/** The expiry options: a TTL or a Unix time, in seconds or milliseconds. */
export const timeOptions: readonly string[] = ['EX', 'PX', 'EXAT', 'PXAT']

/** With fewer milliseconds than this, an expiry is exact without a `bigint`. */
const exactMsMax = 2 ** 52

export function isTimeOption(arg: string): boolean {
  return timeOptions.includes(arg)
}

/** The expiry in Unix milliseconds, or the error. `command` is the lowercase name for the error. */
export function readExpiry(unit: string, text: string, now: DatabaseTime, command: string): number | Refusal {
  const scale = unit === 'EX' || unit === 'EXAT' ? 1_000 : 1
  const isRelative = unit === 'EX' || unit === 'PX'
  const ms = scale * (parseSmallInteger(text) ?? exactMsMax)
  if (Math.abs(ms) < exactMsMax) return isRelative ? now.nowMs + ms + gainWithin(now, ms) : ms
  const amount = parseInteger(text)
  if (amount === undefined) return errors.notInteger
  const longMs = amount * BigInt(scale)
  const expiry = longMs + (isRelative ? BigInt(now.nowMs) : 0n)
  // Beyond these, Redis's 64-bit arithmetic would overflow.
  if (expiry > 2n ** 63n - 1n || longMs < -(2n ** 63n)) return invalidTime(command)
  return Number(expiry) + (isRelative ? gainWithin(now, Number(longMs)) : 0)
}

/** Like `readExpiry`, for SET and its relatives, which refuse a time that is not positive. */
export function readPositiveExpiry(
  unit: string,
  text: string,
  now: DatabaseTime,
  command: string,
): number | Refusal {
  const amount = parseSmallInteger(text) ?? parseInteger(text)
  return amount !== undefined && amount <= 0 ? invalidTime(command) : readExpiry(unit, text, now, command)
}

function invalidTime(command: string): Refusal {
  return { error: `ERR invalid expire time in '${command}' command` }
}
