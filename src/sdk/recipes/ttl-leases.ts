import type { Time } from '../../base/io/index.ts'
import { isQuorateError, type LeaseId, QuorateError } from '../../base/util/index.ts'
import type { CallOptions } from '../api/index.ts'
import { Wait } from './environment.ts'
import { invalid } from './options.ts'

/** A key may outlive its TTL by this share, and by at least a second. */
const slackShare = 0.01
/** The limit of writes that share a lease, because the cluster deletes all keys of a lease in one step. */
const usesMax = 1_000
const leaseCountMax = 64

/** Grants a lease with a deadline. etcd grants an ordinary one instead. */
type Grant = (seconds: number, options: Pick<CallOptions, 'timeoutMs'>) => Promise<LeaseId>

interface SharedLease {
  readonly id: Promise<LeaseId>
  readonly seconds: number
  /** When the lease was requested, on the monotonic clock and on the wall clock. */
  readonly sinceMs: number
  readonly sinceWallMs: number
  /** The options of the grant while it is pending. Callers with another timeout must not share it until then. */
  pending: CallOptions | undefined
  uses: number
}

/** Checks the option `ttlSeconds` of a write. */
export function ttlSecondsOf(
  call: string,
  options: { readonly ttlSeconds?: unknown; readonly lease?: unknown; readonly ignoreLease?: unknown },
): number | undefined {
  const { ttlSeconds, lease, ignoreLease } = options
  if (ttlSeconds === undefined) return undefined
  if (typeof ttlSeconds !== 'number' || !(ttlSeconds > 0) || !Number.isFinite(ttlSeconds))
    throw invalid(`${call}: ttlSeconds must be a number of seconds above 0`)
  if (lease !== undefined || ignoreLease === true)
    throw invalid(`${call}: ttlSeconds excludes lease and ignoreLease`)
  return ttlSeconds
}

/**
 * The leases of keys with a TTL. Keys that end at about the same time share one. With a lease for each write, a put would take
 * two writes, and a key that is written often would leave a lease behind each time.
 */
export class TtlLeases {
  readonly #grant: Grant
  readonly #time: Time
  /** The leases that later writes may share, oldest first. */
  #leases: SharedLease[] = []

  constructor(grant: Grant, time: Time) {
    this.#grant = grant
    this.#time = time
  }

  /** Calls `write` with a lease for each TTL. If one of them was revoked, it calls `write` once more with new leases. */
  async use<T>(
    ttlsSeconds: readonly number[],
    call: CallOptions,
    write: (leases: readonly LeaseId[]) => Promise<T>,
  ): Promise<T> {
    for (let isRetry = false; ; isRetry = true) {
      const leases = ttlsSeconds.map((ttlSeconds) => this.#leaseFor(ttlSeconds, call))
      const ids = await this.#granted(leases, call)
      try {
        return await write(ids)
      } catch (error) {
        if (isRetry || !isQuorateError(error, 'lease-not-found')) throw error
        this.#forget(leases)
      }
    }
  }

  #leaseFor(ttlSeconds: number, { timeoutMs }: CallOptions): SharedLease {
    const [nowMs, wallMs] = [this.#time.monotonicMs(), this.#time.wallMs()]
    const grantedSeconds = Math.ceil(ttlSeconds) + Math.max(1, Math.floor(ttlSeconds * slackShare))
    let lease = this.#leases.find(({ seconds, sinceMs, sinceWallMs, pending, uses }) => {
      if (pending !== undefined && pending.timeoutMs !== timeoutMs) return false
      // The wall clock counts too, because the monotonic clock stands still while the machine sleeps.
      const leftSeconds = seconds - Math.max(nowMs - sinceMs, wallMs - sinceWallMs) / 1000
      return ttlSeconds <= leftSeconds && leftSeconds <= grantedSeconds && uses < usesMax
    })
    if (lease === undefined) {
      const id = this.#grant(grantedSeconds, { timeoutMs })
      const since = { sinceMs: nowMs, sinceWallMs: wallMs }
      const granted: SharedLease = { id, seconds: grantedSeconds, ...since, pending: { timeoutMs }, uses: 0 }
      id.then(
        () => (granted.pending = undefined),
        () => this.#forget([granted]),
      )
      this.#leases = [...this.#leases.slice(1 - leaseCountMax), granted]
      lease = granted
    }
    lease.uses++
    return lease
  }

  /** Waits for the grants. `signal` ends only this wait, because other callers may wait for the same grants. */
  async #granted(leases: readonly SharedLease[], { signal }: CallOptions): Promise<LeaseId[]> {
    const wait = new Wait(this.#time, signal)
    wait.endAfter(Number.POSITIVE_INFINITY, 'the grant has the timeout')
    try {
      return await new Promise((resolve, reject) => {
        wait.signal.throwIfAborted()
        wait.signal.addEventListener('abort', () => reject(wait.signal.reason))
        Promise.all(leases.map(({ id }) => id)).then(resolve, reject)
      })
    } catch (error) {
      if (!isQuorateError(error, 'outcome-unknown')) throw error
      throw new QuorateError('timeout', `no lease was granted, so nothing was written: ${error.message}`, {
        cause: error,
      })
    } finally {
      wait.done()
    }
  }

  #forget(leases: readonly SharedLease[]): void {
    this.#leases = this.#leases.filter((lease) => !leases.includes(lease))
  }
}
