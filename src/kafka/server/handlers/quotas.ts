import {
  errorCodes,
  type FetchResponse,
  type ProduceRequest,
  type ProduceResponse,
} from '../../codec/index.ts'
import type { Quota } from '../quotas/index.ts'
import type { Call, Handler } from './call.ts'

/** A Fetch may get at least what its client's quota allows in this time, so that there are few small responses. */
const fetchedMsMin = 100
/**
 * Longest pause of a consumer. If its debt is larger, its next Fetch gets no records and another pause. In between there is time
 * for the heartbeats of clients that send everything on one connection.
 */
const fetchPauseMsMax = 5_000

/**
 * Applies the producer quota: the client learns how long it should wait, and the server reads nothing from its connection for
 * this time (KIP-219).
 */
export function withProducerQuota(
  handler: Handler<ProduceRequest, ProduceResponse>,
): Handler<ProduceRequest, ProduceResponse> {
  return {
    handle(call, request) {
      const { quotas, time } = call
      const quota = quotas.byteQuotaOf(call, 'producer_byte_rate')
      if (quota === undefined) return handler.handle(call, request)
      let bytes = 0
      for (const { partitionData } of request.topicData)
        for (const { records } of partitionData) bytes += sizeOf(records)
      const throttleTimeMs = Math.ceil(
        quotas.produced.use(quota.sharers, bytes, quota.rate, time.monotonicMs()),
      )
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

/** The fields that Fetch and ShareFetch share. */
interface FetchedRecords {
  readonly responses: readonly {
    readonly partitions: readonly { readonly records: readonly Uint8Array[] | undefined }[]
  }[]
}

/** As `withProducerQuota`. While the client has a debt, `serveInDebt` responds without records. */
export function withConsumerQuota<
  Request extends { readonly maxBytes: number },
  Response extends FetchedRecords,
>(
  handler: Handler<Request, Response>,
  serveInDebt: (call: Call, request: Request) => Promise<Response | undefined>,
): Handler<Request, Response> {
  return {
    handle(call, request) {
      const quota = call.quotas.byteQuotaOf(call, 'consumer_byte_rate')
      if (quota === undefined) return handler.handle(call, request)
      return fetchWithin(quota, handler, serveInDebt, call, request)
    },
    fail: (request, failure, call) => handler.fail(request, failure, call),
  }
}

async function fetchWithin<Request extends { readonly maxBytes: number }, Response extends FetchedRecords>(
  { rate, sharers }: Quota,
  handler: Handler<Request, Response>,
  serveInDebt: (call: Call, request: Request) => Promise<Response | undefined>,
  call: Call,
  request: Request,
): Promise<Response | undefined> {
  const { time } = call
  const { fetched } = call.quotas
  let debtMs = fetched.waitMs(sharers, time.monotonicMs())
  let response: Response | undefined
  if (debtMs > 0) response = await serveInDebt(call, request)
  else {
    const available = fetched.available(sharers, rate, time.monotonicMs())
    const bytesMax = Math.ceil(Math.max(available, (rate * fetchedMsMin) / 1_000))
    response = await handler.handle(call, { ...request, maxBytes: Math.min(request.maxBytes, bytesMax) })
    let bytes = 0
    for (const { partitions } of response?.responses ?? [])
      for (const { records } of partitions) bytes += sizeOf(records)
    debtMs = fetched.use(sharers, bytes, rate, time.monotonicMs())
  }
  const throttleTimeMs = Math.min(Math.ceil(debtMs), fetchPauseMsMax)
  call.pause(throttleTimeMs)
  return response && { ...response, throttleTimeMs }
}

/** The response to a Fetch without records. Clients know it from Kafka. */
export async function fetchNothing(): Promise<FetchResponse> {
  return { throttleTimeMs: 0, errorCode: errorCodes.none, sessionId: 0, responses: [], nodeEndpoints: [] }
}

function sizeOf(records: readonly Uint8Array[] | undefined): number {
  let bytes = 0
  for (const batch of records ?? []) bytes += batch.length
  return bytes
}
