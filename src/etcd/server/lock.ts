import { emptyBytes } from '../../base/util/index.ts'
import type { GrpcMethod } from '../../net/grpc/index.ts'
import {
  decodeLockRequest,
  decodeUnlockRequest,
  encodeHeaderResponse,
  encodeLockResponse,
} from '../codec/index.ts'
import { enterLine, waitForTurn } from './contenders.ts'
import { type InnerCalls, type InnerMethods, withInnerCalls } from './inner-calls.ts'

/**
 * v3lockpb.Lock. A lock belongs to a lease and not to a connection: it ends with Unlock or with the lease, and a second call with
 * the same lease succeeds at once.
 */
export function lockService(methods: InnerMethods): [string, GrpcMethod][] {
  return [
    ['/v3lockpb.Lock/Lock', withInnerCalls(methods, lock)],
    ['/v3lockpb.Lock/Unlock', withInnerCalls(methods, unlock)],
  ]
}

async function lock(calls: InnerCalls, request: Uint8Array): Promise<Uint8Array> {
  const { name, lease } = decodeLockRequest(request)
  const own = await enterLine(calls, name, { lease, value: emptyBytes })
  const header = await waitForTurn(calls, own, 'mutex: session is expired')
  return encodeLockResponse({ header, key: own.key })
}

async function unlock(calls: InnerCalls, request: Uint8Array): Promise<Uint8Array> {
  const { key } = decodeUnlockRequest(request)
  const { header } = await calls.deleteRange({ key, rangeEnd: emptyBytes, prevKv: false })
  return encodeHeaderResponse({ header })
}
