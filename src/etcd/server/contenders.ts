import { concatBytes, emptyBytes, present, utf8Encode } from '../../base/util/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import {
  type Compare,
  compareResult,
  compareTarget,
  type KeyValue,
  plainRangeRequest,
  plainWatchRequest,
  type RangeRequest,
  type RequestOp,
  type ResponseHeader,
  sortOrder,
  sortTarget,
  type TxnResponse,
  watchFilter,
} from '../codec/index.ts'
import type { InnerCalls } from './inner-calls.ts'

/**
 * Locks and elections are lines of contenders. A contender is the key "NAME/LEASE", with the lease in hexadecimal, and exists as
 * long as its lease. The contender that was created first is the owner. The others wait, and each watches only the one before it,
 * so a change wakes one client and not all.
 *
 * Clients of etcd use the same keys when they run this recipe themselves, so both can stand in one line.
 */
export interface Contender {
  readonly name: Uint8Array
  readonly lease: bigint
  readonly key: Uint8Array
  /** Its place in the line. */
  readonly createRevision: number
  /** False if it was in the line already. */
  readonly isNew: boolean
  readonly value: Uint8Array
  /** Header of the response that showed or created it. */
  readonly header: ResponseHeader
}

/** Lifetime of the lease of a client that brings none, in seconds. As in etcd. */
export const defaultTtl = 60

/** Puts a client into the line, unless it stands there already. Without a lease, it gets a new one. */
export async function enterLine(
  calls: InnerCalls,
  name: Uint8Array,
  { lease: wanted, value }: { readonly lease: bigint; readonly value: Uint8Array },
): Promise<Contender> {
  const lease = wanted === 0n ? await calls.grantLease(defaultTtl) : wanted
  const key = concatBytes([name, utf8Encode(`/${lease.toString(16)}`)])
  const response = await calls.transact({
    compare: [isCreatedAt(key, 0)],
    success: [putOf(key, value, lease)],
    failure: [{ kind: 'requestRange', requestRange: { ...plainRangeRequest, key } }],
  })
  const header = headerOf(response)
  if (response.succeeded) {
    return { name, lease, key, createRevision: header.revision, isNew: true, value, header }
  }
  const existing = present(firstPair(response), 'the key exists')
  const { createRevision } = existing
  return { name, lease, key, createRevision, isNew: false, value: existing.value, header }
}

/**
 * Resolves when the contender is the owner. Its key still existed at the revision of the returned header, so its lease had not
 * expired. If the client stops waiting, or an error ends the wait, the contender leaves the line.
 *
 * Error: `lostText` when the key was deleted, for example because the lease expired.
 */
export async function waitForTurn(
  calls: InnerCalls,
  own: Contender,
  lostText: string,
): Promise<ResponseHeader> {
  // A contender that existed before may be the owner already. Then an earlier call of the client relies on it.
  let isLeaving = own.isNew
  // This member has applied the entry into the line, so its own state is new enough for the first read.
  let isSerializable = true
  try {
    for (;;) {
      const response = await calls.transact({
        compare: [isCreatedAt(own.key, own.createRevision)],
        success: [
          { kind: 'requestRange', requestRange: { ...lastBefore(own), serializable: isSerializable } },
        ],
        failure: [],
      })
      if (!response.succeeded) {
        isLeaving = false
        throw plainError(lostText)
      }
      calls.throwIfCancelled()
      // The wait itself only reads, but who may no longer take the lock must not get it.
      calls.checkWrite(own.key)
      const header = headerOf(response)
      const previous = firstPair(response)
      if (previous === undefined) return header
      isLeaving = true
      isSerializable = false
      await untilDeleted(calls, [previous.key, own.key], header.revision + 1)
    }
  } catch (error) {
    // If this fails too, the key stays until its lease expires.
    if (isLeaving) await leaveLine(calls.forUndo(), own).catch(() => undefined)
    throw error
  }
}

/** Deletes the key of a contender if it is still the same one. */
export async function leaveLine(
  calls: InnerCalls,
  { key, createRevision }: Pick<Contender, 'key' | 'createRevision'>,
): Promise<ResponseHeader> {
  const requestDeleteRange = { key, rangeEnd: emptyBytes, prevKv: false }
  const response = await calls.transact({
    compare: [isCreatedAt(key, createRevision)],
    success: [{ kind: 'requestDeleteRange', requestDeleteRange }],
    failure: [],
  })
  return headerOf(response)
}

/** The owner of a line: the contender that was created first. */
export function ownerOf(name: Uint8Array): RangeRequest {
  return { ...lineOf(name), limit: 1, sortOrder: sortOrder.ascend, sortTarget: sortTarget.create }
}

/** All contenders of a line: the keys that begin with "NAME/". */
export function lineOf(name: Uint8Array): RangeRequest {
  const key = concatBytes([name, utf8Encode('/')])
  // "0" follows "/".
  return { ...plainRangeRequest, key, rangeEnd: concatBytes([name, utf8Encode('0')]) }
}

export function isCreatedAt(key: Uint8Array, createRevision: number): Compare {
  return {
    result: compareResult.equal,
    target: compareTarget.create,
    key,
    version: 0,
    createRevision,
    modRevision: 0,
    value: emptyBytes,
    lease: 0n,
    rangeEnd: emptyBytes,
  }
}

export function putOf(key: Uint8Array, value: Uint8Array, lease: bigint): RequestOp {
  const requestPut = { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false }
  return { kind: 'requestPut', requestPut }
}

/** The contender before `own`, without its value. */
function lastBefore({ name, createRevision }: Contender): RangeRequest {
  return {
    ...lineOf(name),
    limit: 1,
    sortOrder: sortOrder.descend,
    sortTarget: sortTarget.create,
    maxCreateRevision: createRevision - 1,
    keysOnly: true,
  }
}

/** An error that etcd sends without a status of its own. Nothing was changed. */
export function plainError(text: string): GrpcError {
  return new GrpcError(grpcStatus.unknown, text, new Map([['quorate-outcome', 'none']]))
}

export function headerOf({ header }: { readonly header: ResponseHeader | undefined }): ResponseHeader {
  return present(header, 'a response has a header')
}

/** The first pair of the range that a transaction has made. */
function firstPair({ responses: [first] }: TxnResponse): KeyValue | undefined {
  return first?.kind === 'responseRange' ? first.responseRange.kvs[0] : undefined
}

/** Resolves when one of the keys may have been deleted. */
async function untilDeleted(
  calls: InnerCalls,
  keys: readonly Uint8Array[],
  startRevision: number,
): Promise<void> {
  const deletions = { ...plainWatchRequest, startRevision, filters: [watchFilter.noPut] }
  const watch = calls.watch(keys.map((key) => ({ ...deletions, key })))
  try {
    await watch.next()
  } finally {
    watch.close()
  }
}
