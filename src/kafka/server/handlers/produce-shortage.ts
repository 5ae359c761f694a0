import type { Shortage } from '../../../base/io/index.ts'
import type { ProduceRequest, ProduceResponse } from '../../codec/index.ts'
import { refusal } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

/** About 10 MB in a second for each connection. */
const throttledBytesPerMs = 10_000
/** Some clients send their heartbeats on the same connection. */
const throttleMsMax = 1_000
/** Also for clients that retry without a backoff. */
const refusedPauseMs = 100

/** All clients retry after these codes, and know that nothing was stored. */
const refusals = {
  disk: refusal('kafkaStorageError', 'the disk of this node is nearly full; delete records or topics'),
  memory: refusal('notEnoughReplicas', 'the memory of this node is nearly full'),
} as const

/** Slows producers down while memory or disk space is short, and refuses them at the limit. */
export function withinBudget(
  handler: Handler<ProduceRequest, ProduceResponse>,
): Handler<ProduceRequest, ProduceResponse> {
  const handleInShortage = async (
    call: Call,
    request: ProduceRequest,
    { resource, isRefused }: Shortage,
  ): Promise<ProduceResponse | undefined> => {
    const throttleTimeMs = isRefused ? refusedPauseMs : throttleMsOf(request)
    call.pause(throttleTimeMs)
    const response = isRefused
      ? await handler.fail(request, refusals[resource], call)
      : await handler.handle(call, request)
    return response && { ...response, throttleTimeMs }
  }
  return {
    handle(call, request) {
      const shortage = call.budget.shortage('kafka')
      return shortage === undefined
        ? handler.handle(call, request)
        : handleInShortage(call, request, shortage)
    },
    fail: (request, failure, call) => handler.fail(request, failure, call),
  }
}

function throttleMsOf({ topicData }: ProduceRequest): number {
  let bytes = 0
  for (const { partitionData } of topicData)
    for (const { records } of partitionData) bytes += records?.[0]?.length ?? 0
  return Math.min(Math.ceil(bytes / throttledBytesPerMs), throttleMsMax)
}
