import type { Timer } from '../../base/io/index.ts'
import { concatBytes, isQuorateError, type LeaseId, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type CoordinationEnvironment, persist } from './environment.ts'

/** A lease is renewed after `renewalShare` of its TTL. An attempt times out after `attemptShare`, so several fit in. */
const renewalShare = 1 / 3
const attemptShare = 1 / 4
/** The delay after a failed renewal, as a share of the TTL. */
const retryShare = 1 / 40
/** A safety margin, as a share of the TTL: clocks drift, and timers fire late. */
const unusedShare = 1 / 20
const releaseTimeoutMs = 2_000

/**
 * A lease that this program renews until it releases or loses it. It expires here before it expires in the cluster: its TTL
 * counts from the moment before a renewal was sent, and the cluster counts from a later one. A program that was paused for too
 * long finds it expired as soon as it runs again.
 */
export class KeptLease {
  readonly id: LeaseId
  readonly #environment: CoordinationEnvironment
  readonly #ttlMs: number
  readonly #lost = new AbortController()
  #heldUntilMs: number
  #renewal: Timer | undefined
  #deadline: Timer | undefined
  readonly #release = (): void => void this.release()
  #guarded: { readonly key: Uint8Array; readonly createRevision: number } | undefined

  private constructor(
    environment: CoordinationEnvironment,
    granted: { readonly id: LeaseId; readonly ttlMs: number; readonly requestedMs: number },
  ) {
    this.#environment = environment
    this.id = granted.id
    this.#ttlMs = granted.ttlMs
    this.#heldUntilMs = this.#endOf(granted.requestedMs)
    this.#renewIn(granted.ttlMs * renewalShare)
    this.#watchDeadline()
    environment.closing.addEventListener('abort', this.#release)
  }

  static open(
    environment: CoordinationEnvironment,
    ttlSeconds: number,
    signal: AbortSignal,
  ): Promise<KeptLease> {
    // If the response to a grant is lost, that lease has no keys and expires.
    return persist(environment, signal, async () => {
      const requestedMs = environment.time.monotonicMs()
      const id = await environment.store.grantLease(ttlSeconds, { signal })
      return new KeptLease(environment, { id, ttlMs: 1000 * ttlSeconds, requestedMs })
    })
  }

  /** Aborted when the lease ends. The reason is a `QuorateError`. */
  get signal(): AbortSignal {
    return this.#lost.signal
  }

  /** Resolves when the lease ends. */
  get ended(): Promise<void> {
    const { signal } = this
    return new Promise((resolve) => {
      if (signal.aborted) resolve()
      else signal.addEventListener('abort', () => resolve())
    })
  }

  /** The key of this lease below a prefix: no other lease has it. */
  keyIn(prefix: Uint8Array): Uint8Array {
    return concatBytes([prefix, utf8Encode(this.id.toString(16))])
  }

  /** Whether the lease is held. It reads the clock, so it is right just after a pause too. If false, `signal` is aborted. */
  get isAlive(): boolean {
    const isOver = this.#environment.time.monotonicMs() >= this.#heldUntilMs
    if (isOver && !this.signal.aborted) this.#lose()
    return !this.signal.aborted
  }

  /** The lease also counts as lost if this key is deleted. The next renewal checks that. */
  guard(key: Uint8Array, createRevision: number): void {
    this.#guarded = { key, createRevision }
  }

  /** Revokes the lease, which deletes its keys. If the cluster cannot be reached, they are deleted when the lease expires. */
  async release(): Promise<void> {
    this.#end(new QuorateError('cancelled', 'it was released by its owner'))
    await this.#environment.store.revokeLease(this.id, { timeoutMs: releaseTimeoutMs }).catch(() => undefined)
  }

  #end(reason: QuorateError): void {
    this.#renewal?.cancel()
    this.#deadline?.cancel()
    this.#environment.closing.removeEventListener('abort', this.#release)
    this.#lost.abort(reason)
  }

  #lose(cause?: unknown): void {
    const text = `lease ${this.id} has ended or could not be renewed in time; others may own its keys now`
    this.#end(new QuorateError('lease-not-found', text, { cause }))
  }

  #endOf(sentMs: number): number {
    return sentMs + this.#ttlMs * (1 - unusedShare)
  }

  #watchDeadline(): void {
    const { backgroundTime } = this.#environment
    const leftMs = Math.max(0, this.#heldUntilMs - backgroundTime.monotonicMs())
    this.#deadline = backgroundTime.startTimer(leftMs, () => {
      if (this.isAlive) this.#watchDeadline()
    })
  }

  #renewIn(delayMs: number): void {
    this.#renewal = this.#environment.backgroundTime.startTimer(delayMs, () => void this.#renew())
  }

  async #renew(): Promise<void> {
    // After a pause, this timer can run before that of the deadline.
    if (!this.isAlive) return
    const { store, time } = this.#environment
    const sentMs = time.monotonicMs()
    const timeoutMs = Math.ceil(this.#ttlMs * attemptShare)
    try {
      await store.renewLease(this.id, { timeoutMs })
      if (this.signal.aborted) return
      this.#heldUntilMs = this.#endOf(sentMs)
      await this.#checkGuarded(timeoutMs)
      if (!this.signal.aborted) this.#renewIn(this.#ttlMs * renewalShare)
    } catch (error) {
      if (this.signal.aborted) return
      if (isQuorateError(error, 'lease-not-found', 'stopped')) this.#lose(error)
      else this.#renewIn(this.#ttlMs * retryShare)
    }
  }

  async #checkGuarded(timeoutMs: number): Promise<void> {
    if (this.#guarded === undefined) return
    const { key, createRevision } = this.#guarded
    const pair = await this.#environment.store.get(key, { timeoutMs })
    if (pair?.createRevision !== createRevision) this.#lose(new Error('its key was deleted'))
  }
}
