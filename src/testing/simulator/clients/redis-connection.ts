import type { Address, Connection, Network } from '../../../base/io/index.ts'
import { bytesFromLatin1, latin1FromBytes, QuorateError } from '../../../base/util/index.ts'
import { type Reply, ReplyReader, writeReply } from '../../../redis/codec/index.ts'
import type { ClientTime } from '../environment/index.ts'

interface Waiting {
  resolve(reply: Reply): void
  reject(error: QuorateError): void
}

const connectTimeoutMs = 1_000

/** A Redis client's connection to one server, through the simulated network. It can have several requests under way. */
export class RedisConnection {
  /** What was published to the channels of its subscription. */
  readonly messages: string[] = []
  /** If true, `close` sends a FIN after all requests, instead of a reset. */
  halfCloses = false
  readonly #scheduler: ClientTime
  readonly #connection: Connection
  readonly #reader = new ReplyReader()
  /** Requests without a reply, oldest first. Replies have the same order. */
  #waiting: Waiting[] = []
  #isClosed = false

  private constructor(scheduler: ClientTime, connection: Connection) {
    this.#scheduler = scheduler
    this.#connection = connection
    connection.setHandlers({
      onData: (bytes) => this.#receive(latin1FromBytes(bytes)),
      onDrain: () => undefined,
      onClose: (reason) => this.#end(reason),
    })
  }

  /** Error `connect-failed`. */
  static async open(scheduler: ClientTime, network: Network, address: Address): Promise<RedisConnection> {
    return new RedisConnection(scheduler, await network.connect(address, connectTimeoutMs))
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Sends a request. After `connection-lost` its outcome is unknown. A timeout closes the connection. */
  call(args: readonly string[], timeoutMs: number): Promise<Reply> {
    if (this.#isClosed) return Promise.reject(new QuorateError('connection-lost', 'the connection is closed'))
    return new Promise((resolve, reject) => {
      const timeout = this.#scheduler.after(timeoutMs, () => this.close(`no reply within ${timeoutMs} ms`))
      const settle =
        <T>(act: (value: T) => void) =>
        (value: T): void => {
          this.#scheduler.cancel(timeout)
          act(value)
        }
      this.#waiting.push({ resolve: settle(resolve), reject: settle(reject) })
      // A request has the form of an array of bulk strings.
      this.#connection.write(bytesFromLatin1(writeReply(args, 2)))
    })
  }

  close(reason: string): void {
    if (this.#isClosed) return
    this.#end(reason)
    if (this.halfCloses) this.#connection.end()
    else this.#connection.destroy()
  }

  #end(reason: string): void {
    this.#isClosed = true
    const waiting = this.#waiting
    this.#waiting = []
    for (const { reject } of waiting) reject(new QuorateError('connection-lost', reason))
  }

  #receive(text: string): void {
    this.#reader.add(text)
    for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) {
      const waiting = this.#waiting.shift()
      if (waiting !== undefined) waiting.resolve(reply)
      else if (Array.isArray(reply)) this.messages.push(String(reply.at(-1)))
    }
  }
}
