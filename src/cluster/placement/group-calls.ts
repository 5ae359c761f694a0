import type { Time } from '../../base/io/index.ts'
import { assert, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { RpcOptions } from '../../replication/groups/index.ts'
import {
  callWithRetries,
  type Handler,
  type Method,
  type NodeRpc,
  type Route,
  rpcKinds,
  serve,
} from '../rpc/index.ts'
import type { GroupDirectory } from './directory.ts'
import type { ReplicaHost } from './replica-host.ts'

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

/** Calls to the leader of any group but group 0, from any node. */
export class GroupCalls {
  readonly #options: GroupCallsOptions
  #isStopped = false

  constructor(options: GroupCallsOptions) {
    this.#options = options
  }

  /** Registers a handler, which runs only on the leader of the group. If it throws `not-leader`, it must have done nothing. */
  serve<Request, Response>(
    method: Method<'leader', Request, Response>,
    handler: Handler<Request, NoInfer<Response>>,
  ): void {
    assert(method.kind === rpcKinds.groupCall, 'only the kind groupCall tells the leader its group')
    const { rpc, replicas } = this.#options
    serve(rpc, method, (request, context) => {
      if (replicas.get(context.group)?.group.isSettledLeader !== true)
        throw new QuorateError('not-leader', `this node does not lead group ${context.group}`)
      return handler(request, context)
    })
  }

  /** Resolves with the response of the handler. Waits for a leader, and follows it. Errors: those of `callWithRetries`. */
  call<Request, Response>(
    group: number,
    method: Method<'leader', Request, Response>,
    request: NoInfer<Request>,
    timeoutMs: number,
  ): Promise<Response> {
    const route: Route<'leader'> = {
      target: 'leader',
      name: `group ${group}`,
      group,
      time: this.#options.time,
      retryMs,
      send: (bytes, options) => this.#send(group, bytes, options),
      isStopped: () => this.#isStopped,
    }
    return callWithRetries(route, method, request, { timeoutMs })
  }

  stop(): void {
    this.#isStopped = true
  }

  /**
   * Sends the request once. Ends early with `leader-changed` when another node leads, because a leader that has died never
   * responds.
   */
  #send(group: number, request: Uint8Array, options: RpcOptions): Promise<Uint8Array> {
    const { self, time, rpc, directory } = this.#options
    const { leader } = directory.locate(group)
    if (leader === noNode) return Promise.reject(new QuorateError('no-leader', 'it has no leader'))
    const response = rpc.call(leader, request, { ...options, isSentOnce: true })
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
}
