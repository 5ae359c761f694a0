import type { LeaseId } from '../../base/util/index.ts'
import { encodeLeaseGrantRequest, encodeLeaseIdRequest } from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import type { ImportSource } from './source.ts'

const checkMs = 1_000
const renewalsPerTtl = 3

/**
 * Mirrors the source's leases in the target, with the same ids, and renews them while they live in the source. After the copy,
 * their holders have a full TTL to renew them.
 */
export class LeaseCopy {
  readonly #source: ImportSource
  readonly #target: MemberClient
  /** When each lease is renewed next. */
  readonly #dueMs = new Map<LeaseId, number>()
  readonly #timer: NodeJS.Timeout
  #isRenewing = false

  constructor(source: ImportSource, target: MemberClient) {
    this.#source = source
    this.#target = target
    this.#timer = setInterval(() => this.#renewDue(), checkMs)
  }

  has(id: LeaseId): boolean {
    return this.#dueMs.has(id)
  }

  /** Creates the lease in the target, unless it has expired in the source. */
  async ensure(id: LeaseId): Promise<void> {
    if (this.#dueMs.has(id)) return
    const seconds = await this.#source.leaseSeconds(id)
    if (seconds <= 0) return
    try {
      await this.#target.call('/etcdserverpb.Lease/LeaseGrant', encodeLeaseGrantRequest({ id, ttl: seconds }))
    } catch (error) {
      // An earlier run has created it.
      if (!(error instanceof Error && error.message.includes('lease already exists'))) throw error
    }
    this.#dueMs.set(id, 0)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #renewDue(): void {
    if (this.#isRenewing) return
    this.#isRenewing = true
    this.#renew()
      // The copy itself notices a lost connection.
      .catch(() => undefined)
      .finally(() => {
        this.#isRenewing = false
      })
  }

  async #renew(): Promise<void> {
    for (const [id, dueMs] of this.#dueMs) {
      if (performance.now() < dueMs) continue
      const seconds = await this.#source.leaseSeconds(id)
      if (seconds <= 0) {
        this.#dueMs.delete(id)
        continue
      }
      await this.#target.call('/etcdserverpb.Lease/LeaseKeepAlive', encodeLeaseIdRequest({ id }))
      this.#dueMs.set(id, performance.now() + (seconds * 1_000) / renewalsPerTtl)
    }
  }
}
