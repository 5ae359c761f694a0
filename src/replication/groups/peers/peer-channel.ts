import {
  type Address,
  type BackoffPolicy,
  backoffMs,
  type Connection,
  type Logger,
  type Maybe,
  type Network,
  type Time,
  type Timer,
} from '../../../base/io/index.ts'
import {
  concatBytes,
  formatId,
  type NodeId,
  present,
  QuorateError,
  RingQueue,
  type SeededRandom,
} from '../../../base/util/index.ts'
import {
  classOf,
  decodeHelloResponse,
  encodeHello,
  encodePeerMessage,
  FrameReader,
  frameClass,
  framesOf,
  type Hello,
  outdatedPeerText,
  type PeerMessage,
  peerMessagesVersionMin,
  type Refusal,
} from '../wire/index.ts'
import { CommitNotices } from './commit-notices.ts'

export interface PeerChannelOptions {
  readonly network: Network
  readonly time: Time
  readonly logger: Logger
  /** Injects faults in simulations. Default: never. */
  readonly maybe?: Maybe | undefined
  readonly random: SeededRandom
  readonly peer: NodeId
  /** Addresses of the peer, at least one. After a failed attempt, the next one is used. */
  addresses(): readonly Address[]
  hello(): Omit<Hello, 'to'>
  readonly connectTimeoutMs: number
  /** Time between two pings. If the peer sends nothing for more than four intervals, the connection is closed. */
  readonly pingIntervalMs: number
  readonly queueBytesMax: number
  /** A channel on which nothing was sent for so long, except pings, is no longer needed. Default: it is always needed. */
  readonly unusedMsMax?: number | undefined
  /** Whether the channel may _rest_: send pings less often while it carries nothing else. Default: false. */
  mayRest?(): boolean
  /** Returns the message to send first on a connection, and as each ping. Default: a plain ping. */
  logPositions?(): PeerMessage | undefined
  /** Whether the peer may use this data directory. */
  admits(directoryId: bigint): boolean
  /** The peer accepted the handshake, so messages can be sent. */
  onOpen(): void
  /** An open connection ended. */
  onLost(reason: string): void
  /** An attempt to connect failed, before or during the handshake. */
  onDialFailed(cause: string): void
  /** The peer refused the handshake. */
  onRefused(refusal: Refusal): void
  /** A ping has had no pong for an interval. */
  onSilent?(): void
  /** The channel is no longer needed. */
  onUnused?(): void
}

const queueFramesMax = 65_536
/** Only frames of at least this size are freed explicitly. Smaller ones cost the garbage collector little. */
const freedBytesMin = 8 * 1024
/** Control frames are joined into writes of about this size. */
const joinedBytesMax = 8 * 1024
/** A resting channel waits this many ping intervals after a pong. The listener of the peer allows twenty. */
const restingIntervals = 5
const redials: BackoffPolicy = { firstMs: 50, maxMs: 2_000, jitter: { min: 0.5, max: 1.5 } }
/** The longest pause between two attempts to connect. */
export const redialMsMax: number = backoffMs(redials, Number.POSITIVE_INFINITY, 1)
const helloResponseBytesMax = 64 * 1024

/**
 * The connection on which this node sends to one peer. A lost connection is dialled again, with exponential backoff.
 *
 * Control frames go before bulk frames. `send` drops a message that cannot be queued and returns false; raft retransmits. The
 * queue ends with its connection, so a new connection never carries a message of an old one.
 */
export class PeerChannel {
  readonly notices: CommitNotices
  /** Why the last connection or attempt has ended. */
  lastFailure = 'no attempt has ended yet'
  readonly #options: PeerChannelOptions
  readonly #maybe: Maybe | undefined
  #control = new RingQueue<Uint8Array>(queueFramesMax)
  #bulk = new RingQueue<Uint8Array>(queueFramesMax)
  #queuedBytes = 0
  #connection: Connection | undefined
  #isOpen = false
  #isBlocked = false
  #isPumpDue = false
  #isResting = false
  #isClosed = false
  #redialCount = 0
  #failedDialCount = 0
  #retry: Timer | undefined
  #pinger: Timer | undefined
  /** Ping intervals since the peer last sent something. A pause of this process counts as one, however long it is. */
  #silentIntervals = 0
  #lastUsedMs: number
  #lastOpenMs: number

  constructor(options: PeerChannelOptions) {
    this.#options = options
    this.#maybe = options.maybe
    this.notices = new CommitNotices(options.time, (group, notice) => void this.#queue(group, notice))
    this.#lastUsedMs = options.time.monotonicMs()
    this.#lastOpenMs = this.#lastUsedMs
    this.#dial()
  }

  /** Time since the last connection ended, or since the first attempt. 0 while there is one. */
  get unreachableMs(): number {
    return this.#isOpen ? 0 : this.#options.time.monotonicMs() - this.#lastOpenMs
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /** There is no connection, or a ping has had no pong for an interval. */
  get isSilent(): boolean {
    return !this.#isOpen || this.#silentIntervals > 1
  }

  /** Ends a rest with a ping, so that a silent peer is noticed in the usual time. */
  wake(): void {
    if (this.#isResting && this.#isOpen) this.#ping()
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  /** Queues a message. False: the peer is not connected or its queue is full, and the message is dropped. */
  send(group: number, message: PeerMessage): boolean {
    const nowMs = this.#options.time.monotonicMs()
    if (!isPing(message)) this.#lastUsedMs = nowMs
    if (this.#isOpen && this.#maybe?.('peer-reconnect')) this.#lost('closed by an injected fault')
    if (!this.#isOpen) return false
    if (this.#isResting && isPerishable(message)) this.wake()
    if (this.#maybe?.('peer-message-lost')) return true
    return this.notices.holds(group, message, nowMs) || this.#queue(group, message)
  }

  #queue(group: number, message: PeerMessage): boolean {
    const kind = classOf(message)
    const queue = kind === frameClass.control ? this.#control : this.#bulk
    // The times of pings tell the peer how long a message usually takes.
    const isTimed = isPerishable(message) || isPing(message)
    const payload = encodePeerMessage(message, isTimed ? this.#options.time.monotonicMs() : undefined)
    const frames = framesOf({ frameClass: kind, group, payload })
    const overBytes = kind === frameClass.bulk && this.#queuedBytes > this.#options.queueBytesMax
    if (overBytes || queue.size + frames.length > queue.capacity) return false
    for (const frame of frames) {
      queue.push(frame)
      this.#queuedBytes += frame.length
    }
    if (mayWait(group, message)) this.#pumpSoon()
    else this.#pump()
    return true
  }

  /**
   * Ends the pause between two attempts to connect, because the peer has shown that it runs. Without this, a peer that was
   * away would stay unreachable until the pause ends.
   */
  dialNow(): void {
    // An attempt in progress may have started before the peer did, and then it fails. The next one must follow soon.
    this.#redialCount = 0
    if (this.#retry === undefined) return
    this.#retry.cancel()
    this.#dial()
  }

  close(): void {
    this.notices.flush()
    this.#isClosed = true
    this.#retry?.cancel()
    this.#retry = undefined
    this.#drop('closed')
  }

  #dial(): void {
    this.#retry = undefined
    const { network, addresses, connectTimeoutMs } = this.#options
    const all = addresses()
    const address = present(all[this.#failedDialCount % all.length], 'a peer has an address')
    network.connect(address, connectTimeoutMs).then(
      (connection) => this.#startHandshake(connection, address),
      (error: unknown) => this.#lost(error instanceof Error ? error.message : String(error)),
    )
  }

  #startHandshake(connection: Connection, { isSecure }: Address): void {
    if (this.#isClosed) {
      connection.destroy()
      return
    }
    this.#connection = connection
    const reader = new FrameReader(helloResponseBytesMax)
    connection.setHandlers({
      onData: (bytes) => this.#received(connection, reader, bytes),
      onDrain: () => {
        this.#isBlocked = false
        this.#pump()
      },
      onClose: (reason) => {
        if (this.#connection !== connection) return
        const hint = isSecure ? 'the log of that member has the cause' : 'that member may need https'
        this.#lost(this.#isOpen ? reason : `${reason} before its answer; ${hint}`)
      },
    })
    const hello = encodeHello({ ...this.#options.hello(), to: this.#options.peer })
    for (const frame of framesOf({ frameClass: frameClass.control, group: 0, payload: hello }))
      connection.write(frame)
    this.#silentIntervals = 0
    this.#schedulePing()
  }

  #received(connection: Connection, reader: FrameReader, bytes: Uint8Array): void {
    if (this.#connection !== connection) return
    try {
      for (const { payload } of reader.push(bytes)) {
        this.#silentIntervals = 0
        // After the handshake, the peer sends only pongs here.
        if (!this.#isOpen) this.#finishHandshake(payload)
      }
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      connection.destroy()
      if (this.#connection === connection) this.#lost(error.message)
    }
  }

  #finishHandshake(payload: Uint8Array): void {
    const response = decodeHelloResponse(payload)
    if (response.kind === 'refused') {
      this.#options.onRefused(response)
      throw new QuorateError('handshake-refused', response.text)
    }
    if (response.messagesVersion < peerMessagesVersionMin)
      throw new QuorateError('handshake-refused', outdatedPeerText(this.#options.peer))
    if (!this.#options.admits(response.directoryId)) {
      const text = `member ${formatId(this.#options.peer)} answered with another data directory than before`
      throw new QuorateError('data-wiped', text)
    }
    this.#isOpen = true
    this.#redialCount = 0
    // This ping must come first: its send time shows the listener that this is a supported release.
    this.#queue(0, this.#pingMessage())
    this.#options.onOpen()
  }

  #pingMessage(): PeerMessage {
    return this.#options.logPositions?.() ?? { kind: 'ping' }
  }

  /** Sends after the groups that are due now have had their turns, so that their frames share a write. */
  #pumpSoon(): void {
    if (this.#isPumpDue) return
    this.#isPumpDue = true
    void Promise.resolve().then(() => {
      this.#isPumpDue = false
      this.#pump()
    })
  }

  #pump(): void {
    const connection = this.#connection
    if (connection === undefined || !this.#isOpen) return
    while (!this.#isBlocked) {
      const frame = this.#nextFrames()
      if (frame === undefined) return
      this.#queuedBytes -= frame.length
      if (!connection.write(frame, frame.length >= freedBytesMin ? [frame] : undefined))
        this.#isBlocked = true
    }
  }

  /** The next frame, or all waiting control frames if they are small: many groups have their heartbeats at the same time. */
  #nextFrames(): Uint8Array | undefined {
    const first = this.#control.shift()
    if (first === undefined) return this.#bulk.shift()
    if (this.#control.size === 0) return first
    const frames = [first]
    let bytes = first.length
    while (bytes < joinedBytesMax) {
      const frame = this.#control.shift()
      if (frame === undefined) break
      frames.push(frame)
      bytes += frame.length
    }
    return concatBytes(frames)
  }

  #schedulePing(intervals = 1): void {
    const { time, pingIntervalMs, mayRest } = this.#options
    this.#pinger?.cancel()
    this.#isResting = intervals > 1
    this.#pinger = time.startTimer(intervals * pingIntervalMs, () => {
      const isQuiet =
        this.#isOpen && mayRest?.() === true && time.monotonicMs() - this.#lastUsedMs > pingIntervalMs
      if (this.#isUnused()) this.#options.onUnused?.()
      else if (isQuiet && intervals === 1 && this.#silentIntervals === 0) this.#schedulePing(restingIntervals)
      else if (this.#silentIntervals >= 4) this.#lost('the peer sends nothing')
      else this.#ping()
    })
  }

  #ping(): void {
    this.#silentIntervals++
    this.send(0, this.#pingMessage())
    this.#schedulePing()
    if (this.#silentIntervals === 2) this.#options.onSilent?.()
  }

  #isUnused(): boolean {
    const { time, unusedMsMax = Number.POSITIVE_INFINITY } = this.#options
    return time.monotonicMs() - this.#lastUsedMs > unusedMsMax
  }

  #lost(reason: string): void {
    const wasOpen = this.#isOpen
    this.lastFailure = reason
    this.#drop(reason)
    if (this.#isClosed) return
    if (!wasOpen) {
      this.#failedDialCount++
      this.#options.onDialFailed(reason)
      if (this.#isUnused()) {
        this.#options.onUnused?.()
        return
      }
    }
    const { time, random } = this.#options
    const delayMs = backoffMs(redials, this.#redialCount++, random.unit())
    this.#retry?.cancel()
    this.#retry = time.startTimer(delayMs, () => this.#dial())
  }

  #drop(reason: string): void {
    const wasOpen = this.#isOpen
    if (wasOpen) this.#lastOpenMs = this.#options.time.monotonicMs()
    this.#pinger?.cancel()
    this.notices.clear()
    this.#isOpen = false
    this.#isBlocked = false
    this.#connection?.destroy()
    this.#connection = undefined
    this.#control = new RingQueue(queueFramesMax)
    this.#bulk = new RingQueue(queueFramesMax)
    this.#queuedBytes = 0
    if (wasOpen) this.#options.onLost(reason)
  }
}

function isPing({ kind }: PeerMessage): boolean {
  return kind === 'ping' || kind === 'logPositions'
}

/** Whether the message may carry the write of a client, so that the peer refuses it if it arrives late. */
function isPerishable(message: PeerMessage): boolean {
  return message.kind === 'forwardInTerm' || (message.kind === 'rpcRequest' && message.isPerishable === true)
}

/**
 * Whether the message may wait to share a write with others. Heartbeats may, because there can be many idle groups. Those of
 * group 0 may not, because its reads wait for them.
 */
function mayWait(group: number, { kind }: PeerMessage): boolean {
  return group !== 0 && (kind === 'heartbeat' || kind === 'heartbeatResponse')
}
