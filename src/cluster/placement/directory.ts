import type { Time, Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode } from '../../base/util/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { type Codec, callNode, type Method, type NodeRpc, rpcKinds, serve } from '../rpc/index.ts'
import { type Announcement, decodeAnnouncement, encodeAnnouncement } from './announcements.ts'
import type { GroupLocation } from './contract.ts'
import type { ReplicaHost } from './replica-host.ts'

interface DirectoryOptions {
  readonly self: NodeId
  /** Differs in each run of the process. A u32. */
  readonly run: number
  readonly time: Time
  readonly rpc: NodeRpc
  readonly nodes: { list(): { readonly ids: readonly NodeId[] } }
  replicas(): Pick<ReplicaHost, 'get' | 'all'>
}

/** What this node has told another one, and heard from it. */
interface Peer {
  /** The sequence of this node's last announcement that the peer has acknowledged. */
  told: number
  /** The earliest time for the next exchange. Infinite while one is under way. */
  retryMs: number
  heard: Announcement | undefined
}

/** How far the voters of a group that this node leads keep up. */
interface Watched {
  readonly term: number
  /** The leader's commit index at the last check. */
  commitIndex: number
  readonly missedChecks: Map<NodeId, number>
}

const announcementCodec: Codec<Announcement> = { encode: encodeAnnouncement, decode: decodeAnnouncement }

/** Two nodes tell each other which groups they lead. */
const exchangeLeaders: Method<'node', Announcement, Announcement> = {
  kind: rpcKinds.leaders,
  target: 'node',
  idempotency: 'safe',
  request: announcementCodec,
  response: announcementCodec,
}

const tickMs = 100
const ticksPerCheck = 10
/** A voter lags when it has missed the commit index of the previous check this often in a row. */
const missedChecksMax = 10
const exchangeTimeoutMs = 2_000
const retryMsMax = 1_000
const nowhere: GroupLocation = { leader: noNode, term: 0, voters: [], learners: [], lagging: [] }

/**
 * The leader and the replicas of every group but group 0, also while that one is down.
 *
 * A node sends the groups that it leads to all others whenever they change, and retries until each has responded with its own. So
 * a cluster at rest sends nothing. Gossip would take seconds, during which clients are sent to the old leader.
 */
export class GroupDirectory {
  readonly #options: DirectoryOptions
  readonly #announced = new Map<number, GroupLocation>()
  readonly #peers = new Map<NodeId, Peer>()
  readonly #watched = new Map<number, Watched>()
  readonly #listeners = new Set<() => void>()
  #own: Announcement
  #ticker: Timer | undefined
  #ticks = 0
  #isStopped = false

  constructor(options: DirectoryOptions) {
    this.#options = options
    this.#own = { from: options.self, run: options.run, sequence: 1, groups: new Map() }
    serve(options.rpc, exchangeLeaders, (announcement) => {
      this.#heard(announcement)
      return this.#own
    })
  }

  /** Returns where a group is, from the local replica or the announcements, whichever has the higher term. */
  locate(number: number): GroupLocation {
    const announced = this.#announced.get(number) ?? nowhere
    const group = this.#options.replicas().get(number)?.group
    if (group === undefined || group.term < announced.term) return announced
    const { leader, term } = group
    // In the same term, a voter trusts its own replica for the leader, because it notices a loss first. Any other replica may
    // have been removed, which its own log does not tell it.
    if (term === announced.term && term > 0)
      return announced.voters.includes(this.#options.self) ? { ...announced, leader } : announced
    const { voters, learners } = group.replicas
    return { leader, term, voters, learners, lagging: announced.lagging }
  }

  /** `listener` is called after an announcement with news. It must not throw. Returns a function that ends the calls. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Starts the announcements. Call it when the cluster has groups; before that, there is no timer. */
  start(): void {
    if (this.#ticker !== undefined || this.#isStopped) return
    this.#ticker = this.#options.time.startTimer(tickMs, () => {
      this.#ticker = undefined
      this.start()
      this.#tick()
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#ticker?.cancel()
  }

  #tick(): void {
    const { self, time, nodes } = this.#options
    this.#observe(++this.#ticks % ticksPerCheck === 0)
    const { ids } = nodes.list()
    const nowMs = time.monotonicMs()
    for (const id of ids) {
      const peer = this.#peerOf(id)
      if (id !== self && peer.told < this.#own.sequence && peer.retryMs <= nowMs)
        void this.#exchange(id, peer)
    }
    if (this.#peers.size > ids.length)
      for (const id of this.#peers.keys()) if (!ids.includes(id)) this.#peers.delete(id)
  }

  /** Renews this node's announcement if the groups that it leads have changed. */
  #observe(isCheckDue: boolean): void {
    const { self, replicas } = this.#options
    const before = this.#own.groups
    const groups = new Map<number, GroupLocation>()
    for (const { number, group } of replicas().all) {
      if (!group.isSettledLeader) continue
      const { term } = group
      const { voters, learners } = group.replicas
      const known = before.get(number)
      // A voter that lagged behind the last leader must first show that it has caught up.
      const lagged = (this.#announced.get(number)?.lagging ?? []).filter(
        (id) => id !== self && voters.includes(id),
      )
      const lagging = isCheckDue ? this.#check(number, group, lagged) : lagged
      const location = { leader: self, term, voters, learners, lagging }
      groups.set(number, known !== undefined && isSame(known, location) ? known : location)
    }
    const isKnown = [...groups].every(([number, location]) => before.get(number) === location)
    if (isKnown && groups.size === before.size) return
    for (const number of this.#watched.keys()) if (!groups.has(number)) this.#watched.delete(number)
    this.#own = { ...this.#own, sequence: this.#own.sequence + 1, groups }
    this.#heard(this.#own)
  }

  /** Returns the voters that lag. */
  #check(number: number, group: Group<unknown>, lagged: readonly NodeId[]): NodeId[] {
    const { term, commitIndex, peers } = group.status()
    const known = this.#watched.get(number)
    const watched =
      known?.term === term
        ? known
        : { term, commitIndex, missedChecks: new Map(lagged.map((id) => [id, missedChecksMax])) }
    const lagging: NodeId[] = []
    for (const id of group.replicas.voters) {
      const isBehind = (peers.get(id)?.match ?? commitIndex) < watched.commitIndex && id !== group.nodeId
      const missed = isBehind ? (watched.missedChecks.get(id) ?? 0) + 1 : 0
      watched.missedChecks.set(id, missed)
      if (missed >= missedChecksMax) lagging.push(id)
    }
    watched.commitIndex = commitIndex
    this.#watched.set(number, watched)
    return lagging
  }

  async #exchange(id: NodeId, peer: Peer): Promise<void> {
    const { rpc, time } = this.#options
    const { sequence } = this.#own
    peer.retryMs = Number.POSITIVE_INFINITY
    let pauseMs = 0
    try {
      this.#heard(await callNode(rpc, id, exchangeLeaders, this.#own, exchangeTimeoutMs))
      peer.told = sequence
    } catch (error) {
      if (!isQuorateError(error)) throw error
      // A node that is still starting needs no retry, because it asks by itself. Without a connection no pause is needed, because
      // an attempt costs no message.
      if (error.code === 'unimplemented') peer.told = sequence
      else if (error.code !== 'no-leader') pauseMs = retryMsMax
    }
    peer.retryMs = time.monotonicMs() + pauseMs
  }

  #heard(announcement: Announcement): void {
    const { from, run, sequence, groups } = announcement
    const peer = this.#peerOf(from)
    const { heard } = peer
    if (heard?.run === run && heard.sequence >= sequence) return
    peer.heard = announcement
    for (const number of heard?.groups.keys() ?? []) {
      const known = this.#announced.get(number)
      if (known?.leader === from && !groups.has(number))
        this.#announced.set(number, { ...known, leader: noNode })
    }
    for (const [number, location] of groups)
      if (location.term >= (this.#announced.get(number)?.term ?? 0)) this.#announced.set(number, location)
    for (const listener of this.#listeners) listener()
  }

  #peerOf(id: NodeId): Peer {
    const peer = this.#peers.get(id) ?? { told: 0, retryMs: 0, heard: undefined }
    this.#peers.set(id, peer)
    return peer
  }
}

function isSame(one: GroupLocation, other: GroupLocation): boolean {
  const lists = ['voters', 'learners', 'lagging'] as const
  return one.term === other.term && lists.every((list) => equalIds(one[list], other[list]))
}

function equalIds(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id, at) => id === other[at])
}
