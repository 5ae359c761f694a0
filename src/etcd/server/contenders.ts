import { concatBytes, emptyBytes, equalBytes, present, utf8Encode } from '../../base/util/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import {
  type Compare,
  compareResult,
  compareTarget,
  eventType,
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
 *
 * A client that retries with the same lease has several calls for one key, perhaps on several members. A call that is abandoned
 * withdraws the key, and may do so at any later time. So each call _claims_ the key by writing it:
 * 1. A call withdraws the key only if its own claim is the latest: it compares the mod revision.
 * 2. A call reports ownership only under a claim that is the latest when the key is first in line, and that is never withdrawn.
 * 3. A call that claims an existing key which is first in line never withdraws it, because an earlier call may have reported it.
 */
interface Contender {
  readonly name: Uint8Array
  readonly lease: bigint
  readonly key: Uint8Array
  /** The create revision of the key, which is the contender's place in the line. */
  readonly createRevision: number
  /** The revision at which this call wrote the key. */
  readonly claimRevision: number
  /** True if no call can have reported ownership before this claim, so that this call may delete the key. */
  readonly mayWithdraw: boolean
  /** Header of the transaction that found or created the key. */
  readonly header: ResponseHeader
}

interface Candidate {
  readonly name: Uint8Array
  /** 0: the candidate gets a new lease. */
  readonly lease: bigint
  /** The value for the key. Default: a new key is empty, and an existing one keeps its value. */
  readonly value?: Uint8Array
}

/** Lifetime of the lease of a client that brings none, in seconds. As in etcd. */
export const defaultTtl = 60
/** Attempts to delete the key of an abandoned call. Each attempt waits some seconds for a leader. */
const withdrawalAttemptsMax = 10
const reportedClaimsMax = 4_096

/**
 * The latest claims under which this member has reported ownership. Nobody withdraws them, so an owner that asks again needs no
 * claim of its own. Its key then stays unchanged, as in etcd.
 */
export class ReportedClaims {
  readonly #revisions = new Set<number>()

  has(revision: number): boolean {
    return this.#revisions.has(revision)
  }

  add(revision: number): void {
    this.#revisions.add(revision)
    const [oldest = revision] = this.#revisions
    if (this.#revisions.size > reportedClaimsMax) this.#revisions.delete(oldest)
  }
}

/**
 * Resolves when the candidate is the owner. Its key still existed at the revision of `ownedAt`, so its lease had not expired. If
 * the client stops waiting, or an error ends the wait, the contender leaves the line.
 *
 * Errors: `lostText` when the key was deleted, for example because the lease expired; Unavailable when another call withdrew it.
 */
export async function becomeOwner(
  calls: InnerCalls,
  reported: ReportedClaims,
  candidate: Candidate,
  lostText: string,
): Promise<{ readonly own: Contender; readonly ownedAt: ResponseHeader }> {
  const own = await enterLine(calls, reported, candidate)
  let turn: Turn | undefined
  try {
    turn = await waitForTurn(calls, own)
  } catch (error) {
    if (own.mayWithdraw) await withdraw(calls.forUndo(), own)
    // The step that failed may have been a read, but the call as a whole has written, and its key may still exist.
    throw error instanceof GrpcError ? withOutcomeUnknown(error) : error
  }
  if (turn === undefined) throw (await wasWithdrawn(calls, own)) ? withdrawnError() : plainError(lostText)
  reported.add(turn.claimRevision)
  return { own, ownedAt: turn.header }
}

/** Creates the key of the candidate, or claims it if it stands in the line already. */
async function enterLine(
  calls: InnerCalls,
  reported: ReportedClaims,
  { name, lease: wanted, value }: Candidate,
): Promise<Contender> {
  const lease = wanted === 0n ? await calls.grantLease(defaultTtl) : wanted
  const key = concatBytes([name, utf8Encode(`/${lease.toString(16)}`)])
  for (;;) {
    const entry = await calls.transact({
      compare: [isCreatedAt(key, 0)],
      success: [putOf(key, value ?? emptyBytes, lease)],
      failure: [{ kind: 'requestRange', requestRange: { ...plainRangeRequest, key } }],
    })
    const header = headerOf(entry)
    const place = { name, lease, key, header }
    if (entry.succeeded)
      return { ...place, createRevision: header.revision, claimRevision: header.revision, mayWithdraw: true }

    const existing = present(pairOf(entry, 0), 'the key exists')
    const { createRevision, modRevision } = existing
    const hasOtherValue = value !== undefined && !equalBytes(existing.value, value)
    if (!hasOtherValue && reported.has(modRevision))
      return { ...place, createRevision, claimRevision: modRevision, mayWithdraw: false }

    // A call that was delayed until its client had asked again must not take the key from the later call.
    calls.throwIfCancelled()
    const claim = await calls.transact({
      compare: [isCreatedAt(key, createRevision)],
      success: [
        { kind: 'requestRange', requestRange: lastBefore(name, createRevision) },
        hasOtherValue ? putOf(key, value, lease) : claimOf(key),
      ],
      failure: [],
    })
    const mayWithdraw = pairOf(claim, 0) !== undefined
    if (claim.succeeded)
      return { ...place, createRevision, claimRevision: headerOf(claim).revision, mayWithdraw }
    // An earlier call has withdrawn the key between the two transactions.
  }
}

/** A moment at which a contender was first in line, with a claim that nobody withdraws. */
interface Turn {
  readonly header: ResponseHeader
  readonly claimRevision: number
}

/** Resolves when the contender is first in line, or with undefined if its key was deleted. */
async function waitForTurn(calls: InnerCalls, own: Contender): Promise<Turn | undefined> {
  const { name, key, createRevision, claimRevision } = own
  const compare = [isCreatedAt(key, createRevision)]
  // This member has applied the claim, so its own state is new enough for the first read.
  for (let serializable = true; ; serializable = false) {
    const response = await calls.transact({
      compare,
      success: [
        { kind: 'requestRange', requestRange: { ...lastBefore(name, createRevision), serializable } },
        { kind: 'requestRange', requestRange: { ...plainRangeRequest, key, keysOnly: true, serializable } },
      ],
      failure: [],
    })
    if (!response.succeeded) return undefined
    calls.throwIfCancelled()
    // The wait only reads, but a user who has lost the permission to write the key must not get the lock.
    calls.checkWrite(key)
    const header = headerOf(response)
    const previous = pairOf(response, 0)
    if (previous !== undefined) {
      await untilDeleted(calls, [previous.key, key], header.revision + 1)
      continue
    }
    if (pairOf(response, 1)?.modRevision === claimRevision) return { header, claimRevision }

    // Another call has the latest claim and may withdraw the key, so this one claims it again. A first key stays first.
    const claim = await calls.transact({ compare, success: [claimOf(key)], failure: [] })
    return claim.succeeded ? { header: headerOf(claim), claimRevision: headerOf(claim).revision } : undefined
  }
}

/**
 * Deletes the key unless another call has claimed it since. Resolves after the first attempt. If all attempts fail, the key stays
 * until its lease ends.
 */
async function withdraw(calls: InnerCalls, own: Contender, attempt = 1): Promise<void> {
  const isUnclaimed = {
    ...isCreatedAt(own.key, 0),
    target: compareTarget.mod,
    modRevision: own.claimRevision,
  }
  try {
    await calls.transact({ compare: [isUnclaimed], success: [deleteOf(own.key)], failure: [] })
  } catch (error) {
    const isUnavailable = error instanceof GrpcError && error.status === grpcStatus.unavailable
    if (isUnavailable && attempt < withdrawalAttemptsMax) void withdraw(calls, own, attempt + 1)
  }
}

/** Whether a deleted key may have been withdrawn: its lease lives, and another call had claimed it. */
async function wasWithdrawn(calls: InnerCalls, { key, lease, claimRevision }: Contender): Promise<boolean> {
  if (!calls.hasLease(lease)) return false
  const watch = calls.watch([{ ...plainWatchRequest, key, startRevision: claimRevision + 1 }])
  const history = await watch.next().finally(() => watch.close())
  return history?.events[0]?.type !== eventType.delete
}

function withOutcomeUnknown({ status, message, trailers }: GrpcError): GrpcError {
  return new GrpcError(status, message, new Map([...trailers, ['quorate-outcome', 'unknown']]))
}

/** The error for a key that another call has withdrawn. Only the client knows whether it still wants to enter the line again. */
function withdrawnError(): GrpcError {
  const text = 'quorate: another call with this lease has left the line; ask again'
  return new GrpcError(grpcStatus.unavailable, text, new Map([['quorate-outcome', 'none']]))
}

/** Deletes the key of a contender if it still has this create revision. */
export async function leaveLine(
  calls: InnerCalls,
  { key, createRevision }: Pick<Contender, 'key' | 'createRevision'>,
): Promise<ResponseHeader> {
  const response = await calls.transact({
    compare: [isCreatedAt(key, createRevision)],
    success: [deleteOf(key)],
    failure: [],
  })
  return headerOf(response)
}

/** Returns the request that reads the owner of a line: the contender that was created first. */
export function ownerOf(name: Uint8Array): RangeRequest {
  return { ...lineOf(name), limit: 1, sortOrder: sortOrder.ascend, sortTarget: sortTarget.create }
}

/** Returns the request that reads all contenders of a line: the keys that begin with "NAME/". */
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

/** A put that changes only the mod revision and the version. */
function claimOf(key: Uint8Array): RequestOp {
  const requestPut = {
    key,
    value: emptyBytes,
    lease: 0n,
    prevKv: false,
    ignoreValue: true,
    ignoreLease: true,
  }
  return { kind: 'requestPut', requestPut }
}

function deleteOf(key: Uint8Array): RequestOp {
  return { kind: 'requestDeleteRange', requestDeleteRange: { key, rangeEnd: emptyBytes, prevKv: false } }
}

/** Returns the request that reads the key of the contender before the one with this create revision. */
function lastBefore(name: Uint8Array, createRevision: number): RangeRequest {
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

/** Returns the first pair of the range at `index` in the responses of a transaction. */
function pairOf({ responses }: TxnResponse, index: number): KeyValue | undefined {
  const response = responses[index]
  return response?.kind === 'responseRange' ? response.responseRange.kvs[0] : undefined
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
