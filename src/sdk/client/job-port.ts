import { QuorateError } from '../../base/util/index.ts'
import {
  decodeDescribeQueuesResponse,
  decodeGetJobResponse,
  decodeInspectJobResponse,
  decodeJobChildrenResponse,
  decodeListJobsResponse,
  decodeWatchJobsResponse,
  decodeWorkResponse,
  decodeWriteJobsResponse,
  encodeDescribeQueuesRequest,
  encodeGetJobRequest,
  encodeInspectJobRequest,
  encodeJobChildrenRequest,
  encodeListJobsRequest,
  encodeWatchJobsRequest,
  encodeWorkRequest,
  encodeWriteJobsRequest,
} from '../../etcd/codec/index.ts'
import { transactionOperation, type WaitOptions } from '../embedded/index.ts'
import type { JobPort, JobReadCalls, StreamHandlers } from '../jobs/index.ts'
import type { Call } from './connection.ts'
import { transactRequest } from './messages.ts'
import { type Method, method } from './methods.ts'
import { errorOf, nextStep } from './refusals.ts'
import type { CallContext, CallKind } from './unary-call.ts'

const timeoutMs = 7_000
const write = method('quorate.Jobs/Write', encodeWriteJobsRequest, decodeWriteJobsResponse)
const work = method('quorate.Jobs/Work', encodeWorkRequest, decodeWorkResponse)
const watch = method('quorate.Jobs/Watch', encodeWatchJobsRequest, decodeWatchJobsResponse)
const reads: { readonly [Name in keyof JobReadCalls]: Method<JobReadCalls[Name][0], JobReadCalls[Name][1]> } =
  {
    get: method('quorate.Jobs/Get', encodeGetJobRequest, decodeGetJobResponse),
    list: method('quorate.Jobs/List', encodeListJobsRequest, decodeListJobsResponse),
    inspect: method('quorate.Jobs/Inspect', encodeInspectJobRequest, decodeInspectJobResponse),
    children: method('quorate.Jobs/Children', encodeJobChildrenRequest, decodeJobChildrenResponse),
    describe: method('quorate.Jobs/Describe', encodeDescribeQueuesRequest, decodeDescribeQueuesResponse),
  }

export interface JobConnection extends Pick<CallContext, 'members' | 'credentials'> {
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    kind: CallKind,
    wait: WaitOptions,
  ): Promise<Response>
}

/** The job queues of a cluster that runs elsewhere. */
export function remoteJobPort(connection: JobConnection): JobPort {
  return {
    async write(operations, { id, request }, wait) {
      const message = { operations, txn: undefined, records: [], session: id, request }
      return (await connection.call(write, message, 'idempotent', wait)).results
    },
    async transact(operations, input, signal) {
      const { transaction, records } = transactionOperation(input)
      const message = { operations, ...transactRequest(transaction, records), session: 0n, request: 0 }
      return (await connection.call(write, message, 'write', { signal, timeoutMs })).results
    },
    read: async (name, request, wait) => await connection.call(reads[name], request, 'read', wait),
    work(request, handlers) {
      const stream = new OneStream(connection, work, handlers)
      stream.send(request)
      return stream
    },
    watch: (handlers) => new OneStream(connection, watch, handlers),
  }
}

/** One call with many responses. It opens with its first request, and is not repeated. */
class OneStream<Request, Response> {
  readonly #connection: JobConnection
  readonly #method: Method<Request, Response>
  readonly #handlers: StreamHandlers<Response>
  /** The requests that wait for the connection. */
  readonly #unsent: Uint8Array[] = []
  #call: Call | undefined
  #isOver = false

  constructor(
    connection: JobConnection,
    opened: Method<Request, Response>,
    handlers: StreamHandlers<Response>,
  ) {
    this.#connection = connection
    this.#method = opened
    this.#handlers = handlers
  }

  send(request: Request): void {
    const message = this.#method.encode(request)
    if (this.#call !== undefined) this.#call.send(message)
    else if (this.#unsent.push(message) === 1) this.#open().catch((error: unknown) => this.#end(error))
  }

  close(): void {
    this.#isOver = true
    this.#call?.cancel()
  }

  async #open(): Promise<void> {
    const { members, credentials } = this.#connection
    if (credentials.token === undefined) await credentials.renew({ signal: undefined, timeoutMs })
    const link =
      members.main.link ??
      (await members.main.connect().catch((cause: unknown) => {
        throw members.hasConnected
          ? new QuorateError('connection-lost', (cause as Error).message, { cause })
          : cause
      }))
    if (this.#isOver) return
    const { token } = credentials
    const [message = new Uint8Array(), ...later] = this.#unsent
    const headers = credentials.headers(this.#method.path, link.endpoint, true, 0)
    this.#call = link.connection.open(
      { headers, message, isEndless: true },
      {
        onMessage: (bytes) => {
          try {
            this.#handlers.onResponse(this.#method.decode(bytes))
          } catch (error) {
            this.#end(error)
          }
        },
        onEnd: (end) => {
          const step = nextStep(end, false)
          const error = errorOf(end, false, link.endpoint.text)
          if (end.kind === 'status' && step === 'elsewhere') members.avoid(link, error.message)
          // The server ends a stream without an error when it shuts down.
          const goesOn =
            step === 'elsewhere' ||
            (end.kind === 'status' && end.status === 0) ||
            (step === 'login' && credentials.drop(token))
          this.#end(goesOn ? new QuorateError('connection-lost', error.message, { cause: error }) : error)
        },
      },
    )
    for (const each of later) this.#call.send(each)
  }

  #end(error: unknown): void {
    if (this.#isOver) return
    this.close()
    this.#handlers.onEnd(error)
  }
}
