import { formatDouble, type Reply } from '../codec/index.ts'
import { versionNumberOf } from '../commands/index.ts'
import {
  costs,
  type Frame,
  formatNumber,
  joinStrings,
  LuaError,
  type Machine,
  makeLibrary,
  parseNumber,
  type Result,
  Table,
  type Value,
} from '../lua/index.ts'
import { valueFromReply } from './replies.ts'
import type { ScriptRun } from './script-run.ts'

const [sha1Steps, sha1StepsPerByte] = [2_000, 3]
const levels = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 }
const replicationFlags = { REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 }

export interface RedisHost {
  /** The running script. */
  readonly run: () => ScriptRun
  /** Gets the level and the message of `redis.log`. */
  readonly log: (level: number, text: string) => void
  readonly sha1: (bytes: string) => string
}

/** The library `redis`. */
export function makeRedisLibrary(machine: Machine, { run, log, sha1 }: RedisHost): Table {
  const fail = (text: string): LuaError => new LuaError(errorTable(`ERR ${text}`), machine.location)
  const call = (values: Value[], isProtected: boolean): Result => {
    machine.meter.spend(costs.libraryCall + 4 * values.length)
    const request = requestIn(machine, values)
    const reply = typeof request === 'string' ? { error: `ERR ${request}` } : run().call(request)
    return reply === undefined ? machine.defer(afterPauses(isProtected)) : resultOf(reply, isProtected)
  }
  function* afterPauses(isProtected: boolean): Frame {
    for (;;) {
      yield 'pause'
      const reply = run().continueCall()
      if (reply !== undefined) return resultOf(reply, isProtected)
    }
  }
  const resultOf = (reply: Reply, isProtected: boolean): Value => {
    const value = valueFromReply(machine, reply, run().version)
    if (!isProtected && errorMessage(value) !== undefined) throw new LuaError(value, machine.location)
    return value
  }
  const library = makeLibrary(machine, {
    ...levels,
    ...replicationFlags,
    error_reply: ({ values }) => {
      const [text] = values
      if (values.length !== 1 || typeof text !== 'string')
        return errorTable('ERR wrong number or type of arguments')
      machine.meter.spend(text.length)
      const message = text.replace(/^-/, '')
      const space = message.indexOf(' ')
      const code = space < 0 ? 'ERR ' : message.slice(0, space + 1)
      return errorTable(code + withoutLineEnds(message.slice(space + 1)))
    },
    status_reply: ({ values }) => {
      const [text] = values
      if (values.length !== 1 || typeof text !== 'string')
        return errorTable('ERR wrong number or type of arguments')
      const table = new Table()
      table.set('ok', text)
      return table
    },
    sha1hex: (args) => {
      if (args.values.length !== 1) throw fail('wrong number of arguments')
      const bytes = machine.stringOf(args.value(1)) ?? ''
      machine.meter.spend(sha1Steps + sha1StepsPerByte * bytes.length)
      return sha1(bytes)
    },
    log: (args) => {
      if (args.values.length < 2) throw fail('redis.log() requires two arguments or more.')
      const level = integerOf(args.value(1))
      if (level === undefined) throw fail('First argument must be a number (log level).')
      if (level < 0 || level > 3) throw fail('Invalid log level.')
      const request = args.values.slice(1).flatMap((value) => machine.stringOf(value) ?? [])
      log(level, joinStrings(machine, request, ' '))
      return []
    },
    setresp: (args) => {
      if (args.values.length !== 1) throw fail('redis.setresp() requires one argument.')
      const version = integerOf(args.value(1))
      if (version !== 2 && version !== 3) throw fail('RESP version must be 2 or 3.')
      run().version = version
      return []
    },
    // The effects of a script are always replicated, never its source.
    replicate_commands: () => true,
    set_repl: (args) => {
      if (args.values.length !== 1) throw fail('redis.set_repl() requires one argument.')
      if (((integerOf(args.value(1)) ?? 0) & ~replicationFlags.REPL_ALL) !== 0)
        throw fail('Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.')
      return []
    },
    acl_check_cmd: (args) => {
      const request = requestIn(machine, [...args.values])
      if (typeof request === 'string') throw fail(request)
      for (const arg of request) machine.meter.spend(4 * costs.conversion + arg.length)
      const isAllowed = run().mayCall(request)
      if (isAllowed === undefined) throw fail('Invalid command passed to redis.acl_check_cmd()')
      return isAllowed
    },
    breakpoint: () => false,
    debug: () => [],
  })
  // These two are most of a script's calls, so they skip the cost of `Arguments`.
  library.set('call', (...values) => call(values, false))
  library.set('pcall', (...values) => call(values, true))
  return library
}

/** Sets the version that scripts see in the library `redis`. */
export function setVersion(redis: Table, version: string): void {
  redis.set('REDIS_VERSION', version)
  redis.set('REDIS_VERSION_NUM', versionNumberOf(version))
}

/** Converts a script's arguments into a request, in place. Returns an error message instead if they are invalid. */
function requestIn(machine: Machine, values: Value[]): readonly string[] | string {
  if (values.length === 0) return 'Please specify at least one argument for this redis lib call'
  for (let at = 0; at < values.length; at++) {
    const value = values[at]
    if (typeof value === 'string') continue
    if (typeof value !== 'number') return 'Lua redis lib command arguments must be strings or integers'
    const isInteger = Number.isSafeInteger(value)
    if (!isInteger) machine.meter.spend(6 * costs.conversion)
    values[at] = isInteger ? `${value}` : Number.isFinite(value) ? formatDouble(value) : formatNumber(value)
  }
  return values as string[]
}

function integerOf(value: Value): number | undefined {
  const number = typeof value === 'string' ? parseNumber(value) : value
  return typeof number === 'number' ? Math.trunc(number) : undefined
}

function withoutLineEnds(text: string): string {
  let [first, end] = [0, text.length]
  const isLineEnd = (at: number): boolean => text[at] === '\r' || text[at] === '\n'
  while (isLineEnd(first)) first++
  while (end > first && isLineEnd(end - 1)) end--
  return text.slice(first, end)
}

/** The message of a command's error, which is a table with the field `err`. */
export function errorMessage(value: Value): string | undefined {
  const text = value instanceof Table ? value.get('err') : undefined
  return typeof text === 'string' ? text : undefined
}

export function errorTable(text: string): Table {
  const table = new Table()
  table.set('err', text)
  return table
}
