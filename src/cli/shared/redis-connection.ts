import { once } from 'node:events'
import { connect, isIP, type Socket } from 'node:net'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import { writeReply } from '../../redis/codec/index.ts'
import type { ClientArguments } from './client-arguments.ts'

/** A reply. A status is a string, and a number has `digits` if a double would change it. The last three need RESP3. */
export type Answer =
  | string
  | number
  | null
  | Error
  | readonly Answer[]
  | { readonly digits: string }
  | boolean
  | { readonly pairs: readonly (readonly [Answer, Answer])[] }
  | { readonly push: readonly Answer[] }
/** A parser yields when it needs more bytes. */
type Parser<Result> = Generator<void, Result, void>
export type Command = readonly string[]

export interface RedisAddress {
  /** The name of the server in messages. It contains no password. */
  readonly name: string
  readonly host: string
  readonly port: number
  readonly tls: ReturnType<ClientArguments['tlsFiles']>
  /** The arguments of AUTH. */
  readonly login: readonly string[]
  readonly timeoutMs: number
}

/** The limit for a line of a reply, because a server of another protocol may never end a line. */
const lineSizeMax = 64 * 1024
/** V8's longest string has a few bytes less than 512 MiB. */
const stringSizeMax = 511 * 1024 * 1024
const depthMax = 200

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
    // Errors are ignored here, because the next read reports them.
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

  answers(count: number): Promise<readonly Answer[]> {
    return this.#read(this.#items(count, 0), this.#address.timeoutMs)
  }

  /** The next reply. The timeout may be infinite. */
  next(timeoutMs: number): Promise<Answer> {
    return this.#read(this.#parse(0), timeoutMs)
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

  async #read<Result>(parser: Parser<Result>, timeoutMs: number): Promise<Result> {
    for (let step = parser.next(); ; step = parser.next()) {
      if (step.done) return step.value
      await this.#readMore(timeoutMs)
    }
  }

  *#parse(depth: number): Parser<Answer> {
    let line = this.#nextLine()
    for (; line === undefined; line = this.#nextLine()) yield
    const [type, rest] = [line[0], line.slice(1)]
    if (type === '+') return rest
    if (type === '-') return new Error(rest)
    if (line === '_') return null
    if (type === '#') return rest === 't'
    const number = Number(rest)
    if (type === ',') return Number.isFinite(number) ? number : { digits: rest }
    if (!/^[:($=!*~>%]-?[0-9]+$/.test(line) || depth > depthMax)
      throw this.#failure('it does not speak the Redis protocol')
    if (type === ':' || type === '(') return Number.isSafeInteger(number) ? number : { digits: rest }
    if (number < 0) return null
    if (type === '*' || type === '~') return yield* this.#items(number, depth + 1)
    if (type === '>') return { push: yield* this.#items(number, depth + 1) }
    if (type === '%') {
      const pairs: [Answer, Answer][] = []
      while (pairs.length < number) pairs.push([yield* this.#parse(depth + 1), yield* this.#parse(depth + 1)])
      return { pairs }
    }
    if (number > stringSizeMax) throw this.#failure(`a string has more than ${stringSizeMax} bytes`)
    while (this.#text.length < this.#at + number + 2) yield
    const text = this.#text.slice(this.#at, this.#at + number)
    this.#at += number + 2
    // A verbatim string begins with its format, such as "txt:".
    return type === '!' ? new Error(text) : type === '=' ? text.slice(4) : text
  }

  *#items(count: number, depth: number): Parser<Answer[]> {
    const items: Answer[] = []
    while (items.length < count) items.push(yield* this.#parse(depth))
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
    const chunk = await this.#nextChunk(timeoutMs)
    // A slice would copy the parts of a long string again for each chunk.
    this.#text = (this.#at === 0 ? this.#text : this.#text.slice(this.#at)) + chunk.toString('latin1')
    this.#at = 0
  }

  async #nextChunk(timeoutMs: number): Promise<Buffer> {
    const { done, value } = await this.#within(this.#chunks.next(), timeoutMs)
    if (done === true) throw this.#failure('it has closed the connection')
    return value
  }

  async #within<Result>(wait: Promise<Result>, timeoutMs: number): Promise<Result> {
    const expire = (): void => void this.#socket.destroy(new Error(`no answer for ${timeoutMs / 1_000} s`))
    const timer = Number.isFinite(timeoutMs) ? setTimeout(expire, timeoutMs) : undefined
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
