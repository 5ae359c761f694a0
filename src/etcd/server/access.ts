/**
 * The access checks of the services. Each method has a rule in `method-rules.ts`. The keys that a request names are checked where
 * it takes effect: `propose` calls `checkWrite`, and each read calls `checkRead` after its read barrier.
 */

import type { Time, Timer } from '../../base/io/index.ts'
import { emptyBytes } from '../../base/util/index.ts'
import {
  type Credentials,
  isSamePassword,
  type LeaseKeys,
  stillProves,
  watchToken,
} from '../../cluster/auth/index.ts'
import { type GrpcCall, GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { workerKeysOf } from '../job-service/index.ts'
import {
  type Applied,
  everyKey,
  type KeyValue,
  type Operation,
  type OperationResult,
  type SessionStamp,
  type WriteCommand,
} from '../mvcc/index.ts'
import type { EtcdNode, NodeAccess } from './node.ts'

/** The parts of a call that identify its user. */
type Client = Pick<GrpcCall, 'metadata' | 'clientName'>

/**
 * Returns the user of a call: from its token, else from the client's certificate, else undefined. Error: `auth-token-invalid`.
 */
export function userOf({ authenticator }: NodeAccess, call: Client): string | undefined {
  const token = tokenOf(call)
  return token === undefined ? call.clientName : authenticator.userOfToken(token)
}

function tokenOf({ metadata }: Client): string | undefined {
  return (metadata.get('token') ?? metadata.get('authorization'))?.replace(/^Bearer +/i, '')
}

/**
 * Resolves when this member has every acknowledged change of permissions, or returns undefined if it has them already. A check
 * that follows no read barrier calls this first. Errors: those of `AccessLease.renewed`.
 */
export function awaitPermissions({ access }: EtcdNode): Promise<void> | undefined {
  return access?.lease?.isHeld() === false ? access.lease.renewed() : undefined
}

/** Runs `check` with the user of a call, if access control is on. Keys have `checkRead` and `checkWrite`. */
export function checkUser(
  { access }: EtcdNode,
  call: GrpcCall,
  check: (control: NodeAccess['control'], user: string | undefined) => void,
): void {
  if (access?.control.isEnabled) check(access.control, userOf(access, call))
}

/** Throws unless the client may read what `operation` names. Call it after the read barrier, in the turn of the read. */
export function checkRead(node: EtcdNode, call: GrpcCall, operation: Operation): void {
  checkUser(node, call, (control, user) => control.checkOperation(user, operation, leaseKeysOf(node)))
}

/**
 * Throws unless the client may do `write`, and use the lease of its session. Call it in the turn in which the command gets its
 * access version.
 */
export function checkWrite(
  node: EtcdNode,
  call: GrpcCall,
  write: WriteCommand,
  session?: SessionStamp,
): void {
  checkUser(node, call, (control, user) => {
    if (session !== undefined) control.checkLease(user, 'write', session.session, leaseKeysOf(node))
    switch (write.kind) {
      case 'put':
      case 'deleteRange':
      case 'transaction':
        return control.checkOperation(user, write, leaseKeysOf(node))
      case 'leaseGrant':
        return control.checkAuthenticated(user)
      case 'leaseRevoke':
        // A revoke deletes the keys of the lease.
        return control.checkLease(user, 'write', write.id, leaseKeysOf(node))
      case 'compact':
        // A compaction removes the history of all keys, so it needs the permission to write all keys.
        return control.checkInterval(user, 'write', everyKey)
      default:
        return control.checkAdmin(user)
    }
  })
}

/**
 * Throws unless the client may read all keys in the response to a request of a session. The response may have been stored for
 * another user, if the client uses a session that is not its own.
 */
export function checkResult(node: EtcdNode, call: GrpcCall, result: Applied['result']): void {
  checkUser(node, call, (control, user) => {
    for (const { key } of pairsIn(result)) {
      control.checkInterval(user, 'read', { key, rangeEnd: emptyBytes })
    }
  })
}

function pairsIn(result: Applied['result'] | OperationResult): readonly KeyValue[] {
  switch (result.kind) {
    case 'range':
      return result.pairs
    case 'put':
      return result.previous === undefined ? [] : [result.previous]
    case 'deleteRange':
      return result.previous
    case 'transaction':
      return result.results.flatMap(pairsIn)
    default:
      return []
  }
}

/** Returns the lookup that `checkLease` needs: the keys attached to a lease on this member, and those that guard its workers. */
export function leaseKeysOf({ core }: EtcdNode): LeaseKeys {
  return function* (lease, skipTo) {
    yield* workerKeysOf(core, lease)
    yield* core.leaseKeys(lease, skipTo)
  }
}

/**
 * The user of a stream. Its token is checked when it is first needed. A stream can last longer than its token, but it must be
 * opened again after the password has changed, and after access control was switched on.
 *
 * The token of an identity provider does end the stream when it expires, because that is the only way in which the provider can
 * lock somebody out.
 */
export class StreamUser {
  readonly #access: NodeAccess
  readonly #call: Client
  /** Whether access control was on when the stream began. Otherwise the client could not have got a token. */
  readonly #couldHaveToken: boolean
  /** Version of `access` at which the user was last checked. Undefined before that. */
  #version: number | undefined
  #name: string | undefined
  #credentials: Credentials | undefined
  #providerToken: string | undefined

  constructor(access: NodeAccess, call: Client) {
    this.#access = access
    this.#call = call
    this.#couldHaveToken = access.control.isEnabled
  }

  /** The name of the user, if any. Errors: `auth-token-invalid`; Unavailable, after which clients open the stream again. */
  get name(): string | undefined {
    const { control, authenticator } = this.#access
    const { version } = control
    this.requireUnexpired()
    if (this.#version === version) return this.#name
    if (this.#version === undefined) {
      this.#name = userOf(this.#access, this.#call)
      if (this.#name === undefined && !this.#couldHaveToken) throw streamOutdated()
      this.#credentials = this.#current
      const token = tokenOf(this.#call)
      if (token !== undefined && authenticator.provider?.owns(token) === true) this.#providerToken = token
    } else if (!isSamePassword(this.#credentials, this.#current)) throw streamOutdated()
    this.#version = version
    return this.#name
  }

  /** Throws Unavailable if the token of an identity provider has expired. Clients then open the stream again. */
  requireUnexpired(): void {
    const { provider } = this.#access.authenticator
    if (provider === undefined || this.#providerToken === undefined) return
    if (!stillProves(provider, this.#providerToken, this.#name ?? '')) throw tokenExpired()
  }

  /** Calls `end` when the identity provider's token expires. Returns undefined if `name` has not found such a token. */
  watchToken(time: Time, end: (error: GrpcError) => void): Timer | undefined {
    const { control, authenticator } = this.#access
    if (authenticator.provider === undefined || this.#providerToken === undefined) return undefined
    return watchToken(authenticator.provider, this.#providerToken, time, () => {
      if (control.isEnabled) end(tokenExpired())
    })
  }

  get #current(): Credentials | undefined {
    return this.#name === undefined ? undefined : this.#access.control.user(this.#name)?.credentials
  }
}

function tokenExpired(): GrpcError {
  return new GrpcError(grpcStatus.unavailable, 'quorate: the token has expired: open the stream again')
}

export function streamOutdated(): GrpcError {
  return new GrpcError(grpcStatus.unavailable, 'quorate: the users have changed: open the stream again')
}
