import { isQuorateError, type SeededRandom } from '../../../base/util/index.ts'
import type { LeaseRecord, NumberedRequest, RecordedCall, Violation } from '../checkers/index.ts'
import type { HashReport } from './check-hash.ts'
import type { SimulatedCluster } from './cluster.ts'
import type { ClusterNode, ServerLife } from './cluster-node.ts'
import { unlistedCode } from './refusals.ts'
import {
  type CallTerms,
  type ServerAnswer,
  ServerRefusal,
  type ServerRequest,
  type SimulatedServer,
  type UnaryCall,
} from './server-interface.ts'

/** How long a client waits for a response. */
const callTimeoutMs = 5_000
/** The deadline that the client sends. It is shorter, so that the client receives the server's own timeout error. */
const serverTimeoutMs = 4_000

export type CallResult<Response = ServerAnswer> =
  | { readonly kind: 'answered'; readonly answer: Response }
  | { readonly kind: 'failed'; readonly code: string }
  | { readonly kind: 'unknown'; readonly code: string }

/** Passes a request or a cancellation on to a node, at once or when the node can be reached. */
type Route = (node: ClusterNode, deliver: () => void) => void

/** Carries calls from clients to servers. Calls take time, and a server that dies or stays silent leaves the outcome unknown. */
export class ClientPaths {
  /** Violations for errors that no client of the API knows. */
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #route: Route

  constructor(cluster: SimulatedCluster, random: SeededRandom, route: Route = (_, deliver) => deliver()) {
    this.#cluster = cluster
    this.#route = route
    this.#random = random
  }

  get delayMs(): number {
    return 0.05 + 0.5 * this.#random.unit()
  }

  /** Calls a server. `timeoutMs` applies to both sides. By default the server gets a shorter deadline than the client. */
  call(life: ServerLife, request: ServerRequest, timeoutMs?: number): Promise<CallResult> {
    return this.#carry(life, (server, terms) => server.execute(request, terms), timeoutMs)
  }

  /** Calls a server, and cancels after `patienceMs`. The server gets a much longer deadline. */
  callAndCancel(life: ServerLife, request: ServerRequest, patienceMs: number): Promise<CallResult> {
    const execute = (server: SimulatedServer, terms: CallTerms): Promise<ServerAnswer> =>
      server.execute(request, { ...terms, timeoutMs: 10 * patienceMs })
    return this.#carry(life, execute, patienceMs)
  }

  /** Makes a raw call, by default to a random member of the core. Undefined if none runs, or if the servers have no `unary`. */
  async unary(
    call: UnaryCall,
    life: ServerLife | undefined = this.pickServer(),
  ): Promise<CallResult<Uint8Array> | undefined> {
    const unary = life?.server?.unary?.bind(life.server)
    return life && unary && this.#carry(life, (_, terms) => unary(call, terms))
  }

  #carry<Response>(
    life: ServerLife,
    execute: (server: SimulatedServer, terms: CallTerms) => Promise<Response>,
    timeoutMs?: number,
  ): Promise<CallResult<Response>> {
    const { scheduler } = this.#cluster
    const cancelled: (() => void)[] = []
    const terms: CallTerms = {
      timeoutMs: timeoutMs ?? serverTimeoutMs,
      onCancel: (callback) => void cancelled.push(callback),
    }
    const deliver = (act: () => void): void =>
      this.#route(life.node, () => {
        if (!life.isOver) life.node.machine.process.deliver(act)
      })
    return new Promise((resolve) => {
      let isSettled = false
      const settle = (result: CallResult<Response>): void => {
        if (isSettled) return
        isSettled = true
        if (result.kind !== 'answered') this.#cluster.mark(`refused: ${result.code}`)
        life.onOver.delete(onOver)
        scheduler.cancel(timeout)
        scheduler.after(this.delayMs, () => resolve(result))
      }
      const onOver = (): void => settle({ kind: 'unknown', code: 'connection-lost' })
      const abandon = (): void => {
        settle({ kind: 'unknown', code: 'timeout' })
        deliver(() => {
          for (const callback of cancelled) callback()
        })
      }
      const timeout = scheduler.after(timeoutMs ?? callTimeoutMs, abandon)
      life.onOver.add(onOver)
      const send = (): void => {
        const { server } = life
        if (life.isOver || server === undefined) {
          settle({ kind: 'failed', code: 'connect-failed' })
          return
        }
        deliver(() => {
          execute(server, terms).then(
            (answer) => settle({ kind: 'answered', answer }),
            (error: unknown) => settle(this.#resultOfError(error)),
          )
        })
      }
      scheduler.after(this.delayMs, send)
    })
  }

  /** Picks a random member of the core that runs; undefined if there is none. */
  pickServer(): ServerLife | undefined {
    const { serving } = this.#cluster
    return serving.length === 0 ? undefined : this.#random.pick(serving)
  }

  /** Like `pickServer`, but also picks data nodes, which forward their calls. */
  pickAnyServer(): ServerLife | undefined {
    const { etcdServers } = this.#cluster
    return etcdServers.length === 0 ? undefined : this.#random.pick(etcdServers)
  }

  #resultOfError(error: unknown): CallResult<never> {
    const result = resultOfError(error)
    if (result.code.startsWith(unlistedCode)) {
      this.violations.push({ promise: 'clients know every error', facts: result.code })
    }
    return result
  }
}

function resultOfError(error: unknown): Exclude<CallResult, { kind: 'answered' }> {
  if (error instanceof ServerRefusal) {
    return { kind: error.outcome === 'none' ? 'failed' : 'unknown', code: error.code }
  }
  if (!isQuorateError(error)) throw error
  const didNothing = error.deterministic || isQuorateError(error, 'not-leader', 'no-leader', 'overloaded')
  return { kind: didNothing ? 'failed' : 'unknown', code: error.code }
}

/** The shared records of all clients of a run. */
export interface Recorder {
  readonly calls: RecordedCall[]
  readonly leases: LeaseRecord[]
  readonly numbered: NumberedRequest[]
  /** Leases whose revocation was answered. */
  readonly revokedLeases: Set<bigint>
  readonly hashes: HashReport[]
  /** Violations that a client found itself. */
  readonly violations: Violation[]
  /** All revisions up to this one were recorded with their events. The load never compacts a later one. */
  readonly recordedRevision: () => number
}
