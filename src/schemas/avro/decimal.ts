/** A decimal is a string such as "-12.30" for programs, and a big-endian integer in two's complement in records. */
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import { isNumeric, readDigits, scaledTo, type Walk } from '../values/index.ts'
import type { Decimal } from './types.ts'

const bytesMax = 1000

export function decimalText(walk: Walk, bytes: Uint8Array, { scale }: Decimal): string {
  if (bytes.length > bytesMax) walk.fail(`a decimal has ${bytes.length} bytes`)
  walk.spend(bytes.length / 4)
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${hexFromBytes(bytes)}`))
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  const whole = `${unscaled < 0n ? '-' : ''}${digits.slice(0, digits.length - scale)}`
  return scale === 0 ? whole : `${whole}.${digits.slice(-scale)}`
}

/**
 * Returns the bytes of a decimal: `size` of them, or without `size` as few as possible. A value that would need rounding is
 * refused.
 */
export function decimalBytes(walk: Walk, value: unknown, decimal: Decimal, size?: number): Uint8Array {
  const { precision, scale } = decimal
  if (typeof value === 'number' && Math.abs(value) * 10 ** scale >= 1e15)
    walk.fail(`the number ${value} may have been rounded; use a string`)
  const digits = typeof value === 'string' || isNumeric(value) ? readDigits(String(value)) : undefined
  if (digits === undefined) walk.expected('a decimal such as "12.30"', value)
  const unscaled = digits.exponent < -scale ? undefined : scaledTo(digits, -scale)
  if (unscaled === undefined || String(unscaled).replace('-', '').length > precision)
    walk.expected(`at most ${precision - scale} digits before the point and ${scale} after it`, value)
  let length = size ?? 1
  while (BigInt.asIntN(8 * length, unscaled) !== unscaled) length++
  const hex = BigInt.asUintN(8 * length, unscaled).toString(16)
  return bytesFromHex(hex.padStart(2 * length, '0'))
}
