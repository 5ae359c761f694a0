import { assert, isQuorateError, RingQueue } from '../../base/util/index.ts'
import { type GrpcError, type GrpcStream, grpcStatus } from '../../net/grpc/index.ts'
import type { KeyInterval, WatchOutput } from '../mvcc/index.ts'
import { StreamUser, streamOutdated } from './access.ts'
import { toGrpcError } from './error-map.ts'
import type { NodeAccess } from './node.ts'

interface Watched extends KeyInterval {
  /** Version of `access` at which the user could read the range. */
  version: number
}

/**
 * What the client of one watch stream may watch: ranges that its user can read. After a change of users or permissions, a
 * watcher is checked again before its next event.
 */
export class WatchAccess {
  readonly #access: NodeAccess
  readonly user: StreamUser
  /**
   * The watchers whose creation is not acknowledged yet, in the order of the responses. Undefined: created while access control
   * was off. Those are not remembered, because there can be a million.
   */
  readonly #created: RingQueue<Watched | undefined>
  readonly #watched = new Map<number, Watched>()
  /** The cancel reason of each watcher that has lost its permission, by watch id. */
  readonly #reasons = new Map<number, string>()

  constructor(access: NodeAccess, stream: GrpcStream, watchersMax: number) {
    this.#access = access
    this.#created = new RingQueue(watchersMax)
    this.user = new StreamUser(access, stream)
  }

  /** Returns why a watcher must not be created, in etcd's words. After undefined, the caller must create it at once. */
  refusalOf({ key, rangeEnd }: KeyInterval): string | undefined {
    const { control } = this.#access
    const { version } = control
    const interval = { key, rangeEnd, version }
    const refusal = control.isEnabled ? this.#refusalOf(interval) : undefined
    if (refusal !== undefined) return refusal
    const isQueued = this.#created.push(control.isEnabled ? interval : undefined)
    assert(isQueued, 'a stream has a limited number of watchers')
    return undefined
  }

  /**
   * Returns the output to send, or undefined if the user has lost the permission and the watcher must be cancelled. Error:
   * Unavailable if the client must open the stream again.
   */
  filter(output: WatchOutput): WatchOutput | undefined {
    const { watchId } = output
    switch (output.kind) {
      case 'created':
      case 'createRefused': {
        const watched = this.#created.shift()
        if (watched !== undefined && output.kind === 'created') this.#watched.set(watchId, watched)
        return output
      }
      case 'canceled':
      case 'compacted': {
        this.#watched.delete(watchId)
        const reason = this.#reasons.get(watchId)
        if (reason === undefined || output.kind === 'compacted') return output
        this.#reasons.delete(watchId)
        return { ...output, reason }
      }
      default:
        // Clients can choose negative ids, too. Only progress has the id -1 for the whole stream.
        if (output.kind === 'progress' && watchId === -1) return output
        return this.#isPermitted(watchId) ? output : undefined
    }
  }

  #isPermitted(watchId: number): boolean {
    const { control } = this.#access
    if (!control.isEnabled) return true
    this.user.requireUnexpired()
    const watched = this.#watched.get(watchId)
    if (watched === undefined) throw streamOutdated()
    if (watched.version === control.version) return true
    const refusal = this.#refusalOf(watched)
    if (refusal !== undefined) this.#reasons.set(watchId, refusal)
    watched.version = control.version
    return refusal === undefined
  }

  #refusalOf(interval: KeyInterval): string | undefined {
    try {
      this.#access.control.checkInterval(this.user.name, 'read', interval)
      return undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return textInGo(toGrpcError(error, 'read'))
    }
  }
}

/** How Go prints an error of gRPC. Clients of etcd compare the reason of a cancelled watcher with it. */
function textInGo({ status, message }: GrpcError): string {
  const [name = ''] = Object.entries(grpcStatus).find(([, number]) => number === status) ?? []
  return `rpc error: code = ${name.charAt(0).toUpperCase()}${name.slice(1)} desc = ${message}`
}
