import { type Arguments, makeLibrary } from './arguments.ts'
import type { Machine } from './machine.ts'
import { costs } from './meter.ts'
import { power } from './numbers.ts'
import type { Table } from './values.ts'

const simple = [
  'abs',
  'acos',
  'asin',
  'atan',
  'ceil',
  'cos',
  'cosh',
  'exp',
  'floor',
  'log',
  'log10',
  'sin',
  'sinh',
  'sqrt',
  'tan',
  'tanh',
] as const

/** The random numbers of the script that runs. */
export interface RandomNumbers {
  /** A number in [0, 1). */
  next(): number
  seed(seed: number): void
}

/** The library `math`. */
export function makeMathLibrary(machine: Machine, random: RandomNumbers): Table {
  const functions = simple.map((name) => [name, (args: Arguments) => Math[name](args.number(1))] as const)
  const remainder = (args: Arguments): number => args.number(1) % args.number(2)
  return makeLibrary(machine, {
    ...Object.fromEntries(functions),
    pi: Math.PI,
    huge: Number.POSITIVE_INFINITY,
    atan2: (args) => Math.atan2(args.number(1), args.number(2)),
    pow: (args) => power(args.number(1), args.number(2)),
    fmod: remainder,
    mod: remainder,
    deg: (args) => (args.number(1) * 180) / Math.PI,
    rad: (args) => (args.number(1) * Math.PI) / 180,
    ldexp: (args) => {
      // The exponent is applied in two halves, because the power alone can be out of range.
      const half = Math.trunc(args.integer(2) / 2)
      return args.number(1) * 2 ** half * 2 ** (args.integer(2) - half)
    },
    frexp: (args) => split(args.number(1)),
    modf: (args) => {
      const number = args.number(1)
      const whole = Math.trunc(number)
      return [whole, Number.isFinite(number) ? number - whole : 0]
    },
    max: (args) => extreme(args, (number, best) => number > best),
    min: (args) => extreme(args, (number, best) => number < best),
    random: (args) => {
      machine.meter.spend(costs.conversion)
      const [unit, count] = [random.next(), args.values.length]
      if (count === 0) return unit
      if (count > 2) throw machine.error('wrong number of arguments')
      const [first, last] = count === 1 ? [1, args.integer(1)] : [args.integer(1), args.integer(2)]
      if (first > last) throw args.wrong(count, 'interval is empty')
      return first + Math.floor(unit * (last - first + 1))
    },
    randomseed: (args) => {
      random.seed(args.integer(1))
      return []
    },
  })
}

/** Returns the maximum or minimum of the arguments. Unlike in `Math.max`, a NaN wins only as the first argument. */
function extreme(args: Arguments, isBetter: (number: number, best: number) => boolean): number {
  let best = args.number(1)
  for (let at = 2; at <= args.values.length; at++) {
    const number = args.number(at)
    if (isBetter(number, best)) best = number
  }
  return best
}

/** `frexp`: a mantissa in [0.5, 1) and its power of two. */
function split(number: number): readonly [number, number] {
  if (number === 0 || !Number.isFinite(number)) return [number, 0]
  let exponent = Math.max(-1_023, Math.floor(Math.log2(Math.abs(number))) + 1)
  let factor = number * 2 ** -exponent
  for (; Math.abs(factor) < 0.5; exponent--) factor *= 2
  for (; Math.abs(factor) >= 1; exponent++) factor /= 2
  return [factor, exponent]
}
