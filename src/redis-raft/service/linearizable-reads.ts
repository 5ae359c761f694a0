import type { Time, Timer } from '../../base/io/index.ts'
import { isQuorateError, isSteps, RingQueue, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Replies, Request } from '../../redis/server/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import type { RedisMachine } from '../log/index.ts'
import { type Call, hasMissedSplit, type Outcome, whileValid } from './call.ts'
import { firstKeysOf } from './first-keys.ts'
import { type FollowerReads, isRead } from './follower-reads.ts'
import { type IndexWork, isFollowerQuery } from './index-work.ts'
import type { LoggedSettings } from './logged-settings.ts'
import { type ReadReports, reportedKeySizeMax } from './read-reports.ts'
import type { Replica } from './replica.ts'

interface LinearizableReadsOptions {
  readonly group: Pick<Group<void>, 'readBarrier' | 'term'>
  readonly machine: RedisMachine
  readonly replica: Replica
  readonly reads: Pick<FollowerReads, 'engine' | 'start'>
  readonly indexWork: Pick<IndexWork, 'canRunAtFollower'>
  readonly reports: ReadReports
  readonly settings: Pick<LoggedSettings, 'areKnown'>
  readonly time: Time
}

type Replied = readonly Reply[]

/** A call that waits for its barrier. */
interface Waiter {
  readonly sinceMs: number
  /** Ends the wait. Undefined once it was called. */
  resolve: ((hasPassed: boolean) => void) | undefined
}

/** A call with more keys goes to the leader, because a follower looks up all keys of a call without a pause. */
const keyCountMax = 4_096
const waitingCountMax = 64 * 1024
/** A call waits for its barrier for `min` plus twice the round trip of a read at the leader, and for at most `max`. */
const patienceMs = { min: 25, max: 500 }
const barrierMsMax = 3_000
/** After a barrier that came too late, all reads go to the leader for `factor` times its duration, and for at most `msMax`. */
const rest = { factor: 4, msMax: 2_000 }
/**
 * A forwarded read is tried again on this node every `afterMs`. At most `countMax` reads that were answered in this way may still
 * be open at the leader.
 */
const overtaking = { afterMs: 500, countMax: 16 * 1024 }
/** The rest of a pipeline waits for the next call after this time. */
const callMsMax = 2
/** A call does not pause before this time, because an entry that is applied during a pause voids the whole call. */
const unpausedMs = 2 * callMsMax

/**
 * Runs reads on a follower, with the replies that the leader would give. A call waits for a read barrier, which it shares with
 * the other calls of its turn. Whatever this replica cannot decide, or not soon, is left to the leader.
 */
export class LinearizableReads {
  readonly #options: LinearizableReadsOptions
  /**
   * The calls that wait for a barrier, oldest first. Resolved ones are removed when they reach the front. In a Set, V8's outgrown
   * tables would keep the requests of all calls until a full collection.
   */
  readonly #waiting = new RingQueue<Waiter>(waitingCountMax)
  #timer: Timer | undefined
  /** The number of barriers that are still open, although their calls have given up and gone to the leader. */
  #lateCount = 0
  #restsUntilMs = 0
  #overtakenCount = 0
  /** The last `changeCount` of the machine at which this node knew the settings in the data. */
  #checkedCount = -1

  constructor(options: LinearizableReadsOptions) {
    this.#options = options
  }

  /** Whether `run` is likely to have replies. */
  canRun(call: Call): boolean {
    if (this.#lateCount > 0 || !isForFollower(call)) return false
    const { group, reports, time } = this.#options
    const nowMs = time.monotonicMs()
    if (nowMs < this.#restsUntilMs || reports.isBehind || !this.#isLikeLeader()) return false
    return reports.reaches(group.term, nowMs)
  }

  /**
   * Resolves like `forwarded`, or with the replies of this replica if the leader takes long. A read goes to the leader when a
   * barrier is late, as at the start of a long script, and would wait there until the script has ended.
   */
  overtake(call: Call, forwarded: Promise<Outcome<Replied>>): Promise<Outcome<Replied>> {
    const { group, reports, time } = this.#options
    const { promise, resolve, reject } = Promise.withResolvers<Outcome<Replied>>()
    let [isOpen, isOvertaken] = [true, false]
    const tryHere = async (): Promise<void> => {
      if (!isForFollower(call) || this.#overtakenCount >= overtaking.countMax) return
      const hasReading = reports.reaches(group.term, time.monotonicMs())
      const outcome = hasReading ? await this.run(call, () => isOpen) : 'retry'
      if (!isOpen) return
      if (outcome === 'retry') return wait()
      isOvertaken = true
      this.#overtakenCount++
      resolve(outcome)
    }
    let timer: Timer | undefined
    const wait = (): void => {
      timer = time.startTimer(overtaking.afterMs, () => void tryHere().catch(reject))
    }
    wait()
    const ended = (): void => {
      isOpen = false
      timer?.cancel()
      if (isOvertaken) this.#overtakenCount--
    }
    void forwarded.then(resolve, reject).then(ended)
    return promise
  }

  /**
   * Resolves with the replies, or with `retry` if the leader must run the call. The call does not begin if `isWanted` has become
   * false, because its client has gone on by then.
   */
  async run(call: Call, isWanted: () => boolean = () => true): Promise<readonly Reply[] | 'retry'> {
    if (!(await this.#passesBarrier())) return 'retry'
    return call.client.server.turns.runIsolated<Replies | 'retry'>(() =>
      isWanted() ? this.#run(call) : 'retry',
    )
  }

  /** Cancels the timer. Open barriers end when the group stops. */
  stop(): void {
    this.#timer?.cancel()
  }

  #run(call: Call): Replies | 'retry' | Steps<Replies | 'retry'> {
    const { group, machine, replica, reports, time } = this.#options
    const leaderMs = reports.leaderMsMax(group.term)
    if (leaderMs === undefined || !this.#isLikeLeader()) return 'retry'
    const nowMs = Math.max(leaderMs, machine.timeMs)
    // Only the leader may hide a key or a field: it commits that first, so that no node shows it again.
    if (this.#namesExpired(call, nowMs) || !this.#options.indexWork.canRunAtFollower(call, nowMs))
      return 'retry'
    replica.begin(nowMs, false)
    const { changeCount } = machine
    const isValid = (): boolean => machine.changeCount === changeCount && !hasMissedSplit(call, machine)
    const startMs = time.monotonicMs()
    const isWithin = (ms: number): boolean => time.monotonicMs() - startMs < ms
    return whileValid<Replies>(() => {
      const work = this.#options.reads.start(call, () => isWithin(callMsMax))
      return isSteps(work) ? withoutPauses(work, () => isWithin(unpausedMs)) : work
    }, isValid)
  }

  /** Whether a read here has the same outcome as at a leader that has applied as much. Only the leader raises `keymiss`. */
  #isLikeLeader(): boolean {
    const { machine, replica, settings } = this.#options
    if (!machine.isExact || machine.hasDiverged || this.#options.reads.engine.publisher.classes.has('m'))
      return false
    if (this.#checkedCount !== machine.changeCount && !settings.areKnown(replica.dataset)) return false
    this.#checkedCount = machine.changeCount
    return true
  }

  #namesExpired({ batches, databaseNumber }: Call, nowMs: number): boolean {
    const { dataset } = this.#options.replica
    if (!dataset.hasExpired(databaseNumber, nowMs)) {
      dataset.prefetch(databaseNumber, firstKeysOf(batches))
      return false
    }
    const keys: string[] = []
    for (const { requests } of batches)
      for (const request of requests) for (const key of request.keys ?? []) keys.push(key)
    dataset.prefetch(databaseNumber, keys)
    return dataset.hasExpiredAny(databaseNumber, keys, nowMs)
  }

  /** Resolves with true when this replica has applied all that is committed now, or with false if that takes too long. */
  #passesBarrier(): Promise<boolean> {
    const { group, time } = this.#options
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const waiter = { sinceMs: time.monotonicMs(), resolve }
    if (!this.#waiting.push(waiter)) return Promise.resolve(false)
    if (this.#timer === undefined) this.#watch()
    group.readBarrier({ timeoutMs: barrierMsMax }).then(
      () => this.#ended(waiter, true),
      (error: unknown) => {
        if (!isQuorateError(error)) throw error
        this.#ended(waiter, false)
      },
    )
    return promise
  }

  #ended(waiter: Waiter, hasPassed: boolean): void {
    if (waiter.resolve !== undefined) {
      this.#resolve(waiter, hasPassed)
      return
    }
    const nowMs = this.#options.time.monotonicMs()
    const restMs = Math.min(rest.factor * (nowMs - waiter.sinceMs), rest.msMax)
    this.#restsUntilMs = Math.max(this.#restsUntilMs, nowMs + restMs)
    this.#lateCount--
  }

  #resolve(waiter: Waiter, hasPassed: boolean): void {
    const waiting = this.#waiting
    waiter.resolve?.(hasPassed)
    waiter.resolve = undefined
    while (waiting.size > 0 && waiting.peek()?.resolve === undefined) waiting.shift()
  }

  /** Times the oldest waiting call. When it has waited too long, all calls give up, because barriers end in their order. */
  #watch(): void {
    const { reports, time } = this.#options
    const oldest = this.#waiting.peek()
    this.#timer = undefined
    if (oldest === undefined) return
    const waitMs = Math.min(patienceMs.min + 2 * reports.tripMs, patienceMs.max)
    const leftMs = oldest.sinceMs + waitMs - time.monotonicMs()
    if (leftMs > 0) {
      this.#timer = time.startTimer(Math.ceil(leftMs), () => this.#watch())
      return
    }
    for (let late = this.#waiting.peek(); late !== undefined; late = this.#waiting.peek()) {
      this.#lateCount++
      this.#resolve(late, false)
    }
  }
}

/** Whether a follower may run the call. The reads of a client with a watch go to the leader, which holds the watch. */
function isForFollower({ batches, watchCount, client }: Call): boolean {
  if (watchCount > 0 || client.isInternal) return false
  let keyCount = 0
  for (const { requests } of batches)
    for (const request of requests) {
      keyCount += keyCountOf(request)
      if (keyCount > keyCountMax) return false
    }
  return true
}

/**
 * Returns the number of keys of a request, or Infinity if a follower cannot run it. A follower can if the request names all its
 * keys, and its reply follows from their values, or if it is a query of an index.
 */
function keyCountOf(request: Request): number {
  if (request.command.isSearch && isFollowerQuery(request)) return 0
  const keys = isRead(request) && !request.command.flags.has('unreplicated') ? request.keys : undefined
  return keys?.every(isReported) === true ? keys.length : Number.POSITIVE_INFINITY
}

function isReported(key: string): boolean {
  return key.length <= reportedKeySizeMax
}

/** The same steps, but they pause only when `isEarly` has become false. */
function* withoutPauses<Result>(steps: Steps<Result>, isEarly: () => boolean): Steps<Result> {
  try {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value
      if (!isEarly()) yield
    }
  } finally {
    steps.return(undefined as Result)
  }
}
