import { emptyBytes } from '../../base/util/index.ts'
import type { GrpcMethod } from '../../net/grpc/index.ts'
import {
  decodeLockRequest,
  decodeUnlockRequest,
  encodeHeaderResponse,
  encodeLockResponse,
} from '../codec/index.ts'
import { becomeOwner, ReportedClaims } from './contenders.ts'
import { type InnerCalls, type InnerMethods, withInnerCalls } from './inner-calls.ts'

/**
 * v3lockpb.Lock. A lock belongs to a lease and not to a connection: it ends with Unlock or with the lease, and a second call with
 * the same lease succeeds at once.
 */
export function lockService(methods: InnerMethods): [string, GrpcMethod][] {
  const reported = new ReportedClaims()
  return [
    ['/v3lockpb.Lock/Lock', withInnerCalls(methods, (calls, request) => lock(calls, reported, request))],
    ['/v3lockpb.Lock/Unlock', withInnerCalls(methods, unlock)],
  ]
}

async function lock(calls: InnerCalls, reported: ReportedClaims, request: Uint8Array): Promise<Uint8Array> {
  const candidate = decodeLockRequest(request)
  const { own, ownedAt } = await becomeOwner(calls, reported, candidate, 'mutex: session is expired')
  return encodeLockResponse({ header: ownedAt, key: own.key })
}

async function unlock(calls: InnerCalls, request: Uint8Array): Promise<Uint8Array> {
  const { key } = decodeUnlockRequest(request)
  const { header } = await calls.deleteRange({ key, rangeEnd: emptyBytes, prevKv: false })
  return encodeHeaderResponse({ header })
}
