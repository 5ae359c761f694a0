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
  const functions = simple.map((name) => [name, (given: Arguments) => Math[name](given.number(1))] as const)
  const remainder = (given: Arguments): number => given.number(1) % given.number(2)
  return makeLibrary(machine, {
    ...Object.fromEntries(functions),
    pi: Math.PI,
    huge: Number.POSITIVE_INFINITY,
    atan2: (given) => Math.atan2(given.number(1), given.number(2)),
    pow: (given) => power(given.number(1), given.number(2)),
    fmod: remainder,
    mod: remainder,
    deg: (given) => (given.number(1) * 180) / Math.PI,
    rad: (given) => (given.number(1) * Math.PI) / 180,
    ldexp: (given) => {
      // In two halves, because the power alone can be out of range.
      const half = Math.trunc(given.integer(2) / 2)
      return given.number(1) * 2 ** half * 2 ** (given.integer(2) - half)
    },
    frexp: (given) => split(given.number(1)),
    modf: (given) => {
      const number = given.number(1)
      const whole = Math.trunc(number)
      return [whole, Number.isFinite(number) ? number - whole : 0]
    },
    max: (given) => extreme(given, (number, best) => number > best),
    min: (given) => extreme(given, (number, best) => number < best),
    random: (given) => {
      machine.meter.spend(costs.conversion)
      const [unit, count] = [random.next(), given.values.length]
      if (count === 0) return unit
      if (count > 2) throw machine.error('wrong number of arguments')
      const [first, last] = count === 1 ? [1, given.integer(1)] : [given.integer(1), given.integer(2)]
      if (first > last) throw given.wrong(count, 'interval is empty')
      return first + Math.floor(unit * (last - first + 1))
    },
    randomseed: (given) => {
      random.seed(given.integer(1))
      return []
    },
  })
}

/** Unlike in `Math.max`, a NaN wins only in the first place. */
function extreme(given: Arguments, isBetter: (number: number, best: number) => boolean): number {
  let best = given.number(1)
  for (let at = 2; at <= given.values.length; at++) {
    const number = given.number(at)
    if (isBetter(number, best)) best = number
  }
  return best
}

/** A factor from 0.5 up to 1, and the power of two that it is multiplied with. */
function split(number: number): readonly [number, number] {
  if (number === 0 || !Number.isFinite(number)) return [number, 0]
  let exponent = Math.max(-1_023, Math.floor(Math.log2(Math.abs(number))) + 1)
  let factor = number * 2 ** -exponent
  for (; Math.abs(factor) < 0.5; exponent--) factor *= 2
  for (; Math.abs(factor) >= 1; exponent++) factor /= 2
  return [factor, exponent]
}
