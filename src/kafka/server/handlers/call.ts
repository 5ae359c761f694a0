import type { Entropy, NodeBudget, Time } from '../../../base/io/index.ts'
import type { Broker } from '../../broker/index.ts'
import type { KafkaAccess, Permissions } from '../access/index.ts'
import type { Exchange, FetchMemory } from '../connections/index.ts'
import type { GroupHost } from '../groups/index.ts'
import type { BacklogGate, ClientQuotas } from '../quotas/index.ts'
import type { Failure, KafkaLimits } from '../requests/index.ts'
import type { BrokerSettings } from '../settings/index.ts'
import type { ShareHost } from '../shares/index.ts'

/** The services that all handlers use. */
export interface Services {
  readonly broker: Broker
  readonly time: Time
  readonly entropy: Entropy
  /** The users and rules. Undefined if there are no users, so that every client may do everything. */
  readonly access: KafkaAccess | undefined
  readonly limits: KafkaLimits
  readonly budget: NodeBudget
  readonly fetchMemory: FetchMemory
  readonly settings: BrokerSettings
  readonly groups: GroupHost
  readonly quotas: ClientQuotas
  readonly shares: ShareHost
  readonly backlogs: BacklogGate
  /** Whether this node leads no partition and cannot learn the leaders, while the other nodes run. Default: false. */
  readonly isCutOff?: (() => boolean) | undefined
  /** Logs an error that no handler expects. */
  reportBug(error: unknown): void
}

/** One request on its way through a handler. */
export interface Call extends Services, Exchange {
  readonly version: number
  readonly clientId: string
  readonly permissions: Permissions
}

/** Serves one kind of request. */
export interface Handler<Request, Response> {
  /**
   * Returns the response, or undefined if the request has none. After a QuorateError, `fail` makes the response. If the outcome
   * is unknown, the client then retries the request, so it must be harmless to do it twice.
   */
  handle(call: Call, request: Request): Promise<Response | undefined>
  /** The response if the whole request failed. Undefined: it has none. */
  fail(request: Request, failure: Failure, call: Call): Response | undefined | Promise<Response | undefined>
}

const timeoutMsMax = 60_000

/** The time that a client wants to wait, within limits. */
export function timeoutOf(timeoutMs: number): number {
  return Math.min(Math.max(timeoutMs, 100), timeoutMsMax)
}
