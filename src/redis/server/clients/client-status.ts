import type { Timer } from '../../../base/io/index.ts'
import type { Monitor } from '../../admin-state/index.ts'
import type { Request } from '../requests/index.ts'

/** What CLIENT shows and changes about a connection, besides its name and its subscriptions. */
export class ClientStatus {
  /** When the client's last requests ran, on the monotonic clock. */
  activeMs: number
  /** The name of the last request's subcommand, such as `client|list`. */
  lastSubcommand: string | undefined
  /** The number of the next replies that are not sent: Infinity after CLIENT REPLY OFF. */
  mutedCount = 0
  /** The number of keys that the client's WATCH requests have named. */
  watchedCount = 0
  isNoEvict = false
  /** Set by CLIENT NO-TOUCH: the client's reads do not change the idle times and frequencies of keys. */
  isNoTouch = false
  /** Whether the client's request waits for the end of CLIENT PAUSE. */
  isPaused = false
  monitor: Monitor | undefined
  /** The timer for the expiry of the last token with which the client has logged in. */
  tokenWatch: Timer | undefined
  /** What REPLCONF has said about the next SYNC. */
  readonly sync = { takesMark: false, isFileOnly: false, hasKeys: true }

  constructor(nowMs: number) {
    this.activeMs = nowMs
  }
}

/** The state of a connection and its session. */
export interface LinkDescription {
  /** The local address that has accepted the connection. */
  readonly local: string
  /** Whether the client waits for a key, for replicas or for the end of a pause. */
  readonly isBlocked: boolean
  /** The request that waits for a key or for replicas. */
  readonly blocked: Request | undefined
  /** The number and size of the requests since MULTI. Undefined outside of a transaction. */
  readonly queued: { readonly count: number; readonly bytes: number } | undefined
  readonly inputBytes: number
  readonly requestBytes: number
  readonly outputBytes: number
  readonly heldBytes: number
}
