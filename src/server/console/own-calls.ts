import type { Socket } from 'node:net'
import type { WriteGuard } from '../../base/outages/index.ts'
import { callerOf, clientNameOf } from '../../base/platform/index.ts'
import { keyAfter } from '../../base/util/index.ts'
import {
  type DescribeQueuesRequest,
  type DescribeQueuesResponse,
  decodeAuthRoleGetResponse,
  decodeAuthRolesResponse,
  decodeDescribeQueuesResponse,
  decodeInspectJobResponse,
  decodeJobChildrenResponse,
  decodeListJobsResponse,
  decodeRangeResponse,
  decodeWriteJobsResponse,
  encodeAuthNameRequest,
  encodeAuthRoleRequest,
  encodeDescribeQueuesRequest,
  encodeInspectJobRequest,
  encodeJobChildrenRequest,
  encodeListJobsRequest,
  encodeRangeRequest,
  encodeWriteJobsRequest,
  type InspectJobRequest,
  type InspectJobResponse,
  type JobChildrenRequest,
  type JobChildrenResponse,
  type ListJobsRequest,
  type ListJobsResponse,
  type RangeResponse,
  type WriteJobsRequest,
  type WriteJobsResponse,
} from '../../etcd/codec/index.ts'
import { type CallContext, type Calls, GrpcError, grpcStatus, startLocalCall } from '../../net/grpc/index.ts'

const timeoutMs = 5_000
/** etcd's number for the permission to write without reading. */
const writeOnly = 1

/** The methods of quorate.Jobs that the console calls, each with its request and its response. */
interface JobCalls {
  Describe: [DescribeQueuesRequest, DescribeQueuesResponse]
  List: [ListJobsRequest, ListJobsResponse]
  Inspect: [InspectJobRequest, InspectJobResponse]
  Children: [JobChildrenRequest, JobChildrenResponse]
  Write: [WriteJobsRequest, WriteJobsResponse]
}

const jobCodecs: {
  readonly [Name in keyof JobCalls]: readonly [
    encode: (request: JobCalls[Name][0]) => Uint8Array,
    decode: (bytes: Uint8Array) => JobCalls[Name][1],
  ]
} = {
  Describe: [encodeDescribeQueuesRequest, decodeDescribeQueuesResponse],
  List: [encodeListJobsRequest, decodeListJobsResponse],
  Inspect: [encodeInspectJobRequest, decodeInspectJobResponse],
  Children: [encodeJobChildrenRequest, decodeJobChildrenResponse],
  Write: [encodeWriteJobsRequest, decodeWriteJobsResponse],
}

/** From `key` on, before `end`. Undefined: to the end of all keys. */
export interface KeyRange {
  readonly key: Uint8Array
  readonly end: Uint8Array | undefined
}

export type RangeRequest = Parameters<typeof encodeRangeRequest>[0]

/** Returns a serializable, keys-only request for the range. So the console also works without a leader. */
export function localRange(
  key: Uint8Array,
  rangeEnd: Uint8Array,
  changes: Partial<RangeRequest>,
): RangeRequest {
  return {
    limit: 0,
    revision: 0,
    sortOrder: 0,
    sortTarget: 0,
    serializable: true,
    keysOnly: true,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
    ...changes,
    key,
    rangeEnd,
  }
}

/** The gRPC services for one visitor, with the permissions and limits of any client. */
export class VisitorCalls {
  readonly #calls: Calls
  readonly #context: CallContext
  readonly #metadata: ReadonlyMap<string, string>
  readonly #guard: WriteGuard | undefined

  /** `token` is that of the user, if there is one. `guard` is given for a request that writes. */
  constructor(calls: Calls, socket: Socket, token: string | undefined, guard?: WriteGuard) {
    this.#guard = guard
    this.#calls = calls
    const peer = `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`
    this.#context = calls.context(peer, clientNameOf(socket), callerOf(socket))
    this.#metadata = new Map(token === undefined ? [] : [['authorization', token]])
  }

  /** Errors: those of `Range`, as a GrpcError. */
  async range(request: RangeRequest): Promise<RangeResponse> {
    return decodeRangeResponse(await this.#call('/etcdserverpb.KV/Range', encodeRangeRequest(request)))
  }

  /** Errors: those of the guard, and those of quorate.Jobs as a GrpcError. */
  async jobs<Name extends keyof JobCalls>(
    name: Name,
    request: JobCalls[Name][0],
  ): Promise<JobCalls[Name][1]> {
    const [encode, decode] = jobCodecs[name]
    if (name === 'Write') await this.#guard?.admit()
    return decode(await this.#call(`/quorate.Jobs/${name}`, encode(request)))
  }

  /** The keys that the roles of a user may read. Users may ask that about themselves. It needs a leader. */
  async readableRanges(name: string): Promise<readonly KeyRange[]> {
    const user = await this.#call('/etcdserverpb.Auth/UserGet', encodeAuthNameRequest({ name }))
    const ranges: KeyRange[] = []
    for (const role of decodeAuthRolesResponse(user).roles) {
      const found = await this.#call('/etcdserverpb.Auth/RoleGet', encodeAuthRoleRequest({ role }))
      for (const { permType, key, rangeEnd } of decodeAuthRoleGetResponse(found).perm) {
        const isEndless = rangeEnd.length === 1 && rangeEnd[0] === 0
        const end = isEndless ? undefined : rangeEnd.length === 0 ? keyAfter(key) : rangeEnd
        if (permType !== writeOnly) ranges.push({ key, end })
      }
    }
    return ranges
  }

  /** Throws a GrpcError if the server demands a user and there is none. Every user may call `Status`. */
  async checkUser(): Promise<void> {
    await this.#call('/etcdserverpb.Maintenance/Status', new Uint8Array(0))
  }

  async #call(path: string, request: Uint8Array): Promise<Uint8Array> {
    const call = startLocalCall(this.#calls, this.#context, { path, metadata: this.#metadata, timeoutMs })
    call.send(request)
    call.halfClose()
    const response = await call.next()
    if (response !== undefined) await call.next()
    const { status = grpcStatus.internal, text = '' } = call.ending ?? {}
    if (response === undefined || status !== grpcStatus.ok) throw new GrpcError(status, text)
    return response
  }
}
