// The durable writes of the minimal servers, on one node or with followers. There are no terms, checksums or elections.
import { once } from 'node:events'
import { constants, openSync, writeFileSync, writev, writevSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { question } from './leadership.ts'
import { readBorrowed } from './sockets.ts'

export const host = '127.0.0.1'
/** As in Quorate, a write waits for more requests while they keep arriving, up to these limits. */
const gatheredCountMax = 128
const gatheredBytesMax = 256 * 1024
const ringBytes = 64 * 1024 * 1024
const writeInPool = promisify(writev)

/** A ring overwrites a file that has its size already. That is the cheapest durable write, because it changes no metadata. */
export class LogFile {
  readonly descriptor: number
  readonly #bytesMax: number
  #end = 0

  constructor(path: string, kind: 'ring' | 'growing') {
    writeFileSync(path, Buffer.alloc(kind === 'ring' ? ringBytes : 0), { flush: true })
    this.descriptor = openSync(path, constants.O_RDWR | constants.O_DSYNC)
    this.#bytesMax = kind === 'ring' ? ringBytes : Number.POSITIVE_INFINITY
  }

  /** Returns the position for the next `size` bytes. */
  reserve(size: number): number {
    if (this.#end + size > this.#bytesMax) this.#end = 0
    this.#end += size
    return this.#end - size
  }
}

/** Many requests share a write. With followers, it is durable when it is also on the disk of one of them. */
export class Log {
  readonly file: LogFile
  readonly #followers: readonly Socket[]
  #parts: Uint8Array[] = []
  #waiting: (() => void)[] = []
  #count = 0
  #size = 0
  #isWriting = false
  #sentBytes = 0
  #confirmedBytes = 0
  #confirmed = (): void => undefined

  constructor(file: LogFile, followers: readonly Socket[] = []) {
    this.file = file
    this.#followers = followers
    for (const follower of followers) {
      follower.on('data', (counts: Buffer) => {
        this.#confirmedBytes = Math.max(this.#confirmedBytes, counts.readDoubleBE(counts.length - 8))
        if (this.#confirmedBytes === this.#sentBytes) this.#confirmed()
      })
    }
  }

  /** `bytes` hold `count` requests. */
  add(bytes: Uint8Array, count: number, durable: () => void): void {
    this.#parts.push(bytes)
    this.#waiting.push(durable)
    this.#count += count
    this.#size += bytes.length
    if (!this.#isWriting) void this.#writeAll()
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true
    while (this.#waiting.length > 0) {
      for (let before = -1; before !== this.#count;) {
        if (this.#count >= gatheredCountMax || this.#size >= gatheredBytesMax) break
        before = this.#count
        await setImmediate()
      }
      const [parts, waiting, size] = [this.#parts, this.#waiting, this.#size]
      const isAlone = this.#count === 1
      this.#parts = []
      this.#waiting = []
      this.#count = 0
      this.#size = 0
      const replicated = this.#followers.length > 0 && this.#replicate(Buffer.concat(parts))
      // A single request saves two thread switches by blocking the event loop.
      await (isAlone ? writevSync : writeInPool)(this.file.descriptor, parts, this.file.reserve(size))
      await replicated
      for (const durable of waiting) durable()
    }
    this.#isWriting = false
  }

  #replicate(bytes: Buffer): Promise<void> {
    this.#sentBytes += bytes.length
    for (const follower of this.#followers) follower.write(bytes)
    return new Promise((resolve) => {
      this.#confirmed = resolve
    })
  }
}

/** A follower writes what arrives, and replies with the number of all bytes that it has written. */
export function serveLeader(accepted: Socket, file: LogFile): void {
  let writtenBytes = 0
  const socket = readBorrowed(accepted, (bytes) => {
    if (writtenBytes === 0 && bytes[0] === question[0]) {
      socket.write(Buffer.from(bytes))
      return
    }
    writtenBytes += writevSync(file.descriptor, [bytes], file.reserve(bytes.length))
    const reply = Buffer.allocUnsafe(8)
    reply.writeDoubleBE(writtenBytes)
    socket.write(reply)
  })
}

export async function connectTo(port: number): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true })
  await once(socket, 'connect')
  return socket
}
