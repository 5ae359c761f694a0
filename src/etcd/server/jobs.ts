import { present, QuorateError } from '../../base/util/index.ts'
import { type GrpcCall, type GrpcMethod, type GrpcStream, guardOf } from '../../net/grpc/index.ts'
import {
  decodeDescribeQueuesRequest,
  decodeGetJobRequest,
  decodeInspectJobRequest,
  decodeJobChildrenRequest,
  decodeListJobsRequest,
  decodeWatchJobsRequest,
  decodeWorkRequest,
  decodeWriteJobsRequest,
  encodeDescribeQueuesResponse,
  encodeGetJobResponse,
  encodeInspectJobResponse,
  encodeJobChildrenResponse,
  encodeListJobsResponse,
  encodeWatchJobsResponse,
  encodeWorkResponse,
  encodeWriteJobsResponse,
} from '../codec/index.ts'
import type { Feed, JobCaller, JobService, Sink } from '../job-service/index.ts'
import { awaitPermissions, StreamUser, userOf } from './access.ts'
import { checkedTransaction, checkSize } from './kv.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import {
  leaseId,
  readRules,
  type StreamService,
  streaming,
  unary,
  waitOptions,
  writeRules,
} from './methods.ts'
import type { EtcdNode } from './node.ts'
import { attachedRecords, hostOf } from './records.ts'

/** A watch stream stops reading while this many of its requests wait for their read barrier. */
const pendingRequestsMax = 16

/** quorate.Jobs of docs/quorate.proto. `etcd/job-service` does the work. */
export function jobsService(node: EtcdNode, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const read = <Request, Response>(
    decode: (bytes: Uint8Array) => Request,
    serve: (jobs: JobService) => (caller: JobCaller, request: Request) => Promise<Response>,
    encode: (response: Response) => Uint8Array,
  ): GrpcMethod =>
    unary(node, readRules, (bytes, call) => {
      const jobs = jobsOf(node)
      return serve(jobs).call(jobs, callerOf(node, call), decode(bytes)).then(encode)
    })
  const endless = (open: StreamService): GrpcMethod => ({
    ...streaming(node, readRules, monitor, open),
    isEndless: true,
  })
  const methods: Record<string, GrpcMethod> = {
    Write: unary(node, writeRules, (bytes, call) => write(node, bytes, call)),
    Work: endless((stream, fail) => work(node, stream, fail)),
    Watch: endless((stream, fail) => watch(node, stream, fail)),
    Get: read(decodeGetJobRequest, (jobs) => jobs.get, encodeGetJobResponse),
    List: read(decodeListJobsRequest, (jobs) => jobs.list, encodeListJobsResponse),
    Inspect: read(decodeInspectJobRequest, (jobs) => jobs.inspect, encodeInspectJobResponse),
    Children: read(decodeJobChildrenRequest, (jobs) => jobs.children, encodeJobChildrenResponse),
    Describe: read(decodeDescribeQueuesRequest, (jobs) => jobs.describe, encodeDescribeQueuesResponse),
  }
  return Object.entries(methods).map(([name, method]) => [`/quorate.Jobs/${name}`, method])
}

function jobsOf({ jobs }: EtcdNode): JobService {
  if (jobs === undefined) throw new QuorateError('unimplemented', 'this member has no job queues')
  return jobs
}

function callerOf(node: EtcdNode, call: GrpcCall): JobCaller {
  const identify = () => ({
    user: userOf(present(node.access, 'a node with users has them'), call),
    host: hostOf(call),
  })
  return { identify, timeoutMs: waitOptions(node, call).timeoutMs }
}

function streamCallerOf(node: EtcdNode, stream: GrpcStream): JobCaller {
  const user = node.access && new StreamUser(node.access, stream)
  return {
    identify: () => ({ user: user?.name, host: hostOf(stream) }),
    timeoutMs: waitOptions(node, stream).timeoutMs,
  }
}

async function write(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const guard = guardOf(node.time, call)
  checkSize(node, bytes)
  const { operations, txn, records, session, request } = decodeWriteJobsRequest(bytes)
  if (session !== 0n && request < 1)
    throw new QuorateError('invalid-argument', 'a session needs a request, a number from 1')
  const waiting = awaitPermissions(node)
  if (waiting !== undefined) await waiting
  const results = await jobsOf(node).write({ ...callerOf(node, call), guard }, operations, {
    transaction: txn && checkedTransaction(txn, node.options),
    records: attachedRecords(records),
    session: session === 0n ? undefined : { session: leaseId(session), request, answeredBelow: request },
  })
  return encodeWriteJobsResponse({ results })
}

function sinkOf<Response>(
  stream: GrpcStream,
  fail: (error: unknown) => void,
  encode: (response: Response) => Uint8Array,
): Sink<Response> {
  return { send: (response) => stream.send(encode(response)), fail }
}

function work(node: EtcdNode, stream: GrpcStream, fail: (error: unknown) => void): ReturnType<StreamService> {
  let feed: Feed | undefined
  return {
    onMessage(bytes) {
      feed ??= jobsOf(node).work(
        streamCallerOf(node, stream),
        decodeWorkRequest(bytes),
        sinkOf(stream, fail, encodeWorkResponse),
      )
    },
    onDrain: () => feed?.resume(),
    onClose: () => feed?.close(),
  }
}

function watch(
  node: EtcdNode,
  stream: GrpcStream,
  fail: (error: unknown) => void,
): ReturnType<StreamService> {
  const feed = jobsOf(node).watch(streamCallerOf(node, stream), sinkOf(stream, fail, encodeWatchJobsResponse))
  let pendingCount = 0
  return {
    onMessage(bytes) {
      if (++pendingCount === pendingRequestsMax) stream.pauseReading()
      void feed.change(decodeWatchJobsRequest(bytes)).then(() => {
        if (pendingCount-- === pendingRequestsMax) stream.resumeReading()
      })
    },
    onDrain: () => feed.resume(),
    onClose: () => feed.close(),
  }
}
