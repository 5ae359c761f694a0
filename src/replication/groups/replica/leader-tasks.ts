import type { Time } from '../../../base/io/index.ts'
import type { ErrorCode } from '../../../base/util/index.ts'
import type { RaftNode } from '../../raft/index.ts'
import type { StateMachine } from '../contract/index.ts'
import type { ApplyPauses } from '../host/index.ts'

export interface LeaderTaskOptions {
  readonly raft: RaftNode
  readonly time: Time
  readonly machine: Pick<StateMachine<unknown>, 'appliedIndex' | 'leaderTasks'>
  readonly host: { readonly pauses: Pick<ApplyPauses, 'graceMs'> }
  isSettledLeader(): boolean
  /** Returns the reason if the command was not accepted. */
  propose(command: Uint8Array): ErrorCode | undefined
}

/**
 * Runs the leader tasks of the state machine, such as the expiry of leases. They start when
 *
 * 1. the leadership is settled;
 * 2. the log is applied as far as it reached at that time, because it may contain a revoke or a checkpoint of a lease from an
 *    earlier leader.
 *
 * A stall of this process postpones them by its length, because renewals may wait in its sockets. Another node may lead by then.
 * That is harmless: the commands of the tasks go only into this node's own log, where a replaced leader commits nothing.
 */
export class LeaderTaskRunner {
  readonly #options: LeaderTaskOptions
  #isRunning = false
  /** The tasks start when this index is applied. */
  #startIndex: number | undefined

  constructor(options: LeaderTaskOptions) {
    this.#options = options
  }

  /** Called with every tick. `stalledMs`: how long this process has stood still since the last one, or 0. */
  tick(nowMs: number, stalledMs: number): void {
    const tasks = this.#options.machine.leaderTasks
    if (tasks === undefined || !this.#options.isSettledLeader()) return
    if (!this.#isRunning) {
      this.#tryToStart()
      return
    }
    if (stalledMs > 0) tasks.postpone(nowMs, stalledMs)
    const graceMs = this.#options.host.pauses.graceMs(nowMs)
    for (const command of tasks.tick(nowMs, graceMs)) {
      if (this.#options.propose(command) !== undefined) tasks.refused(command)
    }
  }

  /** This node no longer leads. */
  deposed(): void {
    this.end()
    this.#startIndex = undefined
  }

  end(): void {
    this.#options.machine.leaderTasks?.stop()
    this.#isRunning = false
  }

  #tryToStart(): void {
    const { raft, machine, time } = this.#options
    this.#startIndex ??= raft.lastIndex
    if (machine.appliedIndex < this.#startIndex) return
    this.#isRunning = true
    machine.leaderTasks?.start(time.monotonicMs(), time.wallMs())
  }
}
