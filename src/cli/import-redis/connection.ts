import { once } from 'node:events'
import { connect, isIP, type Socket } from 'node:net'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import { writeReply } from '../../redis/codec/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { readPassword } from '../shared/passwords.ts'

/** A reply of RESP2. A status is a string. */
export type Answer = string | number | null | Error | readonly Answer[]
export type Command = readonly string[]

export interface RedisAddress {
  /** For messages. It has no password. */
  readonly name: string
  readonly host: string
  readonly port: number
  readonly tls: ReturnType<ClientArguments['tlsFiles']>
  /** The arguments of AUTH. */
  readonly login: readonly string[]
  readonly timeoutMs: number
}

const defaultPort = 6379
const defaultTimeoutSeconds = 30
/** The longest line of a reply. Another protocol may never end one. */
const lineSizeMax = 64 * 1024

export function isRedisUrl(text: string): boolean {
  return /^(redis|valkey)s?:\/\//i.test(text)
}

/**
 * The server that `url` names. Its flags for TLS and the login begin with `prefix`. Errors: `address-invalid`, `flag-invalid`.
 */
export function redisAddress(args: ClientArguments, flag: string, url: string, prefix: string): RedisAddress {
  const parsed = isRedisUrl(url) ? URL.parse(url) : null
  if (parsed === null || parsed.hostname === '')
    throw new QuorateError(
      'address-invalid',
      `--${flag} must have the form redis://[USER:PASSWORD@]HOST:PORT, or rediss:// for TLS`,
    )
  if (!/^(\/0?)?$/.test(parsed.pathname))
    throw new QuorateError(
      'address-invalid',
      `--${flag} cannot name a database: all are copied, and keep their numbers`,
    )
  const { QUORATE_USER, QUORATE_PASSWORD } = prefix === '' ? process.env : {}
  const file = args.text(`${prefix}password-file`)
  const user = bytesOf(args.text(`${prefix}user`)) || unescaped(parsed.username) || bytesOf(QUORATE_USER)
  const password =
    bytesOf(file && readPassword(file)) || unescaped(parsed.password) || bytesOf(QUORATE_PASSWORD)
  if (user !== '' && password === '')
    throw new QuorateError(
      'flag-invalid',
      `the password for --${flag} is missing: set --${prefix}password-file`,
    )
  const port = Number(parsed.port || defaultPort)
  return {
    name: `the ${prefix === '' ? 'target' : 'source'} ${parsed.hostname}:${port}`,
    host: parsed.hostname.replace(/^\[|\]$/g, ''),
    port,
    tls:
      args.tlsFiles(prefix) ??
      (parsed.protocol.endsWith('ss:') || parsed.protocol === 'valkeys:' ? {} : undefined),
    login: [user, password].filter((part) => part !== ''),
    timeoutMs: (args.count('timeout', 1) ?? defaultTimeoutSeconds) * 1_000,
  }
}

/** A connection to Redis or Quorate. It reads only on demand, and its strings have a character for each byte. */
export class RedisConnection {
  readonly #address: RedisAddress
  readonly #socket: Socket
  readonly #chunks: AsyncIterator<Buffer>
  #text = ''
  #at = 0

  /** Errors of all methods: `connection-lost`, and `permission-denied` for a refused login. */
  static async open(address: RedisAddress): Promise<RedisConnection> {
    const connection = new RedisConnection(address)
    try {
      await connection.#within(
        once(connection.#socket, address.tls ? 'secureConnect' : 'connect'),
        address.timeoutMs,
      )
      const answer = await connection.call(
        ...(address.login.length > 0 ? ['AUTH', ...address.login] : ['PING']),
      )
      if (answer instanceof Error && !answer.message.startsWith('NOPERM')) {
        const code = /AUTH|WRONGPASS|DENIED/.test(answer.message) ? 'permission-denied' : 'connection-lost'
        throw new QuorateError(code, `${address.name} answers: ${answer.message}`)
      }
      return connection
    } catch (error) {
      connection.close()
      throw error
    }
  }

  private constructor(address: RedisAddress) {
    const { host, port, tls } = address
    const name = isIP(host) === 0 ? { servername: host } : {}
    this.#address = address
    this.#socket =
      tls === undefined
        ? connect({ host, port })
        : process
            .getBuiltinModule('node:tls')
            .connect({ host, port, ...name, ...tls, allowPartialTrustChain: true })
    // The next read reports it.
    this.#socket.setNoDelay(true).on('error', () => undefined)
    this.#chunks = this.#socket[Symbol.asyncIterator]()
  }

  send(commands: readonly Command[]): void {
    this.#socket.write(commands.map((command) => writeReply(command, 2)).join(''), 'latin1')
  }

  async call(...command: Command): Promise<Answer> {
    this.send([command])
    const [answer = null] = await this.answers(1)
    return answer
  }

  async answers(count: number): Promise<readonly Answer[]> {
    const answers: Answer[] = []
    while (answers.length < count) {
      const start = this.#at
      const answer = this.#parse()
      if (answer !== undefined) answers.push(answer)
      else {
        this.#at = start
        await this.#readMore(this.#address.timeoutMs)
      }
    }
    return answers
  }

  /** The next line that is not empty. A Redis that prepares its file sends empty ones. */
  async line(timeoutMs: number): Promise<string> {
    for (;;) {
      while (this.#text[this.#at] === '\n') this.#at++
      const line = this.#nextLine()
      if (line !== undefined) return line
      await this.#readMore(timeoutMs)
    }
  }

  /** The next bytes, whatever they are. */
  async bytes(timeoutMs: number): Promise<Buffer> {
    const rest = Buffer.from(this.#text.slice(this.#at), 'latin1')
    this.#text = ''
    this.#at = 0
    return rest.length > 0 ? rest : this.#nextChunk(timeoutMs)
  }

  close(): void {
    this.#socket.destroy()
  }

  /** Undefined if it is incomplete. */
  #parse(): Answer | undefined {
    const line = this.#nextLine()
    if (line === undefined) return undefined
    const [type, rest] = [line[0], line.slice(1)]
    if (type === '+') return rest
    if (type === '-') return new Error(rest)
    if (!/^[:$*]-?[0-9]+$/.test(line)) throw this.#failure('it does not speak the Redis protocol')
    const number = Number(rest)
    if (type === ':') return number
    if (number < 0) return null
    if (type === '$') {
      this.#at += number + 2
      return this.#at > this.#text.length ? undefined : this.#text.slice(this.#at - number - 2, this.#at - 2)
    }
    const items: Answer[] = []
    while (items.length < number) {
      const item = this.#parse()
      if (item === undefined) return undefined
      items.push(item)
    }
    return items
  }

  #nextLine(): string | undefined {
    const [start, end] = [this.#at, this.#text.indexOf('\r\n', this.#at)]
    if (end < 0 && this.#text.length - start > lineSizeMax)
      throw this.#failure('it does not speak the Redis protocol')
    if (end < 0) return undefined
    this.#at = end + 2
    return this.#text.slice(start, end)
  }

  async #readMore(timeoutMs: number): Promise<void> {
    this.#text = this.#text.slice(this.#at) + (await this.#nextChunk(timeoutMs)).toString('latin1')
    this.#at = 0
  }

  async #nextChunk(timeoutMs: number): Promise<Buffer> {
    const { done, value } = await this.#within(this.#chunks.next(), timeoutMs)
    if (done === true) throw this.#failure('it has closed the connection')
    return value
  }

  async #within<Result>(wait: Promise<Result>, timeoutMs: number): Promise<Result> {
    const timer = setTimeout(
      () => this.#socket.destroy(new Error(`no answer for ${timeoutMs / 1_000} s`)),
      timeoutMs,
    )
    try {
      return await wait
    } catch (error) {
      throw this.#failure(messageOf(error))
    } finally {
      clearTimeout(timer)
    }
  }

  #failure(problem: string): QuorateError {
    return new QuorateError('connection-lost', `${this.#address.name}: ${problem}`)
  }
}

function bytesOf(text = ''): string {
  return Buffer.from(text).toString('latin1')
}

function unescaped(text: string): string {
  return text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}
