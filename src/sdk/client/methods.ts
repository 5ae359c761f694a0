import {
  type CompactionRequest,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  decodeAuthenticateResponse,
  decodeDeleteRangeResponse,
  decodeHeaderResponse,
  decodeLeaseGrantResponse,
  decodeLeaseKeepAliveResponse,
  decodeLeaseTimeToLiveResponse,
  decodeMembersViewResponse,
  decodePutResponse,
  decodeRangeResponse,
  decodeTransactResponse,
  decodeTxnResponse,
  encodeAuthenticateRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeLeaseIdRequest,
  encodeLeaseTimeToLiveRequest,
  encodeMembersViewRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTransactRequest,
  encodeTxnRequest,
  type HeaderResponse,
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  type LeaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
  type MembersViewResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type TransactRequest,
  type TransactResponse,
  type TxnRequest,
  type TxnResponse,
} from '../../etcd/codec/index.ts'

/** A unary method. */
export interface Method<Request, Response> {
  readonly path: string
  /** Additional request headers, as a flat list of names and values. */
  readonly metadata?: readonly string[]
  readonly encode: (request: Request) => Uint8Array
  readonly decode: (bytes: Uint8Array) => Response
}

export function method<Request, Response>(
  path: string,
  encode: (request: Request) => Uint8Array,
  decode: (bytes: Uint8Array) => Response,
): Method<Request, Response> {
  return { path: `/${path}`, encode, decode }
}

const grantLease = method('etcdserverpb.Lease/LeaseGrant', encodeLeaseGrantRequest, decodeLeaseGrantResponse)

export const methods: {
  readonly range: Method<RangeRequest, RangeResponse>
  readonly put: Method<PutRequest, PutResponse>
  readonly deleteRange: Method<DeleteRangeRequest, DeleteRangeResponse>
  readonly transaction: Method<TxnRequest, TxnResponse>
  /** Only Quorate serves this method. */
  readonly transact: Method<TransactRequest, TransactResponse>
  /** `transact` for records with timestamps. An older member refuses this method, where it would ignore the timestamps. */
  readonly transactTimed: Method<TransactRequest, TransactResponse>
  /** Only Quorate serves this method. */
  readonly viewMembers: Method<Record<string, never>, MembersViewResponse>
  readonly compact: Method<CompactionRequest, HeaderResponse>
  readonly grantLease: Method<LeaseGrantRequest, LeaseGrantResponse>
  /** `grantLease` with metadata that asks for a deadline. etcd ignores the metadata and grants an ordinary lease. */
  readonly grantWithDeadline: Method<LeaseGrantRequest, LeaseGrantResponse>
  readonly revokeLease: Method<{ readonly id: bigint }, HeaderResponse>
  /** A bidirectional stream. The client sends one request, and the server ends the call after its response. */
  readonly renewLease: Method<{ readonly id: bigint }, { readonly ttl: number }>
  readonly getLease: Method<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>
  readonly authenticate: Method<
    { readonly name: string; readonly password: string },
    { readonly token: string }
  >
} = {
  range: method('etcdserverpb.KV/Range', encodeRangeRequest, decodeRangeResponse),
  put: method('etcdserverpb.KV/Put', encodePutRequest, decodePutResponse),
  deleteRange: method('etcdserverpb.KV/DeleteRange', encodeDeleteRangeRequest, decodeDeleteRangeResponse),
  transaction: method('etcdserverpb.KV/Txn', encodeTxnRequest, decodeTxnResponse),
  transact: method('quorate.Records/Transact', encodeTransactRequest, decodeTransactResponse),
  transactTimed: method('quorate.Records/TransactTimed', encodeTransactRequest, decodeTransactResponse),
  viewMembers: method('quorate.Members/View', encodeMembersViewRequest, decodeMembersViewResponse),
  compact: method('etcdserverpb.KV/Compact', encodeCompactionRequest, decodeHeaderResponse),
  grantLease,
  grantWithDeadline: { ...grantLease, metadata: ['quorate-deadline', 'true'] },
  revokeLease: method('etcdserverpb.Lease/LeaseRevoke', encodeLeaseIdRequest, decodeHeaderResponse),
  renewLease: method('etcdserverpb.Lease/LeaseKeepAlive', encodeLeaseIdRequest, decodeLeaseKeepAliveResponse),
  getLease: method(
    'etcdserverpb.Lease/LeaseTimeToLive',
    encodeLeaseTimeToLiveRequest,
    decodeLeaseTimeToLiveResponse,
  ),
  authenticate: method(
    'etcdserverpb.Auth/Authenticate',
    encodeAuthenticateRequest,
    decodeAuthenticateResponse,
  ),
}
