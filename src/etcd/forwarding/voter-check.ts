import type { Time, Timer } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { CoreCalls } from '../../cluster/feed/index.ts'

interface VoterCheckOptions {
  readonly core: Pick<CoreCalls, 'isCurrent' | 'reachable' | 'skip'>
  readonly time: Time
}

interface CheckedVoter {
  /** For each waiting call at the voter, the function that ends it. */
  readonly ends: Set<() => void>
  timer: Timer | undefined
}

const intervalMs = 1_000
const readTimeoutMs = 1_000

/**
 * Ends the waiting calls at a voter that has fallen behind the others. It may be cut off from them, or have a disk that hangs,
 * and still respond to this node, so its calls would stay open and silent. While no voter is current, they stay open, as in etcd.
 *
 * `Liveness` cannot tell, because such a voter responds to pings and gossip. Only a linearizable read shows that it is current.
 */
export class VoterCheck {
  readonly #options: VoterCheckOptions
  readonly #voters = new Map<NodeId, CheckedVoter>()

  constructor(options: VoterCheckOptions) {
    this.#options = options
  }

  /** Calls `end` if the voter falls behind. Returns a function that must be called when the call is over. */
  add(voter: NodeId, end: () => void): () => void {
    const checked = this.#voters.get(voter) ?? { ends: new Set(), timer: undefined }
    if (checked.ends.size === 0) {
      this.#voters.set(voter, checked)
      this.#checkLater(voter, checked)
    }
    checked.ends.add(end)
    return () => {
      if (!checked.ends.delete(end) || checked.ends.size > 0) return
      checked.timer?.cancel()
      this.#voters.delete(voter)
    }
  }

  #checkLater(voter: NodeId, checked: CheckedVoter): void {
    checked.timer = this.#options.time.startTimer(intervalMs, () => void this.#check(voter, checked))
  }

  async #check(voter: NodeId, checked: CheckedVoter): Promise<void> {
    if (await this.#isBehind(voter)) {
      this.#options.core.skip(voter)
      for (const end of [...checked.ends]) end()
    }
    if (checked.ends.size > 0) this.#checkLater(voter, checked)
  }

  async #isBehind(voter: NodeId): Promise<boolean> {
    const { core } = this.#options
    if (await core.isCurrent([voter], readTimeoutMs)) return false
    const others = core.reachable().filter((id) => id !== voter)
    if (!(await core.isCurrent(others, readTimeoutMs))) return false
    // An election may have ended between the two reads, so the voter gets another chance.
    return !(await core.isCurrent([voter], readTimeoutMs))
  }
}
