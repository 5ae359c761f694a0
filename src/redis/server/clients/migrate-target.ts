import type { Connection, Network, Time } from '../../../base/io/index.ts'
import { bytesFromLatin1, latin1FromBytes } from '../../../base/util/index.ts'
import { writeReply } from '../../codec/index.ts'

/** The IP addresses of a host that MIGRATE may connect to, or why it may not. It rejects if the name does not resolve. */
export type TargetRule = (host: string) => Promise<readonly string[] | { readonly problem: string }>

export interface TargetOptions {
  readonly network: Network
  readonly time: Time
  readonly rule: TargetRule
}

const transferMsMax = 10 * 60_000
const chunkBytes = 256 * 1024
/** The longest line that is accepted from the target, as in Redis. */
const lineSizeMax = 1_024

/** The connection of one MIGRATE to its target. Each wait is bounded, and after a failure nothing more is sent. */
export class Target {
  /** The IOERR of the first failure. */
  failure: { readonly error: string } | undefined
  readonly #options: TargetOptions
  readonly #timeoutMs: number
  readonly #endMs: number
  #activity = 'connecting to the client'
  #connection: Connection | undefined
  #isBehind = false
  #line = ''
  #replies: string[] = []
  #requestCount = 0
  /** Ends the current wait. */
  #wake: () => void = () => undefined

  constructor(options: TargetOptions, timeoutMs: number) {
    this.#options = options
    this.#timeoutMs = timeoutMs
    this.#endMs = options.time.monotonicMs() + transferMsMax
  }

  /** Resolves and checks a host with the `TargetRule`. The result is undefined after a failure. */
  resolve(host: string): Promise<Awaited<ReturnType<TargetRule>> | undefined> {
    return this.#within(this.#options.rule(host))
  }

  /** Tries the addresses in their order. They are those that were checked, so the name is not resolved again. */
  async connect(addresses: readonly string[], port: number): Promise<void> {
    const timeoutMs = Math.min(this.#timeoutMs, transferMsMax) / addresses.length
    const tryAll = async (): Promise<void> => {
      for (const host of addresses) {
        if (this.failure !== undefined) return
        const connection = await this.#options.network
          .connect({ host, port }, timeoutMs)
          .catch(() => undefined)
        if (connection !== undefined) return this.#attach(connection)
      }
      this.close()
    }
    await this.#within(tryAll())
  }

  /** Sends the requests, and resolves with their replies, each `+OK` or an error line. After a failure, some may be missing. */
  async exchange(requests: readonly (readonly string[])[]): Promise<readonly string[]> {
    this.#activity = 'writing to target instance'
    this.#replies = []
    this.#requestCount = requests.length
    for (const chunk of chunksOf(requests)) {
      if (this.failure !== undefined) break
      this.#isBehind = this.#connection?.write(bytesFromLatin1(chunk)) === false
      await this.#options.time.yieldTurn()
      while (this.#isBehind && this.failure === undefined) await this.#progress()
    }
    this.#activity = 'reading to target instance'
    while (this.#replies.length < requests.length && this.failure === undefined) await this.#progress()
    return this.#replies
  }

  close(): void {
    this.failure ??= { error: `IOERR error or timeout ${this.#activity}` }
    this.#connection?.destroy()
    this.#wake()
  }

  #attach(connection: Connection): void {
    this.#connection = connection
    connection.setHandlers({
      onData: (bytes) => this.#received(latin1FromBytes(bytes)),
      onDrain: () => {
        this.#isBehind = false
        this.#wake()
      },
      onClose: () => this.close(),
    })
    if (this.failure !== undefined) connection.destroy()
  }

  /** Only whole replies count as progress. Whatever no Redis would send is a failure, and never reaches the client. */
  #received(text: string): void {
    if (this.failure !== undefined) return
    const lines = (this.#line + text).split('\r\n')
    this.#line = lines.pop() ?? ''
    for (const line of lines) {
      const isReply = line === '+OK' || (line.startsWith('-') && line.length <= lineSizeMax)
      if (!isReply || this.#replies.length === this.#requestCount) {
        this.close()
        return
      }
      this.#replies.push(line)
      this.#wake()
    }
    if (this.#line.length > lineSizeMax) this.close()
  }

  /** Resolves at the next event, and fails if that takes too long. */
  async #progress(): Promise<void> {
    const { time } = this.#options
    const leftMs = Math.max(0, this.#endMs - time.monotonicMs())
    const timer = time.startTimer(Math.min(this.#timeoutMs, leftMs), () => this.close())
    await new Promise<void>((resolve) => {
      this.#wake = resolve
    })
    timer.cancel()
  }

  async #within<Result>(work: Promise<Result>): Promise<Result | undefined> {
    const waited = this.#progress()
    const result = await Promise.race([work.catch(() => this.close()), waited])
    this.#wake()
    return result ?? undefined
  }
}

function* chunksOf(requests: readonly (readonly string[])[]): Iterable<string> {
  let text = ''
  for (const request of requests) {
    text += writeReply(request, 2)
    for (; text.length > chunkBytes; text = text.slice(chunkBytes)) yield text.slice(0, chunkBytes)
  }
  yield text
}
