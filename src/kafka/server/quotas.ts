import type { Time } from '../../base/io/index.ts'
import type { Broker } from '../broker/index.ts'
import { errorCodes, type FetchResponse, type ProduceRequest, type ProduceResponse } from '../codec/index.ts'
import { type Call, type Handler, ipOf } from './call.ts'
import { clientsOf } from './quota-entities.ts'
import { QuotaRates } from './quota-rates.ts'

/** A Fetch may get as much as its client can use in this time, so that there are few answers with little. */
const fetchedMsMin = 100
/**
 * Longest pause of a consumer. If its debt is larger, its next Fetch gets no records and another pause. In between there is time
 * for the heartbeats of clients that send everything on one connection.
 */
const fetchPauseMsMax = 5_000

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

/** The client learns how long it should wait, and the server reads nothing from its connection for this time (KIP-219). */
export function withProducerQuota(
  handler: Handler<ProduceRequest, ProduceResponse>,
): Handler<ProduceRequest, ProduceResponse> {
  return {
    handle(call, request) {
      const { quotas, clientId, time } = call
      const rate = quotas.byteRateOf(clientId, 'producer_byte_rate')
      if (rate === undefined) return handler.handle(call, request)
      let bytes = 0
      for (const { partitionData } of request.topicData)
        for (const { records } of partitionData) bytes += sizeOf(records)
      const throttleTimeMs = Math.ceil(quotas.produced.use(clientId, bytes, rate, time.monotonicMs()))
      call.pause(throttleTimeMs)
      return handler
        .handle(call, request)
        .then(
          (response) =>
            response && { ...response, throttleTimeMs: Math.max(throttleTimeMs, response.throttleTimeMs) },
        )
    },
    fail: (request, failure, call) => handler.fail(request, failure, call),
  }
}

/** What requests for records have in common. */
interface FetchedRecords {
  readonly responses: readonly {
    readonly partitions: readonly { readonly records: readonly Uint8Array[] | undefined }[]
  }[]
}

/** As `withProducerQuota`. While the client has a debt, `serveInDebt` answers without records. */
export function withConsumerQuota<
  Request extends { readonly maxBytes: number },
  Response extends FetchedRecords,
>(
  handler: Handler<Request, Response>,
  serveInDebt: (call: Call, request: Request) => Promise<Response | undefined>,
): Handler<Request, Response> {
  return {
    handle(call, request) {
      const rate = call.quotas.byteRateOf(call.clientId, 'consumer_byte_rate')
      if (rate === undefined) return handler.handle(call, request)
      return fetchWithin(rate, handler, serveInDebt, call, request)
    },
    fail: (request, failure, call) => handler.fail(request, failure, call),
  }
}

async function fetchWithin<Request extends { readonly maxBytes: number }, Response extends FetchedRecords>(
  rate: number,
  handler: Handler<Request, Response>,
  serveInDebt: (call: Call, request: Request) => Promise<Response | undefined>,
  call: Call,
  request: Request,
): Promise<Response | undefined> {
  const { clientId, time } = call
  const { fetched } = call.quotas
  let debtMs = fetched.waitMs(clientId, time.monotonicMs())
  let response: Response | undefined
  if (debtMs > 0) response = await serveInDebt(call, request)
  else {
    const available = fetched.available(clientId, rate, time.monotonicMs())
    const bytesMax = Math.ceil(Math.max(available, (rate * fetchedMsMin) / 1_000))
    response = await handler.handle(call, { ...request, maxBytes: Math.min(request.maxBytes, bytesMax) })
    let bytes = 0
    for (const { partitions } of response?.responses ?? [])
      for (const { records } of partitions) bytes += sizeOf(records)
    debtMs = fetched.use(clientId, bytes, rate, time.monotonicMs())
  }
  const throttleTimeMs = Math.min(Math.ceil(debtMs), fetchPauseMsMax)
  call.pause(throttleTimeMs)
  return response && { ...response, throttleTimeMs }
}

/** The answer to a Fetch without records. Clients know it from Kafka. */
export async function fetchNothing(): Promise<FetchResponse> {
  return { throttleTimeMs: 0, errorCode: errorCodes.none, sessionId: 0, responses: [], nodeEndpoints: [] }
}

function sizeOf(records: readonly Uint8Array[] | undefined): number {
  let bytes = 0
  for (const batch of records ?? []) bytes += batch.length
  return bytes
}
