import { type Arguments, type Library, makeFunction, makeLibrary } from './arguments.ts'
import { makeCoroutineLibrary } from './coroutine-library.ts'
import { asNumber, isList, type Machine, unpackedMax } from './machine.ts'
import { costs } from './meter.ts'
import { errorAt } from './sites.ts'
import { translate } from './translator.ts'
import { LuaError, type LuaFunction, none, type Result, Table, typeName, type Value } from './values.ts'

/** What V8 needs for a character of the translated code, to check it and later to compile it. */
const stepsPerCodeByte = 60

/** Makes a function of a script. Errors: `LuaError`, with the words of Lua. `chunk` names it in errors. */
export function compile(machine: Machine, source: string, chunk: string): LuaFunction {
  const { meter, usesCoroutines } = machine
  meter.spend(50 * costs.error)
  try {
    const code = translate(source, { chunk, meter, usesCoroutines })
    meter.spend(stepsPerCodeByte * (code.length - Math.min(code.length, source.length)))
    return new Function('$', `'use strict'; ${code}`)(machine) as LuaFunction
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new LuaError(`${chunk}: chunk has too many syntax levels`, chunk)
  }
}

/** The functions without a library, such as `pairs`. They become global names. */
export function makeBaseLibrary(machine: Machine): Table {
  const next = (given: Arguments): Result => {
    const found = given.table(1).after(given.value(2), machine.meter)
    if (found === undefined) throw new LuaError("invalid key to 'next'", machine.place)
    return found === none ? undefined : found
  }
  const checkedStep = makeFunction(machine, (given) => {
    const at = given.integer(2) + 1
    return stepOfList(given.table(1), at - 1)
  })
  const stepOfList = (table: Value, index: Value): Result => {
    if (!(table instanceof Table) || typeof index !== 'number') return checkedStep(table, index)
    machine.meter.spend(costs.field)
    const value = table.get(index + 1)
    return value === undefined ? none : [index + 1, value]
  }
  const library: Table = makeLibrary(machine, {
    ...conversions,
    ...tableAccess,
    next,
    pairs: (given) => [machine.next, given.table(1), undefined],
    ipairs: (given) => [stepOfList, given.table(1), 0],
    assert: (given) => {
      if (machine.is(given.any(1))) return given.values
      throw machine.error(given.has(2) ? given.text(2) : 'assertion failed!')
    },
    error: (given) => {
      const [value, level] = [given.value(1), given.integer(2, 1)]
      const text = level > 0 ? machine.textOf(value) : undefined
      const raised = text === undefined ? value : errorAt(machine.stack.siteAt(level), text).value
      throw new LuaError(raised, machine.place)
    },
    pcall: (given) => {
      // A function of the library has no place there.
      const [callee, values] = [given.any(1), given.values.slice(1)]
      return protect(machine, () => machine.call(callee, '', values), machine.showCaught)
    },
    xpcall: (given) => {
      const handler = given.any(2)
      const handle = (error: Value): Result => {
        const run = (): Result => machine.call(handler, '', [error])
        return machine.all(protect(machine, run, () => 'error in error handling'))[1]
      }
      return protect(machine, () => machine.call(given.value(1), '', none), handle)
    },
    loadstring: (given) => load(machine, given.text(1), given.text(given.has(2) ? 2 : 1)),
    load: (given) => {
      const [reader, name] = [given.function(1), given.has(2) ? given.text(2) : '=(load)']
      const read = (): Result => {
        let source = ''
        for (;;) {
          const value = machine.first(machine.call(reader, '', none))
          if (value === undefined || value === '') return source
          const part = machine.textOf(value)
          if (part === undefined) throw machine.error('reader function must return a string')
          source += part
          machine.checkSize(source.length, part.length)
        }
      }
      const [isRead, source] = machine.all(protect(machine, read, (error) => error))
      return isRead === true ? load(machine, source as string, name) : [undefined, source]
    },
    // The memory is that of the process, and its own business.
    collectgarbage: (given) => {
      const option = given.has(1) ? given.text(1) : 'collect'
      if (!/^(stop|restart|collect|count|step|setpause|setstepmul)$/.test(option))
        throw given.wrong(1, `invalid option '${option}'`)
      return option === 'step' ? true : option.startsWith('set') ? 200 : 0
    },
    gcinfo: () => 0,
  })
  library.set('coroutine', makeCoroutineLibrary(machine))
  machine.next = library.get('next')
  return library
}

/** Runs something and returns true with its values, or false with the error. */
function protect(machine: Machine, run: () => Result, handle: (error: Value) => Result): Result {
  const { stack } = machine
  const { depth, count } = stack
  try {
    const result = run()
    return isList(result) ? [true, ...machine.all(result)] : [true, result]
  } catch (error) {
    if (!(error instanceof LuaError)) throw error
    machine.meter.spend(costs.error * (1 + stack.count - count))
    stack.depth = depth
    stack.count = count
    return [false, machine.first(handle(error.value))]
  }
}

function load(machine: Machine, source: string, name: string): Result {
  try {
    return compile(machine, source, shownName(name).replaceAll('|', '/'))
  } catch (error) {
    if (error instanceof LuaError) return [undefined, error.value]
    throw error
  }
}

/** The name of a chunk in errors. Without a sign before it, it is a source. Each operator has it, so it must be short. */
function shownName(name: string): string {
  if (name.startsWith('=')) return name.slice(1, 80)
  if (name.startsWith('@')) return name.length > 73 ? `...${name.slice(-72)}` : name.slice(1)
  const line = /^[^\r\n]{0,63}/.exec(name)?.[0] ?? ''
  return `[string "${line}${line === name ? '' : '...'}"]`
}

const conversions: Library = {
  type: (given) => typeName(given.any(1)),
  tostring: (given) => {
    const { machine } = given
    const value = given.any(1)
    const method = machine.metamethod(value, '__tostring')
    return method === undefined ? machine.show(value) : machine.first(machine.call(method, '', [value]))
  },
  tonumber: (given) => {
    const [value, base] = [given.any(1), given.integer(2, 10)]
    if (typeof value === 'string') given.machine.meter.spend(costs.conversion + Math.min(value.length, 2_000))
    if (base === 10) return asNumber(value)
    const text = given.text(1)
    if (base < 2 || base > 36) throw given.wrong(2, 'base out of range')
    given.machine.meter.spend(2 * costs.item * text.length)
    return parseUnsigned(text, base)
  },
  select: (given) => {
    const selector = given.value(1)
    if (typeof selector === 'string' && selector.startsWith('#')) return given.values.length - 1
    const at = given.integer(1)
    const first = at < 0 ? given.values.length + at : at
    if (first < 1) throw given.wrong(1, 'index out of range')
    return given.values.slice(first)
  },
  unpack: (given) => {
    const table = given.table(1)
    const [first, last] = [given.integer(2, 1), given.integer(3, table.list.length)]
    if (last - first >= unpackedMax) throw given.machine.error('too many results to unpack')
    const count = Math.max(0, last - first + 1)
    given.machine.meter.spend(costs.field * count)
    const values: Value[] = []
    for (let at = 0; at < count; at++) values.push(table.get(first + at))
    return values
  },
}

/** As `strtoul` of C: too large a number becomes the largest one, and a negative one counts down from there. */
function parseUnsigned(text: string, base: number): number | undefined {
  const [, sign, word] = /^[ \t-\r]*([-+]?)([0-9a-z]+)[ \t-\r]*$/i.exec(text) ?? []
  if (word === undefined) return undefined
  let number = 0
  for (const digit of base === 16 ? word.replace(/^0x(?=.)/i, '') : word) {
    const value = Number.parseInt(digit, 36)
    if (value >= base) return undefined
    number = number * base + value
  }
  if (number >= 2 ** 64) return 2 ** 64
  return sign === '-' && number > 0 ? 2 ** 64 - number : number
}

const tableAccess: Library = {
  rawequal: (given) => given.any(1) === given.any(2),
  rawget: (given) => given.table(1).get(given.any(2)),
  rawset: (given) => {
    given.machine.setRaw(given.table(1), given.any(2), given.any(3))
    return given.value(1)
  },
  getmetatable: (given) => {
    const metatable = given.machine.metatableOf(given.any(1))
    return metatable?.get('__metatable') ?? metatable
  },
  setmetatable: (given) => {
    const table = given.table(1)
    if (given.values.length < 2 || (given.has(2) && !(given.value(2) instanceof Table)))
      throw given.wrong(2, 'nil or table expected')
    if (table.isReadonly) given.machine.setRaw(table, 1, undefined)
    if (table.metatable?.get('__metatable') !== undefined)
      throw given.machine.error('cannot change a protected metatable')
    table.metatable = given.has(2) ? given.table(2) : undefined
    return table
  },
}
