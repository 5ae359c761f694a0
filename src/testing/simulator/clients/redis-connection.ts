import type { Address, Connection, Network } from '../../../base/io/index.ts'
import { bytesFromLatin1, latin1FromBytes, QuorateError } from '../../../base/util/index.ts'
import { type Reply, writeReply } from '../../../redis/codec/index.ts'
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
  /** Requests without a reply, oldest first. Replies have the same order. */
  #waiting: Waiting[] = []
  #received = ''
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
    this.#received += text
    for (let read = readReply(this.#received, 0); read !== undefined; read = readReply(this.#received, 0)) {
      this.#received = this.#received.slice(read.end)
      const waiting = this.#waiting.shift()
      if (waiting !== undefined) waiting.resolve(read.reply)
      else if (Array.isArray(read.reply)) this.messages.push(String(read.reply.at(-1)))
    }
  }
}

/** The reply of RESP2 that begins at `start`. Undefined if its end has not arrived. */
function readReply(text: string, start: number): { readonly reply: Reply; readonly end: number } | undefined {
  const lineEnd = text.indexOf('\r\n', start)
  if (lineEnd < 0) return undefined
  const line = text.slice(start + 1, lineEnd)
  const next = lineEnd + 2
  switch (text[start]) {
    case '+':
      return { reply: { status: line }, end: next }
    case '-':
      return { reply: { error: line }, end: next }
    case ':':
      return { reply: Number(line), end: next }
    case '$': {
      const end = next + Number(line)
      if (end < next) return { reply: null, end: next }
      return end + 2 > text.length ? undefined : { reply: text.slice(next, end), end: end + 2 }
    }
    case '*':
      return Number(line) < 0 ? { reply: null, end: next } : readList(text, next, Number(line))
    default:
      throw new RangeError(`no reply begins with ${JSON.stringify(text.slice(start, start + 20))}`)
  }
}

function readList(text: string, start: number, count: number): ReturnType<typeof readReply> {
  const reply: Reply[] = []
  let end = start
  while (reply.length < count) {
    const item = readReply(text, end)
    if (item === undefined) return undefined
    reply.push(item.reply)
    end = item.end
  }
  return { reply, end }
}
