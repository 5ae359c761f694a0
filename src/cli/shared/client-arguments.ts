import { readFileSync } from 'node:fs'
import { type ParseArgsConfig, parseArgs } from 'node:util'
import type { Address } from '../../base/io/index.ts'
import { silentLogger } from '../../base/io/index.ts'
import { createNodeNetwork, createNodeTime, type NodeNetworkOptions } from '../../base/platform/index.ts'
import { messageOf, nearest, QuorateError } from '../../base/util/index.ts'
import { type ClientLogin, KafkaClient, passwordLogin, tokenLogin } from '../../kafka/client/index.ts'
import { scramLogin } from '../../sdk/messaging/index.ts'
import { readPassword } from './passwords.ts'

type Flag = { readonly type: 'string' | 'boolean'; readonly multiple?: boolean; readonly short?: string }
export type Flags = Readonly<Record<string, Flag>>

/** The flags of every command that connects to a server. */
export const connectionFlags: Flags = {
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

const defaultBrokers = '127.0.0.1:9092'
const defaultPort = 9092
const defaultTimeoutSeconds = 30

/** The arguments of a command. Methods throw `flag-invalid` for a value of the wrong form. */
export class ClientArguments {
  readonly names: readonly string[]
  readonly #values: Readonly<Record<string, unknown>>

  /** `common` are the flags of all commands of the same kind. Errors: `flag-unknown`, `flag-invalid`. */
  constructor(args: readonly string[], flags: Flags, common: Flags = commonFlags) {
    const options = { ...common, ...flags } as ParseArgsConfig['options']
    try {
      const parsed = parseArgs({ args: [...args], ...(options && { options }), allowPositionals: true })
      this.names = parsed.positionals
      this.#values = parsed.values
    } catch (error) {
      const text = error instanceof Error ? (error.message.split('. To specify')[0] ?? '') : String(error)
      const unknown = /^Unknown option '-*([^']*)'/.exec(text)?.[1]
      if (unknown === undefined) throw new QuorateError('flag-invalid', text)
      const near = nearest(unknown, Object.keys({ ...common, ...flags }))
      throw new QuorateError('flag-unknown', near === undefined ? text : `${text}; did you mean --${near}?`)
    }
  }

  /** The only name, for example that of a topic. */
  name(what: string): string {
    const [name, unexpected] = this.names
    if (name === undefined || name === '')
      throw new QuorateError('flag-invalid', `the name of ${what} is missing`)
    if (unexpected !== undefined)
      throw new QuorateError('flag-invalid', `unexpected argument "${unexpected}"`)
    return name
  }

  has(flag: string): boolean {
    return this.#values[flag] === true
  }

  text(flag: string): string | undefined {
    const value = this.#values[flag]
    return typeof value === 'string' ? value : undefined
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
    throw new QuorateError(
      'flag-invalid',
      `--${flag} is "${text}", but must be a whole number from ${min} on`,
    )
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
      throw new QuorateError('flag-invalid', `--${flag}: ${messageOf(error)}`)
    }
  }

  /** Whether the client has credentials. */
  get hasLogin(): boolean {
    return this.#login() !== undefined || this.text('cert-file') !== undefined
  }

  /** No password is on the command line, where other users of the machine could read it. */
  #login(): ClientLogin | undefined {
    const user = this.text('user') ?? process.env.QUORATE_USER
    const mechanism = this.text('sasl-mechanism') ?? 'SCRAM-SHA-256'
    if (!user && mechanism !== 'OAUTHBEARER') return undefined
    const file = this.text('password-file')
    const secret = file === undefined ? process.env.QUORATE_PASSWORD : readPassword(file)
    if (!secret)
      throw new QuorateError(
        'flag-invalid',
        'the password is missing: set --password-file or QUORATE_PASSWORD',
      )
    switch (mechanism) {
      case 'SCRAM-SHA-256':
      case 'SCRAM-SHA-512':
        return scramLogin(mechanism, user ?? '', secret)
      case 'PLAIN':
        return passwordLogin(user ?? '', secret)
      case 'OAUTHBEARER':
        return tokenLogin(async () => secret)
      default:
        throw new QuorateError(
          'flag-invalid',
          `--sasl-mechanism is "${mechanism}"; there are SCRAM-SHA-256, SCRAM-SHA-512, PLAIN and OAUTHBEARER`,
        )
    }
  }

  /** The files that the flags name. Undefined without any. `prefix` is that of the flags, if there are several servers. */
  tlsFiles(prefix = ''): TlsFiles | undefined {
    const [ca, cert, key] = [
      this.#file(`${prefix}ca-file`),
      this.#file(`${prefix}cert-file`),
      this.#file(`${prefix}key-file`),
    ]
    if ((cert === undefined) !== (key === undefined)) {
      throw new QuorateError(
        'flag-invalid',
        `--${prefix}cert-file and --${prefix}key-file are needed together`,
      )
    }
    if (ca === undefined && cert === undefined) return undefined
    return { ...(ca && { ca }), ...(cert && key && { cert, key }) }
  }

  /** Any file for TLS turns it on. */
  #tls(): Pick<NodeNetworkOptions, 'connectTls'> {
    const files = this.tlsFiles()
    if (files === undefined) return {}
    return {
      connectTls: (options) =>
        process.getBuiltinModule('node:tls').connect({ ...options, ...files, allowPartialTrustChain: true }),
    }
  }

  openClient(): KafkaClient {
    const login = this.#login()
    const brokers = this.text('brokers') ?? (process.env.QUORATE_BROKERS || defaultBrokers)
    return new KafkaClient({
      network: createNodeNetwork({ logger: silentLogger, ...this.#tls() }),
      time: createNodeTime(),
      clientId: 'quorate',
      brokers: brokers.split(',').map(parseBroker),
      login: () => login,
      timeoutMs: (this.count('timeout', 1) ?? defaultTimeoutSeconds) * 1_000,
    })
  }
}

/** The form is HOST:PORT, HOST or [IPV6]:PORT. Users also copy URLs from the flags of the server. */
function parseBroker(text: string): Address {
  const url = URL.parse(`kafka://${text.trim().replace(/^[a-z+]+:\/\//i, '')}`)
  const isAddress = url !== null && url.hostname !== '' && url.pathname === '' && url.username === ''
  if (!isAddress)
    throw new QuorateError('address-invalid', `"${text}" in --brokers is not of the form HOST:PORT`)
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || defaultPort) }
}

/** Parses arguments of the form NAME=VALUE. Error: `flag-invalid`. */
export function namedValues(texts: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    texts.map((text) => {
      const end = text.indexOf('=')
      if (end < 1) throw new QuorateError('flag-invalid', `"${text}" is not of the form NAME=VALUE`)
      return [text.slice(0, end), text.slice(end + 1)]
    }),
  )
}
