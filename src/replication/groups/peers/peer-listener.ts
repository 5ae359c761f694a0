import type { Address, Connection, Listener, Logger, Network, Time, Timer } from '../../../base/io/index.ts'
import {
  type ClusterId,
  formatId,
  isQuorateError,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import {
  decodeHello,
  decodePeerMessage,
  decodeWhoAmI,
  encodeHelloResponse,
  encodeNotFounded,
  encodePeerMessage,
  encodeYouAre,
  FrameReader,
  frameClass,
  framesOf,
  type Hello,
  type NotFounded,
  outdatedPeerText,
  type PeerMessage,
  peerMessagesVersion,
  type Refusal,
  sentMsOf,
  type WhoAmI,
  type YouAre,
} from '../wire/index.ts'
import { OutdatedPeers } from './outdated-peers.ts'
import { TransitWatch } from './transit-watch.ts'

export interface PeerListenerOptions {
  readonly network: Network
  readonly time: Time
  readonly logger: Logger
  readonly addresses: readonly Address[]
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  readonly directoryId: bigint
  readonly messageBytesMax: number
  readonly helloTimeoutMs: number
  /** A connection on which no message arrives for this long is closed. Peers send pings, so only a lost peer is silent. */
  readonly idleTimeoutMs: number
  /** Why this peer is refused; undefined if it is accepted. The listener has already checked the cluster and both ids. */
  refusalOf(hello: Hello): Refusal | undefined
  /** The peer was accepted, and its messages follow. */
  onAccepted(hello: Hello): void
  onPing?(from: NodeId): void
  /** A connection from an accepted peer ended. */
  onClosed(from: NodeId): void
  /**
   * The member with these peer URLs; undefined if there is none. Rejects with `handshake-refused` if the node may not join, and
   * with another error if this node cannot find out now.
   */
  identify(request: WhoAmI): Promise<YouAre | NotFounded | undefined>
  /** `isHeldUp`: the message has a send time, and a partition or a stall of this node has delayed it. */
  onMessage(from: NodeId, group: number, message: PeerMessage, isHeldUp: boolean): void
}

const checksPerIdleTimeout = 10
export const connectionsMax = 256
/** The size limit of a hello. It is small, because the sender is still unknown. */
export const helloBytesMax: number = 64 * 1024
/** The first byte of a connection with TLS. */
const tlsHandshakeType = 22
const pongFrames = controlFrames(encodePeerMessage({ kind: 'pong' }))

export interface PeerListener {
  /** Whether a connection from this peer is open. */
  isConnected(from: NodeId): boolean
  close(): Promise<void>
}

/** Accepts the connections on which peers send to this node, at all addresses. Errors: `address-in-use`, `address-invalid`. */
export async function listenForPeers(options: PeerListenerOptions): Promise<PeerListener> {
  const incoming = new Set<IncomingPeer>()
  const outdated = new OutdatedPeers(options.time)
  const accept = (connection: Connection): void => {
    if (incoming.size >= connectionsMax) {
      options.logger.log('warn', 'peer-connection-refused', {
        remote: connection.remote,
        cause: 'too many connections',
      })
      connection.destroy()
      return
    }
    const peer = new IncomingPeer(options, connection, incoming, outdated)
    incoming.add(peer)
  }
  const closeAll = await listenAtAll(options.network, options.addresses, accept)
  return {
    isConnected: (from) => [...incoming].some((peer) => peer.from === from),
    async close() {
      await closeAll()
      for (const peer of incoming) peer.close('shutdown')
    },
  }
}

/** Listens at all addresses or at none. Resolves with a function that closes the listeners. */
export async function listenAtAll(
  network: Network,
  addresses: readonly Address[],
  accept: (connection: Connection) => void,
): Promise<() => Promise<void>> {
  const listeners: Listener[] = []
  const closeAll = async (): Promise<void> => {
    for (const listener of listeners) await listener.close()
  }
  try {
    for (const address of addresses) listeners.push(await network.listen(address, accept))
  } catch (error) {
    await closeAll()
    throw error
  }
  return closeAll
}

/** One accepted connection. */
class IncomingPeer {
  readonly #options: PeerListenerOptions
  readonly #connection: Connection
  readonly #all: Set<IncomingPeer>
  readonly #outdated: OutdatedPeers
  readonly #reader: FrameReader
  readonly #transit = new TransitWatch()
  /** Undefined until the peer is accepted. */
  #hello: Hello | undefined
  #hasFirstMessage = false
  /** Checks since the peer last sent something. A pause of this process counts as one, however long it is. */
  #silentChecks = 0
  #isClosed = false
  #silenceTimer: Timer | undefined
  /** The peer does not read its pongs, so no more pongs are sent until the connection drains. */
  #isBlocked = false

  constructor(
    options: PeerListenerOptions,
    connection: Connection,
    all: Set<IncomingPeer>,
    outdated: OutdatedPeers,
  ) {
    this.#options = options
    this.#connection = connection
    this.#all = all
    this.#outdated = outdated
    this.#reader = new FrameReader(helloBytesMax)
    connection.setHandlers({
      onData: (bytes) => this.#received(bytes),
      onDrain: () => {
        this.#isBlocked = false
      },
      onClose: () => this.#forget(),
    })
    this.#watchSilence(options.helloTimeoutMs)
  }

  /** Undefined until the peer is accepted. */
  get from(): NodeId | undefined {
    return this.#hello?.from
  }

  close(cause: string): void {
    if (this.#isClosed) return
    if (cause !== 'shutdown') {
      const peer = this.#hello === undefined ? undefined : formatId(this.#hello.from)
      this.#options.logger.log('warn', 'peer-connection-closed', {
        remote: this.#connection.remote,
        peer,
        cause,
      })
    }
    this.#forget()
    this.#connection.destroy()
  }

  #forget(): void {
    this.#isClosed = true
    this.#silenceTimer?.cancel()
    if (this.#all.delete(this) && this.#hello !== undefined) this.#options.onClosed(this.#hello.from)
  }

  #watchSilence(timeoutMs: number): void {
    const { time, idleTimeoutMs } = this.#options
    this.#silenceTimer = time.startTimer(timeoutMs, () => {
      if (this.#hello === undefined) this.close('no hello arrived in time')
      else if (++this.#silentChecks > checksPerIdleTimeout) this.close('no message arrived for too long')
      else this.#watchSilence(idleTimeoutMs / checksPerIdleTimeout)
    })
  }

  #received(bytes: Uint8Array): void {
    if (this.#isClosed) return
    try {
      this.#silentChecks = 0
      this.#transit.heard(this.#options.time.monotonicMs())
      for (const message of this.#reader.push(bytes)) {
        if (this.#isClosed) return
        this.#handle(message.group, message.payload)
      }
      if (!this.#reader.hasView) this.#connection.free?.(bytes)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      const isTls = this.#hello === undefined && bytes[0] === tlsHandshakeType
      this.close(isTls ? 'the peer uses https, but this member listens with http' : error.message)
    }
  }

  #handle(group: number, payload: Uint8Array): void {
    if (this.#hello === undefined) {
      const request = decodeWhoAmI(payload)
      if (request === undefined) this.#respondToHello(decodeHello(payload))
      else {
        this.#identify(request).catch((error: unknown) => {
          if (!isQuorateError(error)) throw error
          if (error.code !== 'handshake-refused') this.close(error.message)
          else if (!this.#isClosed) this.#endWith(refusalWith(error.message))
        })
      }
      return
    }
    const { from } = this.#hello
    const message = decodePeerMessage(payload, { from, to: this.#options.nodeId })
    const sentMs = sentMsOf(payload)
    if (!this.#hasFirstMessage && sentMs === undefined) {
      this.#outdated.add(from)
      throw new QuorateError('handshake-refused', outdatedPeerText(from))
    }
    this.#hasFirstMessage = true
    const isHeldUp = sentMs !== undefined && this.#transit.wasHeldUp(sentMs)
    if (message.kind === 'logPositions') this.#options.onMessage(from, group, message, isHeldUp)
    if (message.kind === 'ping' || message.kind === 'logPositions') {
      this.#options.onPing?.(from)
      // A member may be removed after its hello. When it dials again, the response to its hello tells it the reason.
      const refusal = this.#options.refusalOf(this.#hello)
      if (refusal !== undefined) {
        this.close(refusal.text)
        return
      }
      if (this.#isBlocked) return
      for (const frame of pongFrames) this.#isBlocked = !this.#connection.write(frame)
    } else this.#options.onMessage(from, group, message, isHeldUp)
  }

  async #identify(request: WhoAmI): Promise<void> {
    const found = await this.#options.identify(request)
    if (this.#isClosed) return
    const text = `no member was added with the peer URLs ${request.peerUrls.join(',')}`
    if (found === undefined) this.#endWith(refusalWith(text))
    else this.#endWith('nodeId' in found ? encodeYouAre(found) : encodeNotFounded(found))
  }

  #respondToHello(hello: Hello): void {
    const { logger, directoryId, messageBytesMax, onAccepted } = this.#options
    const refusal = this.#refusalOf(hello)
    if (refusal !== undefined) {
      const peer = formatId(hello.from)
      logger.log('warn', 'peer-refused', { peer, remote: this.#connection.remote, cause: refusal.text })
      this.#endWith(encodeHelloResponse({ kind: 'refused', ...refusal }))
      return
    }
    this.#send(encodeHelloResponse({ kind: 'welcome', directoryId, messagesVersion: peerMessagesVersion }))
    this.#hello = hello
    // Messages that are still on an older connection of this peer must not arrive after those of the new one.
    for (const other of this.#all)
      if (other !== this && other.from === hello.from) other.close('replaced by a newer connection')
    onAccepted(hello)
    this.#reader.allow(messageBytesMax)
  }

  #send(payload: Uint8Array): void {
    for (const frame of controlFrames(payload)) this.#connection.write(frame)
  }

  #endWith(payload: Uint8Array): void {
    this.#send(payload)
    this.#forget()
    this.#connection.end()
  }

  #refusalOf(hello: Hello): Refusal | undefined {
    const { clusterId, nodeId } = this.#options
    if (hello.clusterId !== clusterId) {
      const text = `this is cluster ${formatId(clusterId)}, but the peer belongs to ${formatId(hello.clusterId)}`
      const cause =
        'they were restored from different backups, or first started with different --initial-cluster flags'
      return { reason: 'cluster', text: `${text}; probably ${cause}` }
    }
    if (hello.to !== nodeId) {
      return {
        reason: 'identity',
        text: `this is member ${formatId(nodeId)}, but the peer looks for ${formatId(hello.to)}`,
      }
    }
    if (hello.from === nodeId) {
      throw new QuorateError('handshake-refused', 'the peer uses the id of this member')
    }
    if (this.#outdated.has(hello.from)) return { reason: 'version', text: outdatedPeerText(hello.from) }
    return this.#options.refusalOf(hello)
  }
}

function refusalWith(text: string): Uint8Array {
  return encodeHelloResponse({ kind: 'refused', reason: 'identity', text })
}

function controlFrames(payload: Uint8Array): Uint8Array[] {
  return framesOf({ frameClass: frameClass.control, group: 0, payload })
}
