import { readFileSync } from 'node:fs'
import { type ParseArgsConfig, parseArgs } from 'node:util'
import { messageOf, nearest, QuorateError, readDurationMs } from '../../base/util/index.ts'
import { contextFlags, contextsPath, readContexts, type Variables } from './contexts.ts'
import { chooseTarget, type Servers, type Target } from './target.ts'

type Flag = { readonly type: 'string' | 'boolean'; readonly multiple?: boolean; readonly short?: string }
export type Flags = Readonly<Record<string, Flag>>

/** The flags of every command that connects to a server. */
export const connectionFlags: Flags = {
  endpoints: { type: 'string' },
  context: { type: 'string' },
  timeout: { type: 'string' },
  user: { type: 'string' },
  'password-file': { type: 'string' },
  'ca-file': { type: 'string' },
  'cert-file': { type: 'string' },
  'key-file': { type: 'string' },
}
/** The flags of all commands for topics. */
const commonFlags: Flags = {
  brokers: { type: 'string' },
  json: { type: 'boolean' },
  ...connectionFlags,
  'sasl-mechanism': { type: 'string' },
}

/** The CA that a client trusts, and its own certificate and key. */
interface TlsFiles {
  readonly ca?: Buffer
  readonly cert?: Buffer
  readonly key?: Buffer
}

/** The environment without ETCDCTL_ENDPOINTS, for commands of a migration, where that usually names the old etcd. */
export const withoutEtcdctl: Variables = { ...process.env, ETCDCTL_ENDPOINTS: undefined }

const timeoutMsDefault = 30_000
/** With a longer delay, a timer of Node fires at once. */
const timerMsMax = 2 ** 31 - 1

/** The arguments of a command. Methods throw `flag-invalid` for a value of the wrong form. */
export class ClientArguments {
  readonly names: readonly string[]
  readonly #values: Readonly<Record<string, unknown>>
  readonly #flags: Flags
  readonly #variables: Variables
  #target: Target | undefined

  /** `common` are the flags of all commands of the same kind. Errors: `flag-unknown`, `flag-invalid`. */
  constructor(
    args: readonly string[],
    flags: Flags,
    common: Flags = commonFlags,
    variables: Variables = process.env,
  ) {
    const options = { ...common, ...flags } as ParseArgsConfig['options']
    this.#flags = { ...common, ...flags }
    this.#variables = variables
    try {
      const parsed = parseArgs({ args: [...args], ...(options && { options }), allowPositionals: true })
      this.names = parsed.positionals
      this.#values = parsed.values
    } catch (error) {
      const text = error instanceof Error ? (error.message.split('. To specify')[0] ?? '') : String(error)
      const unknown = /^Unknown option '-*([^']*)'/.exec(text)?.[1]
      if (unknown === undefined) throw invalid(text)
      const near = nearest(unknown, Object.keys({ ...common, ...flags }))
      throw new QuorateError('flag-unknown', near === undefined ? text : `${text}; did you mean --${near}?`)
    }
  }

  /** Returns the only positional argument, such as the name of a topic. */
  name(what: string): string {
    const [name, unexpected] = this.names
    if (name === undefined || name === '') throw invalid(`the name of ${what} is missing`)
    if (unexpected !== undefined) throw invalid(`unexpected argument "${unexpected}"`)
    return name
  }

  /** Returns the positional arguments, which must be as many as `words`, their names in the usage text. */
  exactly(...words: readonly string[]): readonly string[] {
    const { names } = this
    if (names.length === words.length) return names
    const text =
      names.length < words.length
        ? `${words[names.length]} is missing`
        : `unexpected argument "${names[words.length]}"`
    throw invalid(text)
  }

  has(flag: string): boolean {
    return this.#values[flag] === true
  }

  /** Returns the value of a flag. The flags for the login and for TLS default to those of the context. */
  text(flag: string): string | undefined {
    const ofContext = 'context' in this.#flags && contextFlags.find((name) => name === flag)
    return this.#given(flag) ?? (ofContext ? this.#chosenTarget().defaults[ofContext] : undefined)
  }

  #given(flag: string): string | undefined {
    const value = this.#values[flag]
    return typeof value === 'string' ? value : undefined
  }

  /** The servers from the flags, the environment or the context. Undefined if none of them has an address. */
  get servers(): Servers | undefined {
    return this.#chosenTarget().servers
  }

  #chosenTarget(): Target {
    this.#target ??= chooseTarget({
      flag: (name) => this.#given(name),
      variables: this.#variables,
      takesBrokers: 'brokers' in this.#flags,
      saved: () => readContexts(contextsPath(this.#variables)),
    })
    return this.#target
  }

  texts(flag: string): readonly string[] {
    const value = this.#values[flag]
    return Array.isArray(value) ? value.map(String) : []
  }

  /** An integer of at least `min`. */
  count(flag: string, min: number): number | undefined {
    const text = this.text(flag)
    if (text === undefined) return undefined
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= min && Number.isSafeInteger(value)) return value
    throw invalid(`--${flag} is "${text}", but must be a whole number from ${min} on`)
  }

  /** A duration of at least `minMs`. A number means seconds. */
  durationMs(flag: string, minMs: number): number | undefined {
    const text = this.text(flag)
    if (text === undefined) return undefined
    const ms = Math.ceil(secondsOrDurationMs(text))
    if (ms >= minMs && Number.isSafeInteger(ms)) return ms
    const forms = `a number of seconds, or a duration such as 500ms or 2m${minMs > 0 ? ', and not 0' : ''}`
    throw invalid(`--${flag} is "${text}", but must be ${forms}`)
  }

  get timeoutMs(): number {
    return this.timeoutOr(timeoutMsDefault)
  }

  timeoutOr(defaultMs: number): number {
    return Math.min(this.durationMs('timeout', 1) ?? defaultMs, timerMsMax)
  }

  get isJson(): boolean {
    return this.has('json')
  }

  /** The content of the file that a flag names. */
  #file(flag: string): Buffer | undefined {
    const path = this.text(flag)
    try {
      return path === undefined ? undefined : readFileSync(path)
    } catch (error) {
      throw invalid(`--${flag}: ${messageOf(error)}`)
    }
  }

  /** Whether the client has credentials. */
  get hasLogin(): boolean {
    const user = this.text('user') ?? process.env.QUORATE_USER
    return (
      Boolean(user || this.text('cert-file')) || this.text('sasl-mechanism')?.toUpperCase() === 'OAUTHBEARER'
    )
  }

  /** Reads the TLS files that the flags name, if any. `prefix` begins the flags of a second server, such as `from-`. */
  tlsFiles(prefix = ''): TlsFiles | undefined {
    const [ca, cert, key] = [
      this.#file(`${prefix}ca-file`),
      this.#file(`${prefix}cert-file`),
      this.#file(`${prefix}key-file`),
    ]
    if ((cert === undefined) !== (key === undefined)) {
      throw invalid(`--${prefix}cert-file and --${prefix}key-file are needed together`)
    }
    if (ca === undefined && cert === undefined) return undefined
    return { ...(ca && { ca }), ...(cert && key && { cert, key }) }
  }
}

export function invalid(text: string): QuorateError {
  return new QuorateError('flag-invalid', text)
}

/** Parses a duration into whole seconds. A bare number means seconds. Error: `flag-invalid`. */
export function wholeSeconds(what: string, text: string): number {
  const seconds = secondsOrDurationMs(text) / 1_000
  if (Number.isSafeInteger(seconds) && seconds >= 1) return seconds
  throw invalid(`${what} is "${text}", but must be whole seconds, such as 60 or 10m`)
}

/** Parses a duration, or a number of seconds, into milliseconds. Returns a negative number for any other text. */
function secondsOrDurationMs(text: string): number {
  return readDurationMs(text) ?? (Number(text.trim() || Number.NaN) * 1_000 || -1)
}

/** Parses arguments of the form NAME=VALUE. Error: `flag-invalid`. */
export function namedValues(texts: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    texts.map((text) => {
      const end = text.indexOf('=')
      if (end < 1) throw invalid(`"${text}" is not of the form NAME=VALUE`)
      return [text.slice(0, end), text.slice(end + 1)]
    }),
  )
}
