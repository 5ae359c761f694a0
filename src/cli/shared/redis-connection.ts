import { once } from 'node:events'
import { connect, isIP, type Socket } from 'node:net'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import { ReplyReader, writeReply } from '../../redis/codec/index.ts'
import type { ClientArguments } from './client-arguments.ts'
import { type Answer, answerOf } from './redis-answer.ts'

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

/** A connection to Redis or Quorate. It reads only on demand, and its strings have a character for each byte. */
export class RedisConnection {
  readonly #address: RedisAddress
  readonly #socket: Socket
  readonly #chunks: AsyncIterator<Buffer>
  readonly #reader = new ReplyReader()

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

  async answers(count: number): Promise<readonly Answer[]> {
    const answers: Answer[] = []
    return await this.#read(this.#address.timeoutMs, () => {
      while (answers.length < count) {
        const reply = this.#reader.next()
        if (reply === undefined) return undefined
        answers.push(answerOf(reply))
      }
      return answers
    })
  }

  /** The next reply. The timeout may be infinite. */
  async next(timeoutMs: number): Promise<Answer> {
    return answerOf(await this.#read(timeoutMs, () => this.#reader.next()))
  }

  /** The next line that is not empty. */
  line(timeoutMs: number): Promise<string> {
    return this.#read(timeoutMs, () => {
      this.#reader.skipLineFeeds()
      return this.#reader.nextLine()
    })
  }

  /** The next bytes, whatever they are. */
  async bytes(timeoutMs: number): Promise<Buffer> {
    const rest = Buffer.from(this.#reader.takeRest(), 'latin1')
    return rest.length > 0 ? rest : this.#nextChunk(timeoutMs)
  }

  close(): void {
    this.#socket.destroy()
  }

  /** Gives the reader more bytes until `take` has a result. The timeout applies to each wait for bytes. */
  async #read<Result>(timeoutMs: number, take: () => Result | undefined): Promise<Result> {
    try {
      for (;;) {
        const result = take()
        if (result !== undefined) return result
        this.#reader.add((await this.#nextChunk(timeoutMs)).toString('latin1'))
      }
    } catch (error) {
      throw isQuorateError(error, 'frame-malformed') ? this.#failure(error.message) : error
    }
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
