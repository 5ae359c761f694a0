import type { Time } from '../../base/io/index.ts'
import type { Broker } from '../broker/index.ts'
import { ipOf } from './client-address.ts'
import { clientsOf } from './quota-entities.ts'
import { QuotaRates } from './quota-rates.ts'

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

  /** Bytes per second; undefined: there is no limit. */
  byteRateOf(clientId: string, key: 'producer_byte_rate' | 'consumer_byte_rate'): number | undefined {
    return this.#rateOf('client-id', clientId, key)
  }

  /** Before a connection is accepted. Returns the time after which this address can have a further one, 0 for now. */
  connect(remote: string): number {
    const address = ipOf(remote)
    const rate = this.#rateOf('ip', address, 'connection_creation_rate')
    return rate === undefined ? 0 : this.#connected.useWithoutDebt(address, 1, rate, this.#time.monotonicMs())
  }

  #rateOf(type: string, name: string, key: string): number | undefined {
    const quotas = this.#broker.clientQuotas()
    if (quotas.size === 0) return undefined
    const rate = Number(quotas.get(clientsOf(type, name))?.[key] ?? quotas.get(type)?.[key])
    return rate > 0 ? rate : undefined
  }
}
