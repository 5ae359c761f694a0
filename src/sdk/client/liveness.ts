export interface PingPace {
  readonly tickMs: number
  /** Ticks of silence before a PING, while a call awaits its response. */
  readonly callTicks: number
  /** Ticks of silence before a PING, while only endless calls are open. */
  readonly idleTicks: number
  /** A PING that follows another within this many ticks is early. */
  readonly pingDistanceTicks: number
  /** The reason that the calls of a failed connection report. */
  readonly timeoutText: string
}

/** etcd closes a connection after the third PING within five seconds of its predecessor. Each response resets that count. */
const defaultPace: PingPace = {
  tickMs: 1_000,
  callTicks: 2,
  idleTicks: 10,
  pingDistanceTicks: 6,
  timeoutText: 'the server does not answer',
}
/** The connection has failed if nothing arrives for this many ticks after a PING. */
const pingTicks = 3
const earlyPingsMax = 2
const pingPayload = Uint8Array.of(0x71, 0x75, 0x6f, 0x72, 0x61, 0x74, 0x65, 0x3f)

/**
 * Keepalive pings: detects an unresponsive server on an open connection, for example in a network partition or while its process
 * is stopped. It counts ticks and reads no clock, so that a pause of this program itself counts as one tick.
 */
export class Liveness {
  readonly #ping: (payload: Uint8Array) => void
  readonly #failed: (text: string) => void
  readonly #pace: PingPace
  readonly #timer: NodeJS.Timeout
  #callCount = 0
  #endlessCount = 0
  #silentTicks = 0
  #ticksSincePing = Number.POSITIVE_INFINITY
  #earlyPings = 0
  #isPinging = false

  constructor(
    ping: (payload: Uint8Array) => void,
    failed: (text: string) => void,
    pace: PingPace = defaultPace,
  ) {
    this.#pace = pace
    this.#ping = ping
    this.#failed = failed
    this.#timer = setInterval(() => this.#tick(), pace.tickMs).unref()
  }

  started(isEndless: boolean): void {
    if (isEndless) this.#endlessCount++
    // Silence counts only from the start of a call: an idle server has nothing to send.
    else if (this.#callCount++ === 0 && !this.#isPinging) this.#silentTicks = 0
  }

  ended(isEndless: boolean): void {
    if (isEndless) this.#endlessCount--
    else this.#callCount--
  }

  received(): void {
    this.#silentTicks = 0
    if (this.#isPinging) this.#isPinging = false
    else this.#earlyPings = 0
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #tick(): void {
    const { callTicks, idleTicks, pingDistanceTicks, timeoutText } = this.#pace
    this.#ticksSincePing++
    if (this.#callCount + this.#endlessCount === 0) {
      this.#isPinging = false
      return
    }
    this.#silentTicks++
    if (this.#isPinging) {
      if (this.#ticksSincePing >= pingTicks) this.#failed(timeoutText)
      return
    }
    if (this.#silentTicks < (this.#callCount > 0 ? callTicks : idleTicks)) return
    if (this.#ticksSincePing < pingDistanceTicks && this.#earlyPings++ >= earlyPingsMax) return
    this.#ticksSincePing = 0
    this.#isPinging = true
    this.#ping(pingPayload)
  }
}
