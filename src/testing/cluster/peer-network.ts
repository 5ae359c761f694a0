import type { Address, Connection, ConnectionHandlers, Listener, Network } from '../../base/io/index.ts'
import { assert, copyBytes, QuorateError } from '../../base/util/index.ts'
import type { Life } from './life.ts'

/** `write` returns false while more bytes than this wait in one direction of a connection. */
const waitingBytesMax = 1024 * 1024

type Accept = (connection: Connection) => void

interface Station {
  readonly name: string
  readonly life: Life
}

/**
 * The network between the nodes of a cluster, without sockets. The host of an address is the name of a node. A cut loses nothing:
 * as with TCP, bytes wait for its end unless the nodes give up the connection before.
 */
export class PeerNetwork {
  readonly #names: ReadonlySet<string>
  readonly #listeners = new Map<string, { readonly station: Station; readonly accept: Accept }>()
  /** Directions in which nothing arrives. */
  readonly #cuts = new Set<string>()
  /** Deliveries that wait for the end of a cut, by direction. */
  readonly #held = new Map<string, (() => void)[]>()

  constructor(names: readonly string[]) {
    this.#names = new Set(names)
  }

  /** Whether the host of an address is a node of this cluster. */
  has(host: string): boolean {
    return this.#names.has(host)
  }

  cut(from: string, to: string): void {
    this.#cuts.add(directionOf(from, to))
  }

  heal(): void {
    this.#cuts.clear()
    setImmediate(() => this.#release())
  }

  /** Runs `callback` in a later turn of the event loop, after the end of a cut, and after all earlier ones of this direction. */
  later(from: string, to: string, callback: () => void): void {
    const direction = directionOf(from, to)
    setImmediate(() => {
      const held = this.#held.get(direction)
      if (held !== undefined) held.push(callback)
      else if (this.#cuts.has(direction)) this.#held.set(direction, [callback])
      else callback()
    })
  }

  #release(): void {
    for (const [direction, held] of this.#held) {
      if (this.#cuts.has(direction)) continue
      this.#held.delete(direction)
      for (const callback of held) callback()
    }
  }

  /** The network as a node sees it. */
  attach(station: Station): Network {
    return {
      listen: async ({ host, port }, accept) => this.#listen(station, { host, port }, accept),
      connect: (address) => this.#connect(station, address.host),
    }
  }

  #listen(station: Station, address: Address, accept: Accept): Listener {
    // A crashed run must not replace the listener of the next run.
    if (station.life.isOver) throw new QuorateError('cancelled', 'this node has crashed')
    const listener = { station, accept }
    this.#listeners.set(address.host, listener)
    const close = (): void => {
      if (this.#listeners.get(address.host) === listener) this.#listeners.delete(address.host)
    }
    station.life.onEnd(close)
    return { address, close: async () => close() }
  }

  /** Connects to a node. Across a cut it waits for the heal: after a failure, the node would back off for up to two seconds. */
  #connect(from: Station, host: string): Promise<Connection> {
    if (from.life.isOver) return Promise.reject(new QuorateError('connect-failed', 'this node has crashed'))
    return new Promise((resolve, reject) => {
      const refuse = (): void =>
        reject(new QuorateError('connect-failed', `connect to ${host}: nobody listens there`))
      const removeListener = from.life.onEnd(refuse)
      this.later(from.name, host, () => {
        const listener = this.#listeners.get(host)
        this.later(host, from.name, () => {
          removeListener()
          if (from.life.isOver) return
          if (listener === undefined || listener.station.life.isOver) {
            from.life.deliver(refuse)
            return
          }
          const [own, other] = connectionBetween(this, from, listener.station)
          from.life.deliver(() => resolve(own))
          listener.station.life.deliver(() => listener.accept(other))
        })
      })
    })
  }
}

function directionOf(from: string, to: string): string {
  return `${from} to ${to}`
}

function connectionBetween(
  network: PeerNetwork,
  one: Station,
  other: Station,
): [PeerConnection, PeerConnection] {
  const first = new PeerConnection(network, one, other.name)
  const second = new PeerConnection(network, other, one.name)
  first.join(second)
  second.join(first)
  return [first, second]
}

/** One end of a connection. */
class PeerConnection implements Connection {
  readonly remote: string
  readonly #network: PeerNetwork
  readonly #station: Station
  readonly #removeListener: () => void
  #other: PeerConnection | undefined
  #handlers: ConnectionHandlers | undefined
  /** Received bytes that were not read yet. `undefined` stands for the end. */
  readonly #arrived: (Uint8Array | undefined)[] = []
  #isReading = true
  #isBlocked = false
  /** True once this side has ended the connection, or knows that the other one has. */
  #isOver = false
  /** Bytes that were written, and not yet read by the other side. */
  bufferedBytes = 0

  constructor(network: PeerNetwork, station: Station, remote: string) {
    this.#network = network
    this.#station = station
    this.remote = remote
    this.#removeListener = station.life.onEnd(() => this.destroy())
  }

  join(other: PeerConnection): void {
    this.#other = other
  }

  setHandlers(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'handlers of a connection are set once')
    this.#handlers = handlers
    setImmediate(() => this.#read())
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isOver) return true
    // The receiver may keep its bytes, and the sender may use the memory of `bytes` again.
    const copy = copyBytes(bytes)
    this.bufferedBytes += copy.length
    this.#send(copy)
    if (this.bufferedBytes > waitingBytesMax) this.#isBlocked = true
    return !this.#isBlocked
  }

  pauseReading(): void {
    this.#isReading = false
  }

  resumeReading(): void {
    this.#isReading = true
    setImmediate(() => this.#read())
  }

  end(): void {
    this.#endWith('ended')
  }

  /** Unlike on a real network, bytes that were sent before still arrive. */
  destroy(): void {
    this.#endWith('destroyed')
  }

  #endWith(reason: string): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#send(undefined)
    setImmediate(() => this.#station.life.deliver(() => this.#closed(reason)))
  }

  /** Sends bytes or the end. They arrive in order, because each piece takes one turn or waits for the same cut. */
  #send(piece: Uint8Array | undefined): void {
    const other = this.#other
    if (other === undefined) return
    this.#network.later(this.#station.name, other.#station.name, () => {
      other.#arrived.push(piece)
      other.#read()
    })
  }

  #read(): void {
    if (!this.#isReading || this.#handlers === undefined) return
    for (const piece of this.#arrived.splice(0)) this.#station.life.deliver(() => this.#receive(piece))
  }

  #receive(piece: Uint8Array | undefined): void {
    if (this.#isOver) return
    if (piece === undefined) {
      this.#isOver = true
      this.#closed('closed by the other side')
      return
    }
    this.#other?.wasRead(piece.length)
    this.#handlers?.onData(piece)
  }

  wasRead(bytes: number): void {
    this.bufferedBytes -= bytes
    if (!this.#isBlocked || this.bufferedBytes > waitingBytesMax / 2) return
    this.#isBlocked = false
    setImmediate(() =>
      this.#station.life.deliver(() => {
        if (!this.#isOver) this.#handlers?.onDrain()
      }),
    )
  }

  #closed(reason: string): void {
    this.#removeListener()
    this.#handlers?.onClose(reason)
  }
}
