import { emptyBytes, utf8Encode } from '../../base/util/index.ts'
import {
  decodeAuthenticateResponse,
  encodeAuthenticateRequest,
  encodeAuthNameRequest,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthRoleRevokePermissionRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserGrantRoleRequest,
  encodeDeleteRangeRequest,
  encodeRangeRequest,
} from '../../etcd/codec/index.ts'
import { rootPassword, rootToken } from './authenticator.ts'
import type { ClientPaths } from './client-paths.ts'
import type { SimulatedCluster } from './cluster.ts'
import type { Violation } from './history.ts'
import { deleteMessage, rangeMessage } from './messages.ts'

const accessPromises = {
  refused: 'a client without permission is refused',
  allowed: 'a client with permission is not refused',
  changes: 'a healed cluster changes users and permissions',
} as const

const retryAfterMs = 100
const readAndWrite = 2
const guest = { name: 'guest', password: 'welcome' }

/**
 * Creates users and switches access control on, while load and faults continue. Then it grants and revokes the permission for one
 * key after the other. Between these changes a guest logs in, and reads or deletes that key at any server. The key never exists,
 * so the other checkers see nothing of this.
 */
export class Administrator {
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  #running: Promise<void> = Promise.resolve()
  /** Set when the load ends. The current round may last until then. */
  #deadline = Number.POSITIVE_INFINITY

  constructor(cluster: SimulatedCluster, paths: ClientPaths) {
    this.#cluster = cluster
    this.#paths = paths
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Resolves after the current round, so every run has a complete one. */
  async finish(deadline: number): Promise<void> {
    this.#deadline = deadline
    await this.#running
    if (this.#isLate) this.#report(accessPromises.changes, 'the administrator got no response in time')
  }

  get #isLate(): boolean {
    return this.#cluster.scheduler.now >= this.#deadline
  }

  async #run(): Promise<void> {
    const { scheduler } = this.#cluster
    while (this.#paths.pickServer() === undefined && !this.#isLate) await scheduler.wait(retryAfterMs)
    if (this.#paths.pickServer()?.server?.unary === undefined) return
    await this.#change('RoleAdd', encodeAuthNameRequest({ name: guest.name }), 'role-exists')
    for (const user of [{ name: 'root', password: rootPassword }, guest]) {
      const added = encodeAuthUserAddRequest({ ...user, options: undefined, hashedPassword: '' })
      await this.#change('UserAdd', added, 'user-exists')
      await this.#change(
        'UserGrantRole',
        encodeAuthUserGrantRoleRequest({ user: user.name, role: user.name }),
      )
    }
    // While a member is away, the change is stored and not acknowledged. The log of group 0 enforces it for keys all the same.
    await this.#change('AuthEnable', emptyBytes, 'own-words')
    this.#cluster.mark('access control on')
    for (let round = 1; round === 1 || this.#deadline === Number.POSITIVE_INFINITY; round++) {
      await this.#round(`guarded ${round}`, round % 2 === 0 ? 'Range' : 'DeleteRange')
      await scheduler.wait(retryAfterMs)
    }
  }

  async #round(key: string, method: 'Range' | 'DeleteRange'): Promise<void> {
    const span = { key, end: '' }
    const message =
      method === 'Range'
        ? encodeRangeRequest(
            rangeMessage({ kind: 'range', ...span, limit: 0 }, { isSerializable: false, atRevision: 0 }),
          )
        : encodeDeleteRangeRequest(deleteMessage({ kind: 'delete', ...span }))
    const token = await this.#logIn()
    const expect = async (isAllowed: boolean, when: string, sent: string | undefined): Promise<void> => {
      const result = await this.#paths.unary({ path: `/etcdserverpb.KV/${method}`, message, token: sent })
      if (result === undefined || this.#isLate) return
      const isRefused =
        result.kind === 'failed' && ['permission-denied', 'user-name-empty'].includes(result.code)
      if (isAllowed && isRefused) this.#report(accessPromises.allowed, `${method} of ${key} ${when}`)
      if (result.kind !== 'answered') return
      if (isAllowed) this.#cluster.mark('guest allowed')
      else this.#report(accessPromises.refused, `${method} of ${key} ${when}`)
    }
    await expect(false, 'without a user', undefined)
    await expect(false, 'before the grant', token)
    const interval = { key: utf8Encode(key), rangeEnd: emptyBytes }
    const perm = { permType: readAndWrite, ...interval }
    const isFinal = await this.#change(
      'RoleGrantPermission',
      encodeAuthRoleGrantPermissionRequest({ name: guest.name, perm }),
    )
    await expect(true, 'after the grant', token)
    const revoked = encodeAuthRoleRevokePermissionRequest({ role: guest.name, ...interval })
    await this.#change('RoleRevokePermission', revoked, 'permission-not-granted')
    if (isFinal) await expect(false, 'after the revocation', token)
  }

  /** Returns the guest's token. */
  async #logIn(): Promise<string | undefined> {
    const authenticate = (password: string): ReturnType<ClientPaths['unary']> => {
      const message = encodeAuthenticateRequest({ ...guest, password })
      return this.#paths.unary({ path: '/etcdserverpb.Auth/Authenticate', message, token: undefined })
    }
    if ((await authenticate('wrong'))?.kind === 'answered')
      this.#report(accessPromises.refused, 'a wrong password')
    while (!this.#isLate) {
      const result = await authenticate(guest.password)
      if (result?.kind === 'answered') return decodeAuthenticateResponse(result.answer).token
      if (result?.code === 'auth-failed') this.#report(accessPromises.allowed, 'the right password')
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
    return undefined
  }

  /**
   * Retries a change until it succeeds, or fails with `doneCode` because an earlier attempt did. Returns false if an attempt has
   * an unknown outcome: it may still take effect later.
   */
  async #change(method: string, message: Uint8Array, doneCode?: string): Promise<boolean> {
    let isFinal = true
    while (!this.#isLate) {
      const result = await this.#paths.unary({
        path: `/etcdserverpb.Auth/${method}`,
        message,
        token: rootToken,
      })
      if (result !== undefined && (result.kind === 'answered' || result.code === doneCode)) break
      isFinal &&= result?.kind !== 'unknown'
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
    return isFinal
  }

  #report(promise: string, facts: string): void {
    this.violations.push({ promise, facts })
  }
}
