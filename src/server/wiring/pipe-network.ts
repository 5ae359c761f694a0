import type { Connection, ConnectionHandlers, Network, Time } from '../../base/io/index.ts'
import { assert, concatBytes, QuorateError } from '../../base/util/index.ts'

/** `write` returns false while more bytes than this wait in one direction. */
const bufferedBytesMax = 1024 * 1024

/** A network inside the process with one listener, which all addresses lead to. */
export function createPipeNetwork(time: Pick<Time, 'yieldTurn'>): Network {
  let accept: ((connection: Connection) => void) | undefined
  return {
    async listen(address, onConnection) {
      accept = onConnection
      const close = async (): Promise<void> => {
        accept = undefined
      }
      return { address, close }
    },
    async connect() {
      if (accept === undefined) throw new QuorateError('connect-failed', 'the node has stopped')
      const own = new PipeEnd(time)
      accept(new PipeEnd(time, own))
      return own
    },
  }
}

/** One end of a connection. All that it writes in one turn of the event loop arrives as one copy. */
class PipeEnd implements Connection {
  readonly remote = '127.0.0.1:0'
  readonly #time: Pick<Time, 'yieldTurn'>
  #other: PipeEnd = this
  #handlers: ConnectionHandlers | undefined
  #written: Uint8Array[] = []
  #isReading = true
  #isScheduled = false
  #isEnded = false
  #isClosed = false
  bufferedBytes = 0

  constructor(time: Pick<Time, 'yieldTurn'>, other?: PipeEnd) {
    this.#time = time
    if (other === undefined) return
    this.#other = other
    other.#other = this
  }

  setHandlers(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'handlers of a connection are set once')
    this.#handlers = handlers
    this.#readSoon()
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isEnded) return true
    this.#written.push(bytes)
    this.bufferedBytes += bytes.length
    this.#other.#readSoon()
    return this.bufferedBytes <= bufferedBytesMax
  }

  pauseReading(): void {
    this.#isReading = false
  }

  resumeReading(): void {
    this.#isReading = true
    this.#readSoon()
  }

  end(): void {
    this.#isEnded = true
    this.#readSoon()
    this.#other.#readSoon()
  }

  destroy(): void {
    this.#written = []
    this.bufferedBytes = 0
    this.end()
  }

  #readSoon(): void {
    if (this.#isScheduled || this.#isClosed) return
    this.#isScheduled = true
    void this.#time.yieldTurn().then(() => {
      this.#isScheduled = false
      if (this.#handlers !== undefined && !this.#isClosed) this.#read(this.#handlers)
    })
  }

  #read(handlers: ConnectionHandlers): void {
    const other = this.#other
    if (this.#isReading && !this.#isEnded && other.bufferedBytes > 0) {
      const bytes = concatBytes(other.#written)
      other.#written = []
      other.bufferedBytes = 0
      handlers.onData(bytes)
      if (bytes.length > bufferedBytesMax && !other.#isEnded) other.#handlers?.onDrain()
    }
    if (!this.#isEnded && !(other.#isEnded && other.bufferedBytes === 0)) return
    const reason = this.#isEnded ? 'ended' : 'closed by the other side'
    this.#isEnded = true
    this.#isClosed = true
    handlers.onClose(reason)
  }
}
