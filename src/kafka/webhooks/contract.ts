import type { Address, Entropy, Logger, Network, Time } from '../../base/io/index.ts'
import type { ClientLogin, ReadOptions } from '../client/index.ts'
import type { Hmac, IpNetwork } from '../webhook-rules/index.ts'

export interface EndpointRequest {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
  /** Ends the request at any time. */
  readonly signal: AbortSignal
  /** The only addresses to which a connection may go. Must be called for each new connection, also if the host is an address. */
  addresses(): Promise<readonly string[]>
}

export interface EndpointResponse {
  readonly status: number
  readonly retryAfter: string | undefined
}

/** Requests to endpoints. Failures are any errors; their messages are shown to users. */
export interface EndpointClient {
  /** The addresses of a host name. */
  resolve(host: string): Promise<readonly string[]>
  /** Follows no redirect, and reads no more than the head of a response and a bounded part of its body. */
  post(request: EndpointRequest): Promise<EndpointResponse>
}

export interface WebhookTopic {
  readonly topicId: string
  readonly partitionCount: number
}

/** The node's view of the cluster. Webhooks need nothing else from it; they are Kafka clients otherwise. */
export interface WebhookDirectory {
  /** The configurations of all consumer groups that have one. */
  configuredGroups(): ReadonlyMap<string, Readonly<Record<string, string>>>
  /** The value of a setting, or its default. */
  settingOf(configuration: Readonly<Record<string, string>>, setting: string): string | undefined
  topic(name: string): WebhookTopic | undefined
  /** Why the owner of the webhook may not do this now; undefined if it may. The connections themselves may do everything. */
  ownerProblem(webhook: string, operation: 'read' | 'write', topic: string): string | undefined
  /**
   * Resolves when `ownerProblem` knows every acknowledged change. Errors: `no-leader`, `stopped`. Default: it always knows them.
   */
  confirmPermissions?(): Promise<void> | undefined
  /** Sets the state of this webhook to `gone`, unless it has another URL or was deleted meanwhile. */
  disable(webhook: string, url: string): Promise<void>
}

export interface WebhookEnvironment {
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly network: Network
  /** The addresses of the servers of the cluster, this one first. */
  readonly brokers: readonly Address[]
  /** Returns the login for each connection to these servers, or undefined if none is needed. */
  login?(): ClientLogin | undefined
  readonly directory: WebhookDirectory
  readonly endpoints: EndpointClient
  readonly allowedNetworks: readonly IpNetwork[]
  readonly hmac: Hmac
  readonly decompress: ReadOptions['decompress']
}

/** The counters of one webhook on this node since its start. */
export interface WebhookCounts {
  delivered: number
  /** Failed attempts, including those whose event was delivered later. */
  failed: number
  deadLetters: number
  /** Offsets that were deleted before their delivery. */
  lost: number
  /** Why the last attempt has failed. Undefined after a success. */
  problem?: string | undefined
}
