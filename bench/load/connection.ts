import { initialWindowBytes } from '../../src/net/http2/frame.ts'
import { ClientConnection } from './client-connection.ts'
import type { Target } from './meter.ts'
import type { RequestTemplate } from './requests.ts'

export interface LoadConnectionOptions extends Target {
  /** Number of requests in flight. */
  readonly streams: number
  readonly first: RequestTemplate
  readonly later: RequestTemplate
  nextKey(): number
  /** Returns how many requests may start now. */
  startsAllowed(nowMs: number): number
  started(): void
  /** `status` is the gRPC status, or what broke the stream. */
  answered(latencyMs: number, nowMs: number, status: string, bytes: number): void
  failed(error: unknown): void
}

/** One connection with a fixed number of requests in flight. Reads every response up to its gRPC status. */
export class LoadConnection {
  readonly #options: LoadConnectionOptions
  readonly #connection: ClientConnection
  readonly #underWay = new Map<number, { startMs: number; bytes: number }>()
  #nextStream = 1
  #sendWindow = initialWindowBytes

  constructor(options: LoadConnectionOptions) {
    this.#options = options
    this.#connection = new ClientConnection({
      host: options.host,
      port: options.port,
      ca: options.ca,
      data: (stream, _, at, end) => {
        const call = this.#underWay.get(stream)
        if (call !== undefined) call.bytes += end - at
      },
      ended: (stream, status, nowMs) => this.#ended(stream, status, nowMs),
      granted: (stream, count) => {
        if (stream === 0) this.#sendWindow += count
      },
      settled: (nowMs) => this.#fill(nowMs),
      failed: (error) => options.failed(error),
      isInUse: () => this.#underWay.size > 0,
    })
  }

  async ready(): Promise<void> {
    await this.#connection.ready()
  }

  /** Sends the requests that may start. Each response does so too. */
  start(): void {
    this.#fill(performance.now())
  }

  /** Abandons all requests. */
  destroy(): void {
    this.#underWay.clear()
    this.#connection.destroy()
  }

  #fill(nowMs: number): void {
    const { later, first, streams } = this.#options
    const count = Math.min(
      streams - this.#underWay.size,
      Math.floor(this.#sendWindow / later.dataBytes),
      this.#options.startsAllowed(nowMs),
    )
    if (count <= 0) return
    const isFirst = this.#nextStream === 1
    const out = Buffer.allocUnsafe(
      (isFirst ? first.bytes.length - later.bytes.length : 0) + count * later.bytes.length,
    )
    let at = 0
    for (let i = 0; i < count; i++) {
      const template = isFirst && i === 0 ? first : later
      out.set(template.bytes, at)
      template.complete(out, at, this.#nextStream, this.#options.nextKey())
      this.#underWay.set(this.#nextStream, { startMs: nowMs, bytes: 0 })
      this.#options.started()
      at += template.bytes.length
      this.#sendWindow -= template.dataBytes
      this.#nextStream += 2
    }
    this.#connection.write(out)
  }

  #ended(stream: number, status: string, nowMs: number): void {
    const call = this.#underWay.get(stream)
    if (call === undefined) return
    this.#underWay.delete(stream)
    this.#options.answered(nowMs - call.startMs, nowMs, status, call.bytes)
  }
}
