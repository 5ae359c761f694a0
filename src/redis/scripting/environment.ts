import {
  type Machine,
  makeBaseLibrary,
  makeLibrary,
  makeMathLibrary,
  makeStringLibrary,
  makeTableLibrary,
  Table,
  type Value,
} from '../lua/index.ts'
import { makeBitLibrary } from './bit-library.ts'
import { makeJsonLibrary } from './json-library.ts'
import { makeMessagePackLibrary } from './message-pack-library.ts'
import { errorMessage, makeRedisLibrary, type RedisHost } from './redis-library.ts'
import { makeStructLibrary } from './struct-library.ts'

interface Host extends RedisHost {
  /** The CPU time of this process so far, in milliseconds. */
  readonly cpuMs: () => number
}

/** The steps that a call of `os.clock` is charged, because it is a system call. */
const clockSteps = 2_000

/** Installs the globals that Redis gives scripts, read-only. */
export function installGlobals(machine: Machine, host: Host): void {
  const { run } = host
  const { globals } = machine
  machine.showCaught = (error) => errorMessage(error) ?? error
  for (const [name, value] of makeBaseLibrary(machine).map ?? []) globals.set(name, value)
  const redis = makeRedisLibrary(machine, host)
  const clock = (): number => {
    machine.meter.spend(clockSteps)
    return run().once('clock', host.cpuMs) / 1_000
  }
  const names = {
    string: makeStringLibrary(machine),
    table: makeTableLibrary(machine),
    math: makeMathLibrary(machine, { next: () => run().random(), seed: (seed) => run().seed(seed) }),
    bit: makeBitLibrary(machine),
    cjson: makeJsonLibrary(machine, () => run().jsonSettings()),
    cmsgpack: makeMessagePackLibrary(machine),
    struct: makeStructLibrary(machine),
    os: makeLibrary(machine, { clock }),
    redis,
    // Valkey's name for the library `redis`.
    server: redis,
    _G: globals,
    _VERSION: 'Lua 5.1',
  }
  for (const [name, value] of Object.entries(names)) globals.set(name, value)
  refuseUnknownNames(machine, globals)
  for (const table of [machine.stringMetatable, ...(globals.map?.values() ?? [])])
    if (table instanceof Table) table.isReadonly = true
}

/** Makes reading a name that the table lacks an error. */
export function refuseUnknownNames(machine: Machine, table: Table): void {
  table.metatable = new Table()
  table.metatable.set('__index', (_: Value, key: Value) => {
    const name = machine.stringOf(key)
    if (name === undefined)
      throw machine.error('Second argument to luaProtectedTableError must be a string or number')
    throw machine.error(`Script attempted to access nonexistent global variable '${name}'`)
  })
  table.metatable.isReadonly = true
}
