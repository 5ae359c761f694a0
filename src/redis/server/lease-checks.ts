// Which requests need the access lease of this node, and how blocked clients wait for it.

import { sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { AccessLease } from '../../cluster/access-lease/index.ts'
import { isPausedWrite } from './client-pause.ts'
import type { Client } from './clients/index.ts'
import type { Request } from './requests/index.ts'

const retryMs = 250

/**
 * Whether a request needs the access lease: writes, administration and linearizable reads do. A read that may return stale data
 * may also use stale permissions.
 */
export function needsLease(client: Client, request: Request): boolean {
  const { kind } = request.command
  const usesData = kind === 'data' || kind === 'blocking' || kind === 'script'
  if (usesData && client.isConsistent && !client.isReadOnly) return true
  return isPausedWrite(client, request) || request.subcommand?.flags.includes('leased') === true
}

/**
 * Delays the wake-up of the blocked clients of an always-writable database until this node holds the lease. Replication can bring
 * an element before the catalog brings the revocation that preceded it.
 */
export class DelayedWakeUp {
  readonly #lease: AccessLease | undefined
  readonly #time: Time
  readonly #wakeAll: () => void
  #isWaiting = false

  constructor(lease: AccessLease | undefined, time: Time, wakeAll: () => void) {
    this.#lease = lease
    this.#time = time
    this.#wakeAll = wakeAll
  }

  /** Returns true if the wake-up is delayed; `wakeAll` is then called later. False: the caller may wake clients now. */
  delays(): boolean {
    const lease = this.#lease
    if (lease === undefined || lease.isHeld()) return false
    if (!this.#isWaiting) void this.#wait(lease)
    return true
  }

  async #wait(lease: AccessLease): Promise<void> {
    this.#isWaiting = true
    do {
      try {
        await lease.renewed()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') return
        await sleep(this.#time, retryMs)
      }
    } while (!lease.isHeld())
    this.#isWaiting = false
    this.#wakeAll()
  }
}
