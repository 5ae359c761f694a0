import type { Connection, ConnectionHandlers } from '../../../base/io/index.ts'
import { assert, concatBytes, crc32c, present, type SeededRandom } from '../../../base/util/index.ts'
import type { SimulatedProcess } from './process.ts'
import type { Scheduler } from './scheduler.ts'

export interface NetworkFaults {
  /** Probability that a write resets its connection. */
  readonly cutChance: number
  /** Probability that bytes arrive with a flipped bit. */
  readonly corruptChance: number
  /** Probability that bytes arrive in two pieces. */
  readonly splitChance: number
}

/** One direction between two hosts. */
export interface Link {
  readonly isBlocked: boolean
  drawDelay(): number
}

/** The functions of the network that its connections use. */
export interface NetworkAccess {
  readonly scheduler: Scheduler
  readonly random: SeededRandom
  readonly faults: () => NetworkFaults
  /** Whether the host has power. A host without power does not respond. */
  readonly hasPower: (host: string) => boolean
  /** Called when an end is closed and has nothing more to send. */
  readonly onDone: (endpoint: Endpoint) => void
}

/** The properties of one end of a connection. */
export interface Side {
  readonly host: string
  readonly process: SimulatedProcess
  /** The link from this side to the other. */
  readonly link: Link
  /** Address of this side, as the other side sees it. */
  readonly label: string
}

/** Limit for the bytes in flight to one side. Beyond it the sender is asked to pause. */
const bufferedBytesMax = 64 * 1024

const endedByPeer = 'ended by peer'
/** A half-closed connection closes after this time, as in production. */
const lingerMs = 5_000

interface Chunk {
  bytes: Uint8Array
  readonly checksum: number
  readonly length: number
  arriveAt: number
}

export function openConnection(network: NetworkAccess, near: Side, far: Side): readonly [Endpoint, Endpoint] {
  const first = new Endpoint(network, near, far)
  const second = new Endpoint(network, far, near)
  first.join(second)
  second.join(first)
  return [first, second]
}

/** One end of a connection, with the bytes it has sent that the other end has not read yet. */
export class Endpoint {
  readonly connection: Connection
  readonly host: string
  readonly process: SimulatedProcess
  readonly remoteHost: string
  readonly #network: NetworkAccess
  readonly #side: Side
  #peer: Endpoint | undefined
  /** `ended`: sends nothing more. `closed`: the program was notified. `gone`: the program is dead. */
  #state: 'open' | 'ended' | 'closed' | 'gone' = 'open'
  /** The network dropped the connection. Written bytes are lost. */
  #isSevered = false
  #outgoing: Chunk[] = []
  /** The end of the stream. It arrives after all bytes. */
  #marker: { readonly reason: string; arriveAt: number } | undefined
  #bufferedBytes = 0
  #wasFull = false
  /** The last time at which bytes arrived for a paused receiver. Bytes that had arrived by then are not split any more. */
  #heldAt = Number.NEGATIVE_INFINITY
  /** When the link last let bytes through. */
  #passedAt = Number.NEGATIVE_INFINITY
  #handlers: ConnectionHandlers | undefined
  #isReadingPaused = false
  /** The other side has half-closed the connection. */
  #hasReadEnd = false
  #closeReason: string | undefined

  constructor(network: NetworkAccess, side: Side, remote: Side) {
    this.#network = network
    this.#side = side
    this.process = side.process
    this.host = side.host
    this.remoteHost = remote.host
    const bufferedBytes = (): number => this.#bufferedBytes
    this.connection = {
      remote: remote.label,
      setHandlers: (handlers) => {
        assert(this.#handlers === undefined, 'handlers are set once')
        this.#handlers = handlers
        if (this.#closeReason === undefined) this.#pullFromPeer()
        else this.#notifyClosed(this.#closeReason)
      },
      write: (bytes) => this.#write(bytes),
      get bufferedBytes() {
        return bufferedBytes()
      },
      pauseReading: () => {
        this.#isReadingPaused = true
      },
      resumeReading: () => {
        this.#isReadingPaused = false
        this.#pullFromPeer()
      },
      end: () => this.#end(),
      destroy: () => this.#destroy(),
    }
  }

  join(peer: Endpoint): void {
    this.#peer = peer
  }

  get isGone(): boolean {
    return this.#state === 'gone'
  }

  /** Ends this side, because its program died. The machine notifies the other side, unless it lost its power too. */
  abandon(notifyPeer: boolean): void {
    if (this.#state === 'gone') return
    this.#state = 'gone'
    if (notifyPeer) this.#cutStream('reset by peer')
    else this.#outgoing = []
    this.#finishWhenDone()
  }

  /** Resets the connection. Each side is notified when the links permit. */
  reset(reason: string): void {
    for (const endpoint of [this, this.#other]) {
      endpoint.#isSevered = true
      endpoint.#cutStream(reason)
    }
  }

  /** Drops the connection and its bytes in flight. Only the side on host `notified` learns of it. */
  forget(notified: string | undefined): void {
    for (const endpoint of [this, this.#other]) {
      endpoint.#isSevered = true
      endpoint.#drop()
    }
    for (const endpoint of [this, this.#other])
      if (endpoint.host === notified) endpoint.#close('connection reset')
  }

  get isSending(): boolean {
    return this.#outgoing.length > 0 || this.#marker !== undefined
  }

  /** Sends waiting bytes again, after a link was opened or a machine is back. */
  resend(): void {
    if (this.#outgoing.length === 0 && this.#marker === undefined) return
    this.#network.scheduler.after(this.#side.link.drawDelay(), () => this.#transfer())
  }

  get #other(): Endpoint {
    return present(this.#peer, 'both ends are joined')
  }

  #write(bytes: Uint8Array): boolean {
    if (this.#state !== 'open') return false
    if (bytes.length > 0 && !this.#isSevered) {
      const chunk = { bytes, checksum: crc32c(bytes), length: bytes.length, arriveAt: this.#drawArrival() }
      this.#outgoing.push(chunk)
      this.#bufferedBytes += bytes.length
      this.#network.scheduler.at(chunk.arriveAt, () => this.#transfer())
      if (this.#network.random.chance(this.#network.faults().cutChance)) this.reset('connection lost')
    }
    if (this.#bufferedBytes < bufferedBytesMax) return true
    this.#wasFull = true
    return false
  }

  /** Draws the time of arrival. It may be earlier than that of earlier bytes, but the receiver still reads them in order. */
  #drawArrival(): number {
    return this.#network.scheduler.now + this.#side.link.drawDelay()
  }

  #end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ended'
    if (this.#marker === undefined) this.#sendMarker(endedByPeer)
    if (this.#hasReadEnd) this.#close('ended')
  }

  #destroy(): void {
    if (this.#state === 'closed' || this.#state === 'gone') return
    this.#cutStream('reset by peer', this.#heldBytes)
    this.#close('destroyed')
  }

  /** The bytes that wait at the other host for its paused program. */
  get #heldBytes(): number {
    if (!this.#other.process.isPaused || this.#side.link.isBlocked) return 0
    const late = this.#outgoing.findIndex(({ arriveAt }) => arriveAt > this.#network.scheduler.now)
    const arrived = late < 0 ? this.#outgoing : this.#outgoing.slice(0, late)
    return arrived.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  /** Cuts the stream. Some of the bytes in flight still arrive, followed by the end of the stream. */
  #cutStream(reason: string, keptBytesMin = 0): void {
    const { random } = this.#network
    const drawn = random.pick([0, this.#bufferedBytes, random.between(0, this.#bufferedBytes + 1)])
    let left = Math.max(drawn, keptBytesMin)
    const kept: Chunk[] = []
    for (const chunk of this.#outgoing) {
      if (left === 0) break
      chunk.bytes = chunk.bytes.subarray(0, Math.min(left, chunk.bytes.length))
      left -= chunk.bytes.length
      kept.push(chunk)
    }
    this.#outgoing = kept
    this.#bufferedBytes = kept.reduce((sum, chunk) => sum + chunk.bytes.length, 0)
    if (this.#marker === undefined) this.#sendMarker(reason)
  }

  #sendMarker(reason: string): void {
    this.#marker = { reason, arriveAt: this.#drawArrival() }
    this.#network.scheduler.at(this.#marker.arriveAt, () => this.#transfer())
  }

  #pullFromPeer(): void {
    const peer = this.#other
    this.#network.scheduler.after(0, () => peer.#transfer())
  }

  /** Delivers the bytes that have arrived, if the link is open and the receiver reads. */
  #transfer(): void {
    const peer = this.#other
    const now = this.#network.scheduler.now
    const next = this.#outgoing[0]?.arriveAt ?? this.#marker?.arriveAt
    if (next === undefined || next > now || this.#side.link.isBlocked) return
    this.#passedAt = now
    if (peer.process.isPaused) this.#heldAt = now
    if (peer.#state === 'gone') this.#resetByPeerHost()
    else if (peer.#state === 'closed') this.#drop()
    else peer.#side.process.deliver(() => peer.#receive())
  }

  /** Handles a peer machine that does not know the connection any more. It sends a reset, once it has power. */
  #resetByPeerHost(): void {
    if (!this.#network.hasPower(this.remoteHost)) return
    this.#drop()
    const process = this.#side.process
    process.after(this.#other.#side.link.drawDelay(), () => this.#close('reset by peer'))
  }

  #drop(): void {
    this.#outgoing = []
    this.#marker = undefined
    this.#bufferedBytes = 0
    this.#finishWhenDone()
  }

  #receive(): void {
    const sender = this.#other
    if (this.#state === 'closed' || this.#handlers === undefined) return
    if (!this.#isReadingPaused) {
      const bytes = sender.#takeArrived()
      if (bytes.length > 0) this.#handlers.onData(bytes)
    }
    const marker = sender.#marker
    const isAtEnd = sender.#outgoing.length === 0 && marker !== undefined
    if (!isAtEnd || marker.arriveAt > sender.#arrivedBy) return
    sender.#marker = undefined
    if (marker.reason === endedByPeer && this.#state === 'open' && this.#handlers.onEnd !== undefined) {
      this.#hasReadEnd = true
      this.#side.process.after(lingerMs, () => this.#destroy())
      this.#handlers.onEnd()
    } else {
      if (this.#state === 'open') this.#end()
      this.#close(marker.reason)
    }
    sender.#finishWhenDone()
  }

  /** The time up to which sent bytes have arrived. A paused peer reads late, and the link may have been blocked meanwhile. */
  get #arrivedBy(): number {
    return this.#side.link.isBlocked ? this.#passedAt : this.#network.scheduler.now
  }

  #takeArrived(): Uint8Array {
    const { scheduler, random, faults } = this.#network
    const parts: Uint8Array[] = []
    while (this.#outgoing[0] !== undefined && this.#outgoing[0].arriveAt <= this.#arrivedBy) {
      const chunk = this.#outgoing[0]
      if (chunk.bytes.length === chunk.length) {
        assert(
          crc32c(chunk.bytes) === chunk.checksum,
          'bytes stay the same after they were written to the network',
        )
      }
      if (chunk.bytes.length > 1 && random.chance(faults().splitChance) && chunk.arriveAt > this.#heldAt) {
        const length = random.between(1, chunk.bytes.length)
        parts.push(chunk.bytes.subarray(0, length))
        chunk.bytes = chunk.bytes.subarray(length)
        chunk.arriveAt = scheduler.now + this.#side.link.drawDelay()
        scheduler.at(chunk.arriveAt, () => this.#transfer())
        break
      }
      parts.push(chunk.bytes)
      this.#outgoing.shift()
    }
    // Copy even a single part: the receiver may keep and change the bytes.
    const bytes = concatBytes(parts)
    if (bytes.length === 0) return bytes
    if (random.chance(faults().corruptChance)) {
      const position = random.between(0, bytes.length)
      bytes[position] = (bytes[position] as number) ^ (1 << random.between(0, 8))
    }
    scheduler.note(crc32c(bytes))
    this.#freeBuffer(bytes.length)
    return bytes
  }

  #freeBuffer(count: number): void {
    this.#bufferedBytes -= count
    if (!this.#wasFull || this.#bufferedBytes > bufferedBytesMax / 2) return
    this.#wasFull = false
    this.#side.process.after(0, () => {
      if (this.#state === 'open') this.#handlers?.onDrain()
    })
  }

  /** Closes this side. The program is notified in a separate event. */
  #close(reason: string): void {
    if (this.#state === 'closed' || this.#state === 'gone') return
    this.#state = 'closed'
    this.#closeReason = reason
    if (this.#handlers !== undefined) this.#notifyClosed(reason)
    this.#finishWhenDone()
  }

  #notifyClosed(reason: string): void {
    this.#side.process.after(0, () => this.#handlers?.onClose(reason))
  }

  #finishWhenDone(): void {
    const isOver = this.#state === 'closed' || this.#state === 'gone'
    if (isOver && this.#outgoing.length === 0 && this.#marker === undefined) this.#network.onDone(this)
  }
}
