import { concatBytes } from '../../base/util/index.ts'
import {
  ConnectionError,
  FrameWriter,
  frameBytesMax,
  http2Error,
  initialWindowBytes,
  settingId,
  windowBytesMax,
} from './frame.ts'

/** Limits of one connection. Each is checked before memory is used or a response is sent. */
export interface Http2Limits {
  /** Open streams at a time. The server refuses more, and the client may retry them. */
  readonly streamCountMax: number
  /** Bytes of a header list, with 32 extra bytes per field. A larger request is reported with `isTooLarge`. */
  readonly headerBytesMax: number
  /** Flow-control windows for received data, per stream and per connection. At least 65,535, the value of the protocol. */
  readonly streamWindowBytes: number
  readonly connectionWindowBytes: number
  /** Response bytes that may wait in all streams of a connection. Above it, new streams are refused. */
  readonly pendingBytesMax: number
  /**
   * Streams that may be reset, by either side: a burst, and a rate at which the burst refills.
   *
   * A stream that the client opens and resets within one call of `receive` counts `earlyResetCost` times. A stream that ends
   * normally gives back as many.
   */
  readonly resetCountBurst: number
  readonly resetCountPerSecond: number
  /** Overhead frames: frames that carry no data of a request, such as SETTINGS, PING, PRIORITY and empty DATA. */
  readonly overheadFrameCountBurst: number
  readonly overheadFrameCountPerSecond: number
}

/** Honest clients rarely cancel a call before the server has read it. Most such resets are an attack (CVE-2023-44487). */
export const earlyResetCost = 8

/** A rate limiter. It starts with `share` of its burst and refills from the first `take` on. */
export class TokenBucket {
  readonly #burst: number
  readonly #perMs: number
  #tokens: number
  #filledMs: number | undefined

  constructor(burst: number, perSecond: number, share: number) {
    this.#burst = burst
    this.#perMs = perSecond / 1000
    this.#tokens = burst * share
  }

  /** Takes `count` tokens. Returns false when there were too few. */
  take(nowMs: number, count = 1): boolean {
    const elapsedMs = Math.max(0, nowMs - (this.#filledMs ?? nowMs))
    this.#filledMs = nowMs
    this.give(elapsedMs * this.#perMs)
    this.#tokens -= count
    return this.#tokens >= 0
  }

  /** Adds tokens, up to the burst size. */
  give(count: number): void {
    this.#tokens = Math.min(this.#burst, this.#tokens + count)
  }
}

/** Connections with the same limits share these bytes. */
const greetings = new WeakMap<Http2Limits, Uint8Array>()

/** The frames that the server sends first: its SETTINGS and the rest of the connection's window. */
export function greetingOf(limits: Http2Limits): Uint8Array {
  let greeting = greetings.get(limits)
  if (greeting !== undefined) return greeting
  const { streamCountMax, streamWindowBytes, connectionWindowBytes, headerBytesMax } = limits
  const frames = new FrameWriter()
  frames.settings([
    [settingId.maxConcurrentStreams, streamCountMax],
    [settingId.initialWindowSize, streamWindowBytes],
    [settingId.maxHeaderListSize, headerBytesMax],
  ])
  const more = connectionWindowBytes - initialWindowBytes
  if (more > 0) frames.windowUpdate(0, more)
  greeting = concatBytes(frames.take())
  greetings.set(limits, greeting)
  return greeting
}

/** Throws a ConnectionError when the client's setting has a forbidden value (RFC 9113, section 6.5.2). */
export function checkSetting(id: number, value: number): void {
  if (id === settingId.enablePush && value > 1) {
    throw new ConnectionError(http2Error.protocolError, `ENABLE_PUSH is ${value}`)
  }
  if (id === settingId.initialWindowSize && value > windowBytesMax) {
    throw new ConnectionError(http2Error.flowControlError, 'flow-control window above 2^31 - 1')
  }
  // The value is checked but not used: with larger frames one response would delay the others for longer.
  if (id === settingId.maxFrameSize && (value < frameBytesMax || value > 0xff_ffff)) {
    throw new ConnectionError(http2Error.protocolError, `MAX_FRAME_SIZE is ${value}`)
  }
}
