/// <reference lib="esnext.disposable" preserve="true" />

import type { Logger } from '../../base/io/index.ts'
import type { Versions } from '../../sdk/embedded/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import type { FlagName, ServerStatus } from '../../server/main/index.ts'

export interface TestClusterOptions {
  /** Number of nodes, 1 to 9. Default: 1, or as many as `from` has. */
  readonly nodes?: number | undefined
  /** The state to begin with, from `save` of this or another cluster in this process. Default: empty. */
  readonly from?: SavedState | undefined
  /** A directory for the data, with one subdirectory for each node. Default: in memory. */
  readonly directory?: string | URL | undefined
  /** The mode of Redis database 0, as `--redis-mode`. Default: that of `from`, else consistent. */
  readonly redisMode?: 'consistent' | 'always-writable' | undefined
  /** Flags of the executable without dashes, for all nodes. */
  readonly flags?: Readonly<Partial<Record<FlagName, string | number | boolean | undefined>>> | undefined
  /** Receives the log lines of all nodes, each with the field `node`. */
  readonly logger?: Logger | undefined
}

export interface AdvanceOptions {
  /** The shortest jump of the clock. With `Infinity` it jumps once, as if all workers had been down meanwhile. Default: 1. */
  readonly stepMs?: number | undefined
  /** The limit in real time for the work that is due after each jump. Default: 30,000. */
  readonly timeoutMs?: number | undefined
}

/** The data of all nodes at one moment. It can be restored any number of times. */
export interface SavedState {
  /** Number of nodes. */
  readonly nodes: number
}

/** A node, or its index in `nodes`. */
export type NodeChoice = TestNode | number

/** One node of a test cluster. It is the same object before and after a crash. */
export interface TestNode {
  /** `n1`, `n2` and so on. */
  readonly name: string
  /** "host:port" for etcd clients. It never changes. */
  readonly endpoint: string
  /** "host:port" for Kafka clients. It never changes. */
  readonly broker: string
  /** "redis://host:port" for Redis clients. It never changes. */
  readonly redisUrl: string
  /** The URL for clients of Confluent's schema registry. It never changes. */
  readonly schemaRegistryUrl: string
  /** A client that talks to this node only. */
  readonly client: Client
  /** The keys of Redis clients on this node, with all their concurrent values. Error `stopped` while it does not run. */
  readonly versions: Versions
  /** False from a crash to the end of the next start. A paused node runs. */
  readonly isRunning: boolean
  /** The status of the node and its cluster. Error `stopped` while it does not run. */
  status(): ServerStatus
}

/** A cluster inside this process, for tests. Its nodes are real ones; only their disks, clocks and network can fail on demand. */
export interface TestCluster {
  readonly nodes: readonly TestNode[]
  /** "host:port" of each node, for etcd clients. */
  readonly endpoints: string[]
  /** "host:port" of each node, for Kafka clients. */
  readonly brokers: string[]
  /** "redis://host:port" of each node, for Redis clients. */
  readonly redisUrls: string[]
  /** The URL of each node, for clients of Confluent's schema registry. */
  readonly schemaRegistryUrls: string[]
  /** A client of the whole cluster. It finds another node when one fails, and it still works after `restore`. */
  readonly client: Client

  /** The node that leads. Waits for an election. Error `no-leader`: after 10 seconds there is none. */
  leader(): Promise<TestNode>

  /** The wall clock of the cluster, in milliseconds since 1970: `Date.now()` plus all that was advanced. */
  now(): number
  /**
   * Moves the wall clock of the nodes and of their clients in this process, and resolves when all that has become due has
   * happened, in its order: delays, retries, schedules, TTLs, retention, and windows that close by the clock. Locks stay held,
   * and leaders stay. Error `timeout`: some work does not end, such as a handler that waits for the test.
   */
  advance(ms: number, options?: AdvanceOptions): Promise<void>

  /**
   * Cuts the node off from the other nodes. Clients still reach it. `direction`: only what it sends, or only what the others send
   * to it, is held back.
   */
  isolate(node: NodeChoice, direction?: 'both' | 'sent' | 'received'): void
  /** Reconnects all isolated nodes. */
  heal(): void
  /** The node does nothing until `resume`, or for `ms` milliseconds, like a stopped process. */
  pause(node: NodeChoice, ms?: number): void
  resume(node: NodeChoice): void
  /** Ends the node at once. In memory, it loses everything that it has not synced, as in a power cut. */
  crash(node: NodeChoice): Promise<void>
  /**
   * Starts the node with the data that it has. A running node crashes first. Resolves when the node is ready or, if the cluster
   * still lacks a majority, at once.
   */
  restart(node: NodeChoice): Promise<void>
  /** Sets the wall clock of the node `ms` milliseconds ahead of the cluster's, or behind it. */
  skew(node: NodeChoice, ms: number): void

  /** Copies the state of the cluster, which goes on. Only for clusters in memory. */
  save(): Promise<SavedState>
  /**
   * Returns to a saved state: keys, revisions, leases, users, topics with their records and offsets, data of Redis clients, and
   * how far the clock was advanced. All nodes run again, without faults. All connections are closed.
   */
  restore(saved: SavedState): Promise<void>

  /** Stops all nodes. Later calls fail with `stopped`. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}
