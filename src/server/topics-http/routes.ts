import type { NodeBudget, Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { type ErrorCode, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { authorize } from '../../cluster/auth/index.ts'
import type { JsonCall, JsonResult, JsonRoute } from '../../etcd/gateway/index.ts'
import type { KafkaClient, ReadOptions } from '../../kafka/client/index.ts'
import type { KafkaAccess } from '../../kafka/server/index.ts'
import { GrpcError, type GrpcStatus, grpcStatus } from '../../net/grpc/index.ts'
import { pageBytes, readRecords } from './read.ts'
import { produceRequestOf, readRequestOf } from './requests.ts'
import { type Outcome, Senders } from './senders.ts'

export interface TopicRoutesOptions {
  /** A new client with all permissions. */
  connect(): KafkaClient
  readonly access: KafkaAccess
  readonly decompress: ReadOptions['decompress']
  readonly budget: Pick<NodeBudget, 'bufferBytesMax'>
  readonly time: Time
}

const deliveryMs = { default: 15_000, max: 60_000 } as const
/** The most concurrent reads, and fewer on a small node. Each may hold a page, and has its own connections while it waits. */
const readsMax = 256
/** Limits the JSON of large records in all unsent responses. Even on the smallest node, any value fits as base64. */
const largeRecordsBytes = { min: 32 * 1024 * 1024, max: 512 * 1024 * 1024 } as const

/** All other errors are `unavailable`. */
const statuses: Partial<Record<ErrorCode, GrpcStatus>> = {
  'invalid-argument': grpcStatus.invalidArgument,
  'request-too-large': grpcStatus.invalidArgument,
  'offset-out-of-range': grpcStatus.outOfRange,
  'topic-not-found': grpcStatus.notFound,
  overloaded: grpcStatus.resourceExhausted,
  'data-damaged': grpcStatus.dataLoss,
}

/** The two routes, with the producers and the reads that are under way. */
export class TopicRoutes {
  readonly routes: ReadonlyMap<string, JsonRoute> = new Map([
    ['/v3/topics/produce', (call: JsonCall) => this.#produce(call).catch(rethrow)],
    ['/v3/topics/read', (call: JsonCall) => this.#read(call).catch(rethrow)],
  ])
  readonly #options: TopicRoutesOptions
  readonly #senders: Senders
  readonly #readers = new Set<KafkaClient>()
  #shared: { readonly client: KafkaClient; readonly hasLogin: boolean } | undefined
  #largeRecordsBytes = 0
  #isStopped = false

  constructor(options: TopicRoutesOptions) {
    this.#options = options
    this.#senders = new Senders(options.time, () => this.#connect())
  }

  stop(): void {
    this.#isStopped = true
    this.#senders.close()
    this.#shared?.client.close()
    for (const client of this.#readers) client.close()
  }

  async #produce(call: JsonCall): Promise<JsonResult> {
    const request = produceRequestOf(call.text)
    const guard = WriteGuard.ofCall(this.#options.time, call)
    // The brokers see only this node, so its permissions must be current.
    await this.#options.access.lease?.renewed()
    this.#check(call, 'write', request.topic)
    // The key changes with access control, because connections from before it have no login.
    const key = `${request.topic} ${this.#options.access.users.isEnabled}`
    const timeoutMs = Math.min(call.timeoutMs ?? deliveryMs.default, deliveryMs.max)
    return resultOf(await this.#senders.send(key, request, timeoutMs, guard))
  }

  async #read(call: JsonCall): Promise<JsonResult> {
    const { budget, decompress } = this.#options
    const request = readRequestOf(call.text)
    this.#check(call, 'read', request.topic)
    if (this.#readers.size * pageBytes >= budget.bufferBytesMax(readsMax * pageBytes))
      throw new QuorateError('overloaded', `this node serves ${this.#readers.size} reads already`)
    const shared = this.#sharedClient()
    const own = shared.fork()
    this.#readers.add(own)
    call.onClose(() => own.close())
    const reserve = this.#reserveFor(call)
    try {
      const waitMs = Math.min(request.waitMs, call.timeoutMs ?? Number.POSITIVE_INFINITY)
      const pieces = await readRecords({ shared, own, reserve }, { ...request, waitMs }, decompress)
      // The permission may have ended during the wait.
      this.#check(call, 'read', request.topic)
      return { status: grpcStatus.ok, pieces, heldBytes: pieces.heldBytes }
    } finally {
      this.#readers.delete(own)
      own.close()
    }
  }

  /** What a call has reserved is free again when its response is sent, or its client has gone. */
  #reserveFor(call: JsonCall): (bytes: number) => void {
    let reservedBytes = 0
    let isClosed = false
    call.onClose(() => {
      isClosed = true
      this.#largeRecordsBytes -= reservedBytes
    })
    return (bytes) => {
      if (isClosed) throw new QuorateError('stopped', 'the client has gone')
      const bytesMax = Math.max(
        this.#options.budget.bufferBytesMax(largeRecordsBytes.max),
        largeRecordsBytes.min,
      )
      if (bytes > bytesMax) {
        const text = `the next record takes more than ${bytesMax} bytes as JSON`
        throw new QuorateError('request-too-large', `${text}; read it as base64, or with a Kafka client`)
      }
      if (this.#largeRecordsBytes + bytes > bytesMax)
        throw new QuorateError('overloaded', 'this node is sending too many large records already')
      this.#largeRecordsBytes += bytes
      reservedBytes += bytes
    }
  }

  #sharedClient(): KafkaClient {
    const hasLogin = this.#options.access.users.isEnabled
    if (this.#shared?.hasLogin !== hasLogin || this.#isStopped) {
      this.#shared?.client.close()
      this.#shared = { client: this.#connect(), hasLogin }
    }
    return this.#shared.client
  }

  #connect(): KafkaClient {
    if (this.#isStopped) throw new QuorateError('stopped', 'the server is shutting down')
    return this.#options.connect()
  }

  #check({ token, clientName, host }: JsonCall, operation: 'read' | 'write', topic: string): void {
    const { access } = this.#options
    if (!access.users.isEnabled) return
    if (token !== undefined && /^Basic /i.test(token)) throw loginNeeded()
    const user = token === undefined ? clientName : access.authenticator.userOfToken(token)
    // A certificate can be older than the decision to delete its user.
    if (user === undefined || access.users.user(user) === undefined) throw loginNeeded()
    if (!authorize(access, { user, host }).allows(operation, 'topic', topic))
      throw new GrpcError(
        grpcStatus.permissionDenied,
        `${user} has no ${operation} permission for topic ${topic}`,
      )
  }
}

/** Throws the first error if no record was stored. A status for "partial" must be one that no client retries by itself. */
export function resultOf(outcomes: readonly Outcome[]): JsonResult {
  const errors = outcomes.filter((each) => each instanceof QuorateError)
  const unknown = errors.find(({ code }) => code === 'outcome-unknown')
  const [first] = errors
  if (first !== undefined && unknown === undefined && errors.length === outcomes.length) throw first
  const records = outcomes.map((each) =>
    each instanceof QuorateError
      ? { outcome: each.code === 'outcome-unknown' ? 'unknown' : 'none', message: each.message }
      : each,
  )
  if (first === undefined) return resultWith(grpcStatus.ok, { records })
  const status = unknown === undefined ? grpcStatus.aborted : grpcStatus.deadlineExceeded
  const message =
    unknown?.message ?? `${errors.length} of ${outcomes.length} records failed: ${first.message}`
  const outcome = unknown === undefined ? 'partial' : 'unknown'
  return resultWith(status, { error: message, message, code: status, outcome, records })
}

function resultWith(status: GrpcStatus, body: object): JsonResult {
  const text = `${JSON.stringify(body)}\n`
  return { status, pieces: [text], heldBytes: text.length }
}

function loginNeeded(): GrpcError {
  return new GrpcError(grpcStatus.unauthenticated, 'send the token of /v3/auth/authenticate as Authorization')
}

function rethrow(error: unknown): never {
  if (!isQuorateError(error)) throw error
  if (error.code === 'auth-token-invalid')
    throw new GrpcError(grpcStatus.unauthenticated, 'etcdserver: invalid auth token')
  throw new GrpcError(statuses[error.code] ?? grpcStatus.unavailable, error.message)
}
