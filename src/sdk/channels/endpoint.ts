import { isIP } from 'node:net'
import type { Address, DatagramSocket, Datagrams, Entropy, Time, Timer } from '../../base/io/index.ts'
import { bytesFromHex, hexFromBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type Body, datagramVersion, readDatagram, senderOf, writeDatagram } from '../replay/index.ts'
import { decrypt, encrypt, keyOf } from './cipher.ts'

const idBytes = 8
const secretBytes = 32
const sweepMs = 1_000
const silentMs = 10_000
/** A registered peer that was never heard is reported after this time. The lease of a dead program has expired by then. */
const unreachableMs = 15_000
/** Departed peers to remember. A peer that returns continues where it was, and replays of its old datagrams are detected. */
const departedMax = 10_000
/** The limit of peers, because a message costs a datagram for each subscriber. Further peers wait for a free slot. */
const peersMax = 256

/** The node or client whose channels these are. */
export interface ChannelOwner {
  readonly recipes: {
    register(name: string, description: unknown, options: { readonly id: string }): Promise<Registration>
    follow(prefix: string): Promise<Listing>
  }
  /** Aborted when the owner is about to close. */
  readonly closing: AbortSignal
  /** Hosts of the cluster. The default local address is the source address of the route to the first routable host. */
  readonly hosts: readonly string[]
  /** This field and the following ones default to those of the real machine. */
  readonly time?: Time
  readonly entropy?: Entropy
  readonly datagrams?: Datagrams
  warn?(text: string): void
}

/** `Registration` and `Listing` repeat parts of sdk/recipes. An import would be a cycle: the recipes import this module. */
interface Registration {
  readonly signal: AbortSignal
  release(): Promise<void>
}

interface Listing extends ReadonlyMap<string, string> {
  readonly signal: AbortSignal
  onChange(listener: (change: { readonly key: string; readonly value: string | undefined }) => void): unknown
  close(): void
}

/** The registration of a program. */
interface Entry {
  readonly address: Address
  readonly secret: Uint8Array
  readonly version: unknown
}

export interface Place {
  readonly owner: Required<ChannelOwner>
  readonly name: string
  readonly host: string | undefined
}

/** A program on the other side. */
export interface Peer<State> {
  readonly state: State
  readonly address: Address
  readonly sendKey: Uint8Array
  readonly receiveKey: Uint8Array
  /** The counter of the newest datagram from this peer, or 0 if none has arrived. */
  counter: number
  heardMs: number
  isListed: boolean
  /** True if its registration is gone and it has been silent since. A peer that is still heard has only lost its lease. */
  seemsGone: boolean
  isReported: boolean
}

/** What differs between a publisher and a subscriber. */
export interface Side<State> {
  readonly role: 'publishers' | 'subscribers'
  /** Returns the state for a new peer. */
  meet(id: string): State
  /** A datagram that is not `isNewest` is late or a replay, and must get no answer. */
  receive(peer: Peer<State>, body: Body, isNewest: boolean): void
  /** Called after a peer has come or gone, and every second. */
  changed(): void
  silent?(peer: Peer<State>): void
}

/** The socket and the registration of a publisher or subscriber, and its peers. */
export class Endpoint<State> {
  readonly id: string
  /** The peers that are registered or were heard lately, by id. */
  readonly peers: Map<string, Peer<State>> = new Map()
  readonly #place: Place
  readonly #side: Side<State>
  readonly #secret: Uint8Array
  readonly #departed = new Map<string, Peer<State>>()
  /** Registered peers beyond `peersMax`, which wait for a slot: the text of each registration, by id. */
  readonly #queued = new Map<string, string>()
  readonly #over = new AbortController()
  readonly #waiting = new Set<() => void>()
  #socket: DatagramSocket | undefined
  #registration: Registration | undefined
  #listed: Listing | undefined
  #sweep: Timer | undefined
  #counter = 0
  #isFullReported = false

  constructor(place: Place, side: Side<State>) {
    const random = new Uint8Array(idBytes + secretBytes)
    place.owner.entropy.fill(random)
    this.id = hexFromBytes(random.subarray(0, idBytes))
    this.#secret = random.subarray(idBytes)
    this.#place = place
    this.#side = side
  }

  /** Aborted with `stopped` after a close, or with the error that has ended the registration or the watch. */
  get signal(): AbortSignal {
    return this.#over.signal
  }

  /**
   * Binds the socket, registers, and follows the other side. Errors: `address-invalid`, `overloaded` if the other side has too
   * many programs, and those of the key store.
   */
  async open(): Promise<void> {
    const { owner, name, host } = this.#place
    const { role } = this.#side
    const prefix = `${name}/${this.#others}/`
    try {
      this.#socket = await owner.datagrams.open(host ?? (await routedHost(owner)), (bytes) =>
        this.#receive(bytes),
      )
      const entry = { ...this.#socket.address, secret: hexFromBytes(this.#secret), version: datagramVersion }
      this.#registration = await owner.recipes.register(`${name}/${role}`, entry, { id: this.id })
      this.#listed = await owner.recipes.follow(prefix)
      if (this.#listed.size > peersMax) throw new QuorateError('overloaded', this.#fullText)
    } catch (error) {
      await this.close()
      throw error
    }
    for (const source of [owner.closing, this.#registration.signal, this.#listed.signal]) {
      const end = (): void => void this.close(owner.closing.aborted ? undefined : source.reason)
      if (source.aborted) end()
      else source.addEventListener('abort', end, { signal: this.signal })
    }
    this.signal.throwIfAborted()
    for (const [key, text] of this.#listed) this.#list(key.slice(prefix.length), text)
    this.#listed.onChange(({ key, value }) => {
      this.#list(key.slice(prefix.length), value)
      this.#changed()
    })
    this.#look()
  }

  send({ sendKey, address }: Peer<State>, body: Body): void {
    const bytes = writeDatagram({ sender: this.id, counter: ++this.#counter, body })
    this.#socket?.send(encrypt(sendKey, bytes), address)
  }

  /** Resolves when `holds` is true for each peer that does not seem gone, or after `limitMs`, or when the endpoint closes. */
  async until(holds: (peer: Peer<State>) => boolean, limitMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const check = (): void => {
      if (this.signal.aborted || [...this.peers.values()].every((peer) => peer.seemsGone || holds(peer)))
        resolve()
    }
    const timer = this.#place.owner.time.startTimer(limitMs, resolve)
    this.#waiting.add(check)
    check()
    await promise
    this.#waiting.delete(check)
    timer.cancel()
  }

  async close(
    reason: unknown = new QuorateError('stopped', `channel ${this.#place.name} is closed`),
  ): Promise<void> {
    if (this.signal.aborted) return
    this.#over.abort(reason)
    this.#sweep?.cancel()
    this.#socket?.close()
    this.#listed?.close()
    for (const check of this.#waiting) check()
    await this.#registration?.release()
  }

  get #others(): string {
    return this.#side.role === 'publishers' ? 'subscribers' : 'publishers'
  }

  get #fullText(): string {
    return `channel ${this.#place.name} has more than ${peersMax} ${this.#others}, which is the limit`
  }

  #list(id: string, text: string | undefined): void {
    this.#queued.delete(id)
    if (!this.peers.has(id) && (text === undefined || !this.#makePlace())) {
      if (text !== undefined) this.#queued.set(id, text)
      return
    }
    const peer = this.peers.get(id) ?? this.#departed.get(id) ?? this.#meet(id, text)
    if (peer === undefined) return
    peer.isListed = text !== undefined
    peer.seemsGone = !peer.isListed
    this.#departed.delete(id)
    this.peers.set(id, peer)
  }

  /** Frees a slot for a new peer if necessary, by removing a peer that seems gone. Returns false if there is none. */
  #makePlace(): boolean {
    if (this.peers.size < peersMax) return true
    // The oldest such peer is removed, so that late datagrams of newer ones are still accepted.
    for (const [id, peer] of this.peers) {
      if (!peer.seemsGone) continue
      this.#side.silent?.(peer)
      this.#depart(id, peer)
      return true
    }
    return false
  }

  #depart(id: string, peer: Peer<State>): void {
    this.peers.delete(id)
    this.#departed.set(id, peer)
    const [oldest = id] = this.#departed.keys()
    if (this.#departed.size > departedMax) this.#departed.delete(oldest)
  }

  /** Creates a peer from its registration. Returns undefined if that is malformed or has another datagram version. */
  #meet(id: string, text: string | undefined): Peer<State> | undefined {
    const entry = /^[\da-f]{16}$/.test(id) ? readEntry(text ?? '') : undefined
    if (entry === undefined) return undefined
    if (entry.version !== datagramVersion) {
      const { owner, name } = this.#place
      const where = `${entry.address.host} port ${entry.address.port}`
      owner.warn(
        `channel ${name}: the program at ${where} is left out, because its datagrams have another version`,
      )
      return undefined
    }
    return {
      state: this.#side.meet(id),
      address: entry.address,
      counter: 0,
      isListed: true,
      seemsGone: false,
      isReported: false,
      sendKey: keyOf({ sender: this.#secret, receiver: entry.secret }),
      receiveKey: keyOf({ sender: entry.secret, receiver: this.#secret }),
      heardMs: this.#place.owner.time.monotonicMs(),
    }
  }

  #receive(bytes: Uint8Array): void {
    const peer = this.peers.get(senderOf(bytes))
    if (peer === undefined) return
    const clear = decrypt(peer.receiveKey, bytes)
    const datagram = clear && readDatagram(clear)
    if (datagram === undefined) return
    const isNewest = datagram.counter > peer.counter
    if (isNewest) {
      peer.counter = datagram.counter
      peer.seemsGone = false
      peer.heardMs = this.#place.owner.time.monotonicMs()
    }
    this.#side.receive(peer, datagram.body, isNewest)
    for (const check of this.#waiting) check()
  }

  #look(): void {
    const { owner, name } = this.#place
    for (const [id, peer] of this.peers) {
      const quietMs = owner.time.monotonicMs() - peer.heardMs
      if (quietMs < silentMs) continue
      this.#side.silent?.(peer)
      if (!peer.isListed) this.#depart(id, peer)
      else if (peer.counter === 0 && quietMs >= unreachableMs && !peer.isReported) {
        peer.isReported = true
        const [from, to] = [peer.address, this.#socket?.address].map(
          (each) => `${each?.host} port ${each?.port}`,
        )
        const causes = `firewalls, the option host and the limit of ${peersMax} ${this.#side.role}`
        owner.warn(`channel ${name}: no datagram gets from ${from} to ${to}; check ${causes}`)
      }
    }
    for (const [id, text] of this.#queued) {
      if (!this.#makePlace()) break
      this.#list(id, text)
    }
    if (this.#queued.size > 0 && !this.#isFullReported) owner.warn(`${this.#fullText}; the newest wait`)
    this.#isFullReported = this.#queued.size > 0
    this.#changed()
    this.#sweep = owner.time.startTimer(sweepMs, () => this.#look())
  }

  #changed(): void {
    this.#side.changed()
    for (const check of this.#waiting) check()
  }
}

async function routedHost({ datagrams, hosts }: Place['owner']): Promise<string> {
  for (const [i, host] of hosts.entries()) {
    try {
      return await datagrams.sourceFor(host)
    } catch (error) {
      if (!isQuorateError(error) || i === hosts.length - 1) throw error
    }
  }
  return '127.0.0.1'
}

function readEntry(text: string): Entry | undefined {
  try {
    const { host, port, secret, version } = JSON.parse(text)
    const isAddress =
      typeof host === 'string' && isIP(host) !== 0 && Number.isInteger(port) && port > 0 && port < 65_536
    return isAddress && /^[\da-f]{64}$/.test(secret)
      ? { address: { host, port }, secret: bytesFromHex(secret), version }
      : undefined
  } catch {
    return undefined
  }
}
