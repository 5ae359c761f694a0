import type { Time, Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { DeliveredRecord, Place, ShareSession } from './share-session.ts'

/** A record that no other member gets while this one has its lock. */
export interface HeldRecord extends DeliveredRecord {
  readonly topicId: string
  /** Aborted when another member may get the record: the lock is lost, or was not renewed in time. */
  readonly lost: AbortSignal
  /**
   * Acknowledges the record; `release` gives it to another member. Resolves with whether the server has confirmed this, and never
   * rejects.
   */
  acknowledge(type: 'accept' | 'release'): Promise<boolean>
}

/** Returns the session with the present leader of each partition, if it has one. Errors: those of `KafkaClient.topics`. */
type Reopen = (failed: ShareSession) => Promise<(partition: number) => ShareSession | undefined>

interface Lock extends Place {
  readonly lost: AbortController
  session: ShareSession
  /** When the last request that confirmed the lock was sent. So the lock ends here no later than on the server. */
  sinceMs: number
  outcome: { readonly type: 'accept' | 'release'; stored(isStored: boolean): void } | undefined
  /** Its acknowledgement is being sent. */
  isSending: boolean
  isRenewing: boolean
}

const tickMs = 250
/**
 * Locks are renewed at least this often. A renewal writes nothing, and it is how a busy member learns that the leader has
 * changed.
 */
const renewalMsMax = 1_000
/** The part of a redelivery delay that a member relies on. Its clock may be slower than the server's. */
const redeliveryShare = 0.9
/** A program that has stalled for this long has had no chance to renew its locks. It gets as long again to do that. */
const stallMs = 2_000

/**
 * The locks of a member of a share group, until their acknowledgements are stored. A lock outlives its session: the member renews
 * it at the next leader, which Quorate allows while the record waits for its redelivery.
 *
 * That wait can begin right after any renewal, and a member that is cut off does not hear of it. So a record is safe only for the
 * delay of a redelivery, also if the lock lasts longer.
 */
export class ShareLocks {
  readonly #time: Time
  readonly #reopen: Reopen | undefined
  readonly #redeliveryMs: number
  readonly #locks = new Map<string, Lock>()
  #timer: Timer | undefined
  #stalledMs = Number.NEGATIVE_INFINITY
  #end: QuorateError | undefined

  /** Without `reopen`, no lock is renewed. */
  constructor(time: Time, reopen: Reopen | undefined, redeliveryMs: number = Number.POSITIVE_INFINITY) {
    this.#time = time
    this.#reopen = reopen
    this.#redeliveryMs = redeliveryMs
  }

  /** Begins to track the lock of a delivered record. `sinceMs` is when its fetch was sent. */
  hold(session: ShareSession, record: DeliveredRecord, sinceMs: number): HeldRecord {
    const { partition, offset } = record
    const lock: Lock = {
      partition,
      offset,
      session,
      sinceMs,
      lost: new AbortController(),
      outcome: undefined,
      isSending: false,
      isRenewing: false,
    }
    const earlier = this.#locks.get(keyOf(lock))
    if (earlier !== undefined) this.#lose(earlier, new QuorateError('timeout', 'it was delivered again'))
    this.#locks.set(keyOf(lock), lock)
    if (this.#end === undefined) this.#schedule()
    else this.#lose(lock, this.#end)
    const acknowledge: HeldRecord['acknowledge'] = (type) =>
      new Promise((stored) => {
        if (!this.#has(lock) || lock.outcome !== undefined) return stored(false)
        lock.outcome = { type, stored }
        void this.#sendOutcome(lock)
      })
    return { ...record, topicId: session.topic.id, lost: lock.lost.signal, acknowledge }
  }

  end(cause: QuorateError): void {
    this.#end ??= cause
    this.#timer?.cancel()
    for (const lock of this.#locks.values()) this.#lose(lock, cause)
  }

  #has(lock: Lock): boolean {
    return this.#locks.get(keyOf(lock)) === lock
  }

  /** Sends the acknowledgement of a lock, if it has one. After a failure, the next renewal sends it again. */
  async #sendOutcome(lock: Lock): Promise<void> {
    if (lock.outcome === undefined || lock.isSending || !this.#has(lock)) return
    lock.isSending = true
    const isStored = await lock.session.acknowledge(lock, lock.outcome.type)
    lock.isSending = false
    if (!isStored && this.#reopen !== undefined) return
    if (this.#has(lock)) this.#locks.delete(keyOf(lock))
    lock.outcome.stored(isStored)
  }

  #lose(lock: Lock, cause: QuorateError): void {
    if (!this.#has(lock)) return
    this.#locks.delete(keyOf(lock))
    if (lock.outcome === undefined) abort(lock, cause)
    else lock.outcome.stored(false)
  }

  #schedule(): void {
    if (this.#locks.size === 0 || this.#timer !== undefined) return
    const [first] = this.#locks.values()
    const startMs = this.#time.monotonicMs()
    this.#timer = this.#time.startTimer(Math.min(tickMs, (first?.session.lockMs ?? 0) / 4), () => {
      this.#timer = undefined
      const nowMs = this.#time.monotonicMs()
      if (nowMs - startMs > stallMs) this.#stalledMs = nowMs
      this.#tick(nowMs)
      this.#schedule()
    })
  }

  #tick(nowMs: number): void {
    for (const lock of this.#locks.values()) {
      const { lockMs } = lock.session
      const ageMs = nowMs - lock.sinceMs + Math.min(tickMs, lockMs / 4)
      const isAtRisk = ageMs >= redeliveryShare * this.#redeliveryMs && nowMs - this.#stalledMs >= stallMs
      if (ageMs >= lockMs) this.#lose(lock, whyNotRenewed(lock))
      // The renewals go on. If one succeeds, work that was finished all the same is not repeated.
      else if (isAtRisk && lock.outcome === undefined) abort(lock, whyNotRenewed(lock))
    }
    if (this.#reopen === undefined) return
    const idle = [...this.#locks.values()].filter(({ isSending, isRenewing }) => !isSending && !isRenewing)
    for (const [session, locks] of Map.groupBy(idle, (lock) => lock.session)) {
      const dueMs = nowMs - Math.min(renewalMsMax, session.lockMs / 4)
      if (session.failure !== undefined || locks.some(({ sinceMs }) => sinceMs <= dueMs))
        void this.#renewAll(session, locks, this.#reopen)
    }
  }

  async #renewAll(session: ShareSession, locks: readonly Lock[], reopen: Reopen): Promise<void> {
    for (const lock of locks) lock.isRenewing = true
    try {
      const sessionOf = session.failure === undefined ? () => session : await reopen(session)
      const bySession = Map.groupBy(locks, ({ partition }) => sessionOf(partition))
      await Promise.all(Array.from(bySession, ([next, theirs]) => next && this.#renew(next, theirs)))
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      if (!error.retriable) for (const lock of locks) this.#lose(lock, error)
    }
    for (const lock of locks) lock.isRenewing = false
  }

  /** Renews locks. A refusal does not say which record it means, so after one, each half of the locks is tried separately. */
  async #renew(session: ShareSession, wanted: readonly Lock[]): Promise<void> {
    const locks = wanted.filter((lock) => this.#has(lock) && !lock.isSending)
    if (locks.length === 0) return
    const sinceMs = this.#time.monotonicMs()
    const renewedIn = await session.renew(locks)
    for (const lock of locks.filter(({ partition }) => renewedIn.has(partition))) {
      lock.session = session
      lock.sinceMs = sinceMs
      void this.#sendOutcome(lock)
    }
    if (session.failure !== undefined) return
    const refused = locks.filter(({ partition }) => !renewedIn.has(partition))
    const half = refused.length >> 1
    if (half > 0) {
      await this.#renew(session, refused.slice(0, half))
      await this.#renew(session, refused.slice(half))
    } else
      for (const lock of refused) this.#lose(lock, new QuorateError('timeout', 'its renewal was refused'))
  }
}

function abort({ lost }: Lock, cause: QuorateError): void {
  const text = `the lock was lost, and another consumer may have the record: ${cause.message}`
  lost.abort(new QuorateError('lease-not-found', text, { cause }))
}

function whyNotRenewed({ session }: Lock): QuorateError {
  return session.failure ?? new QuorateError('timeout', 'it was not renewed in time')
}

function keyOf({ partition, offset }: Place): string {
  return `${partition} ${offset}`
}
