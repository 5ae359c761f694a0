import { type Arguments, type Machine, makeLibrary, type Table } from '../lua/index.ts'

/** The library `bit` (Lua BitOp): 32-bit operations with signed results. */
export function makeBitLibrary(machine: Machine): Table {
  const bits = (args: Arguments, at: number): number => toBits(args.number(at))
  const combine = (operation: (a: number, b: number) => number) => (args: Arguments) => {
    let result = bits(args, 1)
    for (let at = 2; at <= args.values.length; at++) result = operation(result, bits(args, at))
    return result
  }
  const shift = (operation: (number: number, count: number) => number) => (args: Arguments) =>
    operation(bits(args, 1), bits(args, 2) & 31) | 0
  return makeLibrary(machine, {
    tobit: (args) => bits(args, 1),
    bnot: (args) => ~bits(args, 1),
    band: combine((a, b) => a & b),
    bor: combine((a, b) => a | b),
    bxor: combine((a, b) => a ^ b),
    lshift: shift((number, count) => number << count),
    rshift: shift((number, count) => number >>> count),
    arshift: shift((number, count) => number >> count),
    rol: shift((number, count) => (number << count) | (number >>> (32 - count))),
    ror: shift((number, count) => (number >>> count) | (number << (32 - count))),
    bswap: (args) => {
      const number = bits(args, 1)
      return (number << 24) | ((number & 0xff00) << 8) | ((number >>> 8) & 0xff00) | (number >>> 24)
    },
    tohex: (args) => {
      const digits = args.has(2) ? bits(args, 2) : 8
      const text = (bits(args, 1) >>> 0)
        .toString(16)
        .padStart(8, '0')
        .slice(-Math.min(8, Math.abs(digits)) || 8)
      return digits === 0 ? '' : digits < 0 ? text.toUpperCase() : text
    },
  })
}

/** A double of this size has no fractional digits, so adding it rounds half to even, as Lua BitOp does. */
const rounder = 2 ** 52 + 2 ** 51

function toBits(number: number): number {
  return (Number.isInteger(number) ? number : number + rounder - rounder) | 0
}
