import type {
  Address,
  Connection,
  ConnectionHandlers,
  Listener,
  Network,
} from '../../../src/base/io/index.ts'
import { assert, copyBytes, QuorateError } from '../../../src/base/util/index.ts'

/** A network inside this process without delays or faults. Bytes arrive in the pieces in which they were written. */
export class MemoryNetwork implements Network {
  readonly #listeners = new Map<number, (connection: Connection) => void>()
  /** `write` returns false while more unread bytes are queued. */
  readonly #bufferedBytesMax: number
  #clients = 0

  constructor(bufferedBytesMax: number = 64 * 1024) {
    this.#bufferedBytesMax = bufferedBytesMax
  }

  async listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener> {
    if (this.#listeners.has(address.port)) throw new QuorateError('address-in-use', `port ${address.port}`)
    this.#listeners.set(address.port, onConnection)
    return {
      address,
      close: async () => {
        this.#listeners.delete(address.port)
      },
    }
  }

  async connect(address: Address): Promise<Connection> {
    const onConnection = this.#listeners.get(address.port)
    if (onConnection === undefined)
      throw new QuorateError('connect-failed', `nothing listens on ${address.port}`)
    const client = new End(`server:${address.port}`, this.#bufferedBytesMax)
    const server = new End(`client:${++this.#clients}`, this.#bufferedBytesMax)
    client.other = server
    server.other = client
    setImmediate(() => onConnection(server))
    return client
  }
}

class End implements Connection {
  readonly remote: string
  other: End | undefined
  readonly #bufferedBytesMax: number
  #handlers: ConnectionHandlers | undefined
  /** Sent to this end and not yet read. */
  #unread: Uint8Array[] = []
  #unreadBytes = 0
  #isPaused = false
  #wasFull = false
  #isScheduled = false
  /** Why the stream to this end has ended. */
  #end: string | undefined
  #isClosed = false

  constructor(remote: string, bufferedBytesMax: number) {
    this.remote = remote
    this.#bufferedBytesMax = bufferedBytesMax
  }

  setHandlers(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'handlers are set once')
    this.#handlers = handlers
    this.#schedule()
  }

  /** Overwrites memory that would be freed, so that a later use shows. */
  write(bytes: Uint8Array, unused: readonly Uint8Array[] = []): boolean {
    const { other } = this
    const sent = copyBytes(bytes)
    for (const memory of unused) memory.fill(0xff)
    if (other === undefined || this.#isClosed || other.#end !== undefined) return true
    other.#unread.push(sent)
    other.#unreadBytes += bytes.length
    other.#schedule()
    if (other.#unreadBytes <= this.#bufferedBytesMax) return true
    other.#wasFull = true
    return false
  }

  get bufferedBytes(): number {
    return this.other === undefined ? 0 : this.other.#unreadBytes
  }

  pauseReading(): void {
    this.#isPaused = true
  }

  resumeReading(): void {
    this.#isPaused = false
    this.#schedule()
  }

  free(bytes: Uint8Array): void {
    bytes.fill(0xff)
  }

  end(): void {
    this.#endStream('ended by the other side')
  }

  destroy(): void {
    this.#endStream('reset by the other side')
    this.#unread = []
    this.#end ??= 'destroyed'
    this.#isPaused = false
    this.#schedule()
  }

  #endStream(reason: string): void {
    if (this.other === undefined) return
    this.other.#end ??= reason
    this.other.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isClosed) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      this.#deliver()
    })
  }

  #deliver(): void {
    if (this.#handlers === undefined || this.#isClosed) return
    while (!this.#isPaused) {
      const bytes = this.#unread.shift()
      if (bytes === undefined) break
      this.#unreadBytes -= bytes.length
      this.#handlers.onData(bytes)
    }
    if (this.#unread.length > 0) return
    if (this.#wasFull) {
      this.#wasFull = false
      const sender = this.other === undefined ? undefined : this.other.#handlers
      sender?.onDrain()
    }
    if (this.#end === undefined) return
    this.#isClosed = true
    this.#endStream('closed')
    this.#handlers.onClose(this.#end)
  }
}
