import { randomU64 } from '../../base/io/index.ts'
import { createNodeEntropy } from '../../base/platform/index.ts'
import { copyBytes, isQuorateError, type LeaseId, QuorateError } from '../../base/util/index.ts'
import type { RangeResponse } from '../../etcd/codec/index.ts'
import type { KeyValue, TransactionOperation, TransactionResult, WatchEvent } from '../../etcd/mvcc/index.ts'
import type {
  CallOptions,
  DeleteOptions,
  Key,
  KeyValueList,
  Lease,
  LeaseReference,
  LeaseStatus,
  ListOptions,
  PutOptions,
  ReadOptions,
  RecordTransactionInput,
  RecordTransactionResult,
  TransactionInput,
  WatchOptions,
} from '../api/index.ts'
import { refuseOptions } from '../api/index.ts'
import {
  Calls,
  callFields,
  cancelled,
  createQuietTime,
  Holdings,
  isReadOnly,
  leaseId,
  type Reading,
  readCount,
  readDelete,
  readFields,
  readGet,
  readLeaseSeconds,
  readList,
  readPut,
  readWatch,
  startWatch,
  type TopicRecord,
  transactionOperation,
  type WaitOptions,
  wholeNumber,
} from '../embedded/index.ts'
import type { JobPort } from '../jobs/index.ts'
import type { Messaging } from '../messaging/index.ts'
import { type Client, type Coordination, TtlLeases } from '../recipes/index.ts'
import { Credentials, type Login } from './credentials.ts'
import type { Discovery } from './discovery.ts'
import { remoteJobPort } from './job-port.ts'
import { ClientLease } from './leases.ts'
import { readLongList } from './long-list.ts'
import type { Members } from './members.ts'
import {
  deleteRequest,
  pairOf,
  putRequest,
  rangeRequest,
  revisionOf,
  signedId,
  transactionRequest,
  transactionResult,
  transactRequest,
} from './messages.ts'
import { type Method, methods } from './methods.ts'
import { type CallKind, callMethod } from './unary-call.ts'
import { Watch } from './watch.ts'

/** The keys of a cluster that runs elsewhere. The calls check and copy their arguments like those of an embedded node. */
export class RemoteStore
  implements Omit<Client, keyof Coordination | keyof Messaging | 'channel' | 'versions' | 'findRedisUrl'>
{
  readonly #members: Members
  readonly #credentials: Credentials
  readonly #calls = new Calls()
  readonly #holdings: Holdings
  readonly #time = createQuietTime()
  readonly #ttlLeases = new TtlLeases(RemoteStore.deadlineGrantOf(this), this.#time)
  readonly #closed: () => void
  /** Settles when all watches so far have begun. Later calls wait for it, so that a watch sees their changes. */
  #earlierWatches: Promise<void> | undefined

  /** `beforeClose` is aborted when the store is about to close, while it still accepts calls. */
  constructor(members: Members, login: Login | undefined, beforeClose: AbortController, closed: () => void) {
    this.#closed = closed
    this.#members = members
    this.#holdings = new Holdings(this.#calls, (id, options) => this.revokeLease(id, options), beforeClose)
    const anonymous = new Credentials(undefined, () => Promise.resolve(''))
    const context = { members, credentials: anonymous, earlierWatches: undefined }
    this.#credentials = new Credentials(login, async (user, wait) => {
      return (await callMethod(context, methods.authenticate, user, 'read', wait)).token
    })
  }

  /** What the other parts of a client need, and programs must not see. */
  static partsOf(store: RemoteStore): {
    calls: Calls
    holdings: Holdings
    view: Discovery['view']
    jobPort: JobPort
  } {
    const wait = readFields('topic', undefined, callFields)
    const view = async () => await store.#call(methods.viewMembers, {}, 'localRead', wait)
    const jobPort = remoteJobPort({
      members: store.#members,
      credentials: store.#credentials,
      call: (...given) => store.#call(...given),
    })
    return { calls: store.#calls, holdings: store.#holdings, view, jobPort }
  }

  /** Returns the function that grants the leases of keys with `ttlSeconds`. It is static, so that programs do not see it. */
  static deadlineGrantOf(store: RemoteStore): Client['grantLease'] {
    return async (ttlSeconds, options) => {
      const wait = readFields('grantLease', options, callFields)
      const request = { id: newLeaseId(), ttl: readLeaseSeconds(ttlSeconds, 'grantLease: ttlSeconds') }
      await store.#call(methods.grantWithDeadline, request, 'idempotent', wait).catch((error: unknown) => {
        // An earlier attempt has granted the lease. Unlike `#grant`, this does not renew it, which would remove its deadline.
        if (!isQuorateError(error, 'lease-exists')) throw error
      })
      return request.id
    }
  }

  #call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind,
    wait: WaitOptions,
  ): Promise<Response> {
    this.#calls.assertOpen()
    if (wait.signal?.aborted === true) throw cancelled(wait.signal)
    // Only linearizable reads and writes wait for earlier watches: other calls neither cause nor report a change to watch.
    const isOrdered = kind === 'read' || kind === 'write'
    const context = {
      members: this.#members,
      credentials: this.#credentials,
      earlierWatches: isOrdered ? this.#earlierWatches : undefined,
    }
    return this.#calls.track(callMethod(context, method, request, kind, wait))
  }

  // ---- keys ------------------------------------------------------------------------------------------------------

  async put(key: Key, value: Key, options?: PutOptions): Promise<{ revision: number; previous?: KeyValue }> {
    const { wait, put, ttlSeconds } = readPut(key, value, options)
    if (ttlSeconds !== undefined) {
      const { previous } = put
      return this.#ttlLeases.use([ttlSeconds], wait, ([lease]) =>
        this.put(put.key, put.value, { ...wait, lease, previous }),
      )
    }
    const { header, prevKv } = await this.#call(methods.put, putRequest(put), 'write', wait)
    const revision = revisionOf(header)
    return prevKv === undefined ? { revision } : { revision, previous: pairOf(prevKv) }
  }

  async get(key: Key, options?: ReadOptions): Promise<KeyValue | undefined> {
    const { kvs } = await this.#range(readGet(key, options))
    return kvs[0] === undefined ? undefined : pairOf(kvs[0])
  }

  async list(prefix: Key, options?: ListOptions): Promise<KeyValueList> {
    const found = await readLongList(readList(prefix, options), (page) => this.#range(page))
    // Not enumerable, so that the result compares equal to a plain array.
    return Object.defineProperties(found.pairs, {
      revision: { value: found.revision },
      count: { value: found.count },
      more: { value: found.more },
    }) as KeyValue[] & KeyValueList
  }

  async count(prefix: Key, options?: ReadOptions & { rangeEnd?: Key | undefined }): Promise<number> {
    return (await this.#range(readCount(prefix, options))).count
  }

  async delete(
    key: Key,
    options?: DeleteOptions,
  ): Promise<{ deleted: number; revision: number; previous?: readonly KeyValue[] }> {
    const { wait, deletion } = readDelete(key, options)
    const response = await this.#call(methods.deleteRange, deleteRequest(deletion), 'write', wait)
    const [revision, { deleted, prevKvs }] = [revisionOf(response.header), response]
    return deletion.previous ? { deleted, revision, previous: prevKvs.map(pairOf) } : { deleted, revision }
  }

  transaction(given: RecordTransactionInput, options?: CallOptions): Promise<RecordTransactionResult>
  transaction(given: TransactionInput, options?: CallOptions): Promise<TransactionResult>
  async transaction(
    given: TransactionInput,
    options?: CallOptions,
  ): Promise<TransactionResult | RecordTransactionResult> {
    const wait = readFields('transaction', options, callFields)
    const { transaction, records } = transactionOperation(given)
    if (records.length > 0) return this.#transact(wait, transaction, records)
    const kind = isReadOnly(transaction) ? 'read' : 'write'
    const response = await this.#call(methods.transaction, transactionRequest(transaction), kind, wait)
    const result = transactionResult(response, revisionOf(response.header))
    return 'records' in given ? { ...result, records: [] } : result
  }

  async #transact(
    wait: WaitOptions,
    transaction: TransactionOperation,
    records: readonly TopicRecord[],
  ): Promise<RecordTransactionResult> {
    const method = records.some(({ timestamp }) => timestamp !== undefined)
      ? methods.transactTimed
      : methods.transact
    const response = await this.#call(method, transactRequest(transaction, records), 'write', wait)
    const { txn, records: stored } = response
    if (txn === undefined) throw new QuorateError('frame-malformed', 'the answer has no transaction')
    return {
      ...transactionResult(txn, revisionOf(txn.header)),
      records: stored.map(({ partition, offset }, i) => ({
        topic: records[i]?.topic ?? '',
        partition,
        offset: offset < 0 ? undefined : offset,
      })),
    }
  }

  async compact(revision: number, options?: CallOptions): Promise<void> {
    const wait = readFields('compact', options, callFields)
    const request = { revision: wholeNumber(revision, 'compact: revision'), physical: false }
    await this.#call(methods.compact, request, 'write', wait)
  }

  #range({ wait, serializable, range }: Reading): Promise<RangeResponse> {
    const kind = serializable ? 'localRead' : 'read'
    return this.#call(methods.range, rangeRequest(range, serializable), kind, wait)
  }

  // ---- leases ----------------------------------------------------------------------------------------------------

  async grantLease(ttlSeconds: number, options?: CallOptions): Promise<LeaseId> {
    const wait = readFields('grantLease', options, callFields)
    return (await this.#grant(wait, readLeaseSeconds(ttlSeconds, 'grantLease: ttlSeconds'))).id
  }

  async holdLease(ttlSeconds: number, options?: CallOptions): Promise<Lease> {
    const wait = readFields('holdLease', options, callFields)
    const requestedMs = this.#time.monotonicMs()
    const granted = await this.#grant(wait, readLeaseSeconds(ttlSeconds, 'holdLease: ttlSeconds'))
    const renew = (timeoutMs: number): Promise<number> =>
      this.#renew(granted.id, { signal: undefined, timeoutMs })
    return this.#holdings.lease(
      granted.id,
      (parts) => new ClientLease({ ...granted, ...parts, time: this.#time, requestedMs, renew }),
    )
  }

  async renewLease(lease: LeaseReference, options?: CallOptions): Promise<{ ttlSeconds: number }> {
    const wait = readFields('renewLease', options, callFields)
    return { ttlSeconds: await this.#renew(leaseId(lease, 'renewLease: lease'), wait) }
  }

  async revokeLease(lease: LeaseReference, options?: CallOptions): Promise<void> {
    const wait = readFields('revokeLease', options, callFields)
    const id = leaseId(lease, 'revokeLease: lease')
    await this.#call(methods.revokeLease, { id: signedId(id) }, 'write', wait)
  }

  async getLease(lease: LeaseReference, options?: CallOptions): Promise<LeaseStatus | undefined> {
    const wait = readFields('getLease', options, callFields)
    const id = leaseId(lease, 'getLease: lease')
    const found = await this.#call(methods.getLease, { id: signedId(id), keys: true }, 'read', wait)
    if (found.ttl < 0) return undefined
    const { ttl, grantedTtl, keys } = found
    return { id, ttlSeconds: grantedTtl, remainingSeconds: ttl, keys: keys.map(copyBytes) }
  }

  async #grant(wait: WaitOptions, ttlSeconds: number): Promise<{ id: LeaseId; ttlSeconds: number }> {
    const id = newLeaseId()
    try {
      const { ttl } = await this.#call(methods.grantLease, { id, ttl: ttlSeconds }, 'idempotent', wait)
      return { id, ttlSeconds: ttl }
    } catch (error) {
      if (!isQuorateError(error, 'lease-exists')) throw error
      return { id, ttlSeconds: await this.#renew(id, wait) }
    }
  }

  async #renew(id: LeaseId, wait: WaitOptions): Promise<number> {
    const { ttl } = await this.#call(methods.renewLease, { id: signedId(id) }, 'idempotent', wait)
    if (ttl <= 0) throw new QuorateError('lease-not-found', `there is no lease ${id}`)
    return ttl
  }

  // ---- watches ---------------------------------------------------------------------------------------------------

  watch(key: Key, options?: WatchOptions): AsyncIterableIterator<WatchEvent> {
    return startWatch(this.#calls, () => this.#watch(key, options))
  }

  #watch(key: Key, options: WatchOptions | undefined): Watch {
    const { interval, fromRevision, previous, signal } = readWatch(key, options)
    const request = { ...interval, fromRevision, previous }
    const [members, credentials, calls] = [this.#members, this.#credentials, this.#calls]
    const watch = this.#holdings.watch(
      signal,
      (ended) => new Watch(request, { members, credentials, calls, ended }),
    )
    if (fromRevision === 0) this.#waitFor(watch.begun)
    return watch
  }

  #waitFor(begun: Promise<void>): void {
    const all = Promise.all([this.#earlierWatches, begun]).then(() => {
      if (this.#earlierWatches === all) this.#earlierWatches = undefined
    })
    this.#earlierWatches = all
  }

  // ---- stopping --------------------------------------------------------------------------------------------------

  async close(options?: unknown): Promise<void> {
    refuseOptions('close', options)
    return this.#holdings.close('this client is closed', () => {
      this.#closed()
      return this.#members.close()
    })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Returns a random lease id. The client chooses it, so that a retried grant can recognise its own lease. */
function newLeaseId(): LeaseId {
  return BigInt.asUintN(62, randomU64(createNodeEntropy())) + 1n
}
