import { emptyBytes, utf8Encode } from '../../../base/util/index.ts'
import type { Acl } from '../../../cluster/auth/index.ts'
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
} from '../../../etcd/codec/index.ts'
import { checkAccess, type Violation } from '../checkers/index.ts'
import { topicName } from '../clients/index.ts'
import {
  type ClientPaths,
  deleteMessage,
  rangeMessage,
  rootPassword,
  type SimulatedCluster,
} from '../cluster/index.ts'
import { AccessChanges, retryAfterMs } from './access-changes.ts'
import { Dismissals, guestRule, writerRole } from './dismissals.ts'
import { GuestClients, guestsName } from './guest-clients.ts'

const accessPromises = {
  refused: 'a client without permission is refused',
  allowed: 'a client with permission is not refused',
  changes: 'a healed cluster changes users and permissions',
} as const

const readAndWrite = 2
const guest = { name: 'guest', password: 'welcome' }

/** The topic load has no login. These rules let it go on. */
const anonymousRules = (
  [
    ['topic', topicName],
    ['group', '*'],
    ['transactional-id', '*'],
  ] as const
).map(([resource, name]): Acl => ({ ...guestRule('ANONYMOUS', 'allow'), resource, name, operation: 'all' }))

/**
 * Creates users and switches access control on, while load and faults continue. Then it grants and revokes the permission for one
 * key after the other. Between these changes a guest logs in, and reads or deletes that key at any server. The key never exists,
 * so the other checkers see nothing of this. `Dismissals` runs beside it.
 */
export class Administrator {
  readonly #violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #changes: AccessChanges
  readonly #dismissals: Dismissals
  #running: Promise<void> = Promise.resolve()

  constructor(cluster: SimulatedCluster, paths: ClientPaths, seed: number) {
    const guests = new GuestClients(cluster, paths)
    this.#cluster = cluster
    this.#paths = paths
    this.#changes = new AccessChanges(cluster, paths, guests)
    this.#dismissals = new Dismissals(cluster, this.#changes, guests, seed)
  }

  get violations(): readonly Violation[] {
    return [...this.#violations, ...checkAccess(this.#dismissals.history)]
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Resolves after the current round, so every run has a complete one. */
  async finish(deadline: number): Promise<void> {
    this.#changes.deadline = deadline
    await this.#running
    if (this.#changes.isLate)
      this.#report(accessPromises.changes, 'the administrator got no response in time')
  }

  async #run(): Promise<void> {
    const { scheduler, topics } = this.#cluster
    const changes = this.#changes
    while (this.#paths.pickServer() === undefined && !changes.isLate) await scheduler.wait(retryAfterMs)
    if (this.#paths.pickServer()?.server?.unary === undefined) return
    for (const name of [guest.name, writerRole])
      await changes.call('RoleAdd', encodeAuthNameRequest({ name }), 'role-exists')
    const perm = { permType: readAndWrite, key: utf8Encode(guestsName), rangeEnd: emptyBytes }
    await changes.call(
      'RoleGrantPermission',
      encodeAuthRoleGrantPermissionRequest({ name: writerRole, perm }),
    )
    for (const user of [{ name: 'root', password: rootPassword }, guest]) {
      const added = encodeAuthUserAddRequest({ ...user, options: undefined, hashedPassword: '' })
      await changes.call('UserAdd', added, 'user-exists')
      await changes.call(
        'UserGrantRole',
        encodeAuthUserGrantRoleRequest({ user: user.name, role: user.name }),
      )
    }
    if (topics !== undefined)
      await changes.createRules(undefined, [...anonymousRules, guestRule('*', 'allow')])
    // A member that is away may miss this change. The log of group 0 enforces it for keys all the same.
    await changes.call('AuthEnable', emptyBytes)
    this.#cluster.mark('access control on')
    await Promise.all([this.#grantAndRevoke(), this.#dismissals.run()])
  }

  async #grantAndRevoke(): Promise<void> {
    for (let round = 1; round === 1 || !this.#changes.isEnding; round++) {
      await this.#round(`guarded ${round}`, round % 2 === 0 ? 'Range' : 'DeleteRange')
      await this.#cluster.scheduler.wait(retryAfterMs)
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
      const call = { path: `/etcdserverpb.KV/${method}`, message, token: sent }
      const result = await this.#paths.unary(call, this.#paths.pickAnyServer())
      if (result === undefined || this.#changes.isLate) return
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
    const { isFinal } = await this.#changes.call(
      'RoleGrantPermission',
      encodeAuthRoleGrantPermissionRequest({ name: guest.name, perm }),
    )
    await expect(true, 'after the grant', token)
    const revoked = encodeAuthRoleRevokePermissionRequest({ role: guest.name, ...interval })
    await this.#changes.call('RoleRevokePermission', revoked, 'permission-not-granted')
    if (isFinal) await expect(false, 'after the revocation', token)
  }

  /** Returns the guest's token. */
  async #logIn(): Promise<string | undefined> {
    const authenticate = (password: string): ReturnType<ClientPaths['unary']> => {
      const message = encodeAuthenticateRequest({ ...guest, password })
      const call = { path: '/etcdserverpb.Auth/Authenticate', message, token: undefined }
      return this.#paths.unary(call, this.#paths.pickAnyServer())
    }
    if ((await authenticate('wrong'))?.kind === 'answered')
      this.#report(accessPromises.refused, 'a wrong password')
    while (!this.#changes.isLate) {
      const result = await authenticate(guest.password)
      if (result?.kind === 'answered') return decodeAuthenticateResponse(result.answer).token
      if (result?.code === 'auth-failed') this.#report(accessPromises.allowed, 'the right password')
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
    return undefined
  }

  #report(promise: string, facts: string): void {
    this.#violations.push({ promise, facts })
  }
}
