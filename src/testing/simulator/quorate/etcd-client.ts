import { latin1FromBytes, present, utf8Encode } from '../../../base/util/index.ts'
import {
  alarmAction,
  alarmType,
  decodeAlarmResponse,
  decodeDeleteRangeResponse,
  decodeHashKVResponse,
  decodeHeaderResponse,
  decodeLeaseGrantResponse,
  decodeLeaseKeepAliveResponse,
  decodeLeaseLeasesResponse,
  decodeLeaseTimeToLiveResponse,
  decodeMemberAddResponse,
  decodeMembersResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeStatusResponse,
  decodeTransactResponse,
  decodeTxnResponse,
  decodeWatchResponse,
  encodeAlarmRequest,
  encodeCampaignRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeHashKVRequest,
  encodeLeaseGrantRequest,
  encodeLeaseIdRequest,
  encodeLeaseTimeToLiveRequest,
  encodeLockRequest,
  encodeMemberAddRequest,
  encodeMemberIdRequest,
  encodeMemberListRequest,
  encodeMemberUpdateRequest,
  encodeMoveLeaderRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTransactRequest,
  encodeTxnRequest,
  encodeWatchRequest,
  type TxnRequest,
  type WatchRequest,
} from '../../../etcd/codec/index.ts'
import { GrpcError, type GrpcServices, type Metadata, noMetadata } from '../../../net/grpc/index.ts'
import { topicName } from '../clients/index.ts'
import {
  type CallTerms,
  deleteMessage,
  deleteResult,
  type KeepAliveListener,
  listed,
  type MembersRequest,
  putMessage,
  putResult,
  rangeMessage,
  rangeResult,
  refusalOf,
  rootToken,
  type ServerAnswer,
  type ServerKeepAliveStream,
  ServerRefusal,
  type ServerRequest,
  type ServerWatchStream,
  transactionMessage,
  transactionResult,
  type UnaryCall,
  urlOf,
  type WatchListener,
  watchCreateMessage,
  watchMessageOf,
} from '../cluster/index.ts'
import { callUnary, endingText, InProcessStream, type StreamClient } from './in-process-grpc.ts'

const asRoot: Metadata = new Map([['token', rootToken]])

type KeyValueCall = Extract<ServerRequest, { kind: 'keyValue' }>

/** One unary call: its request, and the conversion of its response. */
interface Exchange {
  readonly path: string
  readonly kind: 'read' | 'write'
  readonly message: Uint8Array
  readonly metadata?: Metadata
  readonly answer: (bytes: Uint8Array) => ServerAnswer
}

/**
 * A client of the etcd API that is connected to one server. It encodes each request, calls the service and decodes the response.
 * It returns only what a real client would learn.
 */
export class EtcdClient {
  readonly #services: GrpcServices
  readonly #later: (callback: () => void) => void

  constructor(services: GrpcServices, later: (callback: () => void) => void) {
    this.#services = services
    this.#later = later
  }

  async execute(request: ServerRequest, terms: CallTerms): Promise<ServerAnswer> {
    if (request.kind === 'leaseRenew') return this.#renew(request.id, terms)
    const { path, kind, message, metadata = asRoot, answer } = exchangeOf(request)
    return answer(await this.#call({ path, kind, message, metadata }, terms))
  }

  unary({ path, message, token }: UnaryCall, terms: CallTerms): Promise<Uint8Array> {
    const metadata = token === undefined ? noMetadata : new Map([['token', token]])
    return this.#call(
      {
        path,
        kind: /\/(Range|Authenticate|Describe|List)$/.test(path) ? 'read' : 'write',
        message,
        metadata,
      },
      terms,
    )
  }

  async #call(
    { path, kind, message, metadata }: Required<Omit<Exchange, 'answer'>>,
    terms: CallTerms,
  ): Promise<Uint8Array> {
    try {
      return await callUnary(this.#services, path, message, metadata, terms)
    } catch (error) {
      throw error instanceof GrpcError ? refusalOf(error, kind) : error
    }
  }

  openWatches(listener: WatchListener): ServerWatchStream {
    // Watches without a response, in order. Responses have the same order, and a rejection does not contain the watch id.
    const unanswered: number[] = []
    const stream = this.#open('/etcdserverpb.Watch/Watch', {
      onMessage: (bytes) => {
        const response = decodeWatchResponse(bytes)
        const { watchId, created, canceled } = response
        const wanted = created ? unanswered.shift() : watchId
        if (created && canceled) {
          listener.onMessage(wanted ?? -1, { kind: 'ended', reason: response.cancelReason })
        } else if (wanted === undefined || wanted !== watchId) {
          listener.onEnd(`watch ${wanted} was answered as ${watchId}`)
        } else listener.onMessage(watchId, watchMessageOf(response))
      },
      onEnd: (error) => listener.onEnd(endingText(error)),
    })
    const write = (request: WatchRequest): void => stream.write(encodeWatchRequest(request))
    return {
      create: (watchId, request) => {
        unanswered.push(watchId)
        write({ kind: 'createRequest', createRequest: watchCreateMessage(watchId, request) })
      },
      cancel: (watchId) => write({ kind: 'cancelRequest', cancelRequest: { watchId } }),
      requestProgress: () => write({ kind: 'progressRequest', progressRequest: {} }),
      setReading: (isReading) => stream.setReading(isReading),
      close: () => stream.cancel(),
    }
  }

  openKeepAlive(listener: KeepAliveListener): ServerKeepAliveStream {
    const stream = this.#open('/etcdserverpb.Lease/LeaseKeepAlive', {
      onMessage: (bytes) => {
        const { id, ttl } = decodeLeaseKeepAliveResponse(bytes)
        listener.onRenewed(id, ttl)
      },
      onEnd: (error) => listener.onEnd(endingText(error)),
    })
    return {
      renew: (id) => stream.write(encodeLeaseIdRequest({ id })),
      close: () => stream.cancel(),
    }
  }

  openStream({ path, message }: Omit<UnaryCall, 'token'>, listener: StreamClient): { close(): void } {
    const stream = this.#open(path, listener)
    stream.write(message)
    return { close: () => stream.cancel() }
  }

  /** Renews a lease on a stream of its own. The client ends the stream after its only message. */
  #renew(id: bigint, terms: CallTerms): Promise<ServerAnswer> {
    return new Promise((resolve, reject) => {
      const stream = new InProcessStream(
        this.#services,
        { path: '/etcdserverpb.Lease/LeaseKeepAlive', metadata: asRoot, timeoutMs: terms.timeoutMs },
        {
          onMessage: (bytes) => {
            const { header, ttl } = decodeLeaseKeepAliveResponse(bytes)
            const revision = header?.revision ?? 0
            if (ttl === 0) reject(new ServerRefusal('lease-not-found', 'none', 'renewed for no time'))
            else
              resolve({
                revision,
                result: undefined,
                lease: { ttlSeconds: ttl, grantedSeconds: 0, keys: [] },
              })
          },
          onEnd: (error) => {
            const refusal = error === undefined ? undefined : refusalOf(error, 'read')
            reject(refusal ?? new ServerRefusal('stream-ended', 'unknown', 'without an answer'))
          },
        },
        this.#later,
      )
      terms.onCancel(() => stream.cancel())
      stream.write(encodeLeaseIdRequest({ id }))
      stream.halfClose()
    })
  }

  /** Opens a stream. Messages that the server sends during a call of the client arrive after that call. */
  #open(path: string, client: ConstructorParameters<typeof InProcessStream>[2]): InProcessStream {
    return new InProcessStream(this.#services, { path, metadata: asRoot }, client, this.#later)
  }
}

const unchanged = (revision: number): ServerAnswer => ({ revision, result: undefined })
const headerOnly = (bytes: Uint8Array): ServerAnswer =>
  unchanged(decodeHeaderResponse(bytes).header?.revision ?? 0)

function exchangeOf(request: Exclude<ServerRequest, { kind: 'leaseRenew' }>): Exchange {
  switch (request.kind) {
    case 'keyValue':
      return keyValueExchange(request)
    case 'compact': {
      const { revision, isPhysical = false } = request
      const message = encodeCompactionRequest({ revision, physical: isPhysical })
      return { path: '/etcdserverpb.KV/Compact', kind: 'write', message, answer: headerOnly }
    }
    case 'leaseGrant':
    case 'leaseRevoke':
    case 'leaseTimeToLive':
    case 'leaseList':
      return leaseExchange(request)
    case 'lock': {
      const contender = { name: utf8Encode(request.name), lease: request.lease }
      if (request.value === undefined)
        return {
          path: '/v3lockpb.Lock/Lock',
          kind: 'write',
          message: encodeLockRequest(contender),
          answer: headerOnly,
        }
      const message = encodeCampaignRequest({ ...contender, value: utf8Encode(request.value) })
      return { path: '/v3electionpb.Election/Campaign', kind: 'write', message, answer: headerOnly }
    }
    case 'hash':
    case 'status':
    case 'alarms':
    case 'defragment':
      return maintenanceExchange(request)
    default:
      return membersExchange(request)
  }
}

function keyValueExchange(call: KeyValueCall): Exchange {
  const { request } = call
  const service = '/etcdserverpb.KV'
  const metadata = metadataOf(call)
  switch (request.kind) {
    case 'range': {
      const message = encodeRangeRequest(rangeMessage(request, call))
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const response = decodeRangeResponse(bytes)
        return { revision: response.header?.revision ?? 0, result: rangeResult(response) }
      }
      return { path: `${service}/Range`, kind: 'read', message, metadata, answer }
    }
    case 'put': {
      const message = encodePutRequest(putMessage(request))
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const response = decodePutResponse(bytes)
        return { revision: response.header?.revision ?? 0, result: putResult(response) }
      }
      return { path: `${service}/Put`, kind: 'write', message, metadata, answer }
    }
    case 'delete': {
      const message = encodeDeleteRangeRequest(deleteMessage(request))
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const response = decodeDeleteRangeResponse(bytes)
        return { revision: response.header?.revision ?? 0, result: deleteResult(response) }
      }
      return { path: `${service}/DeleteRange`, kind: 'write', message, metadata, answer }
    }
    case 'transaction': {
      // Ranges in a transaction always read the revision of the transaction.
      const terms = { isSerializable: call.isSerializable, atRevision: 0 }
      const txn = transactionMessage(request, terms)
      if (call.records !== undefined) return recordsExchange(txn, call.records)
      const message = encodeTxnRequest(txn)
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const response = decodeTxnResponse(bytes)
        return { revision: response.header?.revision ?? 0, result: transactionResult(response) }
      }
      return { path: `${service}/Txn`, kind: 'write', message, metadata, answer }
    }
  }
}

function recordsExchange(txn: TxnRequest, records: NonNullable<KeyValueCall['records']>): Exchange {
  const message = encodeTransactRequest({
    txn,
    records: records.map(({ partition, value }) => ({
      topic: topicName,
      partition,
      key: undefined,
      value: utf8Encode(value),
      headers: [],
      timestamp: undefined,
    })),
  })
  const answer = (bytes: Uint8Array): ServerAnswer => {
    const response = decodeTransactResponse(bytes)
    const done = present(response.txn, 'the response has the transaction')
    const offsets = response.records.map(({ offset }) => offset)
    return { revision: done.header?.revision ?? 0, result: transactionResult(done), offsets }
  }
  return { path: '/quorate.Records/Transact', kind: 'write', message, answer }
}

function metadataOf({ stamp, leastRevision = 0 }: KeyValueCall): Metadata {
  if (stamp === undefined && leastRevision === 0) return asRoot
  const metadata = new Map(asRoot)
  if (leastRevision > 0) metadata.set('quorate-min-revision', `${leastRevision}`)
  if (stamp !== undefined) {
    metadata.set('quorate-session', `${stamp.session}`)
    metadata.set('quorate-request', `${stamp.request}`)
    metadata.set('quorate-answered-below', `${stamp.answeredBelow}`)
  }
  return metadata
}

function leaseExchange(
  request: Extract<ServerRequest, { kind: 'leaseGrant' | 'leaseRevoke' | 'leaseTimeToLive' | 'leaseList' }>,
): Exchange {
  const service = '/etcdserverpb.Lease'
  switch (request.kind) {
    case 'leaseGrant': {
      const message = encodeLeaseGrantRequest({ id: request.id, ttl: request.ttlSeconds })
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const { header, ttl } = decodeLeaseGrantResponse(bytes)
        const lease = { ttlSeconds: ttl, grantedSeconds: ttl, keys: [] }
        return { ...unchanged(header?.revision ?? 0), lease }
      }
      const metadata = request.hasDeadline ? new Map([...asRoot, ['quorate-deadline', 'true']]) : asRoot
      return { path: `${service}/LeaseGrant`, kind: 'write', message, metadata, answer }
    }
    case 'leaseRevoke': {
      const message = encodeLeaseIdRequest({ id: request.id })
      return { path: `${service}/LeaseRevoke`, kind: 'write', message, answer: headerOnly }
    }
    case 'leaseTimeToLive': {
      const message = encodeLeaseTimeToLiveRequest({ id: request.id, keys: true })
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const { header, ttl, grantedTtl, keys } = decodeLeaseTimeToLiveResponse(bytes)
        const lease = { ttlSeconds: ttl, grantedSeconds: grantedTtl, keys: keys.map(latin1FromBytes) }
        return { ...unchanged(header?.revision ?? 0), lease }
      }
      return { path: `${service}/LeaseTimeToLive`, kind: 'read', message, answer }
    }
    case 'leaseList': {
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const { header, leases } = decodeLeaseLeasesResponse(bytes)
        return { ...unchanged(header?.revision ?? 0), leases: leases.map(({ id }) => id) }
      }
      return { path: `${service}/LeaseLeases`, kind: 'read', message: new Uint8Array(), answer }
    }
  }
}

function maintenanceExchange(
  request: Extract<ServerRequest, { kind: 'hash' | 'status' | 'alarms' | 'defragment' }>,
): Exchange {
  const service = '/etcdserverpb.Maintenance'
  const nothing = new Uint8Array()
  switch (request.kind) {
    case 'hash': {
      const message = encodeHashKVRequest({ revision: request.revision })
      const answer = (bytes: Uint8Array): ServerAnswer => {
        const { header, hash, hashRevision, compactRevision } = decodeHashKVResponse(bytes)
        return {
          ...unchanged(header?.revision ?? 0),
          hash: { hash, revision: hashRevision, compactRevision },
        }
      }
      return { path: `${service}/HashKV`, kind: 'read', message, answer }
    }
    case 'status': {
      const answer = (bytes: Uint8Array): ServerAnswer =>
        unchanged(decodeStatusResponse(bytes).header?.revision ?? 0)
      return { path: `${service}/Status`, kind: 'read', message: nothing, answer }
    }
    case 'alarms': {
      const message = encodeAlarmRequest({ action: alarmAction.get, memberId: 0n, alarm: alarmType.none })
      const answer = (bytes: Uint8Array): ServerAnswer =>
        unchanged(decodeAlarmResponse(bytes).header?.revision ?? 0)
      return { path: `${service}/Alarm`, kind: 'read', message, answer }
    }
    case 'defragment':
      return { path: `${service}/Defragment`, kind: 'read', message: nothing, answer: headerOnly }
  }
}

function membersExchange(request: MembersRequest): Exchange {
  const service = '/etcdserverpb.Cluster'
  const answer = (bytes: Uint8Array): ServerAnswer => {
    const { members } = decodeMembersResponse(bytes)
    return { ...unchanged(0), members: members.map(listed) }
  }
  switch (request.kind) {
    case 'memberList': {
      const message = encodeMemberListRequest({ linearizable: true })
      return { path: `${service}/MemberList`, kind: 'read', message, answer }
    }
    case 'memberAdd': {
      const { peer, isLearner } = request
      const message = encodeMemberAddRequest({ peerUrls: [urlOf(peer)], isLearner })
      const answerAdd = (bytes: Uint8Array): ServerAnswer => {
        const { member, members } = decodeMemberAddResponse(bytes)
        const list = { ...unchanged(0), members: members.map(listed) }
        return member === undefined ? list : { ...list, added: member.id }
      }
      return { path: `${service}/MemberAdd`, kind: 'write', message, answer: answerAdd }
    }
    case 'memberRemove': {
      const message = encodeMemberIdRequest({ id: request.id })
      return { path: `${service}/MemberRemove`, kind: 'write', message, answer }
    }
    case 'memberPromote': {
      const message = encodeMemberIdRequest({ id: request.id })
      return { path: `${service}/MemberPromote`, kind: 'write', message, answer }
    }
    case 'memberUpdate': {
      const message = encodeMemberUpdateRequest({ id: request.id, peerUrls: [urlOf(request.peer)] })
      return { path: `${service}/MemberUpdate`, kind: 'write', message, answer }
    }
    case 'transferLeadership': {
      const message = encodeMoveLeaderRequest({ targetId: request.to })
      return { path: '/etcdserverpb.Maintenance/MoveLeader', kind: 'write', message, answer: headerOnly }
    }
  }
}
