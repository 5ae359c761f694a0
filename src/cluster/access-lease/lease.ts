import { type Logger, sleep, type Timer, withoutRepeats } from '../../base/io/index.ts'
import { outagesOf } from '../../base/outages/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type AccessEffect, announce } from './announcement.ts'
import {
  askCount,
  askMsMax,
  falseIfExpected,
  isWitness,
  type LeaseOptions,
  leaseMs,
  serveCount,
  witnessesNeeded,
} from './exchange.ts'
import { Notices } from './notices.ts'

/** What the protocols need, so that no request succeeds that an acknowledged change forbids. */
export interface AccessLease {
  /**
   * Whether the permissions at this node may decide about a request that has arrived. Without access control, it is false only
   * for a moment after a long stall of the process.
   */
  isHeld(): boolean
  /**
   * Resolves when this node has every change that was acknowledged before the call. Errors: `no-leader` after ten seconds, and
   * from then on at once until the node is back in touch; `stopped`.
   */
  renewed(): Promise<void>
  /**
   * Like `renewed`, but also covers changes that only allow something, which are acknowledged without waiting for leases to end.
   * Call it before a login is refused.
   */
  confirmed(): Promise<void>
  /**
   * Resolves when the change that this node has just committed may be acknowledged, perhaps with a warning for its
   * caller. Error `access-unconfirmed`: it is committed, and some nodes may still act without it.
   */
  announce(effect: AccessEffect): Promise<string | undefined>
}

/** A lease of this age is renewed when it is used. A busy node never waits for one, and an idle node sends nothing. */
const renewAfterMs = 1_000
/** Another round begins after this time, while the earlier ones go on: a slow core must still be able to grant. */
const roundMs = 250
/**
 * After this many rounds without a grant, requests are refused. Rounds are counted instead of time, so that a pause of the
 * process refuses nobody.
 */
const roundsMax = askMsMax / roundMs
const witnessesAskedMax = 4
const stallPollMs = 50
const revisionWithoutUsers = 1

/**
 * Both clocks at the start of a round. The wall clock is needed because the monotonic one may stand still while a machine is
 * suspended.
 */
interface Moment {
  readonly monotonicMs: number
  readonly wallMs: number
}

/** The requests that wait for the round with this number, or for a later one. */
interface Waiting extends PromiseWithResolvers<void> {
  readonly round: number
}

export class NodeAccessLease implements AccessLease {
  readonly #options: LeaseOptions
  readonly #logger: Logger
  readonly #notices: Notices | undefined
  readonly #outages: ReturnType<typeof outagesOf>
  #askedAt: Moment = { monotonicMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY }
  /** The numbers of the last round that has begun, and of the latest one that has succeeded. */
  #begun = 0
  #granted = 0
  /** Runs while a renewal is under way. */
  #timer: Timer | undefined
  /** The requests that wait for a round, oldest first. */
  #waiting: Waiting[] = []
  #isStopped = false

  constructor(options: LeaseOptions) {
    this.#options = options
    this.#logger = withoutRepeats(options.logger, options.time)
    this.#notices = options.isInCore ? new Notices(options) : undefined
    this.#outages = outagesOf(options.time)
    serveCount(options)
  }

  isHeld(): boolean {
    if (!this.#options.users.isEnabled) return !this.#mayHaveMissedEnabling
    const ageMs = this.#ageMs
    if (ageMs >= renewAfterMs && this.#timer === undefined) this.#beginRound()
    return ageMs < leaseMs
  }

  renewed(): Promise<void> {
    if (this.isHeld()) return Promise.resolve()
    if (this.#isStopped) return Promise.reject(stoppedError())
    if (!this.#options.users.isEnabled)
      return sleep(this.#options.time, stallPollMs).then(() => this.renewed())
    return this.#nextRound()
  }

  confirmed(): Promise<void> {
    if (!this.#options.users.isEnabled) return Promise.resolve()
    if (this.#isStopped) return Promise.reject(stoppedError())
    if (this.#timer === undefined) this.#beginRound()
    return this.#nextRound()
  }

  #nextRound(): Promise<void> {
    if (this.#isLost) return Promise.reject(lostError())
    // A round that has begun already may miss a change that was acknowledged since.
    const round = this.#begun + 1
    let waiting = this.#waiting.at(-1)
    if (waiting?.round !== round) {
      waiting = { ...Promise.withResolvers<void>(), round }
      this.#waiting.push(waiting)
    }
    return waiting.promise
  }

  announce(effect: AccessEffect): Promise<string | undefined> {
    return announce(this.#options, effect)
  }

  stop(): void {
    this.#isStopped = true
    this.#notices?.stop()
    this.#timer?.cancel()
    this.#refuseAll(stoppedError())
  }

  /**
   * Whether requests must wait because `auth enable` may have been acknowledged during a stall: those in the sockets would
   * overtake its notice. They wait only for a moment, because a node that is cut off must stay writable, and only if the cluster
   * has begun to create users.
   */
  get #mayHaveMissedEnabling(): boolean {
    const { users, time } = this.#options
    if (users.revision === revisionWithoutUsers || this.#outages.isAlone) return false
    return this.#outages.recentStallMs(time.monotonicMs()) >= leaseMs
  }

  get #ageMs(): number {
    const { time } = this.#options
    return Math.max(time.monotonicMs() - this.#askedAt.monotonicMs, time.wallMs() - this.#askedAt.wallMs)
  }

  get #isLost(): boolean {
    return this.#begun - this.#granted > roundsMax
  }

  #beginRound(): void {
    if (this.#isStopped) return
    const { time } = this.#options
    const askedAt = { monotonicMs: time.monotonicMs(), wallMs: time.wallMs() }
    const round = ++this.#begun
    this.#timer = time.startTimer(roundMs, () => this.#roundIsLate())
    const grantIf = async (asking: Promise<boolean>): Promise<void> => {
      if (await asking.catch(falseIfExpected)) this.#grant(round, askedAt)
    }
    void grantIf(this.#askCore())
    // The witnesses are asked only when the core is late. They are not asked while this node has missed the switching on of
    // access control, because they may all have missed it too.
    if (round > this.#granted + 1 && !this.#options.users.hasMissedEnabling)
      void grantIf(this.#askWitnesses(round))
  }

  #roundIsLate(): void {
    this.#timer = undefined
    if (!this.#options.users.isEnabled) {
      this.#granted = this.#begun
      this.#release(Number.POSITIVE_INFINITY)
      return
    }
    this.#beginRound()
    if (!this.#isLost) return
    const error = lostError()
    this.#logger.log('warn', 'permissions-not-confirmed', { cause: error.message })
    this.#refuseAll(error)
  }

  #grant(round: number, askedAt: Moment): void {
    if (round <= this.#granted || this.#isStopped) return
    this.#granted = round
    this.#askedAt = askedAt
    // A round that took longer than the lease lasts still serves the requests that came before it.
    this.#release(this.#ageMs < leaseMs ? Number.POSITIVE_INFINITY : round)
    if (this.#waiting.length > 0) return
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #release(round: number): void {
    while ((this.#waiting[0]?.round ?? Number.NaN) <= round) this.#waiting.shift()?.resolve()
  }

  #refuseAll(error: QuorateError): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error)
  }

  /** Resolves with true when this node has every change that was committed before the call. */
  async #askCore(): Promise<boolean> {
    await this.#options.catalog.confirm(askMsMax)
    return true
  }

  /** Resolves with true if enough witnesses, of which this node may be one, know no later change than this node. */
  #askWitnesses(round: number): Promise<boolean> {
    const options = this.#options
    const { self, users, nodes } = options
    const witnesses = nodes.all().filter(isWitness)
    const others = witnesses.filter(({ id }) => id !== self && options.isConnected(id))
    const first = (round * witnessesAskedMax) % Math.max(others.length, 1)
    const asked = [...others.slice(first), ...others.slice(0, first)].slice(0, witnessesAskedMax)
    const answers = asked.map(async ({ id }) => (await askCount(options, id, 0)) <= users.changeCount)
    return isReachedBy(witnessesNeeded - Number(witnesses.some(({ id }) => id === self)), answers)
  }
}

/** Resolves with true as soon as `needed` answers are true, and else with false after the last one. */
function isReachedBy(needed: number, answers: readonly Promise<boolean>[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    let count = 0
    const counted = answers.map(async (answer) => {
      if ((await answer.catch(falseIfExpected)) && ++count === needed) resolve(true)
    })
    Promise.all(counted).then(() => resolve(false), reject)
  })
}

function lostError(): QuorateError {
  return new QuorateError(
    'no-leader',
    'this node cannot confirm that its permissions are current, because it reaches no majority of the voters',
  )
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'this node has stopped')
}
