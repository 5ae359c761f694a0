import { type Arguments, type Library, makeFunction, makeLibrary } from './arguments.ts'
import type { CallStack } from './call-stack.ts'
import { makeCoroutineLibrary } from './coroutine-library.ts'
import { type Frame, framePending, runFrames } from './frames.ts'
import { asNumber, isList, type Machine, unpackedMax } from './machine.ts'
import { aborted, costs } from './meter.ts'
import { errorAt } from './sites.ts'
import { translate } from './translator.ts'
import { LuaError, type LuaFunction, none, type Result, Table, typeName, type Value } from './values.ts'

/** V8's cost to parse and later compile one character of the translated code. */
const stepsPerCodeByte = 60

/**
 * Compiles a script. Errors: `LuaError`, with Lua's wording; `LimitError`. `chunk` names the script in errors. A resumable script
 * can pause, and its calls are slower.
 */
export function compile(
  machine: Machine,
  source: string,
  chunk: string,
  isResumable: boolean = machine.isResumable,
): LuaFunction {
  const { meter } = machine
  meter.spend(50 * costs.error)
  try {
    const code = translate(source, { chunk, meter, isResumable })
    meter.spend(stepsPerCodeByte * (code.length - Math.min(code.length, source.length)))
    return new Function('$', `'use strict'; ${code}`)(machine) as LuaFunction
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw aborted('its code is nested too deeply')
  }
}

/** The global functions, such as `pairs`. */
export function makeBaseLibrary(machine: Machine): Table {
  const next = (args: Arguments): Result => {
    const found = args.table(1).after(args.value(2), machine.meter)
    if (found === undefined) throw new LuaError("invalid key to 'next'", machine.location)
    return found === none ? undefined : found
  }
  const checkedStep = makeFunction(machine, (args) => {
    const at = args.integer(2) + 1
    return stepOfList(args.table(1), at - 1)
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
    pairs: (args) => [machine.next, args.table(1), undefined],
    ipairs: (args) => [stepOfList, args.table(1), 0],
    assert: (args) => {
      if (machine.is(args.any(1))) return args.values
      throw machine.error(args.has(2) ? args.string(2) : 'assertion failed!')
    },
    error: (args) => {
      const [value, level] = [args.value(1), args.integer(2, 1)]
      const text = level > 0 ? machine.stringOf(value) : undefined
      const raised = text === undefined ? value : errorAt(machine.stack.siteAt(level), text).value
      throw new LuaError(raised, machine.location)
    },
    // A library function adds no location to errors, so the call has the site ''.
    pcall: (args) => protectCall(machine, args.any(1), args.values.slice(1), machine.showCaught),
    xpcall: (args) => {
      const handler = args.any(2)
      const handle = (error: Value): Result => {
        const run = (): Result => machine.call(handler, '', [error])
        return machine.all(protect(machine, run, () => 'error in error handling'))[1]
      }
      return protectCall(machine, args.value(1), none, handle)
    },
    loadstring: (args) => load(machine, args.string(1), args.string(args.has(2) ? 2 : 1)),
    load: (args) => {
      const [reader, name] = [args.function(1), args.has(2) ? args.string(2) : '=(load)']
      const read = (): Result => {
        let source = ''
        for (;;) {
          const value = machine.first(machine.call(reader, '', none))
          if (value === undefined || value === '') return source
          const part = machine.stringOf(value)
          if (part === undefined) throw machine.error('reader function must return a string')
          source += part
          machine.checkSize(source.length, part.length)
        }
      }
      const [isRead, source] = machine.all(protect(machine, read, (error) => error))
      return isRead === true ? load(machine, source as string, name) : [undefined, source]
    },
    // V8 manages the memory, so this is a stub.
    collectgarbage: (args) => {
      const option = args.has(1) ? args.string(1) : 'collect'
      if (!/^(stop|restart|collect|count|step|setpause|setstepmul)$/.test(option))
        throw args.wrong(1, `invalid option '${option}'`)
      return option === 'step' ? true : option.startsWith('set') ? 200 : 0
    },
    gcinfo: () => 0,
  })
  library.set('coroutine', makeCoroutineLibrary(machine))
  machine.next = library.get('next')
  return library
}

type Handler = (error: Value) => Result
/** The `CallStack` before a protected call. */
type Mark = Pick<CallStack, 'depth' | 'count'>

/** Calls `run`, and returns true with its values, or false with its error as `handle` converts it. */
function protect(machine: Machine, run: () => Result, handle: Handler): Result {
  const { depth, count } = machine.stack
  try {
    return succeeded(machine, run())
  } catch (error) {
    return failed(machine, error, { depth, count }, handle)
  }
}

/** Like `protect`, for the call of a Lua value, which may pause. */
function protectCall(machine: Machine, callee: Value, values: readonly Value[], handle: Handler): Result {
  const { depth, count } = machine.stack
  try {
    const begun = machine.begin(callee, '', values)
    if (begun !== framePending) return succeeded(machine, machine.leave(begun))
    return machine.defer(protectFrame(machine, machine.takeFrame(), { depth, count }, handle))
  } catch (error) {
    return failed(machine, error, { depth, count }, handle)
  }
}

function* protectFrame(machine: Machine, frame: Frame, mark: Mark, handle: Handler): Frame {
  try {
    return succeeded(machine, machine.leave(yield* runFrames(machine, frame, false)))
  } catch (error) {
    return failed(machine, error, mark, handle)
  }
}

function succeeded(machine: Machine, result: Result): Result {
  return isList(result) ? [true, ...machine.all(result)] : [true, result]
}

function failed(machine: Machine, error: unknown, { depth, count }: Mark, handle: Handler): Result {
  if (!(error instanceof LuaError)) throw error
  const { stack } = machine
  machine.hasOverflowed ||= error.isOverflow
  machine.meter.spend(costs.error * (1 + stack.count - count))
  stack.depth = depth
  stack.count = count
  return [false, machine.first(handle(error.value))]
}

function load(machine: Machine, source: string, name: string): Result {
  try {
    return compile(machine, source, shownName(name).replaceAll('|', '/'))
  } catch (error) {
    if (error instanceof LuaError) return [undefined, error.value]
    throw error
  }
}

/**
 * Returns the name of a chunk for errors. Without a leading `=` or `@`, `name` is the source. Each site repeats it, so it is cut.
 */
function shownName(name: string): string {
  if (name.startsWith('=')) return name.slice(1, 80)
  if (name.startsWith('@')) return name.length > 73 ? `...${name.slice(-72)}` : name.slice(1)
  const line = /^[^\r\n]{0,63}/.exec(name)?.[0] ?? ''
  return `[string "${line}${line === name ? '' : '...'}"]`
}

const conversions: Library = {
  type: (args) => typeName(args.any(1)),
  tostring: (args) => {
    const { machine } = args
    const value = args.any(1)
    const method = machine.metamethod(value, '__tostring')
    return method === undefined ? machine.show(value) : machine.first(machine.call(method, '', [value]))
  },
  tonumber: (args) => {
    const [value, base] = [args.any(1), args.integer(2, 10)]
    if (typeof value === 'string') args.machine.meter.spend(costs.conversion + Math.min(value.length, 2_000))
    if (base === 10) return asNumber(value)
    const text = args.string(1)
    if (base < 2 || base > 36) throw args.wrong(2, 'base out of range')
    args.machine.meter.spend(2 * costs.item * text.length)
    return parseUnsigned(text, base)
  },
  select: (args) => {
    const selector = args.value(1)
    if (typeof selector === 'string' && selector.startsWith('#')) return args.values.length - 1
    const at = args.integer(1)
    const first = at < 0 ? args.values.length + at : at
    if (first < 1) throw args.wrong(1, 'index out of range')
    return args.values.slice(first)
  },
  unpack: (args) => {
    const table = args.table(1)
    const [first, last] = [args.integer(2, 1), args.integer(3, table.list.length)]
    if (last - first >= unpackedMax) throw args.machine.error('too many results to unpack')
    const count = Math.max(0, last - first + 1)
    args.machine.meter.spend(costs.field * count)
    const values: Value[] = []
    for (let at = 0; at < count; at++) values.push(table.get(first + at))
    return values
  },
}

/** As C's `strtoul`: an overflow saturates, and a negative number wraps around. */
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
  rawequal: (args) => args.any(1) === args.any(2),
  rawget: (args) => args.table(1).get(args.any(2)),
  rawset: (args) => {
    args.machine.setRaw(args.table(1), args.any(2), args.any(3))
    return args.value(1)
  },
  getmetatable: (args) => {
    const metatable = args.machine.metatableOf(args.any(1))
    return metatable?.get('__metatable') ?? metatable
  },
  setmetatable: (args) => {
    const table = args.table(1)
    if (args.values.length < 2 || (args.has(2) && !(args.value(2) instanceof Table)))
      throw args.wrong(2, 'nil or table expected')
    if (table.isReadonly) args.machine.setRaw(table, 1, undefined)
    if (table.metatable?.get('__metatable') !== undefined)
      throw args.machine.error('cannot change a protected metatable')
    table.metatable = args.has(2) ? args.table(2) : undefined
    return table
  },
}
