import { asNumber, type Machine } from './machine.ts'
import { costs } from './meter.ts'
import { calleeOf } from './sites.ts'
import {
  type LuaError,
  type LuaFunction,
  type Result,
  Table,
  typeName,
  type Userdata,
  type Value,
} from './values.ts'

/** The `CallStack.depth` of a library function, which can call back into the script. Sorting needs the most stack. */
const libraryDepth = 6

/** The arguments of a call to a library function. They count from 1, as in Lua's errors. */
export class Arguments {
  readonly machine: Machine
  readonly values: readonly Value[]

  constructor(machine: Machine, values: readonly Value[]) {
    this.machine = machine
    this.values = values
  }

  value(at: number): Value {
    return this.values[at - 1]
  }

  /** Whether there is a value other than nil. */
  has(at: number): boolean {
    return this.values[at - 1] !== undefined
  }

  /** Returns an argument of any type, even nil. A missing argument is an error. */
  any(at: number): Value {
    if (this.values.length < at) throw this.wrong(at, 'value expected')
    return this.values[at - 1]
  }

  string(at: number): string {
    return this.machine.stringOf(this.values[at - 1]) ?? this.#typeError(at, 'string')
  }

  number(at: number): number {
    const value = this.values[at - 1]
    if (typeof value === 'number') return value
    this.machine.meter.spend(costs.conversion)
    return asNumber(value) ?? this.#typeError(at, 'number')
  }

  /** Returns an argument as an integer, truncated. If it is nil or missing, the result is `otherwise`, if that is given. */
  integer(at: number, otherwise?: number): number {
    if (otherwise !== undefined && !this.has(at)) return otherwise
    const number = Math.trunc(this.number(at))
    return Number.isNaN(number) ? 0 : number
  }

  table(at: number): Table {
    const value = this.values[at - 1]
    return value instanceof Table ? value : this.#typeError(at, 'table')
  }

  function(at: number): LuaFunction {
    const value = this.values[at - 1]
    return typeof value === 'function' ? value : this.#typeError(at, 'function')
  }

  wrong(at: number, text: string): LuaError {
    const { name, isMethod } = calleeOf(this.machine.stack.siteAt(1))
    // The position does not count a method's `self`.
    if (!isMethod) return this.machine.error(`bad argument #${at} to '${name}' (${text})`)
    const subject = at === 1 ? `calling '${name}' on bad self` : `bad argument #${at - 1} to '${name}'`
    return this.machine.error(`${subject} (${text})`)
  }

  #typeError(at: number, expected: string): never {
    const found = this.values.length < at ? 'no value' : typeName(this.values[at - 1])
    throw this.wrong(at, `${expected} expected, got ${found}`)
  }
}

export type Library = Readonly<Record<string, number | string | Userdata | ((args: Arguments) => Result)>>

export function makeLibrary(machine: Machine, functions: Library): Table {
  const table = new Table()
  for (const [name, value] of Object.entries(functions))
    table.set(name, typeof value === 'function' ? makeFunction(machine, value) : value)
  return table
}

export function makeFunction(machine: Machine, run: (args: Arguments) => Result): LuaFunction {
  return (...values) => {
    machine.stack.depth += libraryDepth
    machine.meter.spend(costs.libraryCall + 4 * values.length)
    return run(new Arguments(machine, values))
  }
}
