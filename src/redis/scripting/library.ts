import { splitInline } from '../codec/index.ts'
import {
  type Arguments,
  compile,
  LuaError,
  type LuaFunction,
  type Machine,
  makeLibrary,
  Table,
  type Value,
} from '../lua/index.ts'
import { refuseUnknownNames } from './environment.ts'
import { errorMessage, errorTable } from './redis-library.ts'
import { flagNames } from './shebang.ts'

/** A function as FUNCTION LIST shows it. */
export interface FunctionDetails {
  readonly name: string
  readonly description: string | null
  readonly flags: readonly string[]
}

export interface LibraryFunction extends FunctionDetails {
  readonly callback: LuaFunction
}

/** A library whose code has run. Its local variables last as long as this object. */
export interface Library {
  readonly name: string
  readonly code: string
  /** The functions by their names in lower case: as in Redis, the case does not matter. */
  readonly functions: ReadonlyMap<string, LibraryFunction>
}

type Refusal = { readonly error: string }

const namePattern = /^\w+$/
const badName =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long'
const needsTable = 'calling redis.register_function with a single argument is only applicable to Lua table'
const headSizeMax = 4_096
const functionCountMax = 10_000
/** The part of `redis` that a library can use while it loads. */
const sharedName = /^(log$|LOG_|REDIS_VERSION)/

/**
 * Runs the code of a library, which registers its functions. These are compiled as resumable from the start, because a call
 * cannot be run a second time once it has changed the variables of the library. Errors: `LimitError`.
 */
export function loadLibrary(machine: Machine, code: string): Library | Refusal {
  const head = readHead(code)
  if ('error' in head) return head
  const functions = new Map<string, LibraryFunction>()
  let failure = 'Error compiling function: '
  try {
    const main = compile(machine, code.slice(code.indexOf('\n')), 'user_function', true)
    failure = 'Error registering functions: ERR '
    runWithLoader(machine, main, functions)
  } catch (error) {
    if (!(error instanceof LuaError)) throw error
    const text = errorMessage(error.value)?.replace(/^ERR /, '') ?? machine.stringOf(error.value)
    return { error: `ERR ${failure}${text ?? 'an error without a text'}` }
  }
  return functions.size === 0
    ? { error: 'ERR No functions registered' }
    : { name: head.name, code, functions }
}

/** Reads a first line such as `#!lua name=queue`. */
function readHead(code: string): { readonly name: string } | Refusal {
  if (!code.startsWith('#!')) return { error: 'ERR Missing library metadata' }
  const end = code.indexOf('\n')
  const [first, ...options] =
    (end < 0 || end > headSizeMax ? undefined : splitInline(code.slice(0, end))) ?? []
  if (first === undefined) return { error: 'ERR Invalid library metadata' }
  let name: string | undefined
  for (const option of options) {
    if (!/^name=/i.test(option)) return { error: `ERR Invalid metadata value given: ${option}` }
    if (name !== undefined)
      return { error: 'ERR Invalid metadata value, name argument was given multiple times' }
    name = option.slice(5)
  }
  if (name === undefined) return { error: 'ERR Library name was not given' }
  if (!namePattern.test(name)) return { error: `ERR ${badName}` }
  return /^#!lua$/i.test(first) ? { name } : { error: `ERR Engine '${first.slice(2)}' not found` }
}

/**
 * Runs a library's main function with a small `redis`, also named `server`, as its only global. So the library registers the same
 * functions on every node.
 */
function runWithLoader(machine: Machine, main: LuaFunction, functions: Map<string, LibraryFunction>): void {
  const { globals } = machine
  const usual = globals.map
  let isLoading = true
  const loader = makeLibrary(machine, {
    register_function: (args) => {
      const found = isLoading
        ? readRegistration(args, functions)
        : 'redis.register_function can only be called on FUNCTION LOAD command'
      if (typeof found === 'string') throw new LuaError(errorTable(`ERR ${found}`), machine.location)
      functions.set(found.name.toLowerCase(), found)
      return []
    },
  })
  const redis = globals.get('redis')
  for (const [name, value] of (redis instanceof Table && redis.map) || [])
    if (typeof name === 'string' && sharedName.test(name)) loader.set(name, value)
  refuseUnknownNames(machine, loader)
  loader.isReadonly = true
  globals.map = new Map([
    ['redis', loader],
    ['server', loader],
  ])
  try {
    machine.run(main)
  } finally {
    globals.map = usual
    isLoading = false
    // An overflow that the loading has caught is forgotten:
    // a call must end the same way whether or not it had to load the library.
    machine.hasOverflowed = false
  }
}

/** The function in the arguments of `register_function`, or an error message. */
function readRegistration(
  { values }: Arguments,
  known: ReadonlyMap<string, LibraryFunction>,
): LibraryFunction | string {
  if (values.length < 1 || values.length > 2) return 'wrong number of arguments to redis.register_function'
  const found = values.length === 1 ? readNamed(values[0]) : readPositional(values[0], values[1])
  if (typeof found === 'string') return found
  if (!namePattern.test(found.name)) return badName
  if (known.size === functionCountMax) return `A library can have at most ${functionCountMax} functions`
  return known.has(found.name.toLowerCase()) ? 'Function already exists in the library' : found
}

function readPositional(first: Value, callback: Value): LibraryFunction | string {
  const name = textOf(first)
  if (name === undefined) return 'first argument to redis.register_function must be a string'
  if (typeof callback !== 'function') return 'second argument to redis.register_function must be a function'
  return { name, callback, description: null, flags: [] }
}

function readNamed(table: Value): LibraryFunction | string {
  if (!(table instanceof Table)) return `${needsTable} (representing named arguments).`
  const given = new Map<string, Value>()
  for (const [key, value] of table.map ?? []) {
    if (typeof key !== 'string') return 'named argument key given to redis.register_function is not a string'
    given.set(key.toLowerCase(), value)
  }
  const names = ['function_name', 'description', 'callback', 'flags']
  if (table.list.length > 0 || [...given.keys()].some((key) => !names.includes(key)))
    return 'unknown argument given to redis.register_function'
  const [nameValue, descriptionValue, callback, flagsValue = new Table()] = names.map((key) => given.get(key))
  const [name, description] = [textOf(nameValue), textOf(descriptionValue)]
  if (nameValue === undefined) return 'redis.register_function must get a function name argument'
  if (name === undefined) return 'function_name argument given to redis.register_function must be a string'
  if (descriptionValue !== undefined && description === undefined)
    return 'description argument given to redis.register_function must be a string'
  if (callback === undefined) return 'redis.register_function must get a callback argument'
  if (typeof callback !== 'function')
    return 'callback argument given to redis.register_function must be a function'
  if (!(flagsValue instanceof Table))
    return 'flags argument to redis.register_function must be a table representing function flags'
  const flags = flagsValue.list.map((flag) => textOf(flag)?.toLowerCase() ?? '')
  if (!flags.every((flag) => flagNames.includes(flag))) return 'unknown flag given'
  return {
    name,
    callback,
    description: description ?? null,
    flags: flagNames.filter((flag) => flags.includes(flag)),
  }
}

/** Returns a string or a number as a string, as Lua converts them. Undefined for any other value. */
function textOf(value: Value): string | undefined {
  return typeof value === 'string' || typeof value === 'number' ? `${value}` : undefined
}
