import type { LeaseId } from '../../base/util/index.ts'
import { decodeCommand, encodeCommand } from './command-codec.ts'
import type { LeaderTasks } from './contract.ts'
import type { LeaseRecord, LeaseTable } from './lease-table.ts'

/** Maximum revokes a second, so that a mass expiry does not delay other writes. etcd has 1,000. */
export const revokesPerSecondMax = 3000
/** Interval at which the remaining time of longer leases goes to the log. */
export const defaultCheckpointIntervalMs: number = 5 * 60 * 1000

export interface LeaseDeadlinesOptions {
  readonly table: LeaseTable
  /** Maximum rate of revokes. One call returns at most those of an eighth of a second. */
  readonly revokesPerSecondMax: number
  /** Interval of checkpoints: the log gets the remaining time of each lease that runs longer than this. */
  readonly checkpointIntervalMs: number
}

/** The commands that the leader must propose now. */
export interface DueLeases {
  readonly revokes: readonly LeaseId[]
  readonly checkpoints: readonly { id: LeaseId; remainingSeconds: number }[]
}

const checkpointsPerCallMax = 1000
/** The unused allowance of revokes accumulates for at most this long. A larger burst would delay all other writes. */
const burstSeconds = 1 / 8

interface LeaseClock {
  endMs: number
  /** Time of the next checkpoint, or Infinity. */
  checkpointMs: number
  /**
   * True while a revoke is in this leader's log. It will be applied, or this leader loses its leadership. A second revoke could
   * end a new lease with the same id.
   */
  isEnding: boolean
  /** Number of checkpoints that were proposed and not applied yet. */
  checkpointsUnderWay: number
  /** Time of the lease's valid entry in the heap. Older entries are ignored. */
  wakeMs: number
}

const nothingDue: DueLeases = { revokes: [], checkpoints: [] }

/**
 * Expires leases. Their clocks exist only on the leader, from `start` to `stop`, and follow its monotonic clock. They
 * are never part of the replicated state.
 *
 * Invariants:
 * 1. Only the leader finds a lease expired, and it only proposes a revoke. The lease ends when the revoke is applied.
 * 2. A new leader gives each lease its full time, or what a checkpoint left, but never less. So no lease that was
 *    renewed in time is lost in a failover. Therefore a renewal is acknowledged only after the log has reset an earlier
 *    checkpoint.
 * 3. From the proposal of a revoke until its outcome is known, renewals of the lease get no response. Otherwise a
 *    client could rely on a lease whose end is already in the log, or give up a lease that survives under the next
 *    leader. A leader proposes one revoke per lease.
 * 4. A stall of the process adds its length to each lease, whose renewal may wait in a socket. It never adds more, so
 *    leases age between repeated stalls.
 * 5. Revokes have a maximum rate, however many leases expire at once.
 * 6. A renewal changes one number and not the heap. Each lease has one valid entry in the heap.
 * 7. A lease whose record has a deadline gets no extra time from 2 and 4. A new leader reads its wall clock once, to see
 *    what is left. So a wall clock that jumps under a running leader ends nothing.
 *
 * Sources: Gray and Cheriton, "Leases", 1989; etcd's lessor (a checkpoint every five minutes, 1,000 revokes a second).
 */
export class LeaseDeadlines {
  readonly #options: LeaseDeadlinesOptions
  #clocks: Map<LeaseId, LeaseClock> | undefined
  #heap = new WakeHeap()
  /** Newly granted leases. Their clocks start with the next call that passes the current time. */
  #granted: LeaseRecord[] = []
  #nowMs = 0
  /** Number of revokes allowed at `#allowanceMs`. */
  #allowance = 0
  #allowanceMs = 0

  constructor(options: LeaseDeadlinesOptions) {
    this.#options = options
  }

  get isRunning(): boolean {
    return this.#clocks !== undefined
  }

  /** Gives every lease its full time, or what its last checkpoint or its deadline leaves. */
  start(nowMs: number, wallMs = 0): void {
    this.#clocks = new Map()
    this.#heap = new WakeHeap()
    this.#granted = []
    this.#allowance = 0
    this.#allowanceMs = nowMs
    this.#nowMs = nowMs
    for (const lease of this.#options.table.values()) {
      this.#add(lease, nowMs, (lease.deadlineMs ?? Infinity) - wallMs)
    }
  }

  stop(): void {
    this.#clocks = undefined
    this.#heap = new WakeHeap()
    this.#granted = []
  }

  /** Adds the length of a stall to each lease without a deadline, up to its full time from `nowMs` on. */
  postpone(nowMs: number, stalledMs: number): void {
    for (const { id, ttlSeconds, deadlineMs } of this.#options.table.values()) {
      const clock = this.#clocks?.get(id)
      if (clock === undefined || deadlineMs !== undefined) continue
      clock.endMs = Math.min(clock.endMs + stalledMs, nowMs + ttlSeconds * 1000)
    }
  }

  /** For tests that advance the wall clock: each lease with a deadline gets at most the time that `wallMs` leaves it. */
  followWallClock(nowMs: number, wallMs: number): void {
    this.#setNow(nowMs)
    for (const { id, deadlineMs } of this.#options.table.values()) {
      const clock = this.#clocks?.get(id)
      if (clock === undefined || deadlineMs === undefined) continue
      clock.endMs = Math.min(clock.endMs, nowMs + deadlineMs - wallMs)
      this.#wakeAt(id, clock, wakeOf(clock))
    }
  }

  granted(lease: LeaseRecord): void {
    if (this.#clocks !== undefined) this.#granted.push(lease)
  }

  removed(id: LeaseId): void {
    this.#clocks?.delete(id)
  }

  /**
   * Renews a lease and returns its seconds. Returns 0 for an unknown lease, and undefined while a revoke is in
   * progress.
   */
  renew(id: LeaseId, nowMs: number): number | undefined {
    this.#setNow(nowMs)
    const lease = this.#options.table.get(id)
    const clock = this.#clocks?.get(id)
    if (lease === undefined || clock === undefined) return 0
    if (clock.isEnding) return undefined
    clock.endMs = Math.max(clock.endMs, nowMs + lease.ttlSeconds * 1000)
    clock.checkpointMs = this.#firstCheckpoint(clock.endMs, nowMs)
    return lease.ttlSeconds
  }

  /**
   * Tells whether the log has, or will have, a checkpoint or a deadline of the lease. The next leader would start with
   * what they leave, so a renewal counts only after another checkpoint has reset them.
   */
  isCheckpointed(id: LeaseId): boolean {
    const isUnderWay = (this.#clocks?.get(id)?.checkpointsUnderWay ?? 0) > 0
    const lease = this.#options.table.get(id)
    return isUnderWay || (lease?.remainingSeconds ?? 0) > 0 || lease?.deadlineMs !== undefined
  }

  /** Called when a checkpoint of the lease was applied. */
  checkpointed({ id, remainingSeconds }: LeaseRecord): void {
    if (remainingSeconds > 0) this.#checkpointOver(id)
  }

  /**
   * Whole seconds left, rounded down; undefined when no deadlines run. Always less than the full time, because some
   * time has passed since the grant, even if `nowMs` has not changed.
   */
  remainingSeconds(id: LeaseId, nowMs: number): number | undefined {
    if (this.#clocks === undefined) return undefined
    // A stale `nowMs` may be from before the newest grants, so only a newer time starts their clocks.
    if (nowMs > this.#nowMs) this.#setNow(nowMs)
    const clock = this.#clocks.get(id)
    if (clock === undefined) {
      const granted = this.#granted.find((lease) => lease.id === id)
      return granted === undefined ? undefined : Math.max(0, granted.ttlSeconds - 1)
    }
    return Math.max(0, Math.ceil((clock.endMs - this.#nowMs) / 1000) - 1)
  }

  /** Returns what has been due for at least `graceMs`. The revokes count as proposed from now on. */
  take(nowMs: number, graceMs = 0): DueLeases {
    const clocks = this.#clocks
    if (clocks === undefined) return nothingDue
    this.#allow(nowMs)
    this.#setNow(nowMs)
    const dueMs = nowMs - graceMs
    const revokes: LeaseId[] = []
    const checkpoints: { id: LeaseId; remainingSeconds: number }[] = []
    for (;;) {
      const wake = this.#heap.peek()
      if (wake === undefined || wake.atMs > dueMs) break
      const clock = clocks.get(wake.id)
      if (clock === undefined || clock.wakeMs !== wake.atMs) {
        this.#heap.pop()
        continue
      }
      if (clock.endMs <= dueMs && !clock.isEnding) {
        if (this.#allowance < 1) break
        this.#allowance--
        clock.isEnding = true
        revokes.push(wake.id)
      } else if (!clock.isEnding && clock.checkpointMs <= nowMs) {
        if (checkpoints.length === checkpointsPerCallMax) break
        clock.checkpointMs = this.#firstCheckpoint(clock.endMs, nowMs)
        clock.checkpointsUnderWay++
        const remainingSeconds = Math.max(1, Math.ceil((clock.endMs - nowMs) / 1000))
        checkpoints.push({ id: wake.id, remainingSeconds })
      }
      this.#heap.pop()
      clock.wakeMs = Infinity
      this.#wakeAt(wake.id, clock, wakeOf(clock))
    }
    return revokes.length === 0 && checkpoints.length === 0 ? nothingDue : { revokes, checkpoints }
  }

  /** Called when a revoke was not proposed. It is due again, and until then the lease can be renewed. */
  revokeRefused(id: LeaseId): void {
    const clock = this.#clocks?.get(id)
    if (clock === undefined) return
    clock.isEnding = false
    this.#wakeAt(id, clock, this.#nowMs)
  }

  checkpointRefused(id: LeaseId): void {
    const clock = this.#checkpointOver(id)
    if (clock === undefined) return
    clock.checkpointMs = this.#nowMs
    this.#wakeAt(id, clock, this.#nowMs)
  }

  #checkpointOver(id: LeaseId): LeaseClock | undefined {
    const clock = this.#clocks?.get(id)
    if (clock !== undefined && clock.checkpointsUnderWay > 0) clock.checkpointsUnderWay--
    return clock
  }

  #wakeAt(id: LeaseId, clock: LeaseClock, atMs: number): void {
    if (atMs >= clock.wakeMs) return
    clock.wakeMs = atMs
    this.#heap.push(id, atMs)
  }

  #add(lease: LeaseRecord, nowMs: number, leftMsMax = Infinity): void {
    const seconds = lease.remainingSeconds > 0 ? lease.remainingSeconds : lease.ttlSeconds
    const endMs = nowMs + Math.min(seconds * 1000, leftMsMax)
    const checkpointMs = this.#firstCheckpoint(endMs, nowMs)
    const clock: LeaseClock = {
      endMs,
      checkpointMs,
      isEnding: false,
      checkpointsUnderWay: 0,
      wakeMs: Infinity,
    }
    this.#clocks?.set(lease.id, clock)
    this.#wakeAt(lease.id, clock, wakeOf(clock))
  }

  /** Updates the time. Leases granted since the last call start now, never earlier. */
  #setNow(nowMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, nowMs)
    for (const lease of this.#granted) {
      if (this.#options.table.get(lease.id) === lease) this.#add(lease, this.#nowMs)
    }
    this.#granted.length = 0
  }

  #allow(nowMs: number): void {
    const { revokesPerSecondMax } = this.#options
    const earned = (Math.max(0, nowMs - this.#allowanceMs) * revokesPerSecondMax) / 1000
    this.#allowanceMs = Math.max(this.#allowanceMs, nowMs)
    this.#allowance = Math.min(this.#allowance + earned, Math.max(1, revokesPerSecondMax * burstSeconds))
  }

  #firstCheckpoint(endMs: number, nowMs: number): number {
    const { checkpointIntervalMs } = this.#options
    return endMs - nowMs > checkpointIntervalMs ? nowMs + checkpointIntervalMs : Infinity
  }
}

function wakeOf(clock: LeaseClock): number {
  return clock.isEnding ? Infinity : Math.min(clock.checkpointMs, clock.endMs)
}

/** Encodes due revokes and checkpoints as commands to propose. */
export function createLeaderTasks(deadlines: LeaseDeadlines): LeaderTasks {
  return {
    start: (nowMs, wallMs) => deadlines.start(nowMs, wallMs),
    stop: () => deadlines.stop(),
    postpone: (nowMs, stalledMs) => deadlines.postpone(nowMs, stalledMs),
    tick(nowMs, graceMs) {
      const { revokes, checkpoints } = deadlines.take(nowMs, graceMs)
      const commands = revokes.map((id) =>
        encodeCommand({ session: undefined, write: { kind: 'leaseRevoke', id, expired: true } }),
      )
      if (checkpoints.length > 0) {
        commands.push(
          encodeCommand({ session: undefined, write: { kind: 'leaseCheckpoint', leases: checkpoints } }),
        )
      }
      return commands
    },
    refused(command) {
      const { write } = decodeCommand(command)
      if (write.kind === 'leaseRevoke') deadlines.revokeRefused(write.id)
      if (write.kind !== 'leaseCheckpoint') return
      for (const { id } of write.leases) deadlines.checkpointRefused(id)
    },
  }
}

interface Wake {
  readonly id: LeaseId
  readonly atMs: number
}

/** A binary heap of the times at which leases must be checked, earliest first. */
class WakeHeap {
  readonly #wakes: Wake[] = []

  peek(): Wake | undefined {
    return this.#wakes[0]
  }

  push(id: LeaseId, atMs: number): void {
    const wakes = this.#wakes
    const wake = { id, atMs }
    let at = wakes.length
    wakes.push(wake)
    while (at > 0) {
      const parent = (at - 1) >>> 1
      const above = wakes[parent] as Wake
      if (above.atMs <= atMs) break
      wakes[at] = above
      at = parent
    }
    wakes[at] = wake
  }

  pop(): Wake | undefined {
    const wakes = this.#wakes
    const top = wakes[0]
    const last = wakes.pop()
    if (last === undefined || wakes.length === 0) return top
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= wakes.length) break
      if (child + 1 < wakes.length && (wakes[child + 1] as Wake).atMs < (wakes[child] as Wake).atMs) child++
      const below = wakes[child] as Wake
      if (below.atMs >= last.atMs) break
      wakes[at] = below
      at = child
    }
    wakes[at] = last
    return top
  }
}
