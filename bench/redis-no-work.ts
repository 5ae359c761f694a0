// A server that shows how many requests redis-benchmark can send, and what the sockets and the durable writes of Node cost.
import { constants, fsyncSync, openSync, write, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'

/** Each request of the benchmark begins with this byte, and has it nowhere else. */
const star = 0x2a
/** As in Quorate: about the size of a change in the log, and how many changes a write waits for. */
const changeBytes = 50
const gatheredCountMax = 128
const fileBytes = 64 * 1024 * 1024

/** Replies to each request with OK. With a path, only after a durable write to that file, which many requests share. */
export function serveWithoutWork(host: string, port: number, path?: string): void {
  const log = path === undefined ? undefined : new Log(path)
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (bytes: Buffer) => {
      let count = 0
      for (let i = 0; i < bytes.length; i++) if (bytes[i] === star) count++
      const answer = (): void => void socket.write('+OK\r\n'.repeat(count), 'latin1')
      if (log === undefined) answer()
      else log.add(count, answer)
    })
  })
  server.listen(port, host)
}

/** Overwrites a file that has its size already, so that a write changes no metadata. */
class Log {
  readonly #bytes = Buffer.alloc(fileBytes)
  readonly #file: number
  #position = 0
  #count = 0
  #waiting: (() => void)[] = []
  #isWriting = false

  constructor(path: string) {
    writeFileSync(path, this.#bytes)
    this.#file = openSync(path, constants.O_WRONLY | constants.O_DSYNC)
    fsyncSync(this.#file)
  }

  add(count: number, durable: () => void): void {
    this.#count += count
    this.#waiting.push(durable)
    if (!this.#isWriting) void this.#write()
  }

  async #write(): Promise<void> {
    this.#isWriting = true
    while (this.#waiting.length > 0) {
      for (let before = -1; before !== this.#count && this.#count < gatheredCountMax; ) {
        before = this.#count
        await setImmediate()
      }
      const waiting = this.#waiting
      const size = this.#count * changeBytes
      this.#waiting = []
      this.#count = 0
      if (this.#position + size > fileBytes) this.#position = 0
      await promisify(write)(this.#file, this.#bytes, 0, size, this.#position)
      this.#position += size
      for (const durable of waiting) durable()
    }
    this.#isWriting = false
  }
}
