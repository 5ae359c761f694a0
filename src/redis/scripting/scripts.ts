import { present } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { TooLargeError } from '../commands/index.ts'
import { compile, LimitError, LuaError, Machine, Table, type Value } from '../lua/index.ts'
import { installGlobals } from './environment.ts'
import { defaultJsonSettings, type JsonSettings } from './json-library.ts'
import { errorMessage } from './redis-library.ts'
import { replyFromValue } from './replies.ts'
import { type Script, ScriptCache } from './script-cache.ts'
import { aborted, type Gauges, ScriptLimit } from './script-limit.ts'
import { type Caller, ScriptRun } from './script-run.ts'
import { readShebang } from './shebang.ts'

export interface ScriptsOptions extends Pick<Gauges, 'monotonicMs' | 'freeBytes'> {
  /** Default: only steps count. */
  readonly cpuMs?: Gauges['cpuMs'] | undefined
  /** Default: 1,000. */
  readonly electionMs?: number | undefined
  /** The node's memory budget. */
  readonly budget?: { bufferBytesMax(usualBytes: number): number } | undefined
  /** A number in [0, 1). */
  readonly random: () => number
  /** The SHA-1 of a byte string, in lowercase hexadecimal. */
  readonly sha1: (bytes: string) => string
  /** Gets the level and the message of `redis.log`. */
  readonly log: (level: number, text: string) => void
}

type Refusal = { readonly error: string }

const stringSizeMax = 32 * 1024 * 1024
/** The memory of one script and that of the cache, on a large node. */
const scriptBytesDefault = 2 * 1024 * 1024 * 1024
const cacheBytesDefault = 320 * 1024 * 1024
/** Garbage counts until V8 collects it, which it need not do for less than this. */
const scriptBytesMin = 128 * 1024 * 1024
/** Stands for any request that adds data. */
const anyWrite = ['SET', '', '']

/** Runs the scripts of clients. The libraries are built for the first one. */
export class Scripts {
  readonly #options: ScriptsOptions
  readonly #gauges: Gauges
  readonly #cache: ScriptCache
  /** By user, because they change what other scripts compute. */
  readonly #jsonSettings = new Map<string | undefined, JsonSettings>()
  #machine: Machine | undefined
  /** The limit of the current script, or of all scripts in `together`. */
  #limit: ScriptLimit | undefined
  #run: ScriptRun | undefined

  constructor(options: ScriptsOptions) {
    const { monotonicMs, freeBytes, cpuMs = () => 0, electionMs = 1_000, budget } = options
    const share = (usualBytes: number): number => budget?.bufferBytesMax(usualBytes) ?? usualBytes
    const scriptBytesMax = (): number => Math.max(scriptBytesMin, share(scriptBytesDefault))
    this.#options = options
    this.#gauges = { monotonicMs, freeBytes, cpuMs, scriptBytesMax, electionMs }
    this.#cache = new ScriptCache({ countMax: 10_000, bytesMax: () => share(cacheBytesDefault) })
  }

  /** EVAL and EVAL_RO: `args` are the source, the number of keys, the keys, and other values. */
  evaluate(args: readonly string[], isReadOnly: boolean, caller: Caller): Reply {
    return this.#limited(caller.isAlone, () =>
      this.#start(() => this.#load(args[0] ?? ''), args, isReadOnly, caller),
    )
  }

  /** EVALSHA and EVALSHA_RO: as `evaluate`, with the hash of the source. */
  evaluateSha(args: readonly string[], isReadOnly: boolean, caller: Caller): Reply {
    return this.#limited(caller.isAlone, () =>
      this.#start(() => this.#cache.useSha(args[0] ?? ''), args, isReadOnly, caller),
    )
  }

  /** SCRIPT LOAD: returns the hash. */
  load(source: string, isAlone = false): Reply {
    return this.#limited(isAlone, () => {
      const script = this.#load(source)
      return 'error' in script ? script : script.sha
    })
  }

  /** All scripts of `run` share one limit, because nothing else runs between them. Once it is used up, the rest fail at once. */
  together<Result>(run: () => Result, isAlone = false): Result {
    if (this.#limit !== undefined) return run()
    this.#limit = new ScriptLimit(this.#gauges, isAlone)
    try {
      return run()
    } finally {
      this.#limit = undefined
    }
  }

  has(sha: string): boolean {
    return this.#cache.find(sha) !== undefined
  }

  /** Counts as a use of the script. */
  sourceOf(sha: string): string | undefined {
    return this.#cache.useSha(sha)?.source
  }

  flush(): void {
    this.#cache.clear()
    this.#jsonSettings.clear()
  }

  /** The reply of `run`, or the reason why it was aborted. */
  #limited(isAlone: boolean, run: () => Reply): Reply {
    const machine = this.#open()
    return this.together(() => {
      try {
        this.#limit?.resume()
        return run()
      } catch (error) {
        if (error instanceof LimitError || error instanceof TooLargeError) return { error: error.message }
        // JavaScript has limits of its own, such as the size of a Map.
        if (error instanceof RangeError) return { error: aborted('it used too much memory').message }
        throw error
      } finally {
        this.#limit?.add(machine.reset())
        this.#run = undefined
        machine.globals.set('KEYS', false)
        machine.globals.set('ARGV', false)
      }
    }, isAlone)
  }

  #start(
    find: () => Script | Refusal | undefined,
    args: readonly string[],
    isReadOnly: boolean,
    caller: Caller,
  ): Reply {
    const count = args[1] ?? ''
    const keysEnd = 2 + Number(count)
    if (!/^-?[0-9]{1,15}$/.test(count)) return { error: 'ERR value is not an integer or out of range' }
    if (keysEnd > args.length) return { error: "ERR Number of keys can't be greater than number of args" }
    if (keysEnd < 2) return { error: "ERR Number of keys can't be negative" }
    const script = find()
    if (script === undefined) return { error: 'NOSCRIPT No matching script. Please use EVAL.' }
    if ('error' in script) return script
    const { flags } = script
    if (flags.hasShebang && !flags.isReadOnly && !flags.allowsOom && !isReadOnly) {
      const shortage = caller.shortageFor(anyWrite)
      if (shortage !== undefined) return shortage
    }
    const { globals, meter } = this.#open()
    globals.set('KEYS', new Table(args.slice(2, keysEnd)))
    globals.set('ARGV', new Table(args.slice(keysEnd)))
    for (const arg of args) meter.expect(arg.length)
    const run = new ScriptRun({
      caller,
      meter,
      limit: present(this.#limit, 'a script has a limit'),
      isReadOnly: isReadOnly || flags.isReadOnly,
      ignoresShortage: flags.hasShebang,
      random: this.#options.random,
    })
    this.#run = run
    return caller.atOnce(() => this.#runScript(script, run))
  }

  /** An error of the script is its reply, so its changes stay. Whatever else is thrown undoes them. */
  #runScript({ main, sha }: Script, run: ScriptRun): Reply {
    const machine = this.#open()
    try {
      const value = machine.first(machine.run(main))
      return replyFromValue(machine.meter, value, run.version)
    } catch (error) {
      if (!(error instanceof LuaError)) throw error
      const text = errorMessage(error.value) ?? `ERR ${showError(machine, error.value)}`
      return { error: `${text} script: ${sha}, on @${error.location || machine.location}.` }
    }
  }

  #load(source: string): Script | Refusal {
    const known = this.#cache.useSource(source)
    if (known !== undefined) return known
    const head = readShebang(source)
    if ('error' in head) return head
    const machine = this.#open()
    try {
      const main = compile(machine, head.code, 'user_script')
      const script = { sha: this.#options.sha1(source), source, flags: head.flags, main }
      this.#cache.add(script)
      return script
    } catch (error) {
      if (!(error instanceof LuaError)) throw error
      return { error: `ERR Error compiling script (new function): ${machine.show(error.value)}` }
    }
  }

  #open(): Machine {
    if (this.#machine !== undefined) return this.#machine
    const machine = new Machine({ stringSizeMax, check: (steps, ahead) => this.#limit?.check(steps, ahead) })
    const run = (): ScriptRun => present(this.#run, 'a script runs')
    const jsonSettings = (): JsonSettings => {
      const { user } = run().caller
      const settings = this.#jsonSettings.get(user) ?? defaultJsonSettings()
      this.#jsonSettings.set(user, settings)
      return settings
    }
    installGlobals(machine, { run, jsonSettings, log: this.#options.log, sha1: this.#options.sha1 })
    this.#machine = machine
    return machine
  }
}

function showError(machine: Machine, value: Value): string {
  return value instanceof Table ? 'an error without a text' : machine.show(value)
}
