import type { Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { Glob } from '../../commands/index.ts'
import { dumpLibraries, readLibraries } from '../../rdb/index.ts'
import {
  codeOf,
  countFunctions,
  deleteLibrary,
  flushLibraries,
  functionsOf,
  libraryBytesMax,
  libraryCodes,
  libraryNames,
  type SystemKeys,
} from '../../scripting/index.ts'
import type { Client, Engine } from '../clients/index.ts'
import { executeOn, inList, isError, notAllowed, ok, Request, unknownSubcommand } from '../requests/index.ts'
import { noLibraries, withSystemKeys } from './replicated-scripts.ts'
import { notBusy } from './script-cache-commands.ts'
import type { Subcommands } from './subcommands.ts'

/** An example of a request that adds data, for asking whether memory or disk space is short. */
const anyWrite = ['SET', '', '']

/** A client at the leader. */
interface Caller {
  readonly client: Client
  readonly engine: Engine
}

type Handler = (caller: Caller, system: SystemKeys, args: readonly string[]) => Reply | Steps<Reply>

const handlers: Readonly<Record<string, Handler>> = {
  LOAD: (caller, system, args) => {
    const option = args.slice(0, -1).find((one) => !/^replace$/i.test(one))
    if (option !== undefined) return { error: `ERR Unknown option given: ${option.slice(0, 128)}` }
    const names = load(caller, system, args.slice(-1), args.length > 1 ? 'REPLACE' : 'APPEND')
    return Array.isArray(names) ? names[0] : names
  },
  RESTORE: restore,
  DELETE: (_, system, [name = '']) => (deleteLibrary(system, name) ? ok : { error: 'ERR Library not found' }),
  FLUSH: (_, system, [mode = 'sync', ...rest]) => {
    if (rest.length > 0) return unknownSubcommand('function', 'flush')
    if (!/^a?sync$/i.test(mode)) return { error: 'ERR FUNCTION FLUSH only supports SYNC|ASYNC option' }
    flushLibraries(system)
    return ok
  },
  DUMP: (_, system) => dumpLibraries(libraryCodes(system)),
  LIST: list,
  STATS: (_, system) => functionStatistics(system, null),
}

/**
 * The handlers of FUNCTION. The libraries are those of the consistent databases, even for a client of the always-writable one.
 */
export const functionSubcommands: Subcommands = {
  ...Object.fromEntries(Object.entries(handlers).map(([word, handler]) => [word, atLeader(word, handler)])),
  KILL: () => [notBusy],
}

/** The reply to FUNCTION STATS. `running` describes the function that runs. */
export function functionStatistics(system: SystemKeys, running: Reply): Reply {
  const { libraries, functions } = countFunctions(system)
  const counts = { map: ['libraries_count', libraries, 'functions_count', functions] }
  return { map: ['running_script', running, 'engines', { map: ['LUA', counts] }] }
}

function atLeader(word: string, handler: Handler): Subcommands[string] {
  return (client, args, engine) => {
    // The code of a library may hold secrets.
    const isForRoot = args.some((arg) => /^withcode$/i.test(arg))
    const name = `function|${word.toLowerCase()}`
    if (isForRoot && !client.login.mayAdminister(name)) return [notAllowed(name)]
    const system = engine.system
    if (system !== undefined)
      return inList(withSystemKeys(system, (keys) => handler({ client, engine }, keys, args)))
    const request = new Request(['FUNCTION', word, ...args])
    const store = client.server.consistent?.storeFor(client)
    return store === undefined ? [noLibraries] : executeOn(store, [request], 'structured')
  }
}

function load(
  { client, engine: { peers } }: Caller,
  system: SystemKeys,
  codes: readonly string[],
  policy: 'APPEND' | 'REPLACE' | 'FLUSH',
): Reply {
  const { scripts } = client.server
  const reply = client.shortageFor(anyWrite) ?? scripts.loadLibraries(codes, policy, peers.isAlone(), system)
  const isLate = isError(reply) && reply.error.startsWith('ERR The script was ended because it ran too long')
  return isLate ? { error: 'ERR Error registering functions: ERR FUNCTION LOAD timeout' } : reply
}

function* restore(caller: Caller, system: SystemKeys, args: readonly string[]): Steps<Reply> {
  if (args.length > 2) return unknownSubcommand('function', 'restore')
  const policy = args[1]?.toUpperCase() ?? 'APPEND'
  if (policy !== 'APPEND' && policy !== 'REPLACE' && policy !== 'FLUSH')
    return { error: 'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.' }
  const codes = yield* readLibraries(args[0] ?? '', libraryBytesMax)
  const names = 'error' in codes ? codes : load(caller, system, codes, policy)
  // Redis quotes the library's name in the error of LOAD, but not in that of RESTORE.
  return isError(names) ? { error: names.error.replace(/^ERR Library '(\w+)'/, 'ERR Library $1') } : ok
}

function* list(_: Caller, system: SystemKeys, args: readonly string[]): Steps<Reply> {
  let hasCode = false
  let pattern: string | undefined
  for (let at = 0; at < args.length; at++) {
    const option = args[at] as string
    if (!hasCode && /^withcode$/i.test(option)) hasCode = true
    else if (pattern !== undefined || !/^libraryname$/i.test(option))
      return { error: `ERR Unknown argument ${option.slice(0, 128)}` }
    else if (++at < args.length) pattern = args[at]
    else return { error: 'ERR library name argument was not given' }
  }
  const glob = Glob.parse(pattern?.toLowerCase() ?? '*')
  if ('error' in glob) return glob
  const libraries: Reply[] = []
  for (const library of libraryNames(system)) {
    yield
    if (!glob.matches(library.toLowerCase())) continue
    const functions = functionsOf(system, library).map(({ name, description, flags }) => ({
      map: ['name', name, 'description', description, 'flags', { set: flags.map((status) => ({ status })) }],
    }))
    const code = hasCode ? ['library_code', codeOf(system, library) ?? ''] : []
    libraries.push({ map: ['library_name', library, 'engine', 'LUA', 'functions', functions, ...code] })
  }
  return libraries
}
