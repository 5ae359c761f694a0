import type { Acl } from '../../../cluster/auth/index.ts'
import {
  type ClientPaths,
  type ClusterNode,
  rootToken,
  type ServerLife,
  type SimulatedCluster,
} from '../cluster/index.ts'
import type { GuestClients, Login } from './guest-clients.ts'

/** The end of a change that was retried. */
export interface ChangeOutcome {
  /** False if only a later attempt has shown that the change is stored, or if the time was over. */
  readonly isAcknowledged: boolean
  /** False if an attempt has an unknown outcome: it may still take effect later. */
  readonly isFinal: boolean
}

export const retryAfterMs = 100

/** Changes users and rules as an administrator does: at any node, with retries until it works. */
export class AccessChanges {
  /** Set when the load ends. */
  deadline: number = Number.POSITIVE_INFINITY
  /** A node that the administrator knows to be cut off. */
  avoided: ClusterNode | undefined
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #guests: GuestClients

  constructor(cluster: SimulatedCluster, paths: ClientPaths, guests: GuestClients) {
    this.#cluster = cluster
    this.#paths = paths
    this.#guests = guests
  }

  get isEnding(): boolean {
    return this.deadline !== Number.POSITIVE_INFINITY
  }

  get isLate(): boolean {
    return this.#cluster.scheduler.now >= this.deadline
  }

  /** Calls a method of etcd's service Auth until it succeeds, or fails with `doneCode` because the change is stored. */
  async call(method: string, message: Uint8Array, doneCode?: string): Promise<ChangeOutcome> {
    const call = { path: `/etcdserverpb.Auth/${method}`, message, token: rootToken }
    let isFinal = true
    while (!this.isLate) {
      const life = this.#pick()
      const result = life && (await this.#paths.unary(call, life))
      if (result?.kind === 'answered') return { isAcknowledged: true, isFinal }
      if (result !== undefined && result.code === doneCode) break
      isFinal &&= result?.kind !== 'unknown'
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
    return { isAcknowledged: false, isFinal }
  }

  /** Creates ACLs as a Kafka client. Resolves with false if the time is over. */
  async createRules(login: Login | undefined, rules: readonly Acl[]): Promise<boolean> {
    while (!this.isLate) {
      const life = this.#pick()
      if (life !== undefined && (await this.#guests.createRules(life.node, login, rules))) return true
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
    return false
  }

  #pick(): ServerLife | undefined {
    const life = this.#paths.pickAnyServer()
    return life?.node === this.avoided ? undefined : life
  }
}
