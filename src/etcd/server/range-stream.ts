import { QuorateError } from '../../base/util/index.ts'
import type { GrpcMethod, UnaryResponse } from '../../net/grpc/index.ts'
import { RangeStreamWriter } from '../codec/index.ts'
import type { RangeOperation } from '../mvcc/index.ts'
import { StreamUser } from './access.ts'
import { checkedRange, waitUntilFresh } from './kv.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import { headerAt, localRules, orThrow, streaming } from './methods.ts'
import type { EtcdNode } from './node.ts'
import { type ResponseStream, serverStreaming } from './response-stream.ts'

/** A client that reads nothing for this long loses its stream, because an open range holds up compaction. */
const stalledMsMax = 60_000

/**
 * KV.RangeStream of etcd 3.7: the response of Range in several messages. The server never holds more of it than a slice of the
 * range and the send buffer.
 */
export function rangeStreamService(node: EtcdNode, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const open = serverStreaming((request, responses) => streamRange(node, request, responses))
  return [['/etcdserverpb.KV/RangeStream', streaming(node, localRules, monitor, open)]]
}

async function streamRange(node: EtcdNode, request: Uint8Array, responses: ResponseStream): Promise<void> {
  const { operation, isSerializable } = checkedRange(node, request)
  if (!isInKeyOrder(operation)) {
    throw new QuorateError('unimplemented', 'RangeStream has no sort order and no revision filter; use Range')
  }
  await waitUntilFresh(node, responses.call, !isSerializable)
  // Many ranges can become ready at once. Each slice, also the first one, waits for its turn.
  await node.time.yieldBulkTurn()
  const checkAccess = accessCheck(node, responses, operation)
  checkAccess()
  const header = headerAt(node, node.core.revision)
  const writer = new RangeStreamWriter()
  const slices = node.core.range(operation, writer)
  try {
    while (!responses.isClosed) {
      const slice = slices.next()
      if (slice.done) {
        const { more, count } = orThrow(slice.value)
        return await sendAll(node, responses, writer.messages({ header, kvs: [], more, count }), checkAccess)
      }
      await sendAll(node, responses, writer.messages(), checkAccess)
      await node.time.yieldBulkTurn()
    }
  } finally {
    // Ends an unfinished range, which releases its revision.
    slices.return({ kind: 'range', pairs: [], count: 0, more: false })
  }
}

/** Returns the permission check that runs before each message, because a slow client can keep its stream open for long. */
function accessCheck({ access }: EtcdNode, { call }: ResponseStream, operation: RangeOperation): () => void {
  const user = access && new StreamUser(access, call)
  return () => {
    if (access?.control.isEnabled) access.control.checkInterval(user?.name, 'read', operation)
  }
}

function isInKeyOrder(operation: RangeOperation): boolean {
  const { sortOrder, sortTarget, modRevisionMin, modRevisionMax, createRevisionMin, createRevisionMax } =
    operation
  const isFiltered = modRevisionMin + modRevisionMax + createRevisionMin + createRevisionMax > 0
  return sortTarget === 'key' && sortOrder !== 'descend' && !isFiltered
}

async function sendAll(
  node: EtcdNode,
  responses: ResponseStream,
  messages: Iterable<UnaryResponse>,
  checkAccess: () => void,
): Promise<void> {
  for (const message of messages) {
    if (responses.isClosed) return
    checkAccess()
    const stalled = node.time.startTimer(stalledMsMax, () =>
      responses.fail(new QuorateError('timeout', `the client has read nothing for ${stalledMsMax} ms`)),
    )
    await responses.send(message)
    stalled.cancel()
  }
}
