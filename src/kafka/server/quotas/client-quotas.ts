import type { Time } from '../../../base/io/index.ts'
import { anonymous, memberUser } from '../../../cluster/auth/index.ts'
import type { Broker } from '../../broker/index.ts'
import { type Caller, clientOf, ipOf } from '../access/index.ts'
import { type Candidate, candidatesOf, clientsOf } from './quota-entities.ts'
import { QuotaRates } from './quota-rates.ts'

export interface Quota {
  /** The allowed amount per second. */
  readonly rate: number
  /** The name under which its use is counted. */
  readonly sharers: string
}

/** Applies the quotas of the catalog to the clients of this node. Each node counts for itself, as in Kafka. */
export class ClientQuotas {
  readonly produced: QuotaRates = new QuotaRates()
  readonly fetched: QuotaRates = new QuotaRates()
  readonly #connected = new QuotaRates()
  readonly #broker: Broker
  readonly #time: Time

  constructor(broker: Broker, time: Time) {
    this.#broker = broker
    this.#time = time
  }

  /** Returns the quota of a client in bytes, or undefined if there is none. No user quota applies to the node's own clients. */
  byteQuotaOf(
    call: Caller & { readonly clientId: string },
    key: 'producer_byte_rate' | 'consumer_byte_rate',
  ): Quota | undefined {
    if (this.#broker.clientQuotas().size === 0) return undefined
    const { user = anonymous } = clientOf(call)
    return this.#firstOf(candidatesOf(user === memberUser ? undefined : user, call.clientId), key)
  }

  /**
   * Counts a new connection against the quota of its address. Returns 0 to accept it, or the time until the address can have
   * another.
   */
  connect(remote: string): number {
    const address = clientsOf('ip', ipOf(remote))
    const quota = this.#firstOf(
      [address, 'ip'].map((clients) => [clients, address]),
      'connection_creation_rate',
    )
    return quota === undefined
      ? 0
      : this.#connected.useWithoutDebt(address, 1, quota.rate, this.#time.monotonicMs())
  }

  #firstOf(candidates: readonly Candidate[], key: string): Quota | undefined {
    const quotas = this.#broker.clientQuotas()
    for (const [clients, sharers] of candidates) {
      const rate = Number(quotas.get(clients)?.[key])
      if (rate > 0) return { rate, sharers }
    }
    return undefined
  }
}
