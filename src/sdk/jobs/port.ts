import type { LeaseId } from '../../base/util/index.ts'
import type {
  DescribeQueuesRequest,
  DescribeQueuesResponse,
  GetJobRequest,
  GetJobResponse,
  InspectJobRequest,
  InspectJobResponse,
  JobChildrenRequest,
  JobChildrenResponse,
  JobOperation,
  JobResult,
  ListJobsRequest,
  ListJobsResponse,
  WatchJobsRequest,
  WatchJobsResponse,
  WorkRequest,
  WorkResponse,
} from '../../etcd/codec/index.ts'
import type { Lease, TransactionInput } from '../api/index.ts'
import type { TransactionKeys } from './contract.ts'

/** The reads of quorate.Jobs, each with its request and its response. */
export interface JobReadCalls {
  get: [GetJobRequest, GetJobResponse]
  list: [ListJobsRequest, ListJobsResponse]
  inspect: [InspectJobRequest, InspectJobResponse]
  children: [JobChildrenRequest, JobChildrenResponse]
  describe: [DescribeQueuesRequest, DescribeQueuesResponse]
}

export interface PortWait {
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
}

export interface StreamHandlers<Response> {
  onResponse(response: Response): void
  /** Called at most once, never within the call that opens the stream, and not after `close`. */
  onEnd(error: unknown): void
}

/** The service quorate.Jobs: over gRPC for a client, and directly for an embedded node. */
export interface JobPort {
  /** Resolves with a result for each operation. The request has a number in a session, so it may be repeated. */
  write(
    operations: readonly JobOperation[],
    session: { readonly id: LeaseId; readonly request: number },
    wait: PortWait,
  ): Promise<readonly JobResult[]>
  /** Changes jobs, keys and topics together. */
  transact(
    operations: readonly JobOperation[],
    input: TransactionInput,
    signal: AbortSignal,
  ): Promise<readonly JobResult[]>
  read<Name extends keyof JobReadCalls>(
    name: Name,
    request: JobReadCalls[Name][0],
    wait: PortWait,
  ): Promise<JobReadCalls[Name][1]>
  work(request: WorkRequest, handlers: StreamHandlers<WorkResponse>): { close(): void }
  watch(handlers: StreamHandlers<WatchJobsResponse>): { send(request: WatchJobsRequest): void; close(): void }
}

/** The calls of a node or client that jobs use besides the port. */
export interface JobKeys {
  runTransaction<T>(work: (keys: TransactionKeys) => Promise<T>): Promise<T>
  holdLease(ttlSeconds: number): Promise<Lease>
}
