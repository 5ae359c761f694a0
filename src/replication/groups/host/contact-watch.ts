import type { Time } from '../../../base/io/index.ts'
import { type Outages, outagesOf, readPendingInput } from '../../../base/outages/index.ts'
import type { NodeId } from '../../../base/util/index.ts'

/** The voters of one group. Group 0 stands for the core, also on a node that has no vote there. */
export interface Quorum {
  readonly group: number
  readonly voters: readonly NodeId[]
}

export interface ContactWatchOptions {
  readonly time: Time
  readonly tickMs: number
  readonly pingIntervalMs: number
  /** All nodes run on this machine, so they freeze together. */
  readonly sharesMachine: boolean
  quorums(): Iterable<Quorum>
  hasPeers(): boolean
  /** Whether the peer has no connection, or has not answered a ping. Never true for this node itself. */
  isSilent(peer: NodeId): boolean
  /** Whether the connection to the peer is open. */
  isConnected(peer: NodeId): boolean
}

/**
 * A stall can be judged a freeze only if it lasts this many ping intervals. In that time a peer sends at least two pings, even if
 * its timers are late.
 */
const freezeIntervalsMin = 4
const freezeMsMin = 2_000
/**
 * The pings of this many peers prove that a stall was no freeze. TCP may retransmit the lost pings of one peer just as the
 * machine wakes, but hardly those of two.
 */
const witnessesMax = 2

/**
 * Reports the outages of this node.
 *
 * While only the process stalls, its kernel goes on receiving the closes of clients and the pings of peers. While the machine is
 * frozen, as a paused VM is, both are lost. So a long stall after which no pings wait to be read counts as a partition.
 */
export class ContactWatch {
  readonly #options: ContactWatchOptions
  readonly #outages: Outages
  /** The peers whose pings were read since the last tick, or since the last one before a stall. */
  readonly #pinged = new Set<NodeId>()
  /**
   * The peers in `#pinged` that have pinged twice. A single ping proves nothing, because it may have arrived just before a
   * freeze.
   */
  readonly #witnesses = new Set<NodeId>()
  /** The peers that had pinged recently as of that tick, each with the time of its last ping. */
  readonly #pingers = new Map<NodeId, number>()

  constructor(options: ContactWatchOptions) {
    this.#options = options
    this.#outages = outagesOf(options.time)
  }

  pinged(peer: NodeId): void {
    if (this.#pinged.has(peer)) this.#witnesses.add(peer)
    this.#pinged.add(peer)
  }

  tick(): void {
    const { time, tickMs, pingIntervalMs, sharesMachine, quorums, hasPeers, isSilent, isConnected } =
      this.#options
    const outages = this.#outages
    const nowMs = time.monotonicMs()
    const lost: number[] = []
    let isIsolated = false
    for (const { group, voters } of quorums()) {
      const silent = voters.filter(isSilent)
      if (voters.length === 0 || 2 * silent.length < voters.length) continue
      lost.push(group)
      // Peers that have ended have closed their connections, which shows that the network works.
      if (group === 0) isIsolated = outages.isIsolated || silent.some(isConnected)
    }
    outages.isAlone = !hasPeers()
    const lateMs = outages.ticked(nowMs, tickMs)
    outages.reportCutOff(nowMs, lost)
    outages.reportIsolation(nowMs, isIsolated)
    if (outages.stallJudged !== undefined) return
    const isLong = lateMs >= Math.max(freezeMsMin, freezeIntervalsMin * pingIntervalMs)
    if (isLong && !sharesMachine && !outages.isAlone) outages.stallJudged = this.#judgeStall(lateMs)
    else this.#notePings(nowMs)
  }

  async #judgeStall(stallMs: number): Promise<void> {
    const { time } = this.#options
    await readPendingInput(time)
    const nowMs = time.monotonicMs()
    const needed = Math.max(1, Math.min(this.#pingers.size, witnessesMax))
    if (this.#witnesses.size < needed) this.#outages.reportFreeze(nowMs, stallMs)
    this.#notePings(nowMs)
    this.#outages.stallJudged = undefined
  }

  #notePings(nowMs: number): void {
    for (const peer of this.#pinged) this.#pingers.set(peer, nowMs)
    for (const [peer, atMs] of this.#pingers)
      if (nowMs - atMs > 2 * this.#options.pingIntervalMs) this.#pingers.delete(peer)
    this.#pinged.clear()
    this.#witnesses.clear()
  }
}
