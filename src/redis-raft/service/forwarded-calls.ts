import type { Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import { type RedisServer, StandIn } from '../../redis/server/index.ts'
import { type Call, mayBlock } from './call.ts'
import type { Leadership } from './leadership.ts'
import { type Message, writeStatus } from './messages.ts'

export interface ForwardedCallsOptions {
  readonly leadership: Leadership
  readonly server: Pick<RedisServer, 'loginOf'>
  readonly time: Time
  /** By run: no attempt up to this one may begin any more. It outlasts the leadership. */
  readonly fences: Map<number, number>
  isReachable(node: NodeId): boolean
  hasDatabaseZero(): boolean
}

/** The process of a node that forwards calls. */
interface Origin {
  readonly node: NodeId
  /** By sequence. */
  readonly attempts: Map<number, Attempt>
  /** The stand-ins with watches, by the id of their client. */
  readonly watching: Map<number, StandIn>
}

interface Attempt {
  readonly standIn: StandIn
  /** Ends the RPC that waits for this attempt. */
  respond: ((response: Uint8Array) => void) | undefined
  /** Kept if no RPC was waiting for it. */
  response: Uint8Array | undefined
  /** When `respond` last changed. */
  sinceMs: number
}

/** An RPC gets `pending` after this time, so the origin can tell a blocked call from a lost one. */
export const pollMs = 1_000
/** Without a poll for so long, the origin counts as gone, and its blocked client pops nothing. */
export const leaseMs = 2_000

/** The leader's end of forwarding, for one term. */
export class ForwardedCalls {
  readonly #options: ForwardedCallsOptions
  /** By run. */
  readonly #origins = new Map<number, Origin>()

  constructor(options: ForwardedCallsOptions) {
    this.#options = options
  }

  handle({ type, node, run, number, call }: Message): Uint8Array | Promise<Uint8Array> {
    const origin = this.#origins.get(run) ?? this.#addOrigin(node, run)
    if (type === 'unwatch') {
      origin.watching.get(number)?.unwatch()
      origin.watching.delete(number)
      return writeStatus('retry')
    }
    const attempt = origin.attempts.get(number)
    if (attempt === undefined) {
      if (call === undefined) return this.#fence(run, number)
      // Until this node knows of the conversion too, it would refuse a SELECT, and FLUSHALL would spare database 0.
      const isEarly = call.hasDatabaseZero && !this.#options.hasDatabaseZero()
      // It also checks the commands of transactions and scripts, so it must not have older permissions.
      const isAhead = call.accessCount > this.#options.server.loginOf(undefined).accessCount
      return isEarly || isAhead || number <= (this.#options.fences.get(run) ?? 0)
        ? writeStatus('retry')
        : this.#begin(origin, call, { run, sequence: number })
    }
    if (type === 'cancel') {
      attempt.standIn.client.leave()
      return writeStatus('pending')
    }
    if (attempt.response === undefined) return this.#wait(attempt)
    origin.attempts.delete(number)
    return attempt.response
  }

  tick(): void {
    const nowMs = this.#options.time.monotonicMs()
    for (const origin of this.#origins.values()) {
      if (!this.#options.isReachable(origin.node)) dropWatches(origin)
      for (const [sequence, attempt] of origin.attempts) {
        const ageMs = nowMs - attempt.sinceMs
        if (attempt.respond !== undefined) {
          if (ageMs >= pollMs) this.#respond(attempt, writeStatus('pending'))
        } else if (ageMs >= leaseMs) {
          if (attempt.response === undefined) attempt.standIn.client.leave()
          else origin.attempts.delete(sequence)
        }
      }
    }
  }

  /** The term has ended. */
  end(): void {
    for (const origin of this.#origins.values()) dropWatches(origin)
  }

  /** The clients of the node's earlier processes have gone. */
  #addOrigin(node: NodeId, run: number): Origin {
    for (const earlier of this.#origins.values()) {
      if (earlier.node !== node) continue
      dropWatches(earlier)
      for (const { standIn } of earlier.attempts.values()) standIn.client.leave()
    }
    const origin = { node, attempts: new Map(), watching: new Map() }
    this.#origins.set(run, origin)
    return origin
  }

  /** The attempt or its response was lost. The log tells the origin which, once the attempt can no longer arrive late. */
  async #fence(run: number, sequence: number): Promise<Uint8Array> {
    const { fences, leadership } = this.#options
    fences.set(run, Math.max(fences.get(run) ?? 0, sequence))
    return writeStatus((await leadership.barrier()) ? 'fenced' : 'elsewhere')
  }

  #begin(origin: Origin, call: Call, id: { run: number; sequence: number }): Promise<Uint8Array> {
    const { leadership } = this.#options
    // A blocked stand-in may be sent away, so it is never the one with the watches.
    const isOwn = mayBlock(call)
    const standIn = (isOwn ? undefined : watcherOf(origin, call)) ?? this.#standIn(origin, call)
    const attempt: Attempt = { standIn, respond: undefined, response: undefined, sinceMs: 0 }
    origin.attempts.set(id.sequence, attempt)
    const response = this.#wait(attempt)
    const ended = leadership.executeForwarded(call, standIn, id).then((outcome) => {
      if (standIn.isWatching) origin.watching.set(call.clientId, standIn)
      else if (!isOwn) origin.watching.delete(call.clientId)
      attempt.response =
        typeof outcome === 'string' ? writeStatus(outcome === 'retry' ? 'retry' : 'elsewhere') : outcome
      if (attempt.respond === undefined) return response
      origin.attempts.delete(id.sequence)
      this.#respond(attempt, attempt.response)
      return response
    })
    return Promise.race([response, ended])
  }

  #standIn({ node }: Origin, { clientId: id, remote, user, isInternal }: Call): StandIn {
    const { leadership, server, isReachable } = this.#options
    const login = server.loginOf(user, isInternal)
    return new StandIn(leadership.server, { node, id, remote, login, isCutOff: () => !isReachable(node) })
  }

  #wait(attempt: Attempt): Promise<Uint8Array> {
    this.#respond(attempt, writeStatus('pending'))
    return new Promise((resolve) => {
      attempt.respond = resolve
    })
  }

  #respond(attempt: Attempt, response: Uint8Array): void {
    attempt.respond?.(response)
    attempt.respond = undefined
    attempt.sinceMs = this.#options.time.monotonicMs()
  }
}

/** The stand-in with the watches of a client. It has the permissions of one user, so another login ends the watches. */
function watcherOf({ watching }: Origin, { clientId, user }: Call): StandIn | undefined {
  const standIn = watching.get(clientId)
  if (standIn?.client.login.user === user) return standIn
  standIn?.unwatch()
  return undefined
}

function dropWatches({ watching }: Origin): void {
  for (const standIn of watching.values()) standIn.unwatch()
  watching.clear()
}
