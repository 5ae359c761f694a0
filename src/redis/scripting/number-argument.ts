// Source: `luaArgsToRedisArgv` in Redis' script_lua.c, and `emit_digits` in its deps/fpconv.
import { formatNumber } from '../lua/index.ts'

/** Redis passes whole numbers up to this size without an exponent, so that commands can read them as integers. */
const integerMax = 2 ** 62

/** The text that a command gets for a Lua number: as since Redis 7.2, the fewest digits that identify it. */
export function numberArgument(number: number): string {
  if (!Number.isFinite(number)) return formatNumber(number)
  if (Number.isInteger(number) && Math.abs(number) <= integerMax) return `${BigInt(number)}`
  const scientific = number.toExponential()
  const [mantissa = '', power] = scientific.split('e')
  const digits = mantissa.replace(/[-.]/g, '')
  const exponent = Number(power)
  const zeroCount = exponent + 1 - digits.length
  if (zeroCount >= 0) return zeroCount <= 7 ? mantissa.replace('.', '') + '0'.repeat(zeroCount) : scientific
  const placeCount = -zeroCount
  return placeCount < 7 || Math.abs(exponent) < 4 ? `${number}` : scientific
}
