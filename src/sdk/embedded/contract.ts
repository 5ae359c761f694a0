/// <reference lib="esnext.disposable" preserve="true" />

import type { Logger } from '../../base/io/index.ts'
import type { FlagName, ServerStatus } from '../../server/main/index.ts'
import type { Client } from '../recipes/index.ts'

export interface QuorateOptions {
  /** The directory for the data. Without it, the node keeps everything in memory and loses it when the process ends. */
  readonly directory?: string | URL | undefined
  /**
   * The address to listen on for etcd clients: "host:port", a URL, or a port of 127.0.0.1. Port 0 selects a free port. Every
   * user of the machine can reach a port. Default: `false`, so the node does not listen.
   */
  readonly listen?: string | number | URL | false | undefined
  /** The address to listen on for Kafka clients, like `listen`. Other programs need it for topics and jobs. Default: `false`. */
  readonly listenKafka?: string | number | URL | false | undefined
  /** The address to listen on for Redis clients, like `listen`. Default: `false`. */
  readonly listenRedis?: string | number | URL | false | undefined
  /** A further port, only for the schema registry. Default: `false`. */
  readonly listenSchemaRegistry?: string | number | URL | false | undefined
  /** The mode of Redis database 0, as `--redis-mode`. Default: the one that the cluster has recorded, else consistent. */
  readonly redisMode?: 'consistent' | 'always-writable' | undefined
  /** Flags of the executable without dashes, such as `{ 'initial-cluster': ... }`. Default: a cluster with one member. */
  readonly flags?: Readonly<Partial<Record<FlagName, string | number | boolean | undefined>>> | undefined
  /** Receives the log lines. Without it, nothing is logged. */
  readonly logger?: Logger | undefined
  /** Called when the node has failed permanently and has stopped. The program keeps running. */
  readonly onFailed?: ((error: unknown) => void) | undefined
}

/** An open node. */
export interface Quorate extends Client {
  /** The URL for etcd clients; undefined if the node does not listen. */
  readonly clientUrl: string | undefined
  /** "host:port" for Kafka clients; undefined if the node does not listen for them. */
  readonly kafkaBroker?: string | undefined
  /** The URL for Redis clients, such as "redis://127.0.0.1:6379"; undefined if the node does not listen for them. */
  readonly redisUrl?: string | undefined
  /** The URL for clients of Confluent's schema registry; undefined if no port serves them. */
  readonly schemaRegistryUrl?: string | undefined
  status(): ServerStatus
  /** Ends watches and leases, lets pending calls finish, and stops the node. Later calls fail with `stopped`. */
  close(): Promise<void>
}
