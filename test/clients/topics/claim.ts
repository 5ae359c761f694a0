import type { BrokerClient } from '../../../src/index.ts'

export interface TopicServers {
  /** For other clients. */
  readonly brokers: readonly string[]
  /** A new client, which is closed after the claim. */
  connect(): Omit<BrokerClient, typeof Symbol.asyncDispose>
  /** Ends the next server with `kill -9`, and resolves when it serves again. */
  kill(): Promise<void>
}

/** Something that holds at Quorate and at Kafka. */
export interface TopicClaim {
  readonly claim: string
  /** `name` is its own, as a name or prefix for topics and groups. */
  run(servers: TopicServers, name: string): Promise<void>
}
