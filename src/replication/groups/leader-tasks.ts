import type { Time } from '../../base/io/index.ts'
import type { ErrorCode } from '../../base/util/index.ts'
import type { RaftNode } from '../raft/index.ts'
import type { ApplyPauses } from './apply-pauses.ts'
import type { StateMachine } from './state-machine.ts'

export interface LeaderTaskOptions {
  readonly raft: RaftNode
  readonly time: Time
  readonly machine: Pick<StateMachine<unknown>, 'appliedIndex' | 'leaderTasks'>
  readonly host: { readonly pauses: Pick<ApplyPauses, 'graceMs'> }
  isSettledLeader(): boolean
  /** Returns the reason if the command was not accepted. */
  propose(command: Uint8Array): ErrorCode | undefined
  /** Resolves when a quorum round that begins now has confirmed the leadership. */
  confirmLeadership(): Promise<void>
  /** Runs `action` in the next turn of the group. */
  event(action: () => void): void
}

/**
 * Runs the leader tasks of the state machine, such as the expiry of leases. They start when
 *
 * 1. the leadership is settled;
 * 2. the log is applied as far as it reached at that time, because it may contain a revoke or a checkpoint of a lease, from an
 *    earlier leader or from this one before a pause;
 * 3. after a pause of this process, a quorum round has confirmed that this node still leads.
 */
export class LeaderTaskRunner {
  readonly #options: LeaderTaskOptions
  #isRunning = false
  /** The tasks start when this index is applied. */
  #startIndex: number | undefined
  /** Pauses of this process since the last confirmation of the leadership. */
  #pauses = 0
  #isConfirming = false

  constructor(options: LeaderTaskOptions) {
    this.#options = options
  }

  /** Called with every tick. `wasPaused`: the tick is so late that another node may lead by now. */
  tick(nowMs: number, wasPaused: boolean): void {
    const tasks = this.#options.machine.leaderTasks
    if (tasks === undefined || !this.#options.isSettledLeader()) return
    if (wasPaused) {
      if (this.#isRunning) tasks.suspend()
      this.#isRunning = false
      this.#startIndex = undefined
      this.#pauses++
    }
    if (this.#pauses > 0) {
      this.#confirmLeadership()
      return
    }
    if (!this.#isRunning) {
      this.#tryToStart()
      return
    }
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

  /** Also ends suspended tasks, because their deadlines must not be used in a later leadership. */
  end(): void {
    this.#options.machine.leaderTasks?.stop()
    this.#isRunning = false
  }

  #confirmLeadership(): void {
    if (this.#isConfirming) return
    this.#isConfirming = true
    const pauses = this.#pauses
    const finish = (isConfirmed: boolean): void => {
      this.#options.event(() => {
        this.#isConfirming = false
        // After another pause, the confirmation is stale.
        if (isConfirmed && this.#pauses === pauses) this.#pauses = 0
      })
    }
    this.#options.confirmLeadership().then(
      () => finish(true),
      () => finish(false),
    )
  }

  #tryToStart(): void {
    const { raft, machine, time } = this.#options
    this.#startIndex ??= raft.lastIndex
    if (machine.appliedIndex < this.#startIndex) return
    this.#isRunning = true
    machine.leaderTasks?.start(time.monotonicMs())
  }
}
