import { sleep, type Time } from '../../base/io/index.ts'
import {
  assert,
  ByteReader,
  ByteWriter,
  type ErrorCode,
  isQuorateError,
  type NodeId,
  noNode,
  QuorateError,
} from '../../base/util/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import type { GroupDirectory } from './directory.ts'
import type { ReplicaHost } from './replica-host.ts'

/** The numbers are in the messages between nodes, so they never change. */
export const groupCallKinds = { partitionGroup: 1, transferLeadership: 3, redisSettings: 4 } as const
type CallKind = (typeof groupCallKinds)[keyof typeof groupCallKinds]

/** Runs on the leader of the group. After `not-leader` it must have done nothing, because the caller retries. */
type GroupHandler = (group: number, body: Uint8Array, timeoutMs: number) => Uint8Array | Promise<Uint8Array>

interface GroupCallOptions {
  readonly timeoutMs: number
  /** A second execution does no harm, so the call is also retried after an unknown outcome. */
  readonly isIdempotent: boolean
}

interface GroupCallsOptions {
  readonly self: NodeId
  readonly time: Time
  readonly rpc: NodeRpc
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly replicas: Pick<ReplicaHost, 'get'>
}

const retryMs = 20
const checkMs = 100
/** A former leader gets this many checks to finish a call, which it does after a planned transfer. */
const patientChecks = 5
const notDone: readonly ErrorCode[] = ['not-leader', 'no-leader', 'unimplemented']
const perhapsDone: readonly ErrorCode[] = ['timeout', 'outcome-unknown', 'leader-changed', 'stopped']

/** Requests to the leader of a group, from any node. Shape: `u8 kind | varint group | varint timeout in ms | body`. */
export class GroupCalls {
  readonly #options: GroupCallsOptions
  readonly #handlers = new Map<number, GroupHandler>()
  #isStopped = false

  constructor(options: GroupCallsOptions) {
    this.#options = options
    options.rpc.handle(rpcKinds.groupCall, (request) => this.#serve(request))
  }

  handle(kind: CallKind, handler: GroupHandler): void {
    assert(!this.#handlers.has(kind), 'a kind of call has one handler')
    this.#handlers.set(kind, handler)
  }

  /**
   * Resolves with the response of the handler. Waits for a leader, and follows it. Errors: `leader-wait-timeout` and `stopped`,
   * after which nothing was done; `outcome-unknown`; those of the handler.
   */
  async call(
    group: number,
    kind: CallKind,
    body: Uint8Array,
    options: GroupCallOptions,
  ): Promise<Uint8Array> {
    const { time, directory } = this.#options
    const endMs = time.monotonicMs() + options.timeoutMs
    let unknown: QuorateError | undefined
    for (
      let leftMs = options.timeoutMs;
      leftMs > 0 && !this.#isStopped;
      leftMs = endMs - time.monotonicMs()
    ) {
      const { leader } = directory.locate(group)
      try {
        if (leader !== noNode)
          return await this.#attempt(leader, group, encodeCall(kind, group, leftMs, body), leftMs)
      } catch (error) {
        if (!isQuorateError(error, ...notDone, ...perhapsDone)) throw error
        if (perhapsDone.includes(error.code)) {
          unknown = new QuorateError('outcome-unknown', `group ${group} did not respond: ${error.message}`)
          if (!options.isIdempotent) throw unknown
        }
      }
      await sleep(time, retryMs)
    }
    if (unknown !== undefined) throw unknown
    if (this.#isStopped) throw new QuorateError('stopped', 'this node is shutting down')
    throw new QuorateError('leader-wait-timeout', `group ${group} had no leader in time: nothing was done`)
  }

  stop(): void {
    this.#isStopped = true
  }

  /**
   * Sends the request once. Ends early with `leader-changed` when another node leads, because a leader that has died never
   * responds.
   */
  #attempt(leader: NodeId, group: number, request: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const { self, time, rpc, directory } = this.#options
    const response = rpc.call(leader, request, { timeoutMs, isSentOnce: true })
    if (leader === self) return response
    return new Promise((resolve, reject) => {
      let checks = 0
      const check = (): void => {
        const now = directory.locate(group).leader
        if (now !== leader && now !== noNode && ++checks > patientChecks)
          reject(new QuorateError('leader-changed', 'its leader has changed'))
        else timer = time.startTimer(checkMs, check)
      }
      let timer = time.startTimer(checkMs, check)
      response.then(resolve, reject).finally(() => timer.cancel())
    })
  }

  #serve(request: Uint8Array): Uint8Array | Promise<Uint8Array> {
    const reader = new ByteReader(request, rpcHeaderBytes)
    const [kind, group, timeoutMs] = [reader.u8(), reader.varint(), reader.varint()]
    const handler = this.#handlers.get(kind)
    if (handler === undefined || this.#options.replicas.get(group)?.group.isSettledLeader !== true)
      throw new QuorateError('not-leader', `this node does not lead group ${group}`)
    return handler(group, request.subarray(request.length - reader.remaining), timeoutMs)
  }
}

function encodeCall(kind: CallKind, group: number, timeoutMs: number, body: Uint8Array): Uint8Array {
  const writer = new ByteWriter(16 + body.length)
  writer.u8(kind)
  writer.varint(group)
  writer.varint(Math.ceil(timeoutMs))
  writer.raw(body)
  return requestOf(rpcKinds.groupCall, writer.view())
}
