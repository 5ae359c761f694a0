import type { Time } from '../../../src/base/io/index.ts'
import {
  AccessControl,
  type AccessRequest,
  AclDirectory,
  planAccessChange,
  verifierChanges,
} from '../../../src/cluster/auth/index.ts'
import { createAuthenticator } from '../../../src/cluster/authenticator/index.ts'
import type { CatalogChange, CatalogEntry, CatalogReads } from '../../../src/cluster/catalog/index.ts'
import type { KafkaAccess } from '../../../src/kafka/server/index.ts'

/** So few that a test does not wait for them. */
const scramIterations = 4_096
const tokenKey = new Uint8Array(32).fill(7)

/** Users and rules without a cluster: changes of the catalog happen at once. */
export class MemoryAccess implements KafkaAccess {
  readonly #entries = new Map<string, CatalogEntry>()
  #version = 0
  readonly catalog: CatalogReads = {
    get: (name) => this.#entries.get(name),
    entries: (prefix) =>
      [...this.#entries.values()]
        .filter(({ name }) => name.startsWith(prefix))
        .sort((left, right) => (left.name < right.name ? -1 : 1)),
    onChange: () => () => undefined,
  }
  readonly users: AccessControl = new AccessControl(this.catalog)
  readonly scramIterations: number = scramIterations
  readonly authenticator: KafkaAccess['authenticator']
  readonly #acls = new AclDirectory(this.catalog)

  constructor(time: Time) {
    const { users } = this
    this.authenticator = createAuthenticator({
      users,
      time,
      iterations: scramIterations,
      tokenTtlMs: 300_000,
      tokens: 'own',
      keepVerifiers: async (user, credentials) =>
        this.#store(verifierChanges(this.catalog, user, credentials)),
    })
  }

  rules(): ReturnType<KafkaAccess['rules']> {
    return this.#acls.at(this.users.version)
  }

  async change(plan: (catalog: CatalogReads) => readonly CatalogChange[]): Promise<void> {
    this.request({ kind: 'others', changes: plan(this.catalog) })
  }

  /** As an administrator of etcd does it. */
  request(request: AccessRequest): void {
    this.#store(planAccessChange(this.catalog, request, tokenKey).changes)
  }

  #store(changes: readonly CatalogChange[]): void {
    this.#version++
    for (const { name, value } of changes)
      if (value === undefined) this.#entries.delete(name)
      else this.#entries.set(name, { name, value, version: this.#version })
  }

  async addUser(user: string, password: string, roles: readonly string[]): Promise<void> {
    const credentials = await this.authenticator.hashPassword(password)
    this.request({ kind: 'addUser', user, credentials })
    for (const role of roles) this.request({ kind: 'grantRole', user, role })
  }
}
