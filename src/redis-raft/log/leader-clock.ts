import { lagOf, slewPeriodMs } from '../../redis/commands/index.ts'

/** How far the clocks of two nodes may differ without ending a lock early. */
const clockErrorMsMax = 500
/** A clock that is further behind was corrected. Waiting for it would stop all expiry. */
const setBackMsMax = 60_000

/**
 * Returns how far the time of the databases may lag behind this node's clock, judged by the time of an entry that is being
 * applied. An old entry, as in a replay, gives the largest lag, because its leader may have had that lag. A new group has the
 * time 0, and no lag.
 */
export function lagBehind(wallMs: number, entryMs: number): number {
  return entryMs === 0 ? 0 : Math.max(0, Math.min(Math.floor(wallMs) - entryMs, clockErrorMsMax))
}

/**
 * The time by which a leader expires keys. It continues from the time of the previous leader: it stands still while this node's
 * clock is behind that time, and catches up slowly if the clock is ahead. So a failover neither revives a key nor shortens a
 * lock.
 */
export class LeaderClock {
  #lastMs: number
  readonly #lagMs: number
  readonly #startMs: number

  /** `loggedMs` is the time of the last commit unit, and `lagMs` comes from `lagBehind`. */
  constructor({ loggedMs, lagMs, wallMs }: { loggedMs: number; lagMs: number; wallMs: number }) {
    this.#lastMs = loggedMs
    this.#lagMs = lagMs
    this.#startMs = Math.floor(wallMs)
  }

  /** Returns the time of the databases, in Unix milliseconds. */
  read(wallMs: number): number {
    const wantedMs = Math.max(0, Math.floor(wallMs) - lagOf(this.catchUpMs(wallMs)))
    if (wantedMs > this.#lastMs || wantedMs < this.#lastMs - setBackMsMax) this.#lastMs = wantedMs
    return this.#lastMs
  }

  /** Returns for how much longer the time runs fast to make up its lag. */
  catchUpMs(wallMs: number): number {
    return Math.max(0, this.#lagMs * slewPeriodMs - Math.abs(Math.floor(wallMs) - this.#startMs))
  }
}
