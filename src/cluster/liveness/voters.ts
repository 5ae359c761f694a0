import type { Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import { type CoreCalls, confirmCatalog } from '../feed/index.ts'
import { repeatProbe } from './repeat.ts'

export type VoterCalls = Pick<CoreCalls, 'isLost' | 'reachable' | 'at' | 'skip'>

interface WatchedVoter {
  readonly listeners: Set<() => void>
  stop(): void
}

const pauseMs = 1_000
const readTimeoutMs = 1_000

/** The voters, as a data node sees them. A voter is *current* if it completes a linearizable read. */
export class VoterLiveness {
  readonly #core: VoterCalls
  readonly #time: Time
  readonly #watched = new Map<NodeId, WatchedVoter>()

  constructor(core: VoterCalls, time: Time) {
    this.#core = core
    this.#time = time
  }

  /** No voter has served this node for some seconds. Voters without a leader refuse its polls for the catalog. */
  get isLost(): boolean {
    return this.#core.isLost
  }

  /** The voters that are connected. */
  reachable(): readonly NodeId[] {
    return this.#core.reachable()
  }

  /** Resolves with whether one of these voters completes a linearizable read in time. */
  isAnyCurrent(ids: readonly NodeId[], timeoutMs: number): Promise<boolean> {
    return Promise.any(ids.map((id) => this.#core.at(id, confirmCatalog, undefined, timeoutMs))).then(
      () => true,
      () => false,
    )
  }

  /**
   * Calls `listener` when another voter is current and this one is not. The next calls to the core then go to another. Returns a
   * function that must be called to end the watch. All watches of a voter share its probes.
   */
  onBehind(voter: NodeId, listener: () => void): () => void {
    const watched = this.#watched.get(voter) ?? this.#watch(voter)
    watched.listeners.add(listener)
    return () => {
      if (!watched.listeners.delete(listener) || watched.listeners.size > 0) return
      watched.stop()
      this.#watched.delete(voter)
    }
  }

  #watch(voter: NodeId): WatchedVoter {
    const listeners = new Set<() => void>()
    const stop = repeatProbe(this.#time, pauseMs, async () => {
      if (!(await this.#isBehind(voter))) return
      this.#core.skip(voter)
      for (const listener of [...listeners]) listener()
    })
    const watched = { listeners, stop }
    this.#watched.set(voter, watched)
    return watched
  }

  async #isBehind(voter: NodeId): Promise<boolean> {
    const others = (): NodeId[] => this.reachable().filter((id) => id !== voter)
    if (others().length === 0 || (await this.isAnyCurrent([voter], readTimeoutMs))) return false
    if (!(await this.isAnyCurrent(others(), readTimeoutMs))) return false
    // An election may have ended between the two reads, so the voter gets another chance.
    return !(await this.isAnyCurrent([voter], readTimeoutMs))
  }
}
