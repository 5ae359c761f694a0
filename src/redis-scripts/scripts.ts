import {
  compile,
  LimitError,
  LuaError,
  Machine,
  makeBaseLibrary,
  makeMathLibrary,
  makeTableLibrary,
  makeTextLibrary,
  Table,
  type Value,
} from '../lua/index.ts'
import { isWriteRequest } from '../redis/index.ts'
import type { Reply } from '../redis-codec/index.ts'
import { makeBitLibrary } from './bit-library.ts'
import { makeJsonLibrary } from './json-library.ts'
import { makeMessagePackLibrary } from './message-pack-library.ts'
import { makeRedisLibrary, type Run } from './redis-library.ts'
import { replyFromValue } from './replies.ts'
import { type Script, ScriptCache } from './script-cache.ts'
import { sha1 } from './sha1.ts'
import { makeStructLibrary } from './struct-library.ts'

export interface ScriptsOptions {
  /** A number in [0, 1). */
  readonly random: () => number
  /** Milliseconds of a clock that never goes back. */
  readonly monotonicMs: () => number
  /** Bytes of memory that this process can still use. */
  readonly freeBytes: () => number
  /** Gets the level and the text of `redis.log`. */
  readonly log: (level: number, text: string) => void
}

/** Nothing else happens on this member while a script runs, and other members wait for its heartbeats. */
const runMsMax = 1_000
const textSizeMax = 32 * 1024 * 1024

/** Runs the scripts of clients. The first one makes the libraries. */
export class Scripts {
  readonly #options: ScriptsOptions
  readonly #cache = new ScriptCache()
  #machine: Machine | undefined
  #endsAtMs = 0
  /** Known after the first check: most scripts end before. */
  #freeBytesMin: number | undefined
  #run: Run = { call: () => null, version: 2 }

  constructor(options: ScriptsOptions) {
    this.#options = options
  }

  /** EVAL and EVAL_RO: `words` are the source, the number of keys, the keys, and other values. */
  evaluate(words: readonly string[], isReadOnly: boolean, call: Run['call']): Reply {
    const [source = '', ...rest] = words
    return this.#start(() => this.#load(source), rest, isReadOnly, call)
  }

  /** EVALSHA and EVALSHA_RO: as `evaluate`, with the hash of the source. */
  evaluateSha(words: readonly string[], isReadOnly: boolean, call: Run['call']): Reply {
    const [sha = '', ...rest] = words
    return this.#start(() => this.#cache.useSha(sha), rest, isReadOnly, call)
  }

  /** SCRIPT LOAD: returns the hash. */
  load(source: string): Reply {
    const script = this.#load(source)
    return 'error' in script ? script : script.sha
  }

  has(sha: string): boolean {
    return this.#cache.find(sha) !== undefined
  }

  /** Counts as a use of the script. */
  sourceOf(sha: string): string | undefined {
    return this.#cache.useSha(sha)?.source
  }

  /**
   * Whether a script may write a key only if nobody else has, as scripts for locks do. `script` is a source, or the hash of a
   * known one.
   */
  takesKeys(script: string): boolean {
    const source = this.#cache.find(script)?.source ?? script
    return /['"]set['"]/i.test(source)
      ? /['"](nx|exists|get)['"]/i.test(source)
      : /['"]setnx['"]/i.test(source)
  }

  flush(): void {
    this.#cache.clear()
  }

  #start(
    find: () => Script | { readonly error: string } | undefined,
    [count = '', ...values]: readonly string[],
    isReadOnly: boolean,
    call: Run['call'],
  ): Reply {
    const keyCount = Number(count)
    if (!/^-?[0-9]{1,15}$/.test(count)) return { error: 'ERR value is not an integer or out of range' }
    if (keyCount > values.length) return { error: "ERR Number of keys can't be greater than number of args" }
    if (keyCount < 0) return { error: "ERR Number of keys can't be negative" }
    const script = find()
    if (script === undefined) return { error: 'NOSCRIPT No matching script. Please use EVAL.' }
    if ('error' in script) return script
    const mayWrite = !isReadOnly && !script.isReadOnly
    this.#run = {
      version: 2,
      call: mayWrite ? call : (words) => (isWriteRequest(words) ? writeRefused : call(words)),
    }
    return this.#runScript(script, values.slice(0, keyCount), values.slice(keyCount))
  }

  #runScript({ run, sha }: Script, keys: string[], values: string[]): Reply {
    const machine = this.#open()
    const { globals } = machine
    globals.set('KEYS', new Table(keys))
    globals.set('ARGV', new Table(values))
    machine.reset()
    for (const text of values) machine.expectText(text.length)
    try {
      const value = machine.first(run())
      return replyFromValue(value, this.#run.version, () => machine.step())
    } catch (error) {
      if (error instanceof LuaError) return { error: describe(error, sha) }
      if (error instanceof LimitError) return { error: error.message }
      // JavaScript has limits of its own, such as the longest text.
      if (error instanceof RangeError) return { error: `ERR ${error.message}` }
      throw error
    }
  }

  #load(source: string): Script | { readonly error: string } {
    const known = this.#cache.useSource(source)
    if (known !== undefined) return known
    const head = readHead(source)
    if ('error' in head) return head
    const machine = this.#open()
    try {
      const run = compile(machine, head.code, 'user_script')
      const script = { sha: sha1(source), source, isReadOnly: head.isReadOnly, run }
      this.#cache.add(script)
      return script
    } catch (error) {
      if (error instanceof LimitError) return { error: error.message }
      if (!(error instanceof LuaError)) throw error
      return { error: `ERR Error compiling script (new function): ${machine.show(error.value)}` }
    }
  }

  /** The machine, with fresh limits. */
  #open(): Machine {
    this.#endsAtMs = this.#options.monotonicMs() + runMsMax
    this.#freeBytesMin = undefined
    this.#machine ??= this.#makeMachine()
    return this.#machine
  }

  #makeMachine(): Machine {
    const { random, log } = this.#options
    const machine = new Machine({ textSizeMax, check: () => this.#check() })
    const { globals } = machine
    machine.showCaught = (error) => errorText(error) ?? error
    for (const [name, value] of makeBaseLibrary(machine).map ?? []) globals.set(name, value)
    const libraries = {
      string: makeTextLibrary(machine),
      table: makeTableLibrary(machine),
      math: makeMathLibrary(machine, random),
      bit: makeBitLibrary(machine),
      cjson: makeJsonLibrary(machine),
      cmsgpack: makeMessagePackLibrary(machine),
      struct: makeStructLibrary(machine),
      redis: makeRedisLibrary(machine, () => this.#run, log),
    }
    for (const [name, library] of Object.entries(libraries)) globals.set(name, protect(library))
    machine.texts = libraries.string
    globals.set('_G', globals)
    globals.set('_VERSION', 'Lua 5.1')
    const rules = new Table()
    rules.set('__index', (_: Value, name: Value) => {
      throw machine.error(`Script attempted to access nonexistent global variable '${machine.show(name)}'`)
    })
    globals.metatable = protect(rules)
    protect(globals)
    return machine
  }

  #check(): void {
    const { monotonicMs, freeBytes } = this.#options
    if (monotonicMs() > this.#endsAtMs)
      throw new LimitError(
        `ERR The script was ended after ${runMsMax} milliseconds. What it had changed stays.`,
      )
    // Half of what was left: the rest of the process needs memory, too.
    this.#freeBytesMin ??= freeBytes() / 2
    if (freeBytes() < this.#freeBytesMin)
      throw new LimitError(
        'ERR The script was ended because it used too much memory. What it had changed stays.',
      )
  }
}

const writeRefused: Reply = { error: 'ERR Write commands are not allowed from read-only scripts.' }

function protect(table: Table): Table {
  table.isReadonly = true
  return table
}

/** As Redis shows an error that no script has caught. */
function describe({ value, place }: LuaError, sha: string): string {
  return `${errorText(value) ?? `ERR ${showError(value)}`} script: ${sha}, on @${place}.`
}

/** Errors of commands are tables with a text. */
function errorText(value: Value): string | undefined {
  const text = value instanceof Table ? value.get('err') : undefined
  return typeof text === 'string' ? text : undefined
}

function showError(value: Value): string {
  if (value === undefined) return 'nil'
  return value instanceof Table ? 'an error without a text' : `${value}`
}

/** A first line such as `#!lua flags=no-writes` is for Redis, and not part of the code. */
function readHead(source: string): { code: string; isReadOnly: boolean } | { readonly error: string } {
  if (!source.startsWith('#!')) return { code: source, isReadOnly: false }
  const end = source.indexOf('\n')
  if (end < 0) return { error: 'ERR Invalid script shebang' }
  const [engine = '', ...options] = source.slice(0, end).trimEnd().split(/ +/)
  if (engine !== '#!lua') return { error: `ERR Unexpected engine in script shebang: ${engine}` }
  let isReadOnly = false
  for (const option of options) {
    if (!option.startsWith('flags=')) return { error: `ERR Unknown lua shebang option: ${option}` }
    for (const flag of option.slice(6).split(',')) {
      if (!/^(no-writes|allow-oom|allow-stale|no-cluster|allow-cross-slot-keys)$/.test(flag))
        return { error: `ERR Unexpected flag in script shebang: ${flag}` }
      isReadOnly ||= flag === 'no-writes'
    }
  }
  return { code: source.slice(end), isReadOnly }
}
