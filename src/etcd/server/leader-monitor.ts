import type { Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { EtcdNode } from './node.ts'

/** Number of consecutive checks without a leader after which the streams end. There is one check per election timeout. */
const leaderlessChecksMax = 3

type End = (error: unknown) => void

/**
 * Ends the streams with `hasleader` metadata when this member has no leader for three election timeouts. Their clients can
 * then connect to a member on the other side of a network partition. The timer runs only while such streams exist.
 */
export class LeaderMonitor {
  readonly #node: EtcdNode
  readonly #streams = new Set<End>()
  #timer: Timer | undefined
  #leaderlessChecks = 0

  constructor(node: EtcdNode) {
    this.#node = node
  }

  add(end: End): void {
    this.#streams.add(end)
    this.#timer ??= this.#startTimer()
  }

  remove(end: End): void {
    if (!this.#streams.delete(end) || this.#streams.size > 0) return
    this.#timer?.cancel()
    this.#timer = undefined
    this.#leaderlessChecks = 0
  }

  #startTimer(): Timer {
    return this.#node.time.startTimer(this.#node.options.electionTimeoutMs, () => this.#check())
  }

  #check(): void {
    this.#timer = this.#startTimer()
    this.#leaderlessChecks = this.#node.group.leader === 0n ? this.#leaderlessChecks + 1 : 0
    if (this.#leaderlessChecks < leaderlessChecksMax) return
    for (const end of [...this.#streams]) {
      this.remove(end)
      end(new QuorateError('no-leader', `no leader for ${leaderlessChecksMax} election timeouts`))
    }
  }
}
