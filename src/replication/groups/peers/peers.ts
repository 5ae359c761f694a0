import { type Address, isLoopback, type Logger, withoutRepeats } from '../../../base/io/index.ts'
import {
  emptyBytes,
  formatId,
  isQuorateError,
  type NodeId,
  noNode,
  QuorateError,
  type SeededRandom,
} from '../../../base/util/index.ts'
import { RpcEndpoint } from '../calls/index.ts'
import type {
  CallOptions,
  JoinRequest,
  NodeOptions,
  OutsideMember,
  OutsideMembers,
} from '../contract/index.ts'
import type { Identity, OldCopyWatch } from '../directory/index.ts'
import { ContactWatch, type GroupHost, type Quorum } from '../host/index.ts'
import {
  decodeMemberList,
  encodeMemberList,
  findByUrls,
  findMember,
  findPeer,
  type MemberChanges,
  type MemberList,
  type MemberRecord,
} from '../membership/index.ts'
import {
  dialledAddresses,
  type Hello,
  type NotFounded,
  normalizeUrl,
  type PeerMessage,
  parseAddress,
  type Refusal,
  urlOf,
  type WhoAmI,
  type YouAre,
} from '../wire/index.ts'
import { askWhoIAm } from './join.ts'
import { KnownDirectories } from './known-directories.ts'
import { PeerChannel } from './peer-channel.ts'
import { listenForPeers, type PeerListener } from './peer-listener.ts'

/** Node-to-node RPCs carry this group number in their frames. They never enter that group. */
const rpcGroup = 0
const messageBytesMax = 64 * 1024 * 1024
const queueBytesMax = 64 * 1024 * 1024
const helloTimeoutMs = 5_000
/** A connection to a member outside group 0 is opened when it is needed, and closed after this time without use. */
const unusedMsMax = 60_000
const forwardTimeoutMs = 10_000
/** A timeout with which `askWhoIAm` makes only one attempt: it is less than the pause between two. */
const oneAttemptMs = 100
/** Limit of the addresses that are kept from hellos. */
const reportedAddressesMax = 64

/** The part of group 0 that `Peers` needs. Group 0 replicates the member list. */
export interface MemberSource {
  readonly leader: NodeId
  readonly term: number
  /** The list as of the last applied entry. */
  readonly appliedMembers: MemberList
  readonly removedMembers: readonly NodeId[]
  readonly changes: Pick<MemberChanges, 'confirmOwnRemoval'>
  readBarrier(options: CallOptions): Promise<void>
}

interface UnreachedPeer {
  readonly id: NodeId
  readonly ms: number
  readonly urls: readonly string[]
  readonly cause: string
}

export interface PeersOptions {
  readonly node: Pick<
    NodeOptions<unknown>,
    | 'network'
    | 'time'
    | 'logger'
    | 'maybe'
    | 'peerUrls'
    | 'listenPeerAddresses'
    | 'initialCluster'
    | 'dialAddresses'
    | 'limits'
    | 'arePeersChecked'
    | 'joinAddresses'
  >
  readonly identity: Identity
  readonly random: SeededRandom
  readonly groups: GroupHost
  /** The list from the first start. It is used until group 0 has a newer one. */
  readonly members: MemberList
  /** The node must stop: the cluster refuses it for good, or an RPC handler has a bug. */
  failed(error: unknown): void
}

/**
 * The connections between this node and the other members. All groups share them. This node sends on the connections that it
 * dialled (`PeerChannel`) and receives on those that it accepted (`PeerListener`).
 *
 * The member list says which peers exist, where they listen, and which data directory belongs to each of them.
 */
export class Peers {
  readonly rpc: RpcEndpoint
  /** Undefined until the log is open. */
  oldCopy: Pick<OldCopyWatch, 'messageFor' | 'received'> | undefined
  /** Called when messages can be sent to a peer, also after each reconnection. */
  onConnected: ((peer: NodeId) => void) | undefined
  readonly #options: PeersOptions
  readonly #channels = new Map<NodeId, PeerChannel>()
  readonly #knownDirectories = new KnownDirectories()
  /** A logger that demotes repeated lines, for causes that remain while peers try again and again. */
  readonly #quietLogger: Logger
  /** Addresses from the hellos of peers and from `seekMembers`, newest last. */
  readonly #reportedAddresses = new Map<NodeId, readonly Address[]>()
  /** The newest list in the log, committed or not. */
  #members: MemberList
  #source: MemberSource | undefined
  #listener: PeerListener | undefined
  #isClosed = false
  /** The members that were last passed to `reach`. Before that, those that a data member knew when it joined. */
  outside: OutsideMembers = { members: [], removed: [] }
  #outsideById = new Map<NodeId, OutsideMember>()
  /**
   * The peer URLs in the last hello of each outside member. Only they have its new address if it has moved while group 0 is down.
   */
  readonly #outsideUrls = new Map<NodeId, readonly string[]>()
  /** The channels that close when they are not used. */
  readonly #temporary = new WeakSet<PeerChannel>()
  #admit: ((request: JoinRequest) => Promise<void>) | undefined
  /** When other members first called this one removed while it had no leader. */
  #refusedSinceMs: number | undefined
  readonly #contact: ContactWatch

  constructor(options: PeersOptions) {
    this.#options = options
    this.#members = options.members
    this.#quietLogger = withoutRepeats(options.node.logger, options.node.time)
    this.rpc = new RpcEndpoint({
      ...options.node,
      seed: options.random.nextU32(),
      send: (to, message) => this.send(to, rpcGroup, message),
      failed: options.failed,
    })
    this.#contact = new ContactWatch({
      time: options.node.time,
      tickMs: options.node.limits.tickMs,
      pingIntervalMs: this.#pingIntervalMs(),
      sharesMachine: options.node.peerUrls.map(parseAddress).every(isLoopback),
      quorums: () => this.#quorums(),
      hasPeers: () => this.#channels.size > 0,
      isSilent: (id) => this.#channels.get(id)?.isSilent === true,
      isConnected: (id) => this.#channels.get(id)?.isOpen === true,
    })
    options.groups.onTick = () => this.#contact.tick()
  }

  /** Accepts connections from now on. Errors: `address-in-use`, `address-invalid`. */
  async listen(source: MemberSource): Promise<void> {
    this.#source = source
    const { node, identity, groups } = this.#options
    const { network, time, listenPeerAddresses: addresses } = node
    if (addresses.length === 0) return
    const { clusterId, nodeId, directoryId } = identity
    this.#listener = await listenForPeers({
      network,
      time,
      logger: this.#quietLogger,
      addresses,
      clusterId,
      nodeId,
      directoryId,
      messageBytesMax,
      helloTimeoutMs,
      idleTimeoutMs: 10 * this.#electionMs(),
      refusalOf: (hello) => this.#refusalOf(hello),
      onAccepted: (hello) => this.#accepted(hello),
      onPing: (from) => this.#contact.pinged(from),
      onClosed: (from) => this.#connectionEnded(from),
      identify: (request) => this.#identify(request, source),
      onMessage: (from, group, message, isHeldUp) => {
        const refusal = isHeldUp ? refusalOfHeldUp(message) : undefined
        if (refusal !== undefined) {
          this.send(from, group, refusal)
          return
        }
        const isRpc = message.kind === 'rpcRequest' || message.kind === 'rpcResponse'
        if (message.kind === 'forwardInTerm') this.#channels.get(from)?.notices.peerForwarded()
        if (isRpc && group === rpcGroup) this.rpc.receive(from, message)
        else if (message.kind === 'logPositions') this.oldCopy?.received(from, message)
        else groups.receive(from, group, message)
      },
    })
  }

  /** Connects to the members of this list, and closes the connections to all others. */
  update(members: MemberList): void {
    this.#members = members
    for (const id of members.removed) this.#reportedAddresses.delete(id)
    this.#keepChannels()
  }

  /** Connects to these members outside group 0, at once or when there is something to send, and refuses the removed ones. */
  reach(outside: OutsideMembers): void {
    this.outside = outside
    const reachable = outside.members.filter(({ peerUrls }) => peerUrls.length > 0)
    this.#outsideById = new Map(reachable.map((member) => [member.id, member]))
    for (const id of this.#outsideUrls.keys()) if (!this.#outsideById.has(id)) this.#outsideUrls.delete(id)
    for (const id of [...outside.removed, ...outside.members.map((member) => member.id)])
      this.#reportedAddresses.delete(id)
    this.#keepChannels()
  }

  /** Peers of this cluster that this node has heard of, and that were not in the last `reach`. */
  get reportedPeers(): readonly NodeId[] {
    return [...this.#reportedAddresses.keys()]
  }

  /** The data directory of a member of this node's group 0. 0n until that member has published it. */
  directoryOf(id: NodeId): bigint {
    return findPeer(this.#members, id)?.directoryId ?? 0n
  }

  /**
   * Asks once at each of `joinAddresses` for the members of group 0, and connects to them if they are of this cluster. Resolves
   * with the addresses of other clusters.
   */
  async seekMembers(): Promise<readonly string[]> {
    const { node, identity } = this.#options
    const { network, time, joinAddresses = [] } = node
    const foreign: string[] = []
    for (const address of joinAddresses) {
      const asked = urlOf(address)
      try {
        // This only asks which member has that URL. A request to join would not be harmless: another cluster might grant it.
        const request = { peerUrls: [asked] }
        const response = await askWhoIAm({
          network,
          time,
          addresses: [address],
          request,
          timeoutMs: oneAttemptMs,
        })
        if (this.#isClosed) break
        const { members } = decodeMemberList(response.members)
        // A cluster that was created again with the same flags has the same ids, but other data directories.
        const isCreatedAgain = members.some(
          ({ id, directoryId }) => directoryId !== 0n && !this.#admitsOutside(id, directoryId),
        )
        if (response.clusterId !== identity.clusterId || isCreatedAgain) {
          foreign.push(asked)
          this.#quietLogger.log('warn', 'join-address-of-other-cluster', {
            asked,
            cluster: formatId(response.clusterId),
          })
          continue
        }
        for (const { id, peerUrls } of members) {
          if (!this.outside.removed.includes(id)) this.#report(id, peerUrls)
        }
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (this.#isClosed) break
        this.#quietLogger.log('info', 'join-address-failed', { asked, cause: error.message })
      }
    }
    return foreign
  }

  /** `admit` decides about nodes that want to join as data members. Its error `handshake-refused` is sent to them. */
  admitWith(admit: (request: JoinRequest) => Promise<void>): void {
    this.#admit = admit
  }

  /** Returns false if the message was dropped. Raft retransmits. */
  send(to: NodeId, group: number, message: PeerMessage): boolean {
    return (this.#channels.get(to) ?? this.#openOutside(to))?.send(group, message) === true
  }

  #outsideMember(id: NodeId): OutsideMember | undefined {
    return this.#outsideById.get(id)
  }

  #admitsOutside(id: NodeId, directoryId: bigint): boolean {
    const known = this.#outsideMember(id)?.directoryId ?? 0n
    return known === 0n || known === directoryId
  }

  #openOutside(id: NodeId): PeerChannel | undefined {
    if (this.#isClosed || id === this.#options.identity.nodeId || this.#outsideMember(id) === undefined)
      return undefined
    const channel = this.#dial(id, unusedMsMax)
    this.#temporary.add(channel)
    this.#channels.set(id, channel)
    return channel
  }

  /** Whether this node keeps a channel to the peer. The channel may be disconnected. */
  hasChannel(id: NodeId): boolean {
    return this.#channels.has(id)
  }

  unreachableMs(id: NodeId): number {
    return this.#channels.get(id)?.unreachableMs ?? 0
  }

  /** The peers that this node has tried to reach for at least this long. */
  unreached(msMin: number): UnreachedPeer[] {
    return [...this.#channels].flatMap(([id, { unreachableMs: ms, lastFailure: cause }]) =>
      ms < msMin ? [] : [{ id, ms, cause, urls: this.#addressesOf(id).map(urlOf) }],
    )
  }

  /** Whether both connections with this peer are open, so that a request gets its response. */
  isInContact(id: NodeId): boolean {
    return this.#channels.get(id)?.isOpen === true && this.#listener?.isConnected(id) === true
  }

  /** Closes all outgoing connections. */
  disconnect(): void {
    this.#isClosed = true
    this.rpc.stop('this node is stopped')
    for (const channel of this.#channels.values()) channel.close()
    this.#channels.clear()
  }

  async close(): Promise<void> {
    this.disconnect()
    await this.#listener?.close()
  }

  *#quorums(): Iterable<Quorum> {
    yield* this.#options.groups.quorums()
    if (this.#options.identity.isOutsideCore === true)
      yield { group: 0, voters: this.outside.members.flatMap(({ id, isInCore }) => (isInCore ? id : [])) }
  }

  #pingIntervalMs(): number {
    return this.#electionMs() / 2
  }

  #electionMs(): number {
    const { tickMs, electionTicks } = this.#options.node.limits
    return tickMs * electionTicks
  }

  // ---- outgoing connections ---------------------------------------------------------------------------------------

  /** Keeps one channel to each member, to each leaving or standing member, and to each peer that connected to this node. */
  #keepChannels(): void {
    if (this.#isClosed) return
    const { members, leaving } = this.#members
    const wanted = new Set([
      ...members.map(({ id }) => id),
      ...leaving.map(({ id }) => id),
      ...this.#reportedAddresses.keys(),
      ...[...this.#outsideById.values()].flatMap(({ id, isStanding }) => (isStanding === true ? [id] : [])),
    ])
    wanted.delete(this.#options.identity.nodeId)
    for (const [id, channel] of this.#channels) {
      const outside = this.#outsideMember(id)
      const isTooWeak = outside?.isStanding === true && this.#temporary.has(channel)
      if (!isTooWeak && (wanted.has(id) || outside !== undefined)) continue
      channel.close()
      this.#channels.delete(id)
    }
    for (const id of wanted) if (!this.#channels.has(id)) this.#channels.set(id, this.#dial(id))
  }

  #dial(id: NodeId, unusedMsMax?: number): PeerChannel {
    const { node, identity, random, groups } = this.#options
    const { network, time, logger, maybe } = node
    const { clusterId, nodeId, directoryId } = identity
    const peer = formatId(id)
    return new PeerChannel({
      network,
      time,
      logger,
      maybe,
      random: random.fork(),
      peer: id,
      addresses: () => this.#addressesOf(id),
      hello: () => ({ clusterId, from: nodeId, directoryId, peerUrls: this.#ownUrls() }),
      connectTimeoutMs: this.#electionMs(),
      pingIntervalMs: this.#pingIntervalMs(),
      queueBytesMax,
      unusedMsMax,
      mayRest: () => this.#outsideMember(id)?.isStanding === true,
      // This node may be the one that is cut off, so the resting channels must check their peers too.
      onSilent: () => {
        for (const channel of this.#channels.values()) channel.wake()
      },
      onUnused: () => {
        this.#channels.get(id)?.close()
        this.#channels.delete(id)
      },
      admits: (directoryId) =>
        this.#knownDirectories.admits(this.#members, id, directoryId) && this.#admitsOutside(id, directoryId),
      logPositions: () => this.oldCopy?.messageFor(id),
      onOpen: () => {
        logger.log('info', 'peer-connected', { peer })
        this.onConnected?.(id)
      },
      onLost: (reason) => {
        logger.log('info', 'peer-lost', { peer, cause: reason })
        groups.peerLost(id)
        this.#connectionEnded(id)
      },
      onDialFailed: (cause) => {
        this.#quietLogger.log('info', 'peer-unreachable', { peer, cause })
        if (this.#isDisconnected(id)) groups.peerDown(id)
      },
      onRefused: (refusal) => this.#refused(peer, refusal),
    })
  }

  /**
   * The addresses from the newest member list, the applied list, and the hello of the peer. While an address changes, only a
   * commit decides which one is valid, and that commit may need this very peer.
   */
  #addressesOf(id: NodeId): Address[] {
    const lists = [this.#members, this.#source?.appliedMembers ?? this.#members]
    const listed = lists.flatMap((members) => {
      const member = findPeer(members, id)
      return member === undefined ? [] : this.#addressesIn(member)
    })
    const outside = dialledAddresses(
      [...(this.#outsideMember(id)?.peerUrls ?? []), ...(this.#outsideUrls.get(id) ?? [])],
      undefined,
    )
    const all = [...listed, ...outside, ...(this.#reportedAddresses.get(id) ?? [])]
    return [...new Map(all.map((address) => [urlOf(address), address])).values()]
  }

  /** The peer URLs of this member, or its address in `dialAddresses`. Its name may only be in `initialCluster` yet. */
  #addressesIn(member: Pick<MemberRecord, 'name' | 'peerUrls'>): Address[] {
    const { dialAddresses, initialCluster } = this.#options.node
    const name =
      member.name !== ''
        ? member.name
        : initialCluster.find((initial) => initial.peerUrls.some((url) => member.peerUrls.includes(url)))
            ?.name
    return dialledAddresses(member.peerUrls, name === undefined ? undefined : dialAddresses.get(name))
  }

  /** The peer URLs from the flags. The member list may have a wrong address, or one that only the next start will use. */
  #ownUrls(): readonly string[] {
    const { node, identity } = this.#options
    if (node.peerUrls.length > 0) return node.peerUrls
    return findMember(this.#members, identity.nodeId)?.peerUrls ?? []
  }

  #refused(peer: string, { reason, text }: Refusal): void {
    const { failed } = this.#options
    this.#quietLogger.log('error', 'refused-by-peer', { peer, reason, cause: text })
    if (reason === 'wiped') {
      failed(
        new QuorateError(
          'data-wiped',
          `the cluster knows this member with another data directory (${text}). A member that lost its data may ` +
            'have voted already, so it cannot continue. Remove it and add it again with an empty data directory.',
        ),
      )
    }
    // Data members are only removed by an operator, and have no list of their own that could disagree.
    if (reason === 'removed' && (this.#options.identity.isOutsideCore === true || this.#isRemoved())) {
      // A client that asked this member for its removal gets the response first. The next refusal ends the node.
      if (this.#source?.changes.confirmOwnRemoval() === true) return
      failed(
        new QuorateError(
          'member-not-found',
          'this member was removed from the cluster. You can delete its data, unless --force-new-cluster was used on another ' +
            'member and data is missing there.',
        ),
      )
    }
  }

  /**
   * Whether to believe a peer that calls this member removed. This member does if its own list agrees, or if it has had no
   * leader for two election timeouts. Otherwise, one member that was started as a new cluster by mistake could stop all
   * others.
   */
  #isRemoved(): boolean {
    const { node, identity } = this.#options
    if (findMember(this.#members, identity.nodeId) === undefined) return true
    const nowMs = node.time.monotonicMs()
    if (this.#source !== undefined && this.#source.leader !== noNode) this.#refusedSinceMs = undefined
    else this.#refusedSinceMs ??= nowMs
    return this.#refusedSinceMs !== undefined && nowMs - this.#refusedSinceMs >= 2 * this.#electionMs()
  }

  // ---- incoming connections ---------------------------------------------------------------------------------------

  #refusalOf(hello: Hello): Refusal | undefined {
    const peer = formatId(hello.from)
    const isRemoved = this.#source?.removedMembers.includes(hello.from) === true
    if (isRemoved || this.outside.removed.includes(hello.from)) {
      return { reason: 'removed', text: `member ${peer} was removed from this cluster` }
    }
    // An uncommitted list is good enough here: a member reports its directory itself, so the id is right in any case.
    if (!this.#knownDirectories.admits(this.#members, hello.from, hello.directoryId)) {
      return { reason: 'wiped', text: `member ${peer} had another data directory before` }
    }
    // Not `wiped`, which would end the peer: it may belong to a newer cluster with the same ids, and this node to the old one.
    if (!this.#admitsOutside(hello.from, hello.directoryId))
      return { reason: 'identity', text: `this data node knows member ${peer} with another data directory` }
    return undefined
  }

  /**
   * Keeps the address of the peer and connects to it. The leader may be missing in the old member list of a node that is far
   * behind. That node must respond to the leader, or it would never receive the entries that update its list.
   */
  #accepted({ from, peerUrls }: Hello): void {
    this.#channels.get(from)?.dialNow()
    if (peerUrls.length === 0) return
    if (this.#outsideMember(from) !== undefined) {
      // The URLs are parsed here, so that an invalid one ends this connection and not a later attempt to dial.
      this.#outsideUrls.set(from, peerUrls.map(normalizeUrl))
      // Responses need a connection in the other direction.
      if (!this.#channels.has(from)) this.#openOutside(from)
      return
    }
    this.#report(from, peerUrls)
  }

  #report(peer: NodeId, peerUrls: readonly string[]): void {
    if (peerUrls.length === 0) return
    this.#reportedAddresses.delete(peer)
    this.#reportedAddresses.set(peer, this.#addressesIn({ name: '', peerUrls }))
    for (const id of this.#reportedAddresses.keys()) {
      if (this.#reportedAddresses.size <= reportedAddressesMax) break
      this.#reportedAddresses.delete(id)
    }
    this.#keepChannels()
  }

  #connectionEnded(id: NodeId): void {
    if (this.#isDisconnected(id)) this.#options.groups.peerDisconnected(id)
  }

  /**
   * Whether neither of the two connections with this peer is open. A dead process ends both, but a network fault often ends
   * only one.
   */
  #isDisconnected(id: NodeId): boolean {
    return this.#channels.get(id)?.isOpen !== true && this.#listener?.isConnected(id) !== true
  }

  /**
   * Finds the member with the peer URLs of a new node. It reads the current member list, because the URLs may have belonged
   * to another member before.
   */
  async #identify(request: WhoAmI, source: MemberSource): Promise<YouAre | NotFounded | undefined> {
    const { joining, peerUrls } = request
    if (joining !== undefined) return this.#takeIn({ ...joining, peerUrls }, source)
    const { clusterId, isOutsideCore, isJoined } = this.#options.identity
    if (isOutsideCore === true)
      throw new QuorateError('handshake-refused', 'this is a data member, which does not know the others')
    // A founder that has never had a leader cannot read the members. It says so, because the asking node may be the second
    // founder that it needs for a majority.
    if (source.term === 0 && !isJoined) return { plannedClusterId: clusterId }
    await source.readBarrier({ timeoutMs: this.#electionMs() })
    const members = source.appliedMembers
    const member = findByUrls(members, request.peerUrls)
    if (member !== undefined) return { clusterId, nodeId: member.id, members: encodeMemberList(members) }
    const mistaken = findByUrls(members, peerUrls.map(withOtherScheme))
    if (mistaken === undefined) return undefined
    const remedy = `quorate members update ${formatId(mistaken.id)} ${peerUrls.join()}`
    const text = `this member was added as ${mistaken.peerUrls.join()}. If that is the wrong scheme, run: ${remedy}`
    throw new QuorateError('handshake-refused', text)
  }

  /** Lets a node join as a data member. Only members of group 0 can decide, so a data member asks one of them. */
  async #takeIn(request: JoinRequest, source: MemberSource): Promise<YouAre> {
    const { node, identity } = this.#options
    const isChecked = request.isChecked && node.arePeersChecked === true
    if (identity.isOutsideCore === true) {
      const { peerUrls, ...joining } = request
      const core = this.outside.members.filter(({ isInCore }) => isInCore)
      return askWhoIAm({
        network: node.network,
        time: node.time,
        addresses: core.flatMap((member) => dialledAddresses(member.peerUrls, undefined)),
        request: { peerUrls, joining: { ...joining, isChecked } },
        timeoutMs: forwardTimeoutMs,
      })
    }
    if (this.#admit === undefined) throw new QuorateError('no-leader', 'this member is still starting')
    await this.#admit({ ...request, isChecked })
    return {
      clusterId: identity.clusterId,
      nodeId: request.id,
      members: encodeMemberList(source.appliedMembers),
    }
  }
}

function withOtherScheme(url: string): string {
  return url.replace(/^https?/, (scheme) => (scheme === 'http' ? 'https' : 'http'))
}

/**
 * Returns the refusal for a write that was delayed on its way, or undefined for other messages. Its client may have given up
 * meanwhile. Only the sending node can tell, and it sends the write again if not.
 */
function refusalOfHeldUp(message: PeerMessage): PeerMessage | undefined {
  const code = 'no-leader'
  if (message.kind === 'forwardInTerm')
    return { kind: 'forwardRefused', code, sequences: message.commands.map(({ sequence }) => sequence) }
  if (message.kind !== 'rpcRequest') return undefined
  return {
    kind: 'rpcResponse',
    id: message.id,
    code,
    text: 'the request was held up on its way',
    bytes: emptyBytes,
  }
}
